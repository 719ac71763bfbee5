//! Late writes: those that a silent leader may have acknowledged since its last contact with this
//! cluster.
//!
//! Only the voters can rule them out, by counting this cluster as in sync. What a follower cached
//! at the last contact cannot: even a strict leader can be told to fall back to asynchronous
//! replication while its follower is away.

use std::time::Duration;
use tandem_api::problem::ProblemKind;
use tandem_common::env::clock;
use tandem_common::wording::named_group_as;
use tandem_common::{Action, Context, log};
use tandem_following::CcrServices;
use tandem_protection::data_loss;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tandem_state::command::promotions::PromotionCommand;
use tandem_state::groups::Group;
use tandem_state::last_readiness::LastReadiness;

const ACTION: Action = Action("internal:replication/late_writes");
/// How long a promotion waits for the note. It goes on without it.
const COMMIT_LIMIT: Duration = Duration::from_secs(2);

/// Returns the warning for a followed group in which this cluster is not known to be in sync. Pure.
pub(crate) fn of_group(state: &ClusterState, group: &Group) -> String {
    explained(group, data_loss::why_unproven(state, group))
}

/// Returns the warning for a group that is taken over by a cluster which need not be in sync.
pub(crate) fn within_max_loss(group: &Group) -> String {
    explained(group, "[max_loss] lets a cluster take over without them")
}

fn explained(group: &Group, why: &str) -> String {
    format!(
        "{}: {why}",
        warning(
            &group.rule.leader_alias,
            &named_group_as("the group", &group.name)
        )
    )
}

/// Returns the warning for the followers of a leader that are in no group.
pub(crate) fn outside_groups(alias: &str) -> String {
    warning(alias, "the indices outside groups")
}

fn warning(alias: &str, what: &str) -> String {
    format!(
        "writes to {what} that [{alias}] has acknowledged since the last contact may be missing"
    )
}

/// Adds `warning` to the last readiness under `key`, from which the promotion that follows takes
/// the problems of its record.
#[tandem_common::boxed]
pub(crate) async fn note(services: &CcrServices, key: String, warning: String) {
    let state = services.cluster.state();
    let mut kept = state
        .last_readiness
        .get(&key)
        .map(|kept| LastReadiness::clone(kept))
        .unwrap_or_else(|| LastReadiness {
            at_millis: clock::wall_millis(),
            problems: vec![(
                ProblemKind::LeaderUnreachable.readiness_word().to_owned(),
                "it is not known what the leader has: no readiness was kept".to_owned(),
            )],
            ..LastReadiness::default()
        });
    if ProblemKind::LateWrites.is_among(&kept.problems) {
        return;
    }
    kept.problems
        .push((ProblemKind::LateWrites.readiness_word().to_owned(), warning));
    let command = Command::Promotion(Box::new(PromotionCommand::KeepReadiness(
        [(key, Some(kept))].into(),
    )));
    if let Err(error) = services
        .cluster
        .submit(&Context::background(ACTION).within(COMMIT_LIMIT), command)
        .await
    {
        log::warn!(%error, "the record of a promotion will not say that writes may be missing");
    }
}
