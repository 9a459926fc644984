//! depbench: what happens to a cluster when one node is not dead, only slow?

use std::process::ExitCode;

use allocator as _;

// The process stays single-threaded until the command is known, because an agent enters its namespaces before any thread
// exists.
fn main() -> ExitCode {
    depbench::open_files::allow_all();
    depbench::cli::main()
}
