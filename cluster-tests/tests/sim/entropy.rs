//! Seeded entropy for code that bypasses `env`: the standard library's hash maps and the runtime's
//! random numbers.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};

/// The seed; 0 while there is none.
static SEED: AtomicU64 = AtomicU64::new(0);
/// The number of threads of each name that have drawn a number.
static THREADS: Mutex<BTreeMap<String, u64>> = Mutex::new(BTreeMap::new());
/// The increment of splitmix64.
const STEP: u64 = 0x9e37_79b9_7f4a_7c15;

thread_local! {
    /// The generator state of this thread; 0 before its first number. Each thread has its own,
    /// because tantivy's threads draw a number when they start, at an unpredictable time.
    static STATE: Cell<u64> = const { Cell::new(0) };
}

/// Seeds all later random numbers of this process.
pub(crate) fn seed(seed: u64) {
    SEED.store(mix(seed.wrapping_mul(STEP)) | 1, Ordering::SeqCst);
}

fn next(seed: u64) -> u64 {
    STATE.with(|state| {
        let before = if state.get() == 0 {
            first(seed)
        } else {
            state.get()
        };
        let now = before.wrapping_add(STEP);
        state.set(now);
        mix(now)
    })
}

/// Returns the initial state of this thread's generator.
fn first(seed: u64) -> u64 {
    let name = std::thread::current().name().unwrap_or_default().to_owned();
    let from_name = name
        .bytes()
        .fold(seed, |mixed, byte| mix(mixed ^ u64::from(byte)));
    let mut threads = THREADS.lock().unwrap_or_else(PoisonError::into_inner);
    let number = threads.entry(name).or_default();
    *number += 1;
    mix(from_name ^ *number)
}

/// The mixing step of splitmix64.
const fn mix(mut mixed: u64) -> u64 {
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}

#[allow(
    unsafe_code,
    reason = "what the C library calls entropy is to follow from the seed, for code that asks it directly"
)]
/// Overrides the C library's function in this program.
///
/// # Safety
/// As in the C library, `buffer` must be valid for writes of `length` bytes.
// SAFETY: the name, signature and semantics match the C library's function.
#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut u8, length: usize, flags: u32) -> isize {
    let seed = SEED.load(Ordering::SeqCst);
    if seed == 0 {
        // SAFETY: the arguments are passed unchanged to the corresponding system call.
        let got = unsafe { nix::libc::syscall(nix::libc::SYS_getrandom, buffer, length, flags) };
        return isize::try_from(got).unwrap_or(-1);
    }
    // SAFETY: the caller guarantees that `buffer` is valid for writes of `length` bytes.
    let bytes = unsafe { std::slice::from_raw_parts_mut(buffer, length) };
    for part in bytes.chunks_mut(8) {
        part.copy_from_slice(&next(seed).to_le_bytes()[..part.len()]);
    }
    isize::try_from(length).unwrap_or(isize::MAX)
}
