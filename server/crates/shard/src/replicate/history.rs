//! Serves the history of a shard to followers: operations up to the global checkpoint, and the
//! retention leases that keep them.

use crate::operation::LoggedOperation;
use crate::seqno::{Lineage, RetentionLease};
use crate::store::open::leases_file;
use crate::{IndexShard, Inner, Role};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{
    Error, HistoryId, PrimaryTerm, Result, SeqNo, blocking, checked_file, log, planted,
};

/// The size limit of one history read, whatever size was requested.
const READ_BYTES_MAX: usize = 64 << 20;

/// The identity and retained range of a shard's history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryState {
    /// The id of the current history.
    pub history: HistoryId,
    /// The op terms and forks of the history.
    pub lineage: Lineage,
    /// The last operation in the translog.
    pub max_seq_no: SeqNo,
    /// The global checkpoint. Only operations up to here may be read.
    pub global_checkpoint: SeqNo,
    /// The lowest retained operation, or `max_seq_no + 1` if none is retained.
    pub lowest_retained: SeqNo,
}

impl IndexShard {
    /// Returns the identity and retained range of the history.
    pub fn history(&self) -> HistoryState {
        let log = &self.inner.log;
        let (lineage, max_seq_no) = log.identity();
        HistoryState {
            history: lineage.history.clone(),
            lineage,
            max_seq_no,
            global_checkpoint: self.inner.global(),
            lowest_retained: log.lowest(),
        }
    }

    /// Returns the last operation in the translog, durable or not.
    pub fn max_seq_no(&self) -> SeqNo {
        self.inner.log.max_seq_no()
    }

    /// Starts a translog sync now. A write that is acknowledged early starts none.
    pub fn request_sync(&self) {
        self.inner.want_sync();
    }

    /// Waits until the global checkpoint reaches `at_least`, `limit` elapses or the shard fails.
    /// Returns the global checkpoint. As a reader of the history, the caller suspends `async`
    /// durability.
    #[tandem_common::boxed]
    pub async fn wait_global_checkpoint(&self, at_least: SeqNo, limit: Duration) -> SeqNo {
        self.inner.suspend_async_durability();
        let waited = self
            .inner
            .wait(clock::now() + limit, "the global checkpoint", |progress| {
                progress.global >= at_least
            })
            .await;
        if let Err(error) = waited {
            log::trace!(%error, "the global checkpoint was not reached");
        }
        self.inner.global()
    }

    /// Returns operations from `from` up to the global checkpoint, limited to about `bytes_max`
    /// bytes. The first operation is returned whatever its size.
    ///
    /// # Errors
    /// [`Error::HistoryNotAvailable`] if `from` is no longer retained; [`Error::Corrupt`] with file
    /// and offset.
    #[tandem_common::boxed]
    pub async fn operations(&self, from: SeqNo, bytes_max: usize) -> Result<Vec<LoggedOperation>> {
        let inner = self.inner.clone();
        inner.check()?;
        blocking::run(move || {
            let lowest = inner.log.lowest();
            if from < lowest {
                return Err(Error::HistoryNotAvailable {
                    from: from.0,
                    lowest: lowest.0,
                });
            }
            let mut end = inner.global();
            planted!(UncommittedShipped, end = inner.log.max_seq_no());
            let found = inner.log.read(from, end, bytes_max.min(READ_BYTES_MAX))?;
            Ok(found.into_iter().map(Arc::unwrap_or_clone).collect())
        })
        .await
    }

    /// Returns the op term of an operation, even if the operation is no longer retained.
    pub fn op_term_at(&self, seq_no: SeqNo) -> Option<PrimaryTerm> {
        self.inner.log.op_term_at(seq_no)
    }

    /// Adds a retention lease, which keeps all operations from `retaining` on until it is removed
    /// or expires.
    ///
    /// # Errors
    /// [`Error::RetentionLeaseAlreadyExists`]; [`Error::HistoryNotAvailable`] if `retaining` is
    /// already trimmed.
    #[tandem_common::boxed]
    pub async fn add_lease(
        &self,
        id: &str,
        retaining: SeqNo,
        source: &str,
    ) -> Result<RetentionLease> {
        let lease = new_lease(id, retaining, source);
        let added = lease.clone();
        self.inner
            .change_leases(move |inner, leases| {
                leases.add(added, clock::now())?;
                let lowest = inner.log.lowest();
                if retaining < lowest {
                    return Err(Error::HistoryNotAvailable {
                        from: retaining.0,
                        lowest: lowest.0,
                    });
                }
                Ok(())
            })
            .await?;
        Ok(lease)
    }

    /// Renews a lease at the same or a higher sequence number.
    ///
    /// # Errors
    /// [`Error::RetentionLeaseNotFound`]; [`Error::RetentionLeaseInvalid`] if the lease would move
    /// backwards.
    #[tandem_common::boxed]
    pub async fn renew_lease(
        &self,
        id: &str,
        retaining: SeqNo,
        source: &str,
    ) -> Result<RetentionLease> {
        let lease = new_lease(id, retaining, source);
        let renewed = lease.clone();
        self.inner
            .change_leases(move |_, leases| leases.renew(renewed, clock::now()))
            .await?;
        Ok(lease)
    }

