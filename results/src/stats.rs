//! The evidence of a run and the verdicts on it, for the crates above this one.

pub use evidence::*;
pub use records::{Ops, tolerated_overhang};
pub use verdict::{Bound, BoundVerdict, CellAnalysis, CellDiagnosis, Check, Reason, Repeated};
pub use vocab::numbers::MedianRange;
