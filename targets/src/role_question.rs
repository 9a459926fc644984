//! How the answer to a question becomes a member's role.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::ids::Role;

use crate::Question;

/// The answers to the `role` question that give a member a role.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(
    untagged,
    expecting = "expected roles of one word each, as in `[gateway, storage]` or `{master: leader, slave: follower}`"
)]
pub enum RoleAnswers {
    /// Each answer is the name of a role.
    Names(Vec<Role>),
    /// The system's own words, each with the role that it means.
    Words(BTreeMap<String, Role>),
}

/// A question that finds a member's role.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RoleQuestion {
    /// What the member is asked.
    pub question: Question,
    /// The role for each answer. Without it, yes means a leader and no a follower.
    meanings: Option<BTreeMap<String, Role>>,
}

impl RoleQuestion {
    /// A question to which only a leader says yes.
    pub(crate) fn leader(question: Question) -> RoleQuestion {
        RoleQuestion {
            question,
            meanings: None,
        }
    }

    /// A question whose answer names the role.
    pub(crate) fn named(question: Question, answers: Option<&RoleAnswers>) -> RoleQuestion {
        let by_name = |roles: &[Role]| roles.iter().map(|role| (role.to_string(), *role)).collect();
        let meanings = match (answers, &question.text) {
            (Some(RoleAnswers::Words(words)), _) => words.clone(),
            (Some(RoleAnswers::Names(roles)), _) => by_name(roles),
            (None, Some(text)) => by_name(text.parse().ok().as_slice()),
            (None, None) => by_name(&[Role::Leader, Role::Follower]),
        };
        RoleQuestion {
            question,
            meanings: Some(meanings),
        }
    }

    /// The distinct roles that an answer can mean.
    pub(crate) fn roles(&self) -> Vec<Role> {
        let Some(meanings) = &self.meanings else {
            return vec![Role::Leader, Role::Follower];
        };
        let mut roles = Vec::from_iter(meanings.values().copied());
        roles.sort_unstable();
        roles.dedup();
        roles
    }

    /// The role that an answer means. A member that gives another answer, such as `candidate`, has none at the moment.
    pub fn role(&self, answer: &str, is_yes: bool) -> Option<Role> {
        match &self.meanings {
            Some(meanings) => meanings.get(self.question.capture(answer)?).copied(),
            None if is_yes => Some(Role::Leader),
            None => Some(Role::Follower),
        }
    }

    /// Names the field of the description, and what an answer means for it.
    pub fn describe(&self, answer: &str, is_yes: bool) -> String {
        let meaning = match (&self.meanings, self.role(answer, is_yes)) {
            (None, _) => (if is_yes { "yes" } else { "no" }).to_owned(),
            (Some(_), Some(role)) => role.to_string(),
            (Some(_), None) => "none of those in `roles`".to_owned(),
        };
        format!("{}: {meaning}", self.field())
    }

    /// The field of the description that holds the question.
    pub fn field(&self) -> &'static str {
        if self.meanings.is_some() {
            "role"
        } else {
            "leader"
        }
    }
}