    /// Moves a lease to a lower sequence number in one step, so that no trim finds the shard
    /// without it.
    ///
    /// # Errors
    /// [`Error::RetentionLeaseNotFound`]; [`Error::HistoryNotAvailable`] if `retaining` is already
    /// trimmed. The lease then stays as it is.
    #[tandem_common::boxed]
    pub async fn move_lease_back(&self, id: &str, retaining: SeqNo, source: &str) -> Result<()> {
        let lease = new_lease(id, retaining, source);
        self.inner
            .change_leases(move |inner, leases| {
                let lowest = inner.log.lowest();
                if retaining < lowest {
                    return Err(Error::HistoryNotAvailable {
                        from: retaining.0,
                        lowest: lowest.0,
                    });
                }
                leases.remove(&lease.id)?;
                leases.add(lease, clock::now())
            })
            .await
    }

    /// Removes a lease.
    ///
    /// # Errors
    /// [`Error::RetentionLeaseNotFound`].
    #[tandem_common::boxed]
    pub async fn remove_lease(&self, id: &str) -> Result<()> {
        let id = id.to_owned();
        self.inner
            .change_leases(move |_, leases| leases.remove(&id))
            .await
    }

    /// Returns the unexpired leases. A replica never expires leases, so it returns the list that
    /// its primary last sent.
    pub fn leases(&self) -> Vec<RetentionLease> {
        let period = self.inner.lease_period();
        let mut leases = self.inner.leases.lock();
        if let Some(period) = period {
            leases.expire(clock::now(), period);
        }
        leases.list()
    }

    /// Returns a counter that increases with each lease change. A change that could not be
    /// persisted counts twice.
    pub fn leases_version(&self) -> u64 {
        self.inner.leases.lock().version()
    }

    /// Durably replaces all leases with the primary's. This copy then retains as much of the leased
    /// history as it has.
    ///
    /// # Errors
    /// [`Error::HistoryNotAvailable`] if this copy lacks part of the leased history. The leases are
    /// still stored, and the caller decides whether the copy stays eligible for promotion.
    /// [`Error::IllegalState`] on a copy that grants leases itself.
    #[tandem_common::boxed]
    pub async fn replace_leases(&self, leases: Vec<RetentionLease>) -> Result<()> {
        let inner = &self.inner;
        let asked = leases.iter().map(|lease| lease.retaining_seq_no).min();
        inner
            .change_leases(move |inner, held| {
                if inner.grants_leases() {
                    return Err(Error::IllegalState {
                        reason: format!("{} grants leases itself", inner.shard),
                    });
                }
                held.replace(leases, clock::now());
                Ok(())
            })
            .await?;
        let lowest = inner.log.lowest();
        match asked.filter(|asked| *asked < lowest) {
            Some(asked) => Err(Error::HistoryNotAvailable {
                from: asked.0,
                lowest: lowest.0,
            }),
            None => Ok(()),
        }
    }

    /// Trims the translog files that are no longer needed, without a flush.
    ///
    /// # Errors
    /// The error of a failed shard.
    #[tandem_common::boxed]
    pub async fn trim_history(&self) -> Result<()> {
        let inner = self.inner.clone();
        inner.check()?;
        let owned = inner.clone();
        let trimmed =
            blocking::run(move || owned.trim_log(SeqNo(owned.durable.load(Ordering::Acquire))))
                .await;
        trimmed.inspect_err(|error| inner.judge(error))
    }
}

fn new_lease(id: &str, retaining: SeqNo, source: &str) -> RetentionLease {
    RetentionLease {
        id: id.to_owned(),
        retaining_seq_no: retaining,
        timestamp: clock::wall_millis(),
        source: source.to_owned(),
    }
}

impl Inner {
    /// Whether this copy grants and revokes leases, which only a primary does.
    pub(crate) fn grants_leases(&self) -> bool {
        matches!(
            self.sequencer.lock().role,
            Role::Primary(_) | Role::Follower(_)
        )
    }

    /// Returns how long a lease lasts without renewal. Always `None` on a replica, which never
    /// expires leases.
    pub(crate) fn lease_period(&self) -> Option<Duration> {
        let period = self.settings.load().lease_period?;
        if self.is_replica() {
            None
        } else {
            Some(period)
        }
    }

    /// Whether this copy receives its operations from a primary in the same cluster.
    pub(crate) fn is_replica(&self) -> bool {
        matches!(self.sequencer.lock().role, Role::Replica(_))
    }

    /// Changes the leases in memory first, so that a concurrent trim sees them, then persists them.
    /// Rolls back if either step fails.
    async fn change_leases(
        self: &Arc<Self>,
        change: impl FnOnce(&Inner, &mut crate::seqno::RetentionLeases) -> Result<()> + Send + 'static,
    ) -> Result<()> {
        self.check()?;

        // The blocking task owns the guard, so the next change waits for the file write even if
        // this caller is cancelled.
        let turn = Arc::clone(&self.lease_turn).lock_owned().await;
        let owned = self.clone();
        let period = self.lease_period();
        blocking::run(move || {
            let _turn = turn;
            let before = owned.leases.lock().clone();
            let changed = {
                let mut leases = owned.leases.lock();
                if let Some(period) = period {
                    leases.expire(clock::now(), period);
                }
                change(&owned, &mut leases).map(|()| leases.list())
            };

            let stored = changed.and_then(|list| {
                planted!(LeaseNotStored, &owned.path, return Ok(()));
                checked_file::write(&leases_file(&owned.path), &list)
            });

            if let Err(error) = &stored {
                let mut leases = owned.leases.lock();
                *leases = leases.rolled_back(before);
                drop(leases);
                // The state on disk is unknown and a failed sync is never retried, so fail the
                // shard.
                if matches!(error, Error::Io { .. }) {
                    owned.fail(error.clone());
                }
            }
            stored
        })
        .await
    }
}
