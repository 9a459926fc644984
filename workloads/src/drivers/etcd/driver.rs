use super::caller::Caller;
use super::connection::SharedConnection;
use super::dialer::Dialer;
use super::reader::EtcdReader;
use super::status::member_status;
use crate::drivers::prelude::*;
use crate::task_loop;

pub(crate) struct EtcdDriver;

impl Driver for EtcdDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: true,
            by_hand: true,
            url_schemes: &[("http", None), ("https", None)],
            paces_requests: true,
            any_member_serves: true,
            shares_connections: true,
            scans: true,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        let watch = watch_leader(job)?;
        let dialer = Dialer::new(&job.settings.connector);
        // Every channel in use counts as one of the workload's connections. With more of them etcd would be slower.
        let channels_each = if job.to_leader { 1 } else { job.servers.len() };
        let count = job.connections() as usize;
        let instance = |first| Rc::new(SharedConnection::new(&job.servers, first, &dialer));
        let instances = Vec::from_iter((0..count.div_ceil(channels_each)).map(instance));
        let in_turn = (0..count)
            .cycle()
            .map(|number| Caller::new(instances[number / channels_each].clone(), number));
        let clients = async { Ok(in_turn.take(job.workload.clients.get() as usize).collect()) };
        task_loop::run(clients, watch, job, reporter)
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        Ok(Box::new(EtcdReader::new(servers, &settings.connector)?))
    }
}

fn watch_leader(job: &LoadJob) -> Result<Option<LeaderWatch>, LoadError> {
    let leads = async |server| Ok(member_status(server).await?.is_leader());
    LeaderWatch::if_wanted(job, leads).map_err(with_remedy)
}

fn with_remedy(mut error: LoadError) -> LoadError {
    if let LoadError::NoLeader {
        answers,
        is_denied: true,
    } = &mut error
    {
        answers.push_str(
            "; etcd 3.6.0 to 3.6.11 report the leader only to users with the role `root`: use such a user, or leave out \
             `--to-leader` and name only the leader",
        );
    }
    error
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_denied_leader_query_suggests_a_remedy() {
        let said = |answer: &str, is_denied| {
            with_remedy(LoadError::NoLeader {
                answers: answer.to_owned(),
                is_denied,
            })
            .to_string()
        };
        let refused = said("127.0.0.1:2379: etcdserver: permission denied", true);
        assert!(
            refused.contains("permission denied; etcd 3.6.0 to 3.6.11"),
            "{refused}"
        );
        assert!(!said("127.0.0.1:2379: it does not lead", false).contains("root"));
    }
}
