//! The summaries that `depbench bench` prints after its runs. Each combines the analyses of several ordinary runs.

mod conditions;
mod rounds;
mod systems;

pub use conditions::Conditions;
pub use rounds::{Round, Rounds};
pub use systems::{AtRate, SystemComparison, SystemResult, WithClients};
