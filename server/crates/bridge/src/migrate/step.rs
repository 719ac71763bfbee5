//! What a migration changes here in one command.

use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Context, IndexUuid, PrimaryTerm, Result};
use tandem_following::{CcrServices, retired};
use tandem_state::IndexMetadata;
use tandem_state::command::{AliasChange, Command, DroppedCopy, MigrationStep};
use tandem_state::migration::Phase;
use tandem_state::retired::RetiredReason;

/// The parts of a [`MigrationStep`].
#[derive(Default)]
pub(super) struct Step {
    /// The copies that give up their names. One with a reason is retired.
    pub(super) dropped: BTreeMap<IndexUuid, Option<RetiredReason>>,
    pub(super) aliases: Vec<AliasChange>,
    pub(super) definitions: Vec<Command>,
}

impl Step {
    pub(super) fn deleting(copies: &[Arc<IndexMetadata>]) -> Self {
        Self {
            dropped: copies
                .iter()
                .map(|index| (index.uuid.clone(), None))
                .collect(),
            ..Self::default()
        }
    }
}

/// Takes a step, if the migration from the connection `alias` is still in this `phase`.
#[tandem_common::boxed]
pub(super) async fn submit(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    phase: Phase,
    step: Step,
) -> Result<()> {
    let Step {
        dropped,
        aliases,
        definitions,
    } = step;
    if dropped.is_empty() && aliases.is_empty() && definitions.is_empty() {
        return Ok(());
    }
    let uuids: Vec<IndexUuid> = dropped.keys().cloned().collect();
    let terms = retired::highest_op_terms(services, context, uuids).await;
    let copy = |(uuid, highest_op_term): (IndexUuid, PrimaryTerm)| DroppedCopy {
        reason: dropped.get(&uuid).cloned().flatten(),
        uuid,
        highest_op_term,
    };
    let step = MigrationStep {
        alias: alias.to_owned(),
        phase,
        dropped: terms.into_iter().map(copy).collect(),
        aliases,
        definitions,
    };
    services
        .cluster
        .submit(context, Command::MigrationStep(Box::new(step)))
        .await?;
    services.ingest.forget_deleted(&services.cluster.state());
    Ok(())
}
