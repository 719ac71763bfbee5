//! Tells the readiness of a standby whether its nodes see the leader's archive. One that has
//! another folder or bucket under the name of the repository would go on there after a takeover,
//! where no restore looks.

use crate::format::TimelineStore;
use crate::read::reach::IDLE_MILLIS;
use crate::write::call;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_common::{Result, join_all, poll_until};
use tandem_failover::observe::readiness::preflights::Leader;
use tandem_following::CcrServices;
use tandem_state::archive::ArchiveConfig;

/// How long a node may take to look.
const ASK_LIMIT: Duration = Duration::from_secs(5);
/// How long a leader that has just resumed its archive gets for a mark, and the time between two
/// looks meanwhile.
const GRACE: Duration = Duration::from_secs(1);
const LOOK_INTERVAL: Duration = Duration::from_millis(500);

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// When a timeline was last written, as this node sees it; `None` if it does not see the
    /// timeline.
    FindTimeline(repository: String, timeline: String) -> Option<i64>, "Archive/FindTimeline" => "Archive/FoundTimeline" {
        written_millis(services, &repository, &timeline).await
    }
}

#[tandem_common::boxed]
async fn written_millis(services: &CcrServices, name: &str, timeline: &str) -> Result<Option<i64>> {
    let state = services.cluster.state();
    let store = TimelineStore {
        repository: services.repositories.get(&state, name).await?,
        timeline: timeline.to_owned(),
    };
    let Some(record) = store.find().await? else {
        return Ok(None);
    };
    Ok(Some(
        store
            .newest()
            .await?
            .map_or(record.began_millis, |newest| newest.at_millis),
    ))
}

/// Returns why this standby could not go on with its leader's archive.
pub(crate) async fn preflight(services: CcrServices, leader: Leader) -> Option<String> {
    poll_until(
        LOOK_INTERVAL,
        GRACE,
        || look(&services, leader),
        Option::is_none,
    )
    .await
}

#[tandem_common::boxed]
async fn look(services: &CcrServices, leader: Leader) -> Option<String> {
    let state = services.cluster.state();
    // A leader that gives no positions is of a release without an archive.
    state.position_of_rule(&state.followed_standby_group()?.rule)?;
    let config = state
        .archive
        .config
        .as_ref()
        .filter(|config| config.is_on)?;
    // The leader stores the record of a timeline before its state names it, so there is nothing to
    // wait for after a start.
    let timeline = config
        .timeline
        .as_ref()
        .filter(|current| current.ended.is_none())?;
    let mut asked = Vec::new();
    for node in state.nodes.keys() {
        asked.push(call(
            services,
            node,
            FindTimeline(config.repository.clone(), timeline.id.clone()),
            ASK_LIMIT,
        ));
    }
    let answers = join_all(asked).await;
    let (node, fault) = state
        .nodes
        .values()
        .zip(answers)
        .find_map(|(node, answer)| Some((node, fault(config, leader, answer)?)))?;
    Some(format!(
        "node [{}] does not see the leader's archive in repository [{}]: {fault}",
        node.name, config.repository
    ))
}

fn fault(config: &ArchiveConfig, leader: Leader, answer: Result<Option<i64>>) -> Option<String> {
    let silence_max = 2 * (Duration::from_millis(IDLE_MILLIS.unsigned_abs()) + config.interval);
    match answer {
        Err(error) => Some(error.to_string()),
        Ok(None) => Some("its timeline is missing, so this is another folder or bucket; mount or configure the leader's".to_owned()),
        Ok(Some(millis)) if leader == Leader::Answers && clock::wall_since(millis) > silence_max => {
            Some(format!("it ends at [{}], so this is a stale copy, or the leader fails to write it", iso_time(millis)))
        }
        Ok(Some(_)) => None,
    }
}
