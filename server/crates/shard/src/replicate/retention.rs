//! Translog retention. History is kept while the index, a retention lease, an idempotent retry or a
//! tombstone needs it. History kept only by leases has a size limit, so that a lost follower cannot
//! fill its leader's disk.

use crate::Inner;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::env::fs::{self, DiskSpace};
use tandem_common::settings::catalogue::RETENTION_MAX_BYTES;
use tandem_common::units::format_bytes;
use tandem_common::{Result, SeqNo, log, planted};

/// The leases of one shard may retain at most `1 / DISK_SHARE` of the disk.
const DISK_SHARE: u64 = 4;

/// Below this percentage of free disk space, every flush halves the history that leases retain.
const DISK_LEFT_HUNDREDTHS: u64 = 15;

/// Halving stops at `1 / DISK_FLOOR` of the disk: revoking a lease on so little history would free
/// almost nothing.
const DISK_FLOOR: u64 = 1000;

/// Returns how many bytes leases may retain, given that they retain `kept` now, and the name of the
/// limit that applies. Pure.
fn bytes_max(kept: u64, setting: u64, disk: Option<DiskSpace>) -> (u64, &'static str) {
    let setting = (setting, RETENTION_MAX_BYTES.key);
    let Some(DiskSpace { total, available }) = disk else {
        return setting;
    };
    let share = (total / DISK_SHARE, "a share of the disk");
    let full = (available < total / 100 * DISK_LEFT_HUNDREDTHS).then_some((
        (kept / 2).max(total / DISK_FLOOR),
        "the disk is nearly full",
    ));
    [setting, share]
        .into_iter()
        .chain(full)
        .min_by_key(|(bytes, _)| *bytes)
        .unwrap_or(setting)
}

impl Inner {
    /// Keeps the operations from `first` on until the result is dropped. Unlike a retention lease,
    /// this binds no other copy.
    pub(crate) fn keep_history_from(&self, first: SeqNo) -> Arc<SeqNo> {
        let first = Arc::new(first);
        self.work.kept_history.lock().push(Arc::downgrade(&first));
        first
    }

    /// Deletes translog files that are not needed by the durable index, a lease, a retry, the
    /// tombstone window or a recovering copy. The code that tracks a recovering copy removes it if
    /// it stops responding. On a primary, also revokes the lowest leases while they retain too
    /// much.
    pub(crate) fn trim_log(&self, durable: SeqNo) -> Result<()> {
        let settings = self.settings.load();
        let now = clock::now();
        let grants = self.grants_leases();
        let period = self.lease_period();

        let retried = {
            let mut sequencer = self.sequencer.lock();
            sequencer.operation_ids.expire(self.global(), now);
            sequencer.operation_ids.lowest()
        };
        let pinned = {
            let mut points = self.work.kept_history.lock();
            points.retain(|point| point.strong_count() > 0);
            points
                .iter()
                .filter_map(|point| point.upgrade())
                .map(|first| *first)
                .min()
        };

        // If the disk space cannot be read, the disk-based limits do not apply.
        let disk = fs::disk_space(&self.path).ok();

        // Hold the lease lock, so that a lease granted later sees which operations were trimmed.
        let forgotten = {
            let mut leases = self.leases.lock();
            if let Some(period) = period {
                for lease in leases.expire(now, period) {
                    log::warn!(shard = %self.shard, lease = lease.id, "retention lease expired");
                }
            }

            // History from `unleased` on is kept anyway, so only what lies below it counts against
            // the limit for leases.
            let joining = self.tracker.lock().lowest_needed();
            let unleased = retried
                .into_iter()
                .chain(joining)
                .chain(pinned)
                .fold(durable.next(), SeqNo::min);
            let kept_by = |lowest: Option<SeqNo>| match lowest.filter(|lowest| *lowest < unleased) {
                Some(lowest) => {
                    let without = self
                        .log
                        .bytes_kept(unleased, durable, settings.gc_deletes, now);
                    self.log
                        .bytes_kept(lowest, durable, settings.gc_deletes, now)
                        .saturating_sub(without)
                }
                None => 0,
            };

            let mut kept = kept_by(leases.lowest());
            let (max, bound) = bytes_max(kept, settings.retention_bytes_max, disk);
            while grants && kept > max {
                let reason = format!(
                    "it kept [{}] of history, more than [{}]: {bound}",
                    format_bytes(kept),
                    format_bytes(max)
                );
                for lease in leases.revoke_lowest(&reason) {
                    let retaining = lease.retaining_seq_no.0;
                    log::warn!(shard = %self.shard, lease = lease.id, retaining, reason, "retention lease revoked before its expiry");
                }
                kept = kept_by(leases.lowest());
            }

            let mut leased = leases.lowest();
            planted!(TrimmedAboveLease, &self.path, leased = None);
            let keep_from = leased.into_iter().fold(unleased, SeqNo::min);
            self.log.forget(keep_from, settings.gc_deletes, now)
        };

        self.log.remove(forgotten)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_applies() {
        let disk = |total, available| Some(DiskSpace { total, available });
        let table = [
            (900, u64::MAX, None, u64::MAX),
            (900, 500, None, 500),
            (900, 500, disk(4000, 3000), 500),
            (900, 5000, disk(4000, 3000), 1000),
            (900, u64::MAX, disk(4000, 600), 1000),
            (900, u64::MAX, disk(4000, 599), 450),
            (900, 400, disk(4000, 0), 400),
            (3, u64::MAX, disk(4000, 0), 4),
        ];
        for (kept, setting, disk, expected) in table {
            assert_eq!(
                bytes_max(kept, setting, disk).0,
                expected,
                "{kept} {setting} {disk:?}"
            );
        }
    }
}
