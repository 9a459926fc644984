//! `sweep`: fields by their dotted path, and the values that each takes in turn.

mod apply;
mod axis;
mod exclude;
mod field;
mod resolve;

pub use axis::{Axis, Sweep};

pub(super) use apply::{MAX_CELLS, SweepPoint, Variant, points, without};
pub(super) use field::{exists, find, is_fixed, put};
pub(super) use resolve::{Resolved, name_of, resolve};
