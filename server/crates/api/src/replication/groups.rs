//! Replication groups.

use super::{
    DelayJson, FailoverJson, GroupSynchronousJson, LeadJson, MomentLabelJson, PeerJson,
    ReplicationState, RuleOptionsJson, SplitJson, StatusJson,
};
use crate::error::{ErrorJson, FailureJson};
use crate::protection::GroupProtection;
use crate::section::{self, Section};
use crate::state_words::state_words;
use crate::{Named, Nullable};
use serde::Deserialize;
use tandem_macros::response;

/// The response to the definition of a group, with what became of the indices that were there
/// before.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct JoinedJson {
    pub acknowledged: bool,
    pub resynced: Option<Vec<String>>,
    pub retired: Option<Vec<String>>,
    pub replaced: Option<Vec<String>>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ResumedJson {
    pub acknowledged: bool,
    pub still_paused: Option<Vec<String>>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct GroupsJson {
    pub groups: Vec<GroupJson>,
    /// With `include_remembered`: the groups whose followers have left their definitions here.
    pub remembered: Option<Vec<String>>,
}

/// A group: its current state, and under `definition` the request body that would recreate it.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct GroupJson {
    #[serde(flatten)]
    pub head: GroupHeadJson,
    pub paused: bool,
    pub indices: Vec<String>,
    pub definition: GroupDefinitionJson,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct GroupDefinitionJson {
    pub leader_alias: Option<String>,
    pub pattern: Option<String>,
    pub follower_index_pattern: Option<String>,
    // The rule of a group is never synchronous itself, so that key is written once.
    #[serde(flatten)]
    pub rule: RuleOptionsJson,
    pub apply_delay: String,
    pub synchronous: bool,
    pub forward_writes: bool,
    pub forward_requests: Option<bool>,
    pub refuse_stale_reads: Option<bool>,
    pub refuse_writes_if_replaced: Option<bool>,
    pub alone_after: Option<String>,
    pub standby: Option<bool>,
    pub failover: Option<FailoverJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct GroupHeadJson {
    pub name: String,
    pub role: GroupRole,
    pub peer: PeerJson,
    pub promotions: u64,
}

/// The status of a group.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct GroupStatusJson {
    #[serde(flatten)]
    pub head: GroupHeadJson,
    pub status: ReplicationState,
    pub reason: Option<String>,
    pub leader_alias: Option<String>,
    pub tandem: OwnGroupStatusJson,
    pub indices: Named<StatusJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct OwnGroupStatusJson {
    pub group: Option<GroupDetailsJson>,
    pub synchronous: Option<GroupSynchronousJson>,
    pub delay: Option<DelayJson>,
    pub lead: Option<LeadJson>,
    pub two_leaders: Option<Vec<SplitJson>>,
    /// The assessment of this group.
    pub protection: Option<GroupProtection>,
}

/// Only a follower shows its progress.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct GroupDetailsJson {
    #[serde(flatten, deserialize_with = "section::optional")]
    pub progress: Option<GroupProgressJson>,
    pub retired: Option<Vec<RetiredJson>>,
    pub missing: Option<Named<String>>,
    /// The overrides that an earlier release may have carried to both clusters, each with the
    /// indices that still have its value.
    pub suspect_overrides: Option<Named<Vec<String>>>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct GroupProgressJson {
    #[serde(deserialize_with = "Option::deserialize")]
    pub common: Nullable<CommonJson>,
    pub waiting_for: Option<Vec<String>>,
    pub not_followed: Option<Named<ErrorJson>>,
    pub replacing: Option<Named<Vec<String>>>,
    pub last_failure: Option<FailureJson>,
}

impl Section for GroupProgressJson {
    const KEYS: &'static [&'static str] = &[
        "common",
        "waiting_for",
        "not_followed",
        "replacing",
        "last_failure",
    ];
}

/// The common checkpoint of a group.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct CommonJson {
    #[serde(flatten)]
    pub moment: MomentLabelJson,
    #[serde(deserialize_with = "Option::deserialize")]
    pub age_seconds: Nullable<f64>,
}

/// What is missing for a group to work as it is defined.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct GroupPlanJson {
    pub missing: Vec<String>,
}

/// An index that a group has retired.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RetiredJson {
    pub id: String,
    pub index: String,
    pub group: String,
    pub reason: String,
    pub retired_at: String,
    #[serde(deserialize_with = "Option::deserialize")]
    pub size_in_bytes: Nullable<u64>,
}

state_words! {
    /// The side of a group that a cluster is on.
    GroupRole {
        Leader = "leader",
        Follower = "follower",
    }
}
