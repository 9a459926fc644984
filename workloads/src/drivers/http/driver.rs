use super::answers::Answers;
use super::client::HttpClient;
use super::login::requests_with_login;
use crate::drivers::prelude::*;
use crate::exchange::Exchange;
use crate::task_loop::{self, Route, TaskReader};

pub(crate) struct HttpDriver;

impl Driver for HttpDriver {
    fn capabilities(&self) -> Capabilities {
        Capabilities {
            in_files: true,
            by_hand: false,
            url_schemes: &[],
            paces_requests: true,
            any_member_serves: true,
            shares_connections: false,
            scans: false,
            inserts: true,
            reconnects: true,
        }
    }

    fn run(&self, job: &LoadJob, reporter: &Rc<Reporter>) -> Result<Recorder, LoadError> {
        let clients = Route::of_clients(job)
            .map(client_maker(&job.settings)?)
            .collect();
        let watch = LeaderWatch::announced(job, Exchange::connect)?;
        task_loop::run(async { Ok(clients) }, watch, job, reporter)
    }

    fn reader<'s>(
        &self,
        servers: &'s [SocketAddr],
        settings: &DriverSettings,
    ) -> Result<Box<dyn KeyReader + 's>, LoadError> {
        let client = client_maker(settings)?(Route::new(servers, 0));
        Ok(Box::new(TaskReader::new(async { Ok(client) })?))
    }
}

fn client_maker(settings: &DriverSettings) -> Result<impl Fn(Route) -> HttpClient, LoadError> {
    let spec = requests_with_login(settings).ok_or(LoadError::NoDriver)?;
    let api = Rc::new((spec.clone(), Answers::new(&spec)?));
    Ok(move |route| HttpClient::new(api.clone(), settings.connector.clone(), route))
}
