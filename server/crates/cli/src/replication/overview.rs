//! The replication state of one cluster: the indices that it follows, and its followers.

use super::{Group, Overview, follower, group, health, matches, promotions};
use crate::api::Api;
use crate::output::Page;
use crate::words::{grouped, millis};
use tandem_api::Named;
use tandem_api::client::if_permitted;
use tandem_api::protection::ProtectionStatus;
use tandem_api::replication::{FollowerJson, GroupStatusJson, SplitJson, StatusJson};
use tandem_common::Result;
use tandem_common::units::format_bytes;

/// Fetches the state of the indices that match `patterns`, or of all indices and groups if there
/// are no patterns.
pub(super) async fn fetch_matching(api: &Api, patterns: &[String]) -> Result<Overview> {
    if patterns.is_empty() {
        let (overview, pair) = tokio::join!(Overview::fetch(api), fetch_pair(api));
        return Ok(Overview {
            pair: pair?,
            ..overview?
        });
    }
    let mut overview = Overview::fetch(api).await?;
    let is_meant = |index: &str| patterns.iter().any(|pattern| matches(pattern, index));
    overview
        .followers
        .retain(|follower| is_meant(&follower.index));
    overview.followed.retain(|index, _| is_meant(index));
    overview
        .two_leaders
        .retain(|split| is_meant(split.index.as_deref().unwrap_or_default()));
    overview.groups.clear();
    Ok(overview)
}

/// Fetches the status of the pair, if there is one and the user may see it.
pub(crate) async fn fetch_pair(api: &Api) -> Result<Option<ProtectionStatus>> {
    Ok(if_permitted(ProtectionStatus::fetch_if_paired(api).await)?.flatten())
}

/// Fetches the state of one group and its indices.
pub(super) async fn fetch_group(api: &Api, name: &str) -> Result<Overview> {
    let (group, pair) = tokio::join!(Group::named(api, name), fetch_pair(api));
    let group = group?;
    let pair = pair?.filter(|pair| pair.is_about(name));
    let mut followed = if group.is_followed() {
        Named::new()
    } else {
        Overview::fetch(api).await?.followed
    };
    followed.retain(|index, _| group.has(index));
    let two_leaders = group.status.tandem.two_leaders.clone().unwrap_or_default();
    Ok(Overview {
        followers: group.followers.clone(),
        followed,
        groups: vec![group],
        two_leaders,
        pair,
        ..Overview::default()
    })
}

/// Adds the tables. `rates` is as for [`follower::add_table`].
pub(crate) fn add_tables(page: &mut Page, overview: &Overview, rates: &[Option<f64>]) {
    group::add_table(page, &overview.groups);
    follower::add_table(page, &overview.followers, rates);
    let is_synchronous = overview
        .leases()
        .any(|(_, follower)| follower.sync_state().is_some());
    let row = |(index, follower): (&str, &FollowerJson)| {
        let name = format!("{}:{}", follower.follower_cluster, follower.follower_index);
        let lease = follower
            .first_lease()
            .map(|lease| millis(lease.expires_in_millis))
            .unwrap_or_default();
        let mut cells = vec![
            index.to_owned(),
            name,
            grouped(follower.retained_operations),
            format_bytes(follower.retained_bytes),
            lease,
        ];
        if is_synchronous {
            cells.push(follower.sync_word().unwrap_or_default().to_owned());
        }
        (
            health::tone(health::remote_follower_health(follower)),
            cells,
        )
    };
    let mut headings = vec![
        "LEADER",
        "FOLLOWER",
        ">RETAINED OPS",
        ">BYTES",
        ">LEASE LEFT",
    ];
    if is_synchronous {
        headings.push("SYNCHRONOUS");
    }
    page.table(&headings, &overview.leases().map(row).collect::<Vec<_>>());
    promotions::add_two_leaders(page, &overview.two_leaders);
}

/// What `--json` prints of an overview.
#[derive(serde::Serialize)]
pub(crate) struct OverviewOutput<'a> {
    pub(crate) healthy: bool,
    followers: Named<&'a StatusJson>,
    leaders: &'a Named<Vec<FollowerJson>>,
    groups: Named<&'a GroupStatusJson>,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    two_leaders: &'a [SplitJson],
    #[serde(skip_serializing_if = "Option::is_none")]
    protection: Option<&'a ProtectionStatus>,
}

impl<'a> From<&'a Overview> for OverviewOutput<'a> {
    fn from(overview: &'a Overview) -> Self {
        Self {
            healthy: health::is_healthy(overview),
            followers: follower::statuses(&overview.followers),
            leaders: &overview.followed,
            groups: overview
                .groups
                .iter()
                .map(|group| (group.name.clone(), &group.status))
                .collect(),
            two_leaders: &overview.two_leaders,
            protection: overview.pair.as_ref(),
        }
    }
}
