//! Finds the inner hits of collapsed groups, with one search per group and definition.

use super::query::Search;
use crate::read::msearch;
use futures::{FutureExt as _, StreamExt as _, TryStreamExt as _};
use std::sync::Arc;
use tandem_common::{Error, Result};
use tandem_query::{Hit, InnerHits, SearchSource, TotalRelation};

pub(super) async fn groups(
    search: &Search<'_>,
    source: &SearchSource,
    hits: &mut [(String, Hit)],
) -> Result<()> {
    let asked = source
        .collapse
        .as_ref()
        .and_then(|collapse| collapse.max_concurrent_group_searches);
    let groups: Vec<_> = hits
        .iter_mut()
        .map(|(_, hit)| group(search, source, hit).boxed())
        .collect();
    let expanded: Result<()> = futures::stream::iter(groups)
        .buffer_unordered(msearch::concurrency(&search.services.cluster, asked))
        .try_collect()
        .await;
    expanded.map_err(|cause| Error::SearchPhaseFailed {
        phase: "expand".into(),
        cause: Box::new(cause),
    })
}

async fn group(search: &Search<'_>, source: &SearchSource, hit: &mut Hit) -> Result<()> {
    for (name, mut inner) in source.group_searches(hit)? {
        if search.context.remaining().is_zero() {
            return Err(Error::Timeout {
                reason: "the collapsed groups were not expanded in time".to_owned(),
            });
        }
        // Light searches run inline, and many in a row would occupy a network thread.
        tokio::task::yield_now().await;
        inner.resolved = Arc::clone(&source.resolved);
        let found = search.query_then_fetch(&Arc::new(inner)).await?;
        let relation = found
            .total
            .map_or(TotalRelation::Equal, |total| total.relation);
        let total = found.total.map(|total| total.value);
        hit.inner_hits.push(InnerHits {
            name,
            total,
            relation,
            max_score: found.max_score,
            hits: found.hits,
        });
    }
    Ok(())
}
