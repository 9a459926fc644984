use std::fmt;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};
use vocab::time::TrialTime;

use crate::Excerpt;

/// A client's request on one key, together with its response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Operation {
    /// The client that sent the request. A client has one operation in flight at a time.
    pub client: u32,
    /// The number of the key.
    pub key: u64,
    /// The request.
    pub input: Input,
    /// The response.
    pub output: Output,
    /// The time at which the client sent the request.
    pub invoked: TrialTime,
    /// The time at which the client received the response or stopped waiting for it.
    pub returned: TrialTime,
    /// The address of the member that answered, if that is known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub server: Option<IpAddr>,
    /// The value that a read returned, if no client wrote exactly that value. `output` then holds a number that matches no write.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub corrupt: Option<Excerpt>,
}

/// The request of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Input {
    /// Write this value. All writes to a key must have distinct values.
    Write(u64),
    /// Read the value.
    Read,
}

/// The response to an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Output {
    /// The write was acknowledged.
    Ok,
    /// The read returned this value, or `None` if the key had no value.
    Value(Option<u64>),
    /// No response arrived. A write may have taken effect already, may take effect later, or may never do so.
    Unknown,
}

impl Operation {
    /// An acknowledged write of `value`.
    pub fn write(client: u32, key: u64, value: u64) -> Operation {
        Operation::new(client, key, Input::Write(value), Output::Ok)
    }

    /// A write of `value` with unknown outcome.
    pub fn unknown_write(client: u32, key: u64, value: u64) -> Operation {
        Operation::new(client, key, Input::Write(value), Output::Unknown)
    }

    /// A read that found `value`.
    pub fn read(client: u32, key: u64, value: Option<u64>) -> Operation {
        Operation::new(client, key, Input::Read, Output::Value(value))
    }

    /// Sets the times of invocation and return.
    #[must_use]
    pub fn took(self, invoked: TrialTime, returned: TrialTime) -> Operation {
        Operation {
            invoked,
            returned,
            ..self
        }
    }

    /// Returns its line of a history file. There may be one for every request, so the writer is compiled in this optimised crate.
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("an operation is plain values")
    }

    fn new(client: u32, key: u64, input: Input, output: Output) -> Operation {
        Operation {
            client,
            key,
            input,
            output,
            invoked: TrialTime::default(),
            returned: TrialTime::default(),
            server: None,
            corrupt: None,
        }
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "[{} s .. {} s] client {}: ",
            seconds(self.invoked),
            seconds(self.returned),
            self.client
        )?;
        match self.input {
            Input::Write(value) => write!(f, "write {value} to key {}", self.key)?,
            Input::Read => write!(f, "read key {}", self.key)?,
        }
        match self.output {
            Output::Ok => f.write_str(": ok"),
            Output::Value(Some(value)) => write!(f, ": {value}"),
            Output::Value(None) => f.write_str(": nothing"),
            Output::Unknown => f.write_str(": outcome unknown"),
        }
    }
}

fn seconds(moment: TrialTime) -> String {
    format!("{:.6}", moment.seconds())
}
