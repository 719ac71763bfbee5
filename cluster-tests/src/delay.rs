//! Delays the packets that enter a network namespace, by a latency and by the time that they take
//! on a thin link.
//!
//! An NFQUEUE rule hands each packet to this process, which accepts it later.

use nfq::{Queue, Verdict};
use nix::sched::{CloneFlags, setns};
use std::collections::VecDeque;
use std::fs::File;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// The number of the queue; each namespace has its own.
pub(crate) const QUEUE: u16 = 0;
/// The capacity of the queue. The kernel drops further packets.
const PACKETS_MAX: u32 = 65_535;
/// The kernel reports the length of a packet only if it copies a part of it.
const COPIED_BYTES: u16 = 20;
/// A packet that would wait longer for bandwidth is dropped, as by a router whose buffer is full.
const BACKLOG_MAX: Duration = Duration::from_millis(200);
/// The polling interval while the queue is idle.
const PAUSE: Duration = Duration::from_millis(1);

/// Delays the packets in a namespace's queue. Dropping it releases them all.
pub(crate) struct Delay {
    stop: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl Delay {
    /// Opens the queue. Add the NFQUEUE rule afterwards.
    pub(crate) fn begin(
        namespace: &str,
        by: Duration,
        megabits_per_second: Option<u64>,
    ) -> io::Result<Self> {
        let path = format!("/run/netns/{namespace}");
        let stop = Arc::new(AtomicBool::new(false));
        let (begun, has_begun) = mpsc::channel();
        let seen = Arc::clone(&stop);
        let thread = std::thread::spawn(move || {
            let queue = open(&path);
            let failure = queue
                .as_ref()
                .err()
                .map(|error| io::Error::new(error.kind(), format!("the queue of {path}: {error}")));
            let _ = begun.send(failure);
            if let Ok(mut queue) = queue {
                hold_back(&mut queue, by, megabits_per_second, &seen);
            }
        });
        let delay = Self {
            stop,
            thread: Some(thread),
        };
        match has_begun.recv() {
            Ok(None) => Ok(delay),
            Ok(Some(error)) => Err(error),
            Err(_) => Err(io::Error::other("nobody holds packets back")),
        }
    }
}

impl Drop for Delay {
    fn drop(&mut self) {
        self.stop.store(true, Ordering::Relaxed);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

/// Moves this thread permanently into the namespace and opens its queue.
fn open(namespace: &str) -> io::Result<Queue> {
    setns(File::open(namespace)?, CloneFlags::CLONE_NEWNET)?;
    let mut queue = Queue::open()?;
    queue.bind(QUEUE)?;
    queue.set_copy_range(QUEUE, COPIED_BYTES)?;
    queue.set_queue_max_len(QUEUE, PACKETS_MAX)?;
    queue.set_nonblocking(true);
    Ok(queue)
}

fn hold_back(queue: &mut Queue, by: Duration, megabits_per_second: Option<u64>, stop: &AtomicBool) {
    let mut held = VecDeque::new();
    let mut free_at = Instant::now();
    loop {
        let over = stop.load(Ordering::Relaxed);
        while let Ok(mut packet) = queue.recv() {
            let now = Instant::now();
            free_at = free_at.max(now);
            if free_at > now + BACKLOG_MAX {
                packet.set_verdict(Verdict::Drop);
                let _ = queue.verdict(packet);
                continue;
            }
            if let Some(rate) = megabits_per_second {
                free_at += Duration::from_micros(packet.get_original_len() as u64 * 8 / rate);
            }
            packet.set_verdict(Verdict::Accept);
            held.push_back((free_at + by, packet));
        }
        while held
            .front()
            .is_some_and(|(due, _)| over || *due <= Instant::now())
        {
            let Some((_, packet)) = held.pop_front() else {
                break;
            };
            // The packet's connection may be gone by now.
            let _ = queue.verdict(packet);
        }
        if over {
            return;
        }
        std::thread::sleep(PAUSE);
    }
}
