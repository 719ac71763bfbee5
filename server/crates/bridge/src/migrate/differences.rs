//! Refuses a rollback to an old cluster that would answer otherwise than this one.

use super::only_blocked;
use super::survey::{self, OldIndex};
use crate::Connection;
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_state::migration::Migration;

/// How many differences a refusal names.
const NAMED_MAX: usize = 10;

/// Fails if the old cluster has refused a change, or still shows the documents of an index that was
/// deleted here.
#[tandem_common::boxed]
pub(super) async fn refuse(
    services: &CcrServices,
    alias: &str,
    migration: &Migration,
) -> Result<()> {
    let ledger = &migration.ledger;
    let mut differences: Vec<String> = ledger
        .refused
        .iter()
        .map(|(subject, reason)| format!("it has refused {subject}: {reason}"))
        .collect();
    differences.extend(shown_again(services, alias, migration).await?);
    if differences.is_empty() {
        return Ok(());
    }

    if differences.len() > NAMED_MAX {
        let more = differences.split_off(NAMED_MAX).len();
        differences.push(format!("and {more} more"));
    }
    Err(Error::illegal_argument(format!(
        "[{alias}] differs from this cluster: {}. [skip_refused] tries each change once more, and goes back without what is refused",
        differences.join("; ")
    )))
}

/// Names the old indices that were deleted here, and that are or will be only blocked there.
#[tandem_common::boxed]
async fn shown_again(
    services: &CcrServices,
    alias: &str,
    migration: &Migration,
) -> Result<Vec<String>> {
    let state = services.cluster.state();
    let ledger = &migration.ledger;
    let is_deleted =
        |name: &String| migration.indices.contains_key(name) && !state.indices.contains_key(name);
    if ledger.only_blocked.is_empty() && !migration.indices.keys().any(is_deleted) {
        return Ok(Vec::new());
    }

    let old = survey::of(
        services,
        &Connection::guarded(services, alias)?,
        &migration.patterns,
    )
    .await?;
    let is_shown = |(name, there): &(&String, &OldIndex)| {
        let is_blocked =
            only_blocked::mark_of(ledger, name).is_some_and(|mark| mark.uuid == there.target.uuid);
        is_blocked || (is_deleted(name) && there.target.stream.is_some())
    };
    let (shown, others): (Vec<_>, Vec<_>) = old.iter().partition(is_shown);

    let mut differences = Vec::new();
    for (_, there) in shown {
        let has_other_index = |stream: &String| {
            others
                .iter()
                .any(|(_, other)| other.target.stream.as_ref() == Some(stream))
        };
        let advice = match &there.target.stream {
            Some(stream) if !has_other_index(stream) => {
                format!(
                    "delete the data stream [{stream}] there with [DELETE /_data_stream/{stream}]"
                )
            }
            _ => format!("delete it there with [DELETE /{}]", there.name),
        };
        differences.push(format!(
            "it still shows [{}], which was deleted here; {advice}",
            there.name
        ));
    }
    Ok(differences)
}
