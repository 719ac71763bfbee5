//! The binary. All logic is in the library, so that test binaries can run as the same program.

use std::process::ExitCode;
use tandem_common::env::heap::Counting;
use tandem_common::env::resident;

// Indexing makes many small allocations on many threads, where mimalloc clearly beats the system allocator.
#[global_allocator]
static ALLOCATOR: Counting<mimalloc::MiMalloc> = Counting(mimalloc::MiMalloc);

#[allow(unsafe_code, reason = "mimalloc has a C interface")]
fn release_free_pages() {
    // SAFETY: any thread may call it at any time outside of the allocator.
    unsafe { libmimalloc_sys::mi_collect(true) }
}

fn main() -> ExitCode {
    resident::release_with(release_free_pages);
    tandem_search::main()
}
