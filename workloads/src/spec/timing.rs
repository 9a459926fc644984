//! The settings that determine when requests are sent.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vocab::problem::{FieldPath, Problems, Validate};
use vocab::units::{Factor, Rate, Span};

use super::Workload;

/// Leaves a connection time to carry requests after its handshake.
const MIN_CONNECTION_LIFE: Span = Span::millis(10);

/// The gap between requests grows without bound as the rate approaches zero.
const MIN_RATE_FACTOR: f64 = 0.001;

/// The highest rate of one worker, in requests per second.
const MAX_RATE: f64 = 5e6;

/// Whether clients send after each reply (closed loop) or at a given rate (open loop).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase", deny_unknown_fields)]
pub enum Mode {
    /// Each client sends its next request when it has the previous reply. The number of clients sets the load, so a slow target
    /// receives fewer requests.
    Closed {},
    /// Requests are sent at a given rate. Latency counts from the moment a request was due, so that waiting for a stalled target
    /// is not left out. A request due while all clients are busy is sent late; when it has not been sent within `timeout`, it is
    /// dropped.
    Open {
        /// The total rate of all clients, up to 5000000/s.
        rate: Rate,
        /// How the requests are spaced in time.
        #[serde(default)]
        arrivals: Arrivals,
    },
}

/// How requests of the open loop are spread over time.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Arrivals {
    /// Requests are evenly spaced.
    #[default]
    Constant,
    /// The gaps between requests are exponentially distributed, as with many independent users.
    Poisson,
}

impl Default for Mode {
    fn default() -> Self {
        Mode::Closed {}
    }
}

impl Validate for Mode {
    fn validate(&self, at: &FieldPath, problems: &mut Problems) {
        if let Mode::Open { rate, .. } = self
            && rate.per_second() > MAX_RATE
        {
            problems.add(
                at.key("open").key("rate"),
                format!("{rate} is more than one worker can send (5000000/s)"),
            );
        }
    }
}

/// A step or a ramp of the open loop's rate.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RateChange {
    /// When the change begins, counted from the start of the warm-up.
    pub at: Span,
    /// The new rate, as a multiple of the initial rate.
    pub to: Factor,
    /// How long the ramp to the new rate takes. By default the rate changes at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub over: Option<Span>,
}

pub(super) fn check(workload: &Workload, at: &FieldPath, problems: &mut Problems) {
    if workload.think.is_some() && workload.is_open() {
        problems.add_with_help(
            at.key("think"),
            "in an open loop the rate decides when a client sends",
            "leave out `think`",
        );
    }
    if !workload.rate_changes.is_empty() && !workload.is_open() {
        problems.add_with_help(
            at.key("rate_changes"),
            "a closed loop has no rate",
            "set one: `mode: {open: {rate: 2000/s}}`",
        );
    }
    let mut free = Span::ZERO;
    for (index, change) in workload.rate_changes.iter().enumerate() {
        let at = at.key("rate_changes").index(index);
        if change.at < free {
            problems.add(
                at.key("at"),
                format!("the change before it lasts until {free}"),
            );
        }
        let is_too_high = matches!(workload.mode, Mode::Open { rate, .. } if rate.per_second() * change.to.ratio() > MAX_RATE);
        if change.to.ratio() < MIN_RATE_FACTOR || is_too_high {
            problems.add(
                at.key("to"),
                format!("expected at least {MIN_RATE_FACTOR}x, and at most {MAX_RATE}/s"),
            );
        }
        free = (change.at.duration() + change.over.unwrap_or(Span::ZERO).duration()).into();
    }
    if workload
        .reconnect_every
        .is_some_and(|life| life < MIN_CONNECTION_LIFE)
    {
        problems.add(
            at.key("reconnect_every"),
            format!("expected at least {MIN_CONNECTION_LIFE}"),
        );
    }
}
