//! The memory that the kernel has given to this process.
//!
//! It can be far above the [counted heap](super::heap): an allocator rounds sizes up, and keeps
//! freed pages for a while.

use super::heap;
use procfs_core::FromRead as _;
use procfs_core::process::Status;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

/// The kernel is asked again once this much has been allocated.
const MEASURE_EVERY_BYTES: u64 = 8 << 20;

static MEASURED_BYTES: AtomicU64 = AtomicU64::new(0);
static RELEASE: OnceLock<fn()> = OnceLock::new();

/// Names the function that makes the allocator return its free pages to the kernel.
pub fn release_with(release: fn()) {
    RELEASE.get_or_init(|| release);
}

/// Returns about the resident memory, without the pages of files. Near `limit`, free pages are
/// released first.
pub fn bytes(limit: u64) -> u64 {
    let known = MEASURED_BYTES.load(Ordering::Relaxed);
    if known <= limit && !heap::has_grown_by(MEASURE_EVERY_BYTES) {
        return known;
    }
    let mut bytes = measure();
    if bytes > limit - limit / 8
        && let Some(release) = RELEASE.get()
    {
        release();
        bytes = measure();
    }
    MEASURED_BYTES.store(bytes, Ordering::Relaxed);
    bytes
}

fn measure() -> u64 {
    let kilobytes = Status::from_file("/proc/self/status")
        .ok()
        .and_then(|status| status.rssanon);
    kilobytes.unwrap_or(0).saturating_mul(1024)
}
