//! Runs a private copy of a Compose project on a local cluster.
//!
//! Compose only resolves the file, and Docker only provides the images' files. The engine runs nothing, so the user's containers,
//! volumes and networks are out of reach by construction. Members run on their nodes, and every other service gets its own link to
//! the hub, which has no way out.

mod addresses;
mod client_hosts;
mod data_folders;
mod discovery;
mod files;
mod images;
mod keys;
mod login;
mod passwords;
mod plan;
mod project;
mod service;
mod start;
mod view;
mod volumes;

pub use discovery::{Discovery, discover};
pub use images::remove_images;
pub use project::Project;
pub use start::{ProjectCopy, StartFailure};
pub use view::ContainerView;
