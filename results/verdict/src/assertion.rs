//! The individual checks behind a verdict, in the form that CI systems expect.

use crate::bound::BoundVerdict;

/// A condition that must hold for the run to pass.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assertion {
    /// The cell that the assertion is about, or `run`.
    pub cell: String,
    /// The name of the condition, which is stable across runs.
    pub name: String,
    /// A description of the observed result.
    pub found: String,
    /// Whether the condition holds.
    pub verdict: BoundVerdict,
}

impl Assertion {
    /// The name of the assertion that a crash breaks.
    pub const NO_CRASH: &str = "no member crashes";

    /// Returns the worst verdict of the assertions.
    pub fn overall(all: &[Assertion]) -> BoundVerdict {
        BoundVerdict::of_all(all.iter().map(|assertion| assertion.verdict))
    }
}
