//! Compares two runs, exports many runs as a time series, and derives bounds from past runs.

mod calibration;
mod comparison;
mod history;
mod metrics;

mod settings;

pub use calibration::Calibration;
pub use comparison::{Doubt, MetricChange, RunComparison};
pub use history::RunSeries;
pub use metrics::RunMetrics;

pub use settings::differences;
