//! Time. Leases and deadlines use [`now`], which is monotonic; only responses and date math use the
//! wall clock.

pub use tokio::time::Instant;

use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// The monotonic time.
pub fn now() -> Instant {
    Instant::now()
}

/// The monotonic time, including the time for which the machine was suspended. Leases between
/// clusters use it, because the clocks of the other clusters keep running. Compare it only with
/// other values from this function.
pub fn lease_now() -> Instant {
    #[cfg(target_os = "linux")]
    if !super::simulation::is_active() {
        use rustix::time::{ClockId, clock_gettime};
        static ORIGIN: std::sync::OnceLock<(Instant, Duration)> = std::sync::OnceLock::new();
        let since_boot = Duration::try_from(clock_gettime(ClockId::Boottime)).unwrap_or_default();
        let (origin, at) = *ORIGIN.get_or_init(|| (now(), since_boot));
        return origin + since_boot.saturating_sub(at);
    }
    now()
}

/// The CPU time that this thread has used.
pub fn thread_cpu_time() -> Duration {
    Duration::try_from(rustix::time::clock_gettime(
        rustix::time::ClockId::ThreadCPUTime,
    ))
    .unwrap_or_default()
}

/// The wall clock in epoch milliseconds. Safety must never depend on it.
pub fn wall_millis() -> i64 {
    if let Some(world) = super::simulation::world() {
        return world.wall_millis();
    }
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |elapsed| {
            i64::try_from(elapsed.as_millis()).unwrap_or(i64::MAX)
        })
}

/// The time on the wall clock since a timestamp in epoch milliseconds; zero if that is in the
/// future.
pub fn wall_since(epoch_millis: i64) -> Duration {
    Duration::from_millis(u64::try_from(wall_millis().saturating_sub(epoch_millis)).unwrap_or(0))
}

/// Waits. Cancel-safe.
pub async fn sleep(duration: Duration) {
    tokio::time::sleep(duration).await;
}

/// The interval of the checks that an idle node repeats.
pub const TICK: Duration = Duration::from_millis(200);

/// Returns the time until the next multiple of [`TICK`]. Checks that wait for it share one wake-up,
/// which is most of what they cost.
pub fn until_tick() -> Duration {
    let tick = TICK.as_millis() as i64;
    Duration::from_millis((tick - wall_millis().rem_euclid(tick)).unsigned_abs())
}

/// Runs `future` for at most `duration`; `None` when the time ran out.
pub async fn timeout<F: Future>(duration: Duration, future: F) -> Option<F::Output> {
    tokio::time::timeout(duration, future).await.ok()
}
