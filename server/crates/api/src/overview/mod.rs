//! The replication of one cluster, gathered from several responses. The command line and the doctor
//! share it.

mod follower;
mod group;
mod pair;
mod readiness;
mod two_leaders;

pub use follower::Follower;
pub use group::Group;
pub use readiness::ReadinessSubject;
pub use two_leaders::TwoLeaders;

use crate::Named;
use crate::client::{Client, if_permitted, read};
use crate::protection::ProtectionStatus;
use crate::replication::{
    FollowerJson, FollowersJson, GroupJson, PromotionsJson, ReadinessJson, SplitJson,
};
use tandem_common::Result;

/// The path prefix of the replication API.
pub const API: &str = "/_plugins/_replication";

/// The replication of a cluster.
#[derive(Debug, Default)]
pub struct Overview {
    /// Its follower indices.
    pub followers: Vec<Follower>,
    /// The followers of each of its leader indices, from `_followers`.
    pub followed: Named<Vec<FollowerJson>>,
    /// Whether the user may see those. The built-in role of a follower cluster may not.
    pub sees_followed: bool,
    /// The groups that it follows or leads.
    pub groups: Vec<Group>,
    /// Their definitions.
    pub definitions: Vec<GroupJson>,
    /// The splits in which both clusters take writes.
    pub two_leaders: Vec<SplitJson>,
    /// The status of its pair. That calls the other cluster, so [`Self::fetch`] leaves it to those
    /// who print it.
    pub pair: Option<ProtectionStatus>,
}

impl Overview {
    /// Fetches it.
    ///
    /// # Errors
    /// A request fails. A lacking permission is an error only for the status of the followers.
    #[tandem_common::boxed]
    pub async fn fetch(client: &dyn Client) -> Result<Overview> {
        let followers_path = format!("{API}/_followers");
        let promotions_path = format!("{API}/_promotions");
        let groups = async {
            let definitions = Group::definitions(client).await?;
            Group::fetch_each(client, &definitions)
                .await
                .map(|groups| (groups, definitions))
        };
        let (followers, followed, groups, promotions) = futures::future::join4(
            Follower::all(client),
            read::<FollowersJson>(client, &followers_path),
            groups,
            read::<PromotionsJson>(client, &promotions_path),
        )
        .await;
        let followed = if_permitted(followed)?;
        let (groups, definitions) = groups?;
        let splits = if_permitted(promotions)?
            .into_iter()
            .flat_map(|promotions| promotions.splits);
        Ok(Self {
            followers: followers?,
            sees_followed: followed.is_some(),
            followed: followed
                .into_iter()
                .flat_map(|followed| followed.indices)
                .filter(|(_, followers)| !followers.is_empty())
                .collect(),
            groups,
            definitions,
            two_leaders: splits.filter(|split| split.two_leaders).collect(),
            pair: None,
        })
    }

    /// Fetches `_readiness`, with what the standbys of this cluster say. A cluster that follows
    /// nothing and has no group has none.
    ///
    /// # Errors
    /// The request fails.
    pub async fn fetch_readiness(&self, client: &dyn Client) -> Result<Option<ReadinessJson>> {
        if self.followers.is_empty() && self.groups.is_empty() {
            return Ok(None);
        }
        read(client, &format!("{API}/_readiness?include_standbys=true"))
            .await
            .map(Some)
    }

    /// Whether nothing follows or is followed.
    pub fn is_empty(&self) -> bool {
        self.followers.is_empty()
            && self.followed.is_empty()
            && self.groups.is_empty()
            && self.two_leaders.is_empty()
    }

    /// Whether the status of the pair speaks for this group.
    pub fn is_pair_group(&self, group: &str) -> bool {
        self.pair.as_ref().is_some_and(|pair| pair.is_about(group))
    }

    /// Whether the status of a group or of the pair speaks for this follower. A user may see a
    /// member, and not its group.
    pub fn is_assessed_with_group(&self, follower: &Follower) -> bool {
        follower.group().is_some_and(|name| {
            self.is_pair_group(name) || self.groups.iter().any(|group| group.name == name)
        })
    }

    /// Returns the group through which another cluster follows a leader index.
    pub fn group_leading(&self, index: &str, follower: &FollowerJson) -> Option<&Group> {
        self.groups.iter().find(|group| {
            let peer = &group.status.head.peer;
            let is_peer = peer.cluster_uuid == follower.follower_cluster_uuid
                || peer.cluster_name == follower.follower_cluster;
            is_peer && !group.is_followed() && group.has(index)
        })
    }

    /// Each leader index with each of its followers.
    pub fn leases(&self) -> impl Iterator<Item = (&str, &FollowerJson)> {
        self.followed.iter().flat_map(|(index, followers)| {
            followers
                .iter()
                .map(move |follower| (index.as_str(), follower))
        })
    }
}
