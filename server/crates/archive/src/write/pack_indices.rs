//! Collects the tables of the packs from one full mark to the next, and stores them as a
//! [`PackIndex`].

use crate::format::{Mark, MarkId, PackIndex, TimelineStore, keys};
use tandem_common::log;
use tandem_following::CcrServices;

/// Fewer marks are read as quickly as their index.
const MARKS_MIN: u64 = 16;
/// The number of spans at which a full mark is due. It bounds the memory of the writer, and of each
/// reader.
const SPANS_MAX: usize = 200_000;

/// The index that is being collected, and the last complete one.
#[derive(Default)]
pub(super) struct PackIndexer {
    /// `None` until this writer has written a full mark, because it does not know the packs of the
    /// writer before it.
    open: Option<PackIndex>,
    pub(super) complete: Option<(MarkId, PackIndex)>,
}

impl PackIndexer {
    pub(super) fn add(&mut self, mark: &Mark) {
        if let Some(open) = &mut self.open {
            open.add(mark.id.number, &mark.packs);
        }
        if mark.id.is_full
            && let Some(index) = self.open.replace(PackIndex::new(Some(mark.id)))
            && index
                .after
                .is_some_and(|after| mark.id.number >= after.number + MARKS_MIN)
        {
            self.complete = Some((mark.id, index));
        }
    }

    pub(super) fn is_full(&self) -> bool {
        self.open
            .as_ref()
            .is_some_and(|open| open.span_count() >= SPANS_MAX)
    }
}

/// Stores the index that ends with a full mark, in the background. If that fails, restores read its
/// marks.
pub(super) fn write(
    services: &CcrServices,
    store: &TimelineStore,
    complete: Option<(MarkId, PackIndex)>,
) {
    let Some((id, index)) = complete else { return };
    let store = store.clone();
    services.tasks.spawn("archive-pack-index", async move {
        if let Err(error) = store
            .write(&keys::pack_index(&store.timeline, id), index)
            .await
        {
            log::debug!(%error, "a pack index of the archive was not stored");
        }
    });
}
