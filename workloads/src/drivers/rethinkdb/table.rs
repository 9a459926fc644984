use std::io;
use std::time::Duration;

use serde_json::{Value, json};
use vocab::ids::Role;

use super::{FIRST_ERROR, RethinkdbProtocol, encode, first_response};
use crate::connector::Destination;
use crate::exchange::Exchange;

// Types of queries.
const START: u32 = 1;
const SERVER_INFO: u32 = 5;

// Terms.
const DB: u32 = 14;
const TABLE: u32 = 15;
const COUNT: u32 = 43;
const DB_CREATE: u32 = 57;
const TABLE_CREATE: u32 = 60;
const STATUS: u32 = 175;
const WAIT: u32 = 177;

/// Creates the table with one shard, as soon as there is a server for each replica. A majority of them acknowledges each write,
/// if `synced` after syncing it. The caller must apply a timeout.
///
/// # Errors
/// Fails if the server does not answer, or refuses.
pub async fn create_table(server: Destination, replicas: usize, synced: bool) -> io::Result<()> {
    let (mut exchange, _) = Exchange::open::<RethinkdbProtocol>(server).await?;
    let servers = json!([COUNT, [table("rethinkdb", "server_config")]]);
    while evaluate(&mut exchange, &servers).await?.as_f64() < Some(replicas as f64) {
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    let durability = if synced { "hard" } else { "soft" };
    let options = json!({"shards": 1, "replicas": replicas, "durability": durability});
    for term in [
        json!([DB_CREATE, ["depbench"]]),
        json!([TABLE_CREATE, [[DB, ["depbench"]], "kv"], options]),
        json!([WAIT, [table("depbench", "kv")]]),
    ] {
        evaluate(&mut exchange, &term).await?;
    }
    Ok(())
}

/// Asks a server for its role in the table's replication. The caller must apply a timeout.
///
/// # Errors
/// Fails if it does not answer as RethinkDB does.
pub async fn member_role(server: Destination) -> io::Result<Option<Role>> {
    let (mut exchange, _) = Exchange::open::<RethinkdbProtocol>(server).await?;
    let own = ask(&mut exchange, &json!([SERVER_INFO])).await?;
    let status = match evaluate(&mut exchange, &json!([STATUS, [table("depbench", "kv")]])).await {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Value::Null,
        status => status?,
    };
    let role = status["shards"][0]["primary_replicas"]
        .get(0)
        .map(|primary| {
            if *primary == own["name"] {
                Role::Leader
            } else {
                Role::Follower
            }
        });
    Ok(role)
}

fn table(database: &str, name: &str) -> Value {
    json!([TABLE, [[DB, [database]], name]])
}

async fn evaluate(exchange: &mut Exchange, term: &Value) -> io::Result<Value> {
    ask(exchange, &json!([START, term, {}])).await
}

async fn ask(exchange: &mut Exchange, query: &Value) -> io::Result<Value> {
    let mut request = Vec::new();
    encode(&mut request, |out| out.extend(query.to_string().bytes()));
    let response = exchange.ask(&request, first_response).await?;
    let result = response.results[0].clone();
    match response.kind {
        FIRST_ERROR.. => {
            let message = result.to_string();
            // RethinkDB has one error code for a missing table and a missing primary.
            let kind = if message.contains("does not exist") {
                io::ErrorKind::NotFound
            } else {
                io::ErrorKind::Other
            };
            Err(io::Error::new(kind, message))
        }
        _ => Ok(result),
    }
}
