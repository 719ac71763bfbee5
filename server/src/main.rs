//! The binary. All logic is in the library, so that test binaries can run as the same program.

use std::process::ExitCode;

// Indexing makes many small allocations on many threads, where mimalloc clearly beats the system allocator.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    tandem_search::main()
}
