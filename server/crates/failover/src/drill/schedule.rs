//! Scheduled DR drills. A drill whose time was missed runs once, late.

use super::{ACTION, DrillRequest, announce, require, submit, terms_of};
use serde_json::Value;
use std::time::Duration;
use tandem_action::snapshots::policies;
use tandem_common::env::clock;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, Result, ids, log};
use tandem_following::CcrServices;
use tandem_state::command::drills::DrillCommand;
use tandem_state::drills::Schedule;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Starts the loop. It idles unless this node is the cluster manager.
pub(super) fn start(services: &CcrServices) {
    let owned = services.clone();
    services.tasks.spawn("rehearsal-schedules", async move {
        let mut states = owned.cluster.watch();
        while states
            .wait_for(|state| !state.drills.schedules.is_empty())
            .await
            .is_ok()
        {
            for command in due(&owned) {
                if let Err(error) = submit(&owned, &Context::background(ACTION), command).await {
                    log::debug!(%error, "a scheduled drill begins later");
                }
            }
            clock::sleep(POLL_INTERVAL).await;
        }
    });
}

fn due(services: &CcrServices) -> Vec<DrillCommand> {
    let state = services.cluster.state();
    let now_millis = clock::wall_millis();
    let due = state.drills.schedules.iter().filter(|(_, schedule)| {
        schedule.next_millis <= now_millis && services.cluster.is_manager()
    });
    let command = |(group, schedule): (&String, &Schedule)| DrillCommand::Due {
        group: group.clone(),
        id: ids::random_text_id(),
        due_millis: schedule.next_millis,
        next_millis: next(&schedule.definition, now_millis).unwrap_or(i64::MAX),
    };
    due.map(command).collect()
}

fn next(definition: &Value, after_millis: i64) -> Result<i64> {
    policies::Schedule::parse(definition)?
        .next(after_millis)
        .ok_or_else(|| Error::illegal_argument("the schedule has no further time"))
}

/// Puts the schedule of a group. `definition` is as in a snapshot policy.
///
/// # Errors
/// The schedule is invalid, or a drill would be refused now.
#[tandem_common::boxed]
pub async fn put_schedule(
    services: &CcrServices,
    context: &Context,
    group: &str,
    definition: Value,
    request: DrillRequest,
) -> Result<()> {
    let terms = terms_of(services, context, group, request).await?;
    let schedule = Schedule {
        next_millis: next(&definition, clock::wall_millis())?,
        definition,
        terms,
    };
    announce(
        services,
        context,
        DrillCommand::Schedule(group.to_owned(), Some(schedule)),
    )
    .await
}

/// Deletes the schedule of a group. A drill that it has begun goes on.
///
/// # Errors
/// There is none; a permission is missing.
#[tandem_common::boxed]
pub async fn delete_schedule(services: &CcrServices, context: &Context, group: &str) -> Result<()> {
    let state = services.cluster.state();
    let none = || Error::ResourceNotFound {
        reason: format!("{} has no schedule of drills", named_group(group)),
    };
    require(
        services,
        context,
        &state.drills.schedules.get(group).ok_or_else(none)?.terms,
    )?;
    announce(
        services,
        context,
        DrillCommand::Schedule(group.to_owned(), None),
    )
    .await
}
