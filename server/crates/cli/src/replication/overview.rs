//! The replication state of one cluster: the indices that it follows, and its followers.

use super::follower::{self, Follower};
use super::group::{self, Group};
use super::{API, matches, promotions};
use crate::answer::{entries, items, number, text};
use crate::api::Api;
use crate::output::{Page, Tone};
use crate::words::{grouped, millis};
use serde_json::{Map, Value, json};
use tandem_common::Result;
use tandem_common::units::format_bytes;

/// The replication of a cluster.
#[derive(Debug, Default)]
pub(crate) struct Overview {
    /// Its follower indices.
    pub(crate) followers: Vec<Follower>,
    /// The followers of each of its leader indices, from `_followers`.
    pub(crate) followed: Map<String, Value>,
    /// The groups that it follows or leads.
    pub(crate) groups: Vec<Group>,
    /// The splits in which both clusters take writes.
    pub(crate) two_leaders: Vec<Value>,
}

impl Overview {
    /// Fetches the state of the indices that match `patterns`, or of all indices if there are no patterns.
    pub(crate) async fn of(api: &Api, patterns: &[String]) -> Result<Self> {
        let path = format!("{API}/_followers");
        let (followers, followed, groups, splits) =
            tokio::join!(Follower::all(api), api.get(&path), Box::pin(Group::all(api)), Box::pin(promotions::splits(api)));
        // The built-in role of a follower cluster has no permission for the leader-side API.
        let followed = followed.or_else(|error| if error.status() == 403 { Ok(Value::Null) } else { Err(error) })?;
        let is_meant = |index: &str| patterns.is_empty() || patterns.iter().any(|pattern| matches(pattern, index));
        let followed = entries(&followed["indices"]).filter(|(index, list)| is_meant(index) && !items(list).is_empty());
        Ok(Self {
            followers: followers?.into_iter().filter(|follower| is_meant(&follower.index)).collect(),
            followed: followed.map(|(index, list)| (index.to_owned(), list.clone())).collect(),
            groups: groups?.into_iter().filter(|_| patterns.is_empty()).collect(),
            two_leaders: splits?.into_iter().filter(|split| split["two_leaders"] == true && is_meant(text(&split["index"]))).collect(),
        })
    }

    /// Fetches the state of one group and its indices.
    pub(super) async fn of_group(api: &Api, name: &str) -> Result<Self> {
        let group = Group::named(api, name).await?;
        let mut followed = if group.is_followed() { Map::new() } else { Box::pin(Self::of(api, &[])).await?.followed };
        followed.retain(|index, _| group.has(index));
        let two_leaders = items(&group.status["tandem"]["two_leaders"]).to_vec();
        Ok(Self { followers: group.followers(), followed, groups: vec![group], two_leaders })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.followers.is_empty() && self.followed.is_empty() && self.groups.is_empty() && self.two_leaders.is_empty()
    }

    /// Whether replication is healthy: no follower is paused, failed or disconnected, every group is healthy, no synchronous follower
    /// is missing, and nothing has two leaders.
    pub(crate) fn is_healthy(&self) -> bool {
        !self.followers.iter().any(|follower| (follower.is_halted() || follower.is_cut_off()) && !self.is_held_deletion(follower))
            && self.two_leaders.is_empty()
            && self.groups.iter().all(Group::is_healthy)
            && !self.leases().any(|(_, follower)| matches!(Self::part(follower), "alone" | "away"))
    }

    /// Whether a delayed group keeps this follower although its leader index is deleted.
    pub(crate) fn is_held_deletion(&self, follower: &Follower) -> bool {
        self.groups.iter().any(|group| group.held_deletions().contains(&follower.index.as_str()) || group.keeps_as_source(&follower.index))
    }

    /// Returns the synchronous state in a status or an entry of `_followers`. It is `away` if writes are rejected because that follower is
    /// disconnected.
    pub(crate) fn part(status: &Value) -> &str {
        let part = &status["tandem"]["synchronous"];
        let is_away = part["state"] == "complete" && part["connected"] == false && part["alone_after"] == "-1";
        if is_away { "away" } else { text(&part["state"]) }
    }

    /// Each leader index with each of its followers.
    pub(crate) fn leases(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.followed.iter().flat_map(|(index, list)| items(list).iter().map(move |follower| (index.as_str(), follower)))
    }

    /// For an entry of `_followers`: the milliseconds until its first retention lease expires, and since that lease was renewed.
    pub(crate) fn lease_times(follower: &Value) -> (u64, u64) {
        let times =
            items(&follower["shards"]).iter().map(|shard| (number(&shard["expires_in_millis"]), number(&shard["renewed_millis_ago"])));
        times.min().unwrap_or_default()
    }

    /// Adds the tables. `rates` is as for [`follower::add_table`].
    pub(crate) fn add_to(&self, page: &mut Page, rates: &[Option<f64>]) {
        group::add_table(page, &self.groups);
        follower::add_table(page, &self.followers, rates);
        let is_synchronous = self.leases().any(|(_, follower)| !Self::part(follower).is_empty());
        let row = |(index, follower): (&str, &Value)| {
            let name = format!("{}:{}", text(&follower["follower_cluster"]), text(&follower["follower_index"]));
            let (operations, bytes) =
                (grouped(number(&follower["retained_operations"])), format_bytes(number(&follower["retained_bytes"])));
            // A synchronous follower is listed before it has a lease.
            let lease = if items(&follower["shards"]).is_empty() { String::new() } else { millis(Self::lease_times(follower).0) };
            let mut cells = vec![index.to_owned(), name, operations, bytes, lease];
            cells.extend(is_synchronous.then(|| Self::part(follower).to_owned()));
            (if matches!(Self::part(follower), "alone" | "away") { Tone::Bad } else { Tone::Plain }, cells)
        };
        let mut headings = vec!["LEADER", "FOLLOWER", ">RETAINED OPS", ">BYTES", ">LEASE LEFT"];
        headings.extend(is_synchronous.then_some("SYNCHRONOUS"));
        page.table(&headings, &self.leases().map(row).collect::<Vec<_>>());
        promotions::add_two_leaders(page, &self.two_leaders);
    }

    pub(crate) fn to_json(&self) -> Value {
        let (followers, groups) = (follower::to_json(&self.followers), group::to_json(&self.groups));
        let mut all = json!({"healthy": self.is_healthy(), "followers": followers, "leaders": self.followed, "groups": groups});
        if !self.two_leaders.is_empty() {
            all["two_leaders"] = self.two_leaders.clone().into();
        }
        all
    }
}
