//! The merge threads of a node, and the disk space that their merges are going to take.
//!
//! Each [`MergeClass`] has threads of its own, so a merge never waits for a far larger one. A
//! thread lives only while its class has work.

use crate::store::directory::MergeIo;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::path::Path;
use std::sync::{Arc, Weak};
use tandem_common::env::fs;
use tandem_common::{Error, Result, blocking, log, units};

/// The sizes from which a merge is medium, and large.
const MEDIUM_BYTES: u64 = 32 << 20;
const LARGE_BYTES: u64 = 512 << 20;

/// A node may run one further merge of each class for this much of its index buffer. The largest
/// hold about as much.
const BUFFER_BYTES_PER_THREAD: usize = 128 << 20;

/// A merge needs room for its estimated size, and for this part more.
const ROOM_MARGIN_PART: u64 = 10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MergeClass {
    Small,
    Medium,
    Large,
    Forced,
}

impl MergeClass {
    /// Returns the class of a merge in the background.
    pub(super) fn of_size(bytes: u64) -> Self {
        match bytes {
            ..MEDIUM_BYTES => MergeClass::Small,
            MEDIUM_BYTES..LARGE_BYTES => MergeClass::Medium,
            _ => MergeClass::Large,
        }
    }

    fn threads_max(self, processors: usize, buffer_bytes: usize) -> usize {
        let affordable = 1 + buffer_bytes / BUFFER_BYTES_PER_THREAD;
        match self {
            MergeClass::Small => (processors / 2).min(4 * affordable).max(2),
            MergeClass::Medium => (processors / 2).clamp(1, affordable),
            MergeClass::Large => (processors / 4).clamp(1, affordable),
            MergeClass::Forced => (processors / 4).min(affordable).max(2),
        }
    }
}

type Job = Box<dyn FnOnce() + Send>;

#[derive(Default)]
struct Queue {
    jobs: VecDeque<Job>,
    threads: usize,
}

pub(super) struct MergeThreads {
    buffer_bytes: usize,
    /// One for each class.
    queues: [Mutex<Queue>; 4],
    reservations: Mutex<Vec<Weak<Room>>>,
}

/// The disk space of a running merge, until it is dropped.
pub(super) struct Room {
    bytes: u64,
    io: Arc<MergeIo>,
}

impl Room {
    /// Returns the part that the disk still shows as free.
    fn unwritten_bytes(&self) -> u64 {
        if self.io.is_abandoned() {
            0
        } else {
            self.bytes.saturating_sub(self.io.written_bytes())
        }
    }
}

impl MergeThreads {
    /// Creates the threads of a node whose index buffer has this size.
    pub(super) fn new(buffer_bytes: usize) -> Self {
        Self {
            buffer_bytes,
            queues: Default::default(),
            reservations: Mutex::default(),
        }
    }

    /// Runs `job` after those of its class that came before it. It must not panic.
    pub(super) fn submit(self: &Arc<Self>, class: MergeClass, job: impl FnOnce() + Send + 'static) {
        {
            let mut queue = self.queues[class as usize].lock();
            queue.jobs.push_back(Box::new(job));
            if queue.threads >= class.threads_max(blocking::processors(), self.buffer_bytes) {
                return;
            }
            queue.threads += 1;
        }

        let threads = Arc::clone(self);
        let spawned = blocking::thread("merge", move || {
            // Searches and writes go first.
            blocking::lower_thread_priority();
            threads.drain(class);
        });
        if let Err(error) = spawned {
            log::warn!(%error, "no thread can be started for a merge, so indexing waits for it");
            self.drain(class);
        }
    }

    fn drain(&self, class: MergeClass) {
        loop {
            let mut queue = self.queues[class as usize].lock();
            let Some(job) = queue.jobs.pop_front() else {
                queue.threads -= 1;
                return;
            };
            drop(queue);
            job();
        }
    }

    /// Reserves the space for a merge into `folder` whose result has about this many bytes.
    ///
    /// # Errors
    /// [`Error::DiskFull`] if the disk cannot hold it besides what the running merges have yet to
    /// write.
    pub(super) fn reserve_room(
        &self,
        folder: &Path,
        bytes: u64,
        io: &Arc<MergeIo>,
    ) -> Result<Arc<Room>> {
        let room = Arc::new(Room {
            bytes: bytes + bytes / ROOM_MARGIN_PART,
            io: Arc::clone(io),
        });
        // If the disk does not tell, the merge finds out by writing.
        let available = fs::disk_space(folder).map_or(u64::MAX, |space| space.available);

        let mut reservations = self.reservations.lock();
        reservations.retain(|other| other.strong_count() > 0);
        let reserved: u64 = reservations
            .iter()
            .filter_map(Weak::upgrade)
            .map(|other| other.unwritten_bytes())
            .sum();
        if room.bytes > available.saturating_sub(reserved) {
            let [needed, free, taken] = [room.bytes, available, reserved].map(units::format_bytes);
            let others = if reserved > 0 {
                format!(", of which running merges need [{taken}]")
            } else {
                String::new()
            };
            let reason = format!(
                "the merge needs [{needed}] of free disk space, and there are [{free}]{others}"
            );
            return Err(Error::DiskFull { reason });
        }
        reservations.push(Arc::downgrade(&room));
        Ok(room)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc;
    use std::time::Duration;

    #[test]
    fn a_small_merge_runs_while_all_threads_of_the_other_classes_are_busy() {
        let threads = Arc::new(MergeThreads::new(0));
        let gate = Arc::new(Mutex::new(()));
        let closed = gate.lock();
        let (report, reports) = mpsc::channel();
        for class in [MergeClass::Medium, MergeClass::Large, MergeClass::Forced].repeat(3) {
            let gate = Arc::clone(&gate);
            let report = report.clone();
            threads.submit(class, move || {
                drop(gate.lock());
                report.send(class).unwrap();
            });
        }
        threads.submit(MergeClass::Small, move || {
            report.send(MergeClass::Small).unwrap()
        });
        assert_eq!(
            reports.recv_timeout(Duration::from_secs(60)),
            Ok(MergeClass::Small)
        );
        drop(closed);
        assert_eq!(reports.iter().count(), 9);
    }

    #[test]
    fn the_threads_are_bounded_by_processors_and_by_memory() {
        let classes = [
            MergeClass::Small,
            MergeClass::Medium,
            MergeClass::Large,
            MergeClass::Forced,
        ];
        let threads = |processors, megabytes: usize| {
            classes.map(|class| class.threads_max(processors, megabytes << 20))
        };
        assert_eq!(
            [threads(2, 6_400), threads(64, 200), threads(32, 6_400)],
            [[2, 1, 1, 2], [8, 2, 2, 2], [16, 16, 8, 8]]
        );
    }
}
