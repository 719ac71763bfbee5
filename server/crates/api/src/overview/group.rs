//! A replication group, as its `_status` reports it.

use super::{API, Follower};
use crate::client::{Client, if_permitted, read, segment};
use crate::problem::Problem;
use crate::replication::{
    ClonesJson, DelayJson, GroupJson, GroupProgressJson, GroupRole, GroupStatusJson, GroupsJson,
    LeadJson, ReplicationState,
};
use tandem_common::{Result, join_all};

/// One group that this cluster follows or leads.
#[derive(Clone, Debug)]
pub struct Group {
    pub name: String,
    /// Its indices, if it is followed.
    pub followers: Vec<Follower>,
    pub status: GroupStatusJson,
}

impl Group {
    /// Reads a status.
    ///
    /// # Errors
    /// As [`Follower::list`].
    pub fn from_status(status: GroupStatusJson) -> Result<Self> {
        let followers = if status.head.role == GroupRole::Follower {
            Follower::list(&status.indices)?
        } else {
            Vec::new()
        };
        Ok(Self {
            name: status.head.name.clone(),
            followers,
            status,
        })
    }

    /// The path of a verb of a group, such as `_pause`.
    pub fn path(name: &str, verb: &str) -> String {
        format!("{API}/_group/{}/{verb}", segment(name))
    }

    /// Fetches one group.
    ///
    /// # Errors
    /// The request fails.
    pub async fn named(client: &dyn Client, name: &str) -> Result<Self> {
        Self::from_status(read(client, &Self::path(name, "_status")).await?)
    }

    /// Fetches the definitions of the groups that the user may see.
    ///
    /// # Errors
    /// The request fails, other than for a lacking permission.
    pub async fn definitions(client: &dyn Client) -> Result<Vec<GroupJson>> {
        let listed: Option<GroupsJson> =
            if_permitted(read(client, &format!("{API}/_group")).await)?;
        Ok(listed.map_or_else(Vec::new, |listed| listed.groups))
    }

    /// Fetches the groups with these definitions, except those that were deleted since or that the
    /// user may not see.
    ///
    /// # Errors
    /// A request fails for another reason.
    pub async fn fetch_each(client: &dyn Client, definitions: &[GroupJson]) -> Result<Vec<Self>> {
        let found = join_all(
            definitions
                .iter()
                .map(|group| Self::named(client, &group.head.name)),
        )
        .await;
        found
            .into_iter()
            .filter(|group| {
                !group
                    .as_ref()
                    .is_err_and(|error| matches!(error.status(), 403 | 404))
            })
            .collect()
    }

    /// Whether this cluster is its follower. Only `role` tells the side.
    pub fn is_followed(&self) -> bool {
        self.status.head.role == GroupRole::Follower
    }

    /// Whether it is paused as a whole.
    pub fn is_paused(&self) -> bool {
        self.status.status == ReplicationState::Paused
    }

    /// The name of its other cluster.
    pub fn peer(&self) -> &str {
        &self.status.head.peer.cluster_name
    }

    /// Whether an index is a member.
    pub fn has(&self, index: &str) -> bool {
        self.status.indices.contains_key(index)
    }

    /// The problems of its assessment.
    pub fn problems(&self) -> &[Problem] {
        self.status
            .tandem
            .protection
            .as_ref()
            .map_or(&[], |protection| &protection.problems)
    }

    /// `tandem.lead`, which only a group with failover has.
    pub fn leadership(&self) -> Option<&LeadJson> {
        self.status.tandem.lead.as_ref()
    }

    /// The clusters that have run with one identity.
    pub fn clones(&self) -> &[ClonesJson] {
        self.leadership()
            .and_then(|lead| lead.clones.as_deref())
            .unwrap_or_default()
    }

    /// What it holds back, if it is delayed.
    pub fn delay(&self) -> Option<&DelayJson> {
        self.status.tandem.delay.as_ref()
    }

    /// Its progress, if it is followed.
    pub fn progress(&self) -> Option<&GroupProgressJson> {
        self.status.tandem.group.as_ref()?.progress.as_ref()
    }

    /// The leader indices that the group should follow but does not, each with the reason.
    pub fn not_followed(&self) -> Vec<(&str, String)> {
        let errors = self
            .progress()
            .and_then(|progress| progress.not_followed.as_ref());
        errors
            .into_iter()
            .flatten()
            .map(|(index, error)| (index.as_str(), error.reason()))
            .collect()
    }

    /// The indices that the leader has deleted but the delay still keeps. They are paused, which is
    /// expected.
    pub fn held_deletions(&self) -> &[String] {
        self.delay().map_or(&[], |delay| &delay.held_deletions)
    }

    /// The indices that are being copied, each with those that stay until then.
    pub fn replacing(&self) -> impl Iterator<Item = (&String, &Vec<String>)> {
        self.progress()
            .and_then(|progress| progress.replacing.as_ref())
            .into_iter()
            .flatten()
    }

    /// The indices of the former leader that it lacks since its promotion, each with what became of
    /// it.
    pub fn missing(&self) -> impl Iterator<Item = (&String, &String)> {
        self.status
            .tandem
            .group
            .iter()
            .flat_map(|details| details.missing.iter().flatten())
    }

    /// Whether it is paused, or a member is paused or has failed.
    pub fn is_halted(&self) -> bool {
        self.is_paused()
            || self
                .followers
                .iter()
                .any(|member| member.is_halted() && !self.held_deletions().contains(&member.index))
    }
}
