//! The binary. All logic is in the library, so that test binaries can run as the same program.

use std::process::ExitCode;
use tandem_common::env::heap::Counting;

// Indexing makes many small allocations on many threads, where mimalloc clearly beats the system allocator.
#[global_allocator]
static ALLOCATOR: Counting<mimalloc::MiMalloc> = Counting(mimalloc::MiMalloc);

fn main() -> ExitCode {
    tandem_search::main()
}
