//! Tests that cannot be run everywhere.

use std::path::Path;

use faults::FaultType;

/// Why a test cannot be run here.
#[derive(Debug, Clone, Copy)]
pub enum Missing<'a> {
    /// Something that can be provided: a program, or root.
    Setup(&'a str),
    /// Something that this machine's kernel cannot do.
    Kernel(&'a str),
}

/// Reports that a test, or a part of one, is skipped, in the form that `scripts/test.sh` counts as not run.
pub fn skip(test: &str, reason: Missing<'_>) {
    match reason {
        Missing::Kernel(reason) => println!("skipped: {test}: not on this kernel: {reason}"),
        Missing::Setup(reason) => println!("skipped: {test}: {reason}"),
    }
}

/// Reports that a fault is skipped because this machine does not support it.
pub fn skip_fault(kind: &FaultType, reason: &str) {
    let missing = if reason.contains("install the package") {
        Missing::Setup(reason)
    } else {
        Missing::Kernel(reason)
    };
    skip(&kind.to_string(), missing);
}

/// Whether a test that needs root can be run.
pub fn needs_root(test: &str) -> bool {
    let is_root = super::is_root();
    if !is_root {
        skip(test, Missing::Setup("it needs root"));
    }
    is_root
}

/// Whether a test that needs a program can be run.
pub fn needs_program(test: &str, program: &str) -> bool {
    let path = std::env::var("PATH").unwrap_or_default() + ":/usr/sbin:/sbin";
    let mut folders = path.split(':').map(Path::new);
    let found = folders.any(|folder| folder.join(program).exists());
    if !found {
        skip(test, Missing::Setup(&format!("{program} is not installed")));
    }
    found
}

/// The folder of a program that must be built from source. Its tests are ignored, so whoever asks for them sets the variable.
pub fn build_folder(variable: &str) -> String {
    std::env::var(variable).unwrap_or_else(|_| panic!("set {variable} to the folder of a build"))
}
