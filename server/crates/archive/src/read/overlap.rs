//! Whether a timeline and the next one fit together: the first may have taken writes since, or have
//! lacked its last ones.

use crate::format::{Catalogue, MarkId, TimelineStore};
use tandem_common::{Error, IndexUuid, Result};

/// Whether the mark `newest` has anything that its timeline did not have at a time. It may have, if
/// either cannot be read.
#[tandem_common::boxed]
pub(super) async fn has_news_since(
    store: &TimelineStore,
    newest: MarkId,
    millis: i64,
) -> Result<bool> {
    let Some(then) = store.last_until(millis).await? else {
        return Ok(true);
    };
    let mut catalogues = Vec::new();
    for id in [then, newest] {
        match store.open(id).await {
            Ok((_, catalogue)) => catalogues.push(catalogue),
            Err(Error::Corrupt { .. }) => return Ok(true),
            Err(error) => return Err(error),
        }
    }
    Ok(has_news(&catalogues[0], &catalogues[1]))
}

/// Whether the parent of a timeline had archived every operation up to the failover. `first` is the
/// first mark of that timeline.
#[tandem_common::boxed]
pub(super) async fn parent_was_current(store: &TimelineStore, first: MarkId) -> Result<bool> {
    let catalogue = match store.open(first).await {
        Err(Error::Corrupt { .. }) => return Ok(false),
        opened => opened?.1,
    };
    Ok(catalogue.shards().all(|(_, _, log, _)| {
        let inherited = log
            .inherited
            .last()
            .map(|part| part.last)
            .or(log.base.checkpoint());
        !log.is_provisional
            && log
                .forks
                .last()
                .is_some_and(|fork| Some(fork.fork) <= inherited)
    }))
}

/// Bases, terms and the settings of indices do not count: they change in a cluster that only
/// restarts, or is fenced.
fn has_news(then: &Catalogue, now: &Catalogue) -> bool {
    let is_same = |uuid: &IndexUuid| {
        let [before, after] = [then, now].map(|catalogue| {
            let index = catalogue.indices.get(uuid)?;
            let position = catalogue.positions.get(uuid)?;
            Some((&index.mapping, &index.aliases, &position.shards))
        });
        before == after
    };
    !now.visible_indices().all(|index| is_same(&index.uuid))
        || now.definitions != then.definitions
        || now.secrets != then.secrets
}
