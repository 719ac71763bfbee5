//! Lets a write block wait for the requests that were admitted before it.

use super::IndexShard;
use std::sync::Arc;
use tokio::sync::{OwnedRwLockReadGuard, OwnedRwLockWriteGuard};

impl IndexShard {
    /// Counts a write request as in flight until the permit is dropped. The caller checks the
    /// blocks after it has the permit.
    #[tandem_common::boxed]
    pub async fn write_permit(&self) -> OwnedRwLockReadGuard<()> {
        Arc::clone(&self.inner.work.permits).read_owned().await
    }

    /// Waits until every permit that was given so far is dropped.
    #[tandem_common::boxed]
    pub async fn drain_writes(&self) {
        drop(self.inner.work.permits.write().await);
    }

    /// As [`Self::drain_writes`], and makes later write requests wait until the guard is dropped.
    #[tandem_common::boxed]
    pub async fn hold_writes(&self) -> OwnedRwLockWriteGuard<()> {
        Arc::clone(&self.inner.work.permits).write_owned().await
    }
}
