//! A mock supervisor and three mock replicas that share one store. They follow the protocol of the authors' replicas, and record
//! violations by clients.

use std::collections::{HashMap, HashSet};
use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};

use depbench_workloads::genericsmr::{Enrolment, MAX_CLIENT_IDS, Protocol};

pub(crate) struct Replicas {
    pub(crate) supervisor: SocketAddr,
    group: Arc<Mutex<Group>>,
}

struct Group {
    protocol: Protocol,
    addresses: Vec<SocketAddr>,
    pilots: [usize; 2],
    view: u32,
    next_client: u32,
    store: HashMap<u64, u64>,
    /// The result of each command, by client and operation.
    executed: HashMap<(u32, i32), u64>,
    replicas: Vec<Replica>,
    broken_rules: Vec<String>,
}

#[derive(Default)]
struct Replica {
    is_silent: bool,
    connections: Vec<TcpStream>,
    /// The connection for each client's replies.
    clients: HashMap<u32, TcpStream>,
    /// The commands that the replica has answered, or has received while it was silent.
    seen: HashSet<(u32, i32)>,
}

struct Command {
    client: u32,
    op: i32,
    operation: u8,
    key: u64,
    value: u64,
}

impl Replicas {
    pub(crate) fn start(protocol: Protocol) -> Replicas {
        let listen = || TcpListener::bind("127.0.0.1:0").unwrap();
        let listeners: Vec<_> = (0..3).map(|_| listen()).collect();
        let addresses = listeners
            .iter()
            .map(|listener| listener.local_addr().unwrap());
        let group = Arc::new(Mutex::new(Group {
            protocol,
            addresses: addresses.collect(),
            pilots: [0, 1],
            view: 0,
            next_client: 0,
            store: HashMap::new(),
            executed: HashMap::new(),
            replicas: (0..3).map(|_| Replica::default()).collect(),
            broken_rules: Vec::new(),
        }));
        for (index, listener) in listeners.into_iter().enumerate() {
            serve(listener, &group, move |stream, group| {
                serve_replica(index, stream, group);
            });
        }
        let front = listen();
        let supervisor = front.local_addr().unwrap();
        serve(front, &group, serve_supervisor);
        Replicas { supervisor, group }
    }

    pub(crate) fn address(&self, index: usize) -> SocketAddr {
        self.lock().addresses[index]
    }

    /// Makes a replica unresponsive.
    pub(crate) fn silence(&self, index: usize) {
        self.lock().replicas[index].is_silent = true;
    }

    pub(crate) fn wake(&self, index: usize) {
        self.lock().replicas[index].is_silent = false;
    }

    pub(crate) fn end(&self, index: usize) {
        let replica = std::mem::take(&mut self.lock().replicas[index]);
        for connection in replica.connections {
            connection.shutdown(Shutdown::Both).unwrap();
        }
    }

    pub(crate) fn make_pilots(&self, pilots: [usize; 2]) {
        let mut group = self.lock();
        (group.pilots, group.view) = (pilots, group.view + 16);
        for pilot in pilots {
            group.replicas[pilot].is_silent = false;
        }
    }

    pub(crate) fn assert_rules_kept(&self) {
        assert_eq!(self.lock().broken_rules, [""; 0]);
    }

    fn lock(&self) -> MutexGuard<'_, Group> {
        self.group.lock().unwrap()
    }
}

/// Serves each connection on a thread of its own.
fn serve(
    listener: TcpListener,
    group: &Arc<Mutex<Group>>,
    handler: impl Fn(TcpStream, &Mutex<Group>) + Clone + Send + 'static,
) {
    let group = group.clone();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let (handler, group) = (handler.clone(), group.clone());
            std::thread::spawn(move || handler(stream.unwrap(), &group));
        }
    });
}

fn serve_supervisor(mut stream: TcpStream, group: &Mutex<Group>) {
    let mut buffer = [0; 256];
    while let Ok(count @ 1..) = stream.read(&mut buffer) {
        let request = String::from_utf8_lossy(&buffer[..count]).into_owned();
        let words: Vec<&str> = request.split("\r\n").collect();
        let answer = group.lock().unwrap().supervise(&words);
        let answer = format!("${}\r\n{answer}\r\n", answer.len());
        stream.write_all(answer.as_bytes()).unwrap();
    }
}

