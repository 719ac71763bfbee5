//! Simulated wall and monotonic clocks for code that bypasses `env`: HTTP's `Date` header, and the
//! timer of reset streams in HTTP/2.

use nix::libc::{
    CLOCK_MONOTONIC, CLOCK_REALTIME, SYS_clock_gettime, c_int, clockid_t, syscall, timespec,
};
use std::cell::Cell;
use std::time::Duration;

/// The start of every simulation, since the epoch.
pub(crate) const BEGINNING: Duration = Duration::from_secs(1_700_000_000);
/// The monotonic clock at the start. It is far enough from zero for subtractions.
const MONOTONIC_BEGINNING: Duration = Duration::from_secs(1_000_000);

thread_local! {
    /// The elapsed simulated time of this thread; none outside the simulation.
    static ELAPSED: Cell<Option<Duration>> = const { Cell::new(None) };
}

/// Sets the elapsed simulated time of this thread.
pub(crate) fn set(elapsed: Duration) {
    ELAPSED.set(Some(elapsed));
}

#[allow(
    unsafe_code,
    reason = "what the C library calls time is to be that of the simulation, for code that asks it directly"
)]
/// Overrides the C library's function in this program.
///
/// # Safety
/// As in the C library, `time` must be valid for writes.
// SAFETY: the name, signature and semantics match the C library's function.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    let simulated = match (ELAPSED.get(), clock) {
        (Some(elapsed), CLOCK_REALTIME) => Some(BEGINNING + elapsed),
        (Some(elapsed), CLOCK_MONOTONIC) => Some(MONOTONIC_BEGINNING + elapsed),
        _ => None,
    };
    let Some(simulated) = simulated else {
        // SAFETY: the arguments are passed unchanged to the corresponding system call.
        let outcome = unsafe { syscall(SYS_clock_gettime, clock, time) };
        return c_int::try_from(outcome).unwrap_or(-1);
    };
    let shown = timespec {
        tv_sec: i64::try_from(simulated.as_secs()).unwrap_or(i64::MAX),
        tv_nsec: i64::from(simulated.subsec_nanos()),
    };
    // SAFETY: the caller guarantees that `time` is valid for writes.
    unsafe { time.write(shown) };
    0
}
