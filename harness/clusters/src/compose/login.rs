//! The logins that the usual images create from their variables.

use workloads::{DriverKind, Login};

use super::Project;

impl Project {
    /// The login that the first of these services with a password creates for its owner.
    pub fn login(&self, members: &[String], driver: DriverKind) -> Option<Login> {
        members.iter().find_map(|name| {
            let environment = &self.services.get(name)?.environment;
            let get = |name: &str| {
                environment
                    .get(name)?
                    .clone()
                    .filter(|value| !value.is_empty())
            };
            let (user, password, database) = match driver {
                DriverKind::Postgres => (
                    get("POSTGRES_USER").or(Some("postgres".into())),
                    get("POSTGRES_PASSWORD"),
                    get("POSTGRES_DB"),
                ),
                DriverKind::Mysql => (
                    Some("root".into()),
                    get("MARIADB_ROOT_PASSWORD").or(get("MYSQL_ROOT_PASSWORD")),
                    None,
                ),
                DriverKind::Mongodb => (
                    get("MONGO_INITDB_ROOT_USERNAME"),
                    get("MONGO_INITDB_ROOT_PASSWORD"),
                    None,
                ),
                _ => return None,
            };
            password.is_some().then_some(Login {
                user,
                password,
                database,
            })
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_login_comes_from_the_member_that_creates_it() {
        let project = Project::parse(
            r#"{"services": {"a": {}, "b": {"environment": {"POSTGRES_PASSWORD": "a$$b"}}}}"#,
        )
        .unwrap();
        let members = ["a", "b"].map(str::to_owned);
        let login = project.login(&members, DriverKind::Postgres).unwrap();
        assert_eq!(
            [login.user.unwrap(), login.password.unwrap()],
            ["postgres", "a$b"]
        );
        assert!(project.login(&members, DriverKind::Mysql).is_none());
    }
}
