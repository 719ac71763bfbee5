//! The allocator of a node. Indexing makes many small allocations on many threads, where mimalloc
//! clearly beats the system's.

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

/// mimalloc's `mi_option_purge_delay`, which its bindings do not name: for how many milliseconds
/// free pages are kept.
const PURGE_DELAY: libmimalloc_sys::mi_option_t = 15;

/// Kept pages add about 100 MB to a busy node, which one with less memory than this cannot spare.
const SMALL_NODE_BYTES: u64 = 1 << 30;

/// Makes a small node return free pages to the kernel at once. That costs page faults, so a larger
/// one keeps them for a moment.
#[allow(unsafe_code, reason = "mimalloc has a C interface")]
pub(crate) fn fit_to(memory_bytes: u64) {
    if memory_bytes < SMALL_NODE_BYTES {
        // SAFETY: setting an option is not thread safe, and the caller has started no other thread
        // yet.
        unsafe { libmimalloc_sys::mi_option_set(PURGE_DELAY, 0) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[allow(unsafe_code, reason = "mimalloc has a C interface")]
    fn the_number_of_the_purge_delay_still_names_that_option() {
        // SAFETY: no test sets an option.
        assert_eq!(unsafe { libmimalloc_sys::mi_option_get(PURGE_DELAY) }, 1000);
    }
}
