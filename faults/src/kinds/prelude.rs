//! The imports that every fault type needs.

pub(super) use std::fmt;
pub(super) use std::time::Duration;

pub(super) use node::facts::Facts;
pub(super) use schemars::JsonSchema;
pub(super) use serde::{Deserialize, Serialize};
pub(super) use vocab::problem::{FieldPath, Problems};

pub(super) use crate::backend::{Backend, Site, Topology};
pub(super) use crate::context::FaultContext;
pub(super) use crate::effect::{BeforeAndAfter, Effect, Slack};
pub(super) use crate::error::FaultError;
pub(super) use crate::fidelity::{BackgroundWork, DemandProof, FidelityCase, Measure, Work};
pub(super) use crate::kind::{FaultInfo, FaultKind, Injector, InjectorResult, Mechanism};
pub(super) use crate::net::direction::Direction;
pub(super) use crate::place::{Place, spaced};
pub(super) use crate::probes::*;
pub(super) use crate::reading::{Probe, Reading};
pub(super) use crate::tolerance::Tolerance;
