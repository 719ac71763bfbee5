//! Keeps the copies of files that arrive on this node from filling its disk.
//!
//! Allocation goes by sizes that may be a poll old, and knows none for a restore or a bootstrap.
//! Here both the size of the copy and the free space are exact. The rule is the decider's, so a
//! cluster that has learnt these figures does not send the copy here again.

use crate::disk_usage::bytes_under;
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use tandem_cluster::ClusterService;
use tandem_common::env::fs;
use tandem_common::{Result, blocking};
use tandem_state::DiskUsage;
use tandem_state::allocation::sizes::COUNTED_BYTES_MIN;
use tandem_state::command::DiskShortage;

/// The room on the disk of this node.
pub(crate) struct DiskRoom {
    cluster: ClusterService,
    /// Held while a copy is checked, so that two cannot both get the last room.
    turn: tokio::sync::Mutex<()>,
    arriving: Mutex<Vec<Weak<ArrivingCopy>>>,
}

/// A folder that will grow to a size.
pub(crate) struct ArrivingCopy {
    pub(crate) folder: PathBuf,
    bytes: u64,
}

/// The copy counts as arriving for as long as this is held.
pub(crate) type Reservation = Arc<ArrivingCopy>;

impl ArrivingCopy {
    /// Blocking.
    pub(crate) fn missing_bytes(&self) -> u64 {
        self.bytes.saturating_sub(bytes_under(&self.folder))
    }
}

impl DiskRoom {
    pub(crate) fn new(cluster: ClusterService) -> Self {
        Self {
            cluster,
            turn: tokio::sync::Mutex::default(),
            arriving: Mutex::default(),
        }
    }

    /// Returns the copies that are under way.
    pub(crate) fn arriving(&self) -> Vec<Reservation> {
        let mut arriving = self.arriving.lock();
        arriving.retain(|copy| copy.strong_count() > 0);
        arriving.iter().filter_map(Weak::upgrade).collect()
    }

    /// Reserves the room for `folder` to grow to `bytes`, or says why there is none. A small copy
    /// needs no reservation.
    ///
    /// # Errors
    /// The free space cannot be read.
    #[tandem_common::boxed]
    pub(super) async fn reserve(
        &self,
        folder: &Path,
        bytes: u64,
    ) -> Result<Result<Option<Reservation>, DiskShortage>> {
        if bytes < COUNTED_BYTES_MIN {
            return Ok(Ok(None));
        }
        let _turn = self.turn.lock().await;
        let copy = Arc::new(ArrivingCopy {
            folder: folder.to_owned(),
            bytes,
        });
        let others = self.arriving();
        let folder = folder.to_owned();
        let (present_bytes, arriving, space) = blocking::run(move || {
            // An earlier attempt of the same copy may still be referred to.
            let others = others.iter().filter(|other| other.folder != folder);
            let arriving = others
                .map(|other| other.missing_bytes())
                .fold(0, u64::saturating_add);
            // The free space comes last, so that bytes that arrive meanwhile count twice rather
            // than not at all.
            Ok((bytes_under(&folder), arriving, fs::disk_space(&folder)?))
        })
        .await?;

        let state = self.cluster.state();
        let disk = DiskUsage {
            arriving,
            ..state.disk_usage_with(&self.cluster.local_node().id, space.total, space.available)
        };
        if state
            .room_for_copies(&disk)
            .is_some_and(|room| bytes.saturating_sub(present_bytes) > room)
        {
            return Ok(Err(DiskShortage {
                shard_bytes: bytes,
                present_bytes,
                disk,
            }));
        }
        self.arriving.lock().push(Arc::downgrade(&copy));
        Ok(Ok(Some(copy)))
    }
}
