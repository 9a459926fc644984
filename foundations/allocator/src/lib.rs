//! Makes mimalloc the allocator of the program that uses this crate.
//!
//! Every allocation passes through code of the crate that declares the allocator. That must therefore be an optimised crate, which
//! the program's own is not.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
