//! Shared code of the disk faults: the device or FUSE layer that delays operations, and the choice of those operations.

pub(crate) mod file_kinds;
pub(crate) mod latency;
pub(crate) mod layer;
pub(crate) mod outside_writes;
pub mod own_writes;
pub(crate) mod selection;
pub(crate) mod sync_filter;
