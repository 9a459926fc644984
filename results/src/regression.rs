//! Compares two runs, exports many runs as a time series, and derives bounds from past runs.

mod calibration;
mod comparison;
mod history;
mod metrics;
mod samples;
mod settings;
mod welch;

pub use calibration::Calibration;
pub use comparison::{Doubt, MetricChange, RunComparison};
pub use history::RunSeries;
pub use metrics::{CellMetrics, FailureSamples, RunMetrics};
pub use samples::{MetricSamples, WindowsRatio};
pub use settings::differences;
