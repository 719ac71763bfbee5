//! The allocator of a node. Indexing makes many small allocations on many threads, where mimalloc clearly beats the system's.

use tandem_common::env::heap::Counting;

/// What every program that runs [`crate::main`] declares as its `#[global_allocator]`.
pub type Allocator = Counting<mimalloc::MiMalloc>;

/// The value for that declaration.
pub const ALLOCATOR: Allocator = Counting(mimalloc::MiMalloc);

#[allow(unsafe_code, reason = "mimalloc has a C interface")]
pub(crate) fn release_free_pages() {
    // SAFETY: any thread may call it at any time outside of the allocator.
    unsafe { libmimalloc_sys::mi_collect(true) }
}
