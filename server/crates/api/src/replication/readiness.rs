//! What would be missing if a leader were lost now.

use crate::protection::DataLoss;
use crate::{Named, Nullable};
use serde::Deserialize;
use std::collections::BTreeMap;
use tandem_macros::response;

/// What would be missing if any of the leaders of this cluster were lost now.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ReadinessJson {
    pub ready: bool,
    pub leaders: Vec<LeaderReadinessJson>,
    pub retired: Vec<RetiredNameJson>,
    /// With `include_standbys`: what the followers of the groups that this cluster leads say. It
    /// does not count in `ready`.
    pub standbys: Option<Vec<StandbyReadinessJson>>,
}

/// What the follower of a group says to its leader.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct StandbyReadinessJson {
    pub group: String,
    pub cluster_name: String,
    pub ready: bool,
    /// Why it could not be asked.
    pub not_asked: Option<String>,
    pub problems: Vec<ProblemJson>,
    pub only_in_standby: Vec<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LeaderReadinessJson {
    #[serde(flatten)]
    pub findings: FindingsJson,
    pub not_covered: Vec<String>,
    pub groups: Vec<GroupReadinessJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct FindingsJson {
    pub leader_alias: String,
    pub cluster_name: String,
    pub reachable: bool,
    /// If the leader does not answer: what was found when it last did.
    pub last_known: Option<LastKnownJson>,
    /// What a promotion now would be without, in sentences.
    pub will_be_missing: Vec<String>,
    /// The one of them that says that writes since the last contact may be missing.
    pub late_writes: Option<String>,
    pub ready: bool,
    pub problems: Vec<ProblemJson>,
    pub lag: ReadinessLagJson,
    pub not_followed: BTreeMap<String, String>,
    /// The differences by kind; `null` if the definitions could not be compared.
    #[serde(deserialize_with = "Option::deserialize")]
    pub definitions: Nullable<Named<DifferencesJson>>,
    /// Absent if the preflight checks have no result yet, and for a leader without followers
    /// outside groups.
    #[serde(rename = "trials")]
    pub preflights: Option<PreflightsJson>,
}

/// The last result of the preflight checks.
#[response]
#[derive(Clone, Debug, Deserialize)]
#[schemars(rename = "TrialsJson")]
pub struct PreflightsJson {
    pub tried_at: String,
    pub age_seconds: f64,
    pub count: usize,
    /// Whether the leader has run all that it had to.
    pub compared: bool,
    /// The first 100 that fail here and not on the leader.
    pub failed: Vec<FailedPreflightJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
#[schemars(rename = "FailedTrialJson")]
pub struct FailedPreflightJson {
    #[serde(rename = "trial")]
    pub preflight: String,
    pub subject: String,
    pub reason: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LastKnownJson {
    pub at: String,
    pub ready: bool,
    pub problems: Vec<ProblemJson>,
    pub lag: ReadinessLagJson,
    pub not_covered: Vec<String>,
    pub not_followed: BTreeMap<String, String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ProblemJson {
    pub kind: String,
    pub reason: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ReadinessLagJson {
    pub operations: i64,
    pub seconds: f64,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct DifferencesJson {
    pub missing: Vec<String>,
    pub different: Vec<String>,
    pub extra: Vec<String>,
    /// How many more are missing or different, whose names the caller may not see.
    pub withheld: Option<usize>,
}

/// What would be missing if the leader of a group were lost now.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct GroupReadinessJson {
    #[serde(flatten)]
    pub findings: FindingsJson,
    pub group: String,
    pub synchronous: Option<String>,
    pub takeover: TakeoverJson,
    /// The indices of a standby that its leader does not have.
    pub only_in_standby: Vec<String>,
    pub retired: Vec<RetiredNameJson>,
    /// What would be lost if the leader were lost now.
    pub data_loss: Option<DataLoss>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct TakeoverJson {
    pub automatic: bool,
    pub would_happen: bool,
    pub reason: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RetiredNameJson {
    pub id: String,
    pub index: String,
    pub group: String,
}
