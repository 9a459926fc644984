//! Builds the `iptables` commands that manage depbench's own chains, or the `nft` commands if only that is installed.

mod name;
mod nft;
mod table;
mod tagged;

use std::fmt;

use serde::{Deserialize, Serialize};

pub use name::ChainName;
pub use table::delete_if_unused;

pub(crate) use tagged::tagged;

use super::{Tool, ToolCall, ToolError};

/// A table of the packet filter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Table {
    /// The default table, whose rules accept or drop packets.
    Filter,
    /// The table whose rules modify packets or send them to a queue.
    Mangle,
    /// The table that sees packets first, before connection tracking.
    Raw,
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// The point on a packet's path through the kernel at which a chain is called.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Hook {
    /// Sees packets that are routed through this host.
    Forward,
    /// Sees packets that are addressed to a local process.
    Input,
    /// Sees packets that a local process sends.
    Output,
    /// Sees incoming packets before they are routed.
    Prerouting,
    /// Sees outgoing packets after they are routed, whether they are forwarded or come from a process here.
    Postrouting,
}

impl Hook {
    fn name(self) -> &'static str {
        match self {
            Hook::Forward => "FORWARD",
            Hook::Input => "INPUT",
            Hook::Output => "OUTPUT",
            Hook::Prerouting => "PREROUTING",
            Hook::Postrouting => "POSTROUTING",
        }
    }
}

/// A version of IP; each has tables of its own.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum IpVersion {
    /// IPv4, which `iptables` filters.
    #[default]
    V4,
    /// IPv6, which `ip6tables` filters.
    V6,
}

impl IpVersion {
    fn program(self) -> Tool {
        match self {
            IpVersion::V4 => Tool::Iptables,
            IpVersion::V6 => Tool::Ip6tables,
        }
    }
}

/// The program that sets up the packet filter.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FilterTool {
    /// `iptables`, and `ip6tables` for version 6.
    #[default]
    Iptables,
    /// The rules are managed with `nft`.
    Nft,
}

impl FilterTool {
    /// Returns the installed tools in order of preference.
    pub fn installed() -> Vec<FilterTool> {
        let both = [
            (FilterTool::Iptables, Tool::Iptables),
            (FilterTool::Nft, Tool::Nft),
        ];
        let found = both
            .into_iter()
            .filter(|(_, program)| program.find().is_some());
        found.map(|(front, _)| front).collect()
    }

    #[expect(
        clippy::trivially_copy_pass_by_ref,
        reason = "serde passes a reference"
    )]
    fn is_iptables(&self) -> bool {
        *self == FilterTool::Iptables
    }
}

/// A chain of ours and the one place it is jumped to from.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Chain {
    #[serde(default, skip_serializing_if = "FilterTool::is_iptables")]
    front: FilterTool,
    #[serde(default)]
    version: IpVersion,
    table: Table,
    hook: Hook,
    name: ChainName,
}

impl Chain {
    /// Describes the IPv4 chain `name` in `table`, which is called from `hook`.
    pub fn new(table: Table, hook: Hook, name: ChainName) -> Chain {
        Chain {
            front: FilterTool::Iptables,
            version: IpVersion::V4,
            table,
            hook,
            name,
        }
    }

    /// The chain of the same name for another IP version.
    #[must_use]
    pub fn of(self, version: IpVersion) -> Chain {
        Chain { version, ..self }
    }

    /// Returns the same chain, managed with another tool.
    #[must_use]
    pub fn by(self, front: FilterTool) -> Chain {
        Chain { front, ..self }
    }

    /// Returns the chain's IP version.
    pub fn version(&self) -> IpVersion {
        self.version
    }

    /// Returns the table that contains the chain.
    pub fn table(&self) -> Table {
        self.table
    }

    /// Returns the number of packets that the chain has dropped.
    pub fn dropped(&self) -> Result<u64, ToolError> {
        if self.front == FilterTool::Nft {
            return nft::dropped(self);
        }
        let shown = self.call(&format!("-L {} -v -x -n", self.name)).run()?;
        Ok(taken(&shown, "DROP"))
    }

    /// Creates the empty chain.
    pub fn create(&self) -> ToolCall {
        self.call(&format!("-N {}", self.name))
    }

    /// Inserts a jump to the chain before all other rules of the hook.
    pub fn jump(&self) -> ToolCall {
        self.call(&format!("-I {} 1 -j {}", self.hook.name(), self.name))
    }

    /// Appends a jump to the chain, so that it sees only the packets that no earlier rule has decided on.
    pub fn jump_last(&self) -> ToolCall {
        self.call(&format!("-A {} -j {}", self.hook.name(), self.name))
    }

