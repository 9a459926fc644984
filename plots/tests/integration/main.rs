//! Tests of the figures and pages that are drawn from made-up runs.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod files;
mod many;
mod report;
mod support;
