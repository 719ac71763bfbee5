//! The fields, aliases and settings that an index gave up: who sees them, and their restore.

use super::{LostDefinition, RestoreRequest};
use crate::recovery::lost_writes::restore_part;
use serde_json::Value;
use std::sync::Arc;
use tandem_action::admin::publish::publish;
use tandem_common::{Context, Result, log};
use tandem_following::CcrServices;
use tandem_security::access::{self, Caller};
use tandem_state::command::Command;
use tandem_state::command::standby::RestoreDefinition;
use tandem_state::deleted::DeletedDefinition;
use tandem_state::lost_parts::{LostPart, Part};

/// Whether the user may change and read that part of the index, without a document or field rule.
pub(super) fn is_shown(services: &CcrServices, context: &Context, part: Part, index: &str) -> bool {
    Caller::of(&services.access, context).is_none_or(|Caller { state, grants, .. }| {
        part.permissions()
            .iter()
            .all(|action| grants.allows(&state, action, index))
            && !grants.restricts(&state, index)
    })
}

/// Requires what [`is_shown`] asks.
pub(super) fn require(
    services: &CcrServices,
    context: &Context,
    part: Part,
    index: &str,
) -> Result<()> {
    Caller::of(&services.access, context).map_or(Ok(()), |caller| {
        caller.require_whole(&part.permissions(), index)
    })
}

/// Returns a part as it is listed; `None` if its index has it again.
pub(super) fn listed(record: &Arc<DeletedDefinition>, found: LostPart) -> Option<LostDefinition> {
    let has_entries = found.part != Part::Index;
    (!found.is_back()).then(|| LostDefinition {
        record: Arc::clone(record),
        is_conflict: !found.comparison.conflicts.is_empty(),
        current_digest: if found.comparison.conflicts.is_empty() {
            None
        } else {
            found.current_digest()
        },
        differs: if has_entries {
            found.comparison.conflicts
        } else {
            Vec::new()
        },
        lost: has_entries.then_some(Value::Object(found.lost)),
        current: (has_entries && !found.current.is_empty()).then_some(Value::Object(found.current)),
    })
}

/// Restores a part in the cluster that leads its index, and drops its record unless a field remains
/// in conflict.
#[tandem_common::boxed]
pub(super) async fn restore(
    services: &CcrServices,
    context: &Context,
    record: &DeletedDefinition,
    found: LostPart,
    request: RestoreRequest,
) -> Result<()> {
    let definition = record.definition.clone();
    require(services, context, found.part, &definition.name)?;
    if found.part == Part::Aliases {
        for alias in found.lost.keys() {
            access::require_index(
                &services.access,
                context,
                &found.part.permissions()[..1],
                alias,
            )?;
        }
    }
    for (index, _) in &found.moves {
        access::require_index(
            &services.access,
            context,
            &found.part.permissions()[..1],
            index,
        )?;
    }

    restore_part(
        services,
        context,
        RestoreDefinition {
            definition,
            overwrite: request.overwrite,
            if_digest: request.if_digest,
        },
    )
    .await?;
    log::info!(
        kind = found.part.name(),
        index = record.definition.name,
        "a lost part of an index is restored"
    );
    if found.part != Part::Mapping || found.comparison.conflicts.is_empty() {
        publish(
            services,
            context,
            Command::PurgeDefinitions(vec![record.id.clone()]),
        )
        .await?;
    }
    Ok(())
}