    /// Shows the rules of the whole table that the chain is in, ours and others'.
    pub fn show_table(&self) -> ToolCall {
        self.call("-S")
    }

    /// Appends a rule; `rule` is its match and target, as `["-s", "10.0.0.2", "-j", "NFQUEUE", …]`.
    pub fn append<S: AsRef<str>>(&self, rule: impl IntoIterator<Item = S>) -> ToolCall {
        self.call(&format!("-A {}", self.name)).args(rule)
    }

    fn unjump(&self) -> ToolCall {
        self.call(&format!("-D {} -j {}", self.hook.name(), self.name))
    }

    fn call(&self, words: &str) -> ToolCall {
        in_table(self.version, self.table, words)
    }
}

/// Builds a command for a table, which waits up to 5 s for the xtables lock.
fn in_table(version: IpVersion, table: Table, words: &str) -> ToolCall {
    ToolCall::new(version.program()).words(&format!("-w 5 -t {table} {words}"))
}

impl fmt::Display for Chain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "chain {} of table {}", self.name, self.table)
    }
}

/// Sums the packet counters of the rules with this target in the output of `iptables -L -v -x -n`.
fn taken(shown: &str, target: &str) -> u64 {
    let packets = |line: &str| -> Option<u64> {
        // Columns: packets, bytes, target, …
        let mut words = line.split_whitespace();
        let packets = words.next()?.parse().ok()?;
        (words.nth(1) == Some(target)).then_some(packets)
    };
    shown.lines().filter_map(packets).sum()
}

/// Deletes the jump to `chain`, its rules and the chain itself, in the calling thread's network namespace. Parts that
/// no longer exist are skipped.
///
/// # Errors
/// Fails if its program is missing or fails for another reason.
pub fn delete(chain: &Chain) -> Result<(), ToolError> {
    if chain.front == FilterTool::Nft {
        return nft::delete(chain);
    }
    // A crash between two inserts cannot leave more than a few jumps; the bound only keeps this from looping for ever.
    for _ in 0..64 {
        match chain.unjump().run() {
            Ok(_) => {}
            Err(error) if is_absent(&error) => break,
            Err(error) => return Err(error),
        }
    }
    for verb in ["-F", "-X"] {
        match chain.call(&format!("{verb} {}", chain.name)).run() {
            Err(error) if !is_absent(&error) => return Err(error),
            _ => {}
        }
    }
    Ok(())
}

fn is_absent(error: &ToolError) -> bool {
    let said = error.stderr();
    [
        "No chain/target/match by that name",
        "does a matching rule exist",
        "doesn't exist",
        "does not exist",
        "Couldn't load target",
    ]
    .iter()
    .any(|text| said.contains(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_lines_stay_within_our_chain() {
        let chain = Chain::new(
            Table::Mangle,
            Hook::Forward,
            "DEPBENCH-slow".parse().unwrap(),
        );
        let queue = "-d 10.9.1.2 -j NFQUEUE --queue-num 7 --queue-bypass".split(' ');
        let lines: Vec<_> = [
            chain.create(),
            chain.jump(),
            chain.append(queue),
            chain.unjump(),
        ]
        .iter()
        .map(ToString::to_string)
        .collect();
        assert_eq!(
            lines,
            [
                "iptables -w 5 -t mangle -N DEPBENCH-slow",
                "iptables -w 5 -t mangle -I FORWARD 1 -j DEPBENCH-slow",
                "iptables -w 5 -t mangle -A DEPBENCH-slow -d 10.9.1.2 -j NFQUEUE --queue-num 7 --queue-bypass",
                "iptables -w 5 -t mangle -D FORWARD -j DEPBENCH-slow",
            ]
        );
    }

    #[test]
    fn packets_are_counted_by_target() {
        let shown = "Chain DEPBENCH-x (1 references)\n\
             \u{20}   pkts      bytes target     prot opt in     out     source               destination\n\
             \u{20}      7      420 RETURN     all  --  n1     *       0.0.0.0/0            10.0.0.9\n\
             \u{20}     41     3444 DROP       all  --  n1     *       0.0.0.0/0            0.0.0.0/0\n\
             \u{20}      1       84 DROP       all  --  *      n1      0.0.0.0/0            0.0.0.0/0\n";
        assert_eq!(taken(shown, "DROP"), 42);
        assert_eq!(taken(shown, "RETURN"), 7);
        assert_eq!(taken("nonsense", "DROP"), 0);
    }
}
