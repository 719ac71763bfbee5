//! The server binary that tests start and kill as a real process. A test may give its wall clock an
//! offset, and plant a bug in it.

use nix::libc::{CLOCK_REALTIME, SYS_clock_gettime, c_int, clockid_t, syscall, timespec};
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::atomic::{AtomicI64, Ordering};
use tandem_cluster_tests::chaos::regions::processes::WALL_OFFSET_VARIABLE;

#[global_allocator]
static ALLOCATOR: tandem_search::Allocator = tandem_search::ALLOCATOR;

/// Holds the absolute path of a binary to run instead, so that a new test can be seen to fail with
/// an earlier one.
const BINARY_VARIABLE: &str = "TANDEM_TEST_BINARY";
const NANOS_PER_SECOND: i64 = 1_000_000_000;

static WALL_OFFSET_MILLIS: AtomicI64 = AtomicI64::new(0);

fn main() -> std::process::ExitCode {
    if let Some(binary) = std::env::var_os(BINARY_VARIABLE) {
        // It takes over this process, so signals reach it. Without the variable, another build of
        // this program does not pass on again.
        let error = Command::new(&binary)
            .args(std::env::args_os().skip(1))
            .env_remove(BINARY_VARIABLE)
            .exec();
        eprintln!(
            "{BINARY_VARIABLE} names {}, which cannot be run: {error}",
            binary.display()
        );
        return std::process::ExitCode::FAILURE;
    }

    let offset = std::env::var(WALL_OFFSET_VARIABLE)
        .ok()
        .and_then(|text| text.parse().ok());
    WALL_OFFSET_MILLIS.store(offset.unwrap_or(0), Ordering::Relaxed);
    tandem_cluster_tests::planted::plant_from_environment();
    tandem_cluster_tests::disk::control_from_environment();
    tandem_search::main()
}

#[allow(
    unsafe_code,
    reason = "the kernel has one wall clock for all processes, so only the C library's can be set off"
)]
/// Overrides the C library's function in this program.
///
/// # Safety
/// As in the C library, `time` must be valid for writes.
// SAFETY: the name, signature and semantics match the C library's function.
#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    // SAFETY: the arguments are passed unchanged to the corresponding system call.
    let outcome = unsafe { syscall(SYS_clock_gettime, clock, time) };
    if outcome == 0 && clock == CLOCK_REALTIME {
        // SAFETY: the call has just written a time there.
        let time = unsafe { &mut *time };
        let nanos = time.tv_nsec + WALL_OFFSET_MILLIS.load(Ordering::Relaxed) * 1_000_000;
        time.tv_sec += nanos.div_euclid(NANOS_PER_SECOND);
        time.tv_nsec = nanos.rem_euclid(NANOS_PER_SECOND);
    }
    c_int::try_from(outcome).unwrap_or(-1)
}
