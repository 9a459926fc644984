//! The strategy of a paired fault phase. It has no clock and does no I/O, so that it also runs against simulated systems.
//!
//! - `schedule` chooses the next windows from those so far;
//! - `plan` has their lengths and their order;
//! - `meter` assigns the requests that the load reports to the windows.

mod meter;
mod plan;
mod schedule;

pub use meter::WindowMeter;
pub use plan::{MAX_DECISION_TIME, PlannedWindow, Step, WindowLengths, WindowPlan};
pub use schedule::Schedule;