fn serve_replica(index: usize, mut stream: TcpStream, group: &Mutex<Group>) {
    let connection = stream.try_clone().unwrap();
    group.lock().unwrap().replicas[index]
        .connections
        .push(connection);
    let (mut kind, mut client, mut command) = ([0], [0; 4], [0; 37]);
    while stream.read_exact(&mut kind).is_ok() {
        match kind[0] {
            8 => {
                stream.read_exact(&mut client).unwrap();
                let client = u32::from_le_bytes(client);
                group.lock().unwrap().register(index, client, &stream);
            }
            0 => {
                stream.read_exact(&mut command).unwrap();
                let number = |at: usize| u64::from_le_bytes(*command[at..].first_chunk().unwrap());
                let command = Command {
                    client: u32::from_le_bytes(*command[4..].first_chunk().unwrap()),
                    op: i32::from_le_bytes(*command[8..].first_chunk().unwrap()),
                    operation: command[12],
                    key: number(13),
                    value: number(21),
                };
                group.lock().unwrap().propose(index, &command, &stream);
            }
            other => panic!("a message of type {other}"),
        }
    }
}

impl Group {
    fn supervise(&mut self, words: &[&str]) -> String {
        if words[2] == "INFO" {
            let [pilot, copilot] = self.pilots.map(|pilot| self.addresses[pilot]);
            let view = self.view;
            return format!(
                "role:pilot\r\nterm:{view}\r\npilot_address:{pilot}\r\ncopilot_address:{copilot}\r\n"
            );
        }
        assert_eq!(words[2], "ENROL");
        let first = self.next_client;
        self.next_client += words[4].parse::<u32>().unwrap();
        let enrolment = Enrolment {
            protocol: self.protocol,
            replicas: self.addresses.clone(),
            clients: (first..self.next_client).collect(),
        };
        serde_json::to_string(&enrolment).unwrap()
    }

    fn register(&mut self, index: usize, client: u32, stream: &TcpStream) {
        if client >= MAX_CLIENT_IDS {
            self.broken_rules
                .push(format!("client {client} crashes replicas"));
        }
        let clients = &mut self.replicas[index].clients;
        if clients
            .insert(client, stream.try_clone().unwrap())
            .is_some()
        {
            self.broken_rules
                .push(format!("client {client} was registered before"));
        }
    }

    fn propose(&mut self, index: usize, command: &Command, stream: &TcpStream) {
        let has_pilots = self.protocol.has_pilots();
        let id = (command.client, command.op);
        let is_known = |replica: &Replica| replica.clients.contains_key(&command.client);
        if !self.replicas.iter().all(is_known) {
            let problem = format!("client {} is not registered everywhere", command.client);
            self.broken_rules.push(problem);
        }
        let is_first = self.replicas[index].seen.insert(id);
        let others = self
            .replicas
            .iter()
            .filter(|replica| replica.seen.contains(&id));
        if !has_pilots && (!is_first || others.count() > 1) {
            self.broken_rules
                .push(format!("command {id:?} would take effect twice"));
        }
        if self.replicas[index].is_silent {
            // After waking, a pilot must accept a retry of this command. The other protocols must not receive it again.
            if has_pilots {
                self.replicas[index].seen.remove(&id);
            }
            return;
        }
        let takes_commands = match self.protocol {
            Protocol::MultiPaxos => index == 0,
            Protocol::Epaxos | Protocol::Mencius => true,
            _ => self.pilots.contains(&index),
        };
        match (takes_commands, has_pilots) {
            (true, _) if is_first => {
                let value = self.execute(command);
                // A replica that has exited has no clients.
                if let Some(to) = self.replicas[index].clients.get(&command.client) {
                    reply(to, 1, command.op, value);
                }
            }
            (false, false) => reply(stream, 0, -1, 0),
            _ => {}
        }
    }

    fn execute(&mut self, command: &Command) -> u64 {
        let id = (command.client, command.op);
        if let Some(value) = self.executed.get(&id) {
            return *value;
        }
        let value = match command.operation {
            1 => {
                self.store.insert(command.key, command.value);
                command.value
            }
            2 => self.store.get(&command.key).copied().unwrap_or_default(),
            other => panic!("operation {other}"),
        };
        self.executed.insert(id, value);
        value
    }
}

fn reply(mut to: &TcpStream, ok: u8, op: i32, value: u64) {
    let mut reply = vec![1, ok];
    reply.extend_from_slice(&op.to_le_bytes());
    reply.extend_from_slice(&value.to_le_bytes());
    reply.extend_from_slice(&(-7i64).to_le_bytes());
    // The client may have left.
    let _left = to.write_all(&reply);
}
