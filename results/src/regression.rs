//! Runs against each other: two compared, many as a history, and the bounds that they suggest.

mod calibration;
mod comparison;
mod history;
mod metrics;
mod settings;
mod welch;

pub use calibration::Calibration;
pub use comparison::{Comparison, MetricChange, MetricVerdict};
pub use history::History;
pub use metrics::{CellMetrics, MetricSamples, RunMetrics};
pub use settings::differences;
