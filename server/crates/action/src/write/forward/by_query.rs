//! Takes the report of a delete or update by query to the cluster that gets its writes, since that
//! one writes the archive.
//!
//! It travels as a write without items.

use super::attempt;
use super::destination::Destination;
use crate::reindex::recorder;
use crate::write::shard_bulk::ShardBulk;
use crate::{RefreshPolicy, Services};
use std::sync::Arc;
use tandem_common::{Action, Context, Error, Result, json};
use tandem_security::access;
use tandem_security::audit::{AuditedChange, ChangeOutcome};
use tandem_state::IndexMetadata;
use tandem_state::by_query::{ByQueryReport, ByQueryStage};

/// The largest report that another cluster may put into the cluster state.
const REPORT_BYTES_MAX: usize = 4_096;

/// Makes one attempt.
#[tandem_common::boxed]
pub(crate) async fn report_by_query(
    services: &Services,
    context: Context,
    index: &Arc<IndexMetadata>,
    report: &ByQueryReport,
) -> Result<()> {
    let destination = Destination::of(&services.cluster.state(), index, 0);
    let target = match destination {
        Destination::Leader(target) => target,
        // A block may be lifted before the write arrives.
        Destination::Here | Destination::Refused(_) => {
            return recorder::commit(services, index.uuid.clone(), report.clone()).await;
        }
    };

    let bulk = ShardBulk::new(Arc::clone(index), 0, RefreshPolicy::None);
    let mut request = attempt::request_of(
        services,
        &context,
        &services.cluster.state(),
        &target,
        &bulk,
        None,
        &[],
    )?;
    request.by_query = String::from_utf8_lossy(&json::to_bytes(report)?).into_owned();

    let remote = attempt::connect(services, &context, &target.alias).await?;
    attempt::send(&context, &remote, &bulk, request).await?;
    Ok(())
}

/// Records the report of a follower, which must be allowed to make the writes.
#[tandem_common::boxed]
pub(super) async fn accept(
    services: &Services,
    context: &Context,
    index: &IndexMetadata,
    text: &str,
) -> Result<()> {
    if text.len() > REPORT_BYTES_MAX {
        return Err(Error::illegal_argument(format!(
            "the report of a by-query task has more than [{REPORT_BYTES_MAX}] bytes"
        )));
    }

    let report: ByQueryReport =
        serde_json::from_str(text).map_err(|error| Error::illegal_argument(error.to_string()))?;
    let action = if report.deletes {
        "indices:data/write/delete"
    } else {
        "indices:data/write/index"
    };
    access::require_index(&services.access, context, &[action], &index.name)?;

    if report.stage == ByQueryStage::Starting {
        let action = Action(if report.deletes {
            "indices:data/write/delete/byquery"
        } else {
            "indices:data/write/update/byquery"
        });
        let change = AuditedChange::from_peer(&services.cluster.state(), context, action);
        change.trail().add_indices([&index.name]);
        change
            .trail()
            .add_subject("user", report.task.user.as_deref().unwrap_or_default());
        change.end(ChangeOutcome::Started);
    }

    recorder::commit(services, index.uuid.clone(), report).await
}
