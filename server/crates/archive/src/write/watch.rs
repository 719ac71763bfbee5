//! Notices by the full marks that a copy of this cluster writes the same timeline, or that the
//! timeline was removed.

use super::Job;
use crate::format::{MarkId, TimelineStore};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result, log};
use tandem_following::CcrServices;

/// How often the writer checks that its timeline is still there, and its own.
const WATCH_INTERVAL: Duration = Duration::from_secs(60);

/// Polls in the background, so that a slow listing delays no mark.
pub(super) struct Watch {
    /// Full marks up to this number may be of earlier cluster managers.
    above: u64,
    /// The later ones that this writer has tried to write.
    pub(super) own: BTreeSet<MarkId>,
    polled_at: Instant,
    running: Option<Job<Listing>>,
    pub(super) must_leave: bool,
}

struct Listing {
    full_marks: Vec<MarkId>,
    /// The oldest restorable mark, if it is gone.
    lost: Option<MarkId>,
    is_removed: bool,
}

impl Watch {
    pub(super) fn new(above: u64) -> Self {
        Self {
            above,
            own: BTreeSet::new(),
            polled_at: clock::now(),
            running: None,
            must_leave: false,
        }
    }

    /// `oldest` is the first mark that can be restored as a whole.
    pub(super) fn reconcile(
        &mut self,
        services: &CcrServices,
        store: &TimelineStore,
        floor: Option<MarkId>,
        oldest: Option<MarkId>,
    ) {
        if self.running.is_none() && clock::now() >= self.polled_at + WATCH_INTERVAL {
            self.polled_at = clock::now();
            self.running = Some(Job::spawn(
                services,
                "archive-watch",
                list(store.clone(), oldest),
            ));
        }
        let Some(outcome) = self.running.as_mut().and_then(Job::ended) else {
            return;
        };
        self.running = None;
        let above = self.above.max(floor.map_or(0, |floor| floor.number));
        self.own.retain(|id| id.number > above);
        let Ok(listing) = outcome else { return };
        if listing
            .full_marks
            .iter()
            .any(|id| id.number > above && !self.own.contains(id))
        {
            log::warn!(
                timeline = store.timeline,
                "a copy of this cluster writes its timeline of the archive too, so it begins another"
            );
            self.must_leave = true;
        } else if listing.is_removed || listing.lost.is_some_and(|lost| Some(lost) >= floor) {
            log::error!(
                timeline = store.timeline,
                "objects of the archive were removed, so it begins another timeline"
            );
            self.must_leave = true;
        }
    }
}

async fn list(store: TimelineStore, oldest: Option<MarkId>) -> Result<Listing> {
    let mut listing = Listing {
        full_marks: store.full_marks().await?,
        lost: None,
        is_removed: store.is_removed().await?,
    };
    if let Some(oldest) = oldest
        && !listing.full_marks.contains(&oldest)
        && matches!(store.mark(oldest).await, Err(Error::Corrupt { .. }))
    {
        listing.lost = Some(oldest);
    }
    Ok(listing)
}
