//! A replica with default settings, as `process::Group` starts it. `scripts/test/install.sh` compiles this file with each
//! store of an earlier release, which is far quicker than building that release's whole program.

use depfast_raft::{Config, MemberEndpoints, ReplicaId, serve};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let spec = std::env::var("DEPFAST_TEST_REPLICA")?;
    let words = Vec::from_iter(spec.split(' '));
    let addresses = words[3..].iter().filter_map(|word| word.split_once(','));
    let members = addresses.map(|(peer, client)| MemberEndpoints {
        peer: peer.into(),
        client: client.into(),
    });
    let members = (0..).map(ReplicaId).zip(members).collect();
    let id = ReplicaId(words[0].parse()?);
    Ok(serve(Config::new(id, members, words[1].into()))?)
}
