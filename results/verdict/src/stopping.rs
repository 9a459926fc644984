//! The rules that decide when an experiment has measured enough.

mod blocks;
mod controls;
mod goal;
mod length;

pub use self::blocks::Blocks;
pub(crate) use self::blocks::{are_twins, took};
pub(crate) use self::goal::{effort_to_decide, more_time};
