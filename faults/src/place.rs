//! The phrases from which each type of fault builds its description.

use std::fmt;

use crate::net::direction::Direction;

/// The nodes that a fault hits. It is shown as `the leader`, `two followers` or `s2`.
pub(crate) struct Place {
    pub(crate) nodes: String,
    pub(crate) several: bool,
    pub(crate) peers: Option<String>,
}

impl Place {
    /// Returns `its` or `their`.
    pub(crate) fn its(&self) -> &'static str {
        if self.several { "their" } else { "its" }
    }

    /// Returns a phrase such as `the disk of the leader`.
    pub(crate) fn disk(&self) -> String {
        let disk = if self.several { "disks" } else { "disk" };
        format!("the {disk} of {self}")
    }

    /// Returns the remote end of the affected traffic, or `None` if all hosts are affected.
    pub(crate) fn peers(&self) -> Option<&str> {
        self.peers.as_deref()
    }

    /// Returns a phrase such as `the packets from s1 to s2`.
    pub(crate) fn packets_going(&self, direction: Direction) -> String {
        match (direction, self.peers()) {
            (Direction::Out, Some(peers)) => format!("the packets from {self} to {peers}"),
            (Direction::Out, None) => format!("the packets from {self}"),
            (Direction::In, Some(peers)) => format!("the packets from {peers} to {self}"),
            (Direction::In, None) => format!("the packets to {self}"),
            (Direction::Both, Some(peers)) => format!("the packets between {self} and {peers}"),
            (Direction::Both, None) => format!("the packets to and from {self}"),
        }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.nodes)
    }
}

/// Formats quantities for prose: `5 %` for `5%`, and `2 min` for `2m`.
pub(crate) fn spaced(quantities: impl fmt::Display) -> String {
    let text = quantities.to_string();
    let words = text.split(' ').map(|word| {
        let unit = word.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
        match (&word[..word.len() - unit.len()], unit) {
            ("", _) | (_, "" | "x" | "/s") => word.to_owned(),
            (number, "m") => format!("{number} min"),
            (number, unit) => format!("{number} {unit}"),
        }
    });
    words.collect::<Vec<_>>().join(" ")
}
