//! Tells a stopping node when its clients are done with it.
//!
//! A load balancer keeps sending requests until its next readiness probe fails. A node that nobody
//! probes has no reason to wait for that.

use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::wait_until;

/// After this long without a request, the clients have turned to other nodes.
const QUIET: Duration = Duration::from_secs(1);
/// A probe longer ago than this is not that of a load balancer.
const PROBE_INTERVAL_MAX: Duration = Duration::from_secs(60);
const LOOK_INTERVAL: Duration = Duration::from_millis(20);

/// The requests and readiness probes of a node's REST port.
#[derive(Debug, Default)]
pub struct Drain(Mutex<Traffic>);

#[derive(Clone, Copy, Debug, Default)]
struct Traffic {
    stopping_since: Option<Instant>,
    /// The requests in flight that began before the node began to stop.
    earlier_requests: usize,
    last_request: Option<Instant>,
    last_probe: Option<Instant>,
    /// When the next probe should have come at the latest, judging by the last two.
    probe_due: Option<Instant>,
    /// The writes in flight that another cluster has forwarded.
    forwarded_writes: usize,
    /// Whether the node takes no more of those.
    refuses_forwarded_writes: bool,
}

/// Counts a request as in flight until it is dropped.
pub struct InFlight(Option<Arc<Drain>>);

/// Counts a forwarded write as in flight until it is dropped.
pub struct ForwardedWrite<'a>(&'a Drain);

impl Drain {
    /// Records the start of a write that another cluster has forwarded. Returns `None` if the node
    /// is about to stop.
    pub fn begin_forwarded_write(&self) -> Option<ForwardedWrite<'_>> {
        let mut traffic = self.0.lock();
        if traffic.refuses_forwarded_writes {
            return None;
        }
        traffic.forwarded_writes += 1;
        Some(ForwardedWrite(self))
    }

    /// Takes no more forwarded writes, and waits for up to `limit` until those in flight are
    /// answered. They need the streams to the standby, which end when the transport port closes.
    #[tandem_common::boxed]
    pub async fn finish_forwarded_writes(&self, limit: Duration) {
        self.0.lock().refuses_forwarded_writes = true;
        wait_until(LOOK_INTERVAL, limit, || self.0.lock().forwarded_writes == 0).await;
    }

    /// Records the start of a request other than a probe.
    pub fn begin_request(self: &Arc<Self>) -> InFlight {
        let mut traffic = self.0.lock();
        let is_earlier = traffic.stopping_since.is_none();
        traffic.last_request = Some(clock::now());
        traffic.earlier_requests += usize::from(is_earlier);
        InFlight(is_earlier.then(|| Arc::clone(self)))
    }

    /// Records a readiness probe. Returns whether the node is stopping.
    pub fn probe(&self) -> bool {
        let now = clock::now();
        let mut traffic = self.0.lock();
        let interval = traffic
            .last_probe
            .replace(now)
            .map(|before| now.saturating_duration_since(before));
        traffic.probe_due = interval.map(|interval| now + 2 * interval.min(PROBE_INTERVAL_MAX));
        traffic.stopping_since.is_some()
    }

    /// Makes every later probe fail.
    pub fn turn_not_ready(&self) {
        self.0.lock().stopping_since.get_or_insert_with(clock::now);
    }

    /// Waits until the requests from before [`Self::turn_not_ready`] have ended, and for up to
    /// `delay` until no new ones are expected.
    #[tandem_common::boxed]
    pub async fn finished(&self, delay: Duration) {
        wait_until(LOOK_INTERVAL, Duration::MAX, || self.is_finished(delay)).await;
    }

    fn is_finished(&self, delay: Duration) -> bool {
        let now = clock::now();
        let traffic = *self.0.lock();
        let is_within = |at: Option<Instant>, time: Duration| at.is_some_and(|at| now < at + time);
        let is_probed = is_within(traffic.last_probe, PROBE_INTERVAL_MAX);
        let awaits_probe = traffic.last_probe < traffic.stopping_since
            && is_within(traffic.probe_due, Duration::ZERO);
        let expects_more = is_probed
            && (is_within(traffic.last_request, QUIET)
                || (awaits_probe && is_within(traffic.last_request, delay)));
        traffic.earlier_requests == 0 && !(expects_more && is_within(traffic.stopping_since, delay))
    }
}

impl Drop for ForwardedWrite<'_> {
    fn drop(&mut self) {
        self.0.0.lock().forwarded_writes -= 1;
    }
}

impl Drop for InFlight {
    fn drop(&mut self) {
        if let Some(drain) = &self.0 {
            drain.0.lock().earlier_requests -= 1;
        }
    }
}
