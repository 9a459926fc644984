//! Makes connectors from a target's `login` and `tls`, and ends the start of a trial early if a member denies them.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use clusters::secrets::{mask, register};
use clusters::{CONTROLLER_ROOT, NodeError};
use targets::{PageRequest, StatusError};
use vocab::terminal::escape_control;
use workloads::{Connector, Credentials, Destination, DriverKind, Login, Tls};

use super::{Deployment, Member};
use crate::trial::TrialError;

/// How long a member may deny access while it starts. A new user needs a moment to reach all replicas.
const GRACE: Duration = Duration::from_secs(3);

/// Three such files fit into the job of a load worker.
const MAX_FILE_BYTES: usize = 16 << 10;

pub(super) type Access = Arc<Mutex<AccessState>>;

#[derive(Default)]
pub(super) struct AccessState {
    /// The settings with the content of their files, once those are read.
    tls: Option<Tls>,
    first_denial: Option<Instant>,
    /// A denial that came after the time of grace.
    lasting_denial: Option<String>,
}

impl Deployment {
    /// Returns the connector of the load, which must reach every member. It has the first member's client certificate.
    pub(super) fn connector(&self) -> Connector {
        let mut credentials = self
            .members
            .first()
            .map(Member::credentials)
            .unwrap_or_default();
        if let Some(tls) = &mut credentials.tls {
            let all = Vec::from_iter(
                self.members
                    .iter()
                    .filter_map(|member| member.credentials().tls),
            );
            let authorities =
                BTreeSet::from_iter(all.iter().filter_map(|own| own.authority.clone()));
            tls.authority = authorities
                .into_iter()
                .reduce(|all, next| all + "\n" + &next);
            tls.server_names = all.into_iter().flat_map(|own| own.server_names).collect();
        }
        credentials.into()
    }

    /// Fails if a member keeps denying access, because waiting for it to get ready would not help.
    pub(super) fn check_access(&self) -> Result<(), TrialError> {
        for member in &self.members {
            if let Some(reason) = &member.access().lasting_denial {
                return Err(TrialError::Denied {
                    target: self.name(),
                    node: member.node().name().clone(),
                    reason: escape_control(reason),
                });
            }
        }
        Ok(())
    }
}

impl Member {
    fn access(&self) -> MutexGuard<'_, AccessState> {
        self.access.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn speaks_http(&self) -> bool {
        self.target.target().driver() == DriverKind::Http
    }

    fn credentials(&self) -> Credentials {
        let mut login = self.plan.login.clone();
        let fields = [&mut login.user, &mut login.password, &mut login.database];
        self.secrets().fill_all(fields.into_iter().flatten());
        if let Some(token) = login.basic_token().filter(|_| self.speaks_http()) {
            register(&token);
        }
        // The login must not be sent in the clear just because the files have not been read yet.
        let tls = self
            .plan
            .tls
            .as_ref()
            .map(|_| self.access().tls.clone().unwrap_or_default());
        Credentials { tls, login }
    }

    pub(super) fn destination(&self) -> Destination {
        Connector::from(self.credentials()).to(self.address)
    }

    /// Gives a request the TLS settings. It gets the login only if that is one for HTTP, and the page is the member's own.
    pub(super) fn authorize(&self, request: &mut PageRequest) {
        let mut credentials = self.credentials();
        if !(self.speaks_http() && request.is_at(self.address.ip())) {
            credentials.login = Login::default();
        }
        request.connector = credentials.into();
        if let Some(token) = request.basic_token() {
            register(&token);
        }
    }

    /// Puts a failed query into words, and notes it if it is a denial.
    pub(super) fn failure(&self, error: &StatusError, prefix: &str) -> String {
        let reason = mask(&format!("{prefix}{error}"));
        if let StatusError::Denied(_) = error {
            let mut access = self.access();
            if access
                .first_denial
                .get_or_insert_with(Instant::now)
                .elapsed()
                > GRACE
            {
                access.lasting_denial = Some(reason.clone());
            }
        }
        reason
    }

    pub(super) fn forget_denials(&self) {
        let mut access = self.access();
        (access.first_denial, access.lasting_denial) = (None, None);
    }

    /// Reads the files anew, because a member that is starting may still be writing them. The inner error names one that is
    /// not there.
    pub(super) async fn read_tls_files(&self) -> Result<Result<(), String>, NodeError> {
        let Some(spec) = &self.plan.tls else {
            return Ok(Ok(()));
        };
        let mut files = [spec.ca.clone(), spec.cert.clone(), spec.key.clone()];
        for file in files.iter_mut().flatten() {
            let path = file.strip_prefix(CONTROLLER_ROOT).unwrap_or(file);
            *file = match self.read_file(Path::new(path)).await? {
                Ok(text) => text,
                Err(error) => {
                    return Ok(Err(self.failure(&error, &format!("cannot read {path}: "))));
                }
            };
        }
        let [authority, cert, key] = files;
        self.access().tls = Some(Tls {
            authority,
            identity: cert.zip(key),
            server_names: Vec::from_iter(spec.server_name.clone().map(|name| (self.address, name))),
            accepts_address: false,
            skips_verification: spec.verify == Some(false),
        });
        Ok(Ok(()))
    }

    async fn read_file(&self, path: &Path) -> Result<Result<String, StatusError>, NodeError> {
        let limit = MAX_FILE_BYTES + 1;
        let bytes = if path.starts_with(self.node().data()) {
            match self.node().fetch(path, limit).await {
                Err(NodeError::Refused { reason, .. }) => Err(StatusError::Unreachable(reason)),
                fetched => Ok(fetched?),
            }
        } else {
            let mut bytes = Vec::new();
            let inside = self
                .container
                .as_ref()
                .and_then(|container| container.open(path));
            let read = inside
                .map_or_else(|| File::open(path), Ok)
                .and_then(|file| file.take(limit as u64).read_to_end(&mut bytes));
            read.map(|_| bytes)
                .map_err(|error| StatusError::Denied(error.to_string()))
        };
        Ok(bytes.and_then(|bytes| {
            if bytes.len() > MAX_FILE_BYTES {
                return Err(StatusError::Denied(format!(
                    "it is longer than {MAX_FILE_BYTES} bytes"
                )));
            }
            Ok(String::from_utf8_lossy(&bytes).into_owned())
        }))
    }
}
