//! The logins that the usual images create from their variables.

use std::collections::BTreeMap;

use workloads::{DriverKind, Login};

use super::Project;
use crate::secrets::{name_from, reference};

/// The variables with the owner's password. The first one that is set counts.
const PASSWORDS: [(DriverKind, &str); 4] = [
    (DriverKind::Postgres, "POSTGRES_PASSWORD"),
    (DriverKind::Mysql, "MARIADB_ROOT_PASSWORD"),
    (DriverKind::Mysql, "MYSQL_ROOT_PASSWORD"),
    (DriverKind::Mongodb, "MONGO_INITDB_ROOT_PASSWORD"),
];

/// The name stays the same whatever else changes in the project, because a derived experiment is kept.
fn secret_name(variable: &str, service: &str) -> String {
    name_from(&format!("{variable}_of_{service}"))
}

impl Project {
    /// The login that the first of these services with a password creates for its owner. Its password is a reference.
    pub fn login(&self, members: &[String], driver: DriverKind) -> Option<Login> {
        members.iter().find_map(|name| {
            let get = |variable| self.variable(name, variable);
            let (_, variable) = PASSWORDS
                .into_iter()
                .find(|(own, variable)| *own == driver && get(*variable).is_some())?;
            let (user, database) = match driver {
                DriverKind::Postgres => (
                    get("POSTGRES_USER").or(Some("postgres".into())),
                    get("POSTGRES_DB"),
                ),
                DriverKind::Mongodb => (get("MONGO_INITDB_ROOT_USERNAME"), None),
                _ => (Some("root".into()), None),
            };
            Some(Login {
                user,
                password: Some(reference(&secret_name(variable, name))),
                database,
            })
        })
    }

    /// The passwords to which [`Project::login`] can refer, by name.
    pub(super) fn login_passwords(&self) -> BTreeMap<String, String> {
        let all = self.services.keys().flat_map(|service| {
            PASSWORDS.into_iter().filter_map(move |(_, variable)| {
                let password = self.variable(service, variable)?;
                Some((secret_name(variable, service), password))
            })
        });
        all.collect()
    }

    fn variable(&self, service: &str, name: &str) -> Option<String> {
        let value = self.services.get(service)?.environment.get(name)?.clone();
        value.filter(|value| !value.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_comes_from_the_member_that_creates_it() {
        let mut project = Project::parse(
            r#"{"services": {"a": {}, "b-1": {"environment": {"POSTGRES_PASSWORD": "a$$b"}}}}"#,
        )
        .unwrap();
        project.hide_secrets(Vec::new());
        let members = ["a", "b-1"].map(str::to_owned);
        let login = project.login(&members, DriverKind::Postgres).unwrap();
        assert_eq!(
            [login.user.unwrap(), login.password.unwrap()],
            ["postgres", "{secret:postgres_password_of_b_1}"]
        );
        assert_eq!(project.hidden["postgres_password_of_b_1"], "a$b");
        assert!(project.login(&members, DriverKind::Mysql).is_none());
    }
}
