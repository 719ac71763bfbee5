//! Lets a migration go on without an index that has been closed or has turned red since it was copied.
//!
//! Nobody can tell whether its copy has the last writes, so that is never promoted. It may be all that is left of a lost shard, so it is
//! retired, and does not expire. The old index is neither blocked nor changed.

use super::inventory::is_followed;
use super::plan::{Item, Plan};
use super::step::{self, Step};
use crate::translate::{Note, Verdict};
use std::collections::BTreeMap;
use tandem_common::{Context, Result, feature_level};
use tandem_following::CcrServices;
use tandem_state::migration::Phase;
use tandem_state::retired::RetiredReason;

const SUBJECT: &str = "state";

/// Returns what the plan says of an index that is `closed` or `red`. Pure.
pub(super) fn note(state: &str) -> Note {
    let reason = format!(
        "it is {state}, so not all its documents can be read; mend that, or go on without it by a start that skips what is refused: it \
         then stays in the old cluster, a copy here is kept as a retired index, and it is followed if it can be read before the cut-over"
    );
    Note::new(Verdict::Refused, SUBJECT, reason)
}

/// Retires the copies of the indices that the plan finds closed or red.
#[tandem_common::boxed]
pub(super) async fn retire_copies(services: &CcrServices, context: &Context, alias: &str, plan: &mut Plan) -> Result<()> {
    let (state, mut dropped) = (services.cluster.state(), BTreeMap::new());
    if state.feature_level < feature_level::MIGRATION_PATTERN {
        return Ok(());
    }
    for Item { kind, name, notes, .. } in &plan.items {
        let is_unreadable = *kind == Item::INDEX && notes.iter().any(|note| note.subject == SUBJECT);
        let is_copy = is_followed(&state, alias, name) && state.group_of_follower(name).is_none();
        if let Some(index) = state.indices.get(name).filter(|_| is_unreadable && is_copy) {
            plan.warnings.push(format!("[{name}] stays in the old cluster, and its copy is kept as a retired index."));
            dropped.insert(index.uuid.clone(), Some(RetiredReason::LeftBehind));
        }
    }
    step::submit(services, context, alias, Phase::Following, Step { dropped, ..Step::default() }).await
}
