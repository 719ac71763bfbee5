//! The leader and the failover status of a group, as this node knows them.

use super::requests::{GetReport, ask_manager};
use super::{background, copies, describe_objection};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::lead::{Clones, Objection, Standing};
use tandem_common::Context;
use tandem_following::CcrServices;
use tandem_security::access;
use tandem_state::lead::{Blocked, Record};

/// How long the status waits for the cluster manager's report.
const REPORT_LIMIT: Duration = Duration::from_secs(1);

/// The observations of a group's failover task.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    /// The outcome of the last request to each voter, by UUID: the error, if it failed.
    pub voters: BTreeMap<String, Option<String>>,
    /// The voters that have replied to this cluster manager, by UUID.
    pub replied: BTreeSet<String>,
    /// Whether this cluster may stand for election.
    pub standing: Option<Standing>,
    /// Why its indices are not ready.
    pub unfit: Option<String>,
    /// Whether it would take over now if failover were not in observe mode.
    pub would_take_over: bool,
    /// Why the last promotion or rejoin failed.
    pub failure: Option<String>,
    /// Why voters refuse this cluster because of a copy, by UUID.
    pub objections: BTreeMap<String, Objection>,
    /// The clones that the voters report.
    pub clones: BTreeSet<Clones>,
    /// Whether this cluster is not the incarnation that the record means, nor a restart of that.
    pub is_copy: bool,
    /// Whether the record names it as the holder, although it has missed the election.
    pub is_stranger: bool,
    /// Why the witness would not vote now. [`status`] adds it.
    #[serde(skip)]
    pub witness_failure: Option<String>,
}

impl Report {
    /// Returns whether this cluster could be elected if the leader were lost, and why. `None` on the leader, or if unknown.
    pub fn eligibility(&self) -> Option<(bool, String)> {
        if self.is_stranger {
            return Some((false, "the lead was won in its name by another copy, or after its data were copied".to_owned()));
        }
        let standing = self.standing.filter(|standing| *standing != Standing::Holder)?;
        let behind = (self.is_copy && standing == Standing::NoHeir).then_some(Objection::Behind);
        if let Some(objection) = self.objections.values().copied().chain(behind).max() {
            return Some((false, describe_objection(objection)));
        }
        if let Some(failure) = self.witness_failure.as_ref().filter(|_| standing.may_stand()) {
            return Some((false, failure.clone()));
        }
        let reason = match standing {
            Standing::Holder => return None,
            Standing::Heir => "it has every acknowledged write",
            Standing::WithinMaxLoss => "it is behind by no more than max_loss",
            Standing::ByHand => "it is being promoted",
            Standing::NoHeir => "it may lack acknowledged writes",
            Standing::Unfit => self.unfit.as_deref().unwrap_or("its indices are not ready"),
        };
        Some((standing.may_stand(), reason.to_owned()))
    }
}

/// Whether a follower would take over by itself if its leader were lost now.
#[derive(Clone, Debug)]
pub struct Takeover {
    /// Whether the group has failover in the mode `automatic`.
    pub is_automatic: bool,
    /// Whether it would.
    pub would_happen: bool,
    /// Whether the voters vouch that this cluster has every acknowledged write.
    pub is_heir: bool,
    /// Why, or why not.
    pub reason: String,
}

/// The failover status of a group.
#[derive(Clone, Debug)]
pub struct LeadStatus {
    /// `leading`, `following`, `taking_over`, `handing_over`, `no_quorum` or `deposed`.
    pub state: &'static str,
    /// The newest record that this cluster knows.
    pub record: Arc<Record>,
    /// The heirs that a quorum is known to have stored, by UUID; without this cluster if it could not take over.
    pub heirs: Vec<String>,
    /// Why this cluster may lack acknowledged writes because of a copy, whatever its indices have noted.
    pub doubt: Option<&'static str>,
    /// For how long this node still holds the lead.
    pub lease_left: Duration,
    /// Whether an operator has made this cluster lead without a quorum.
    pub is_forced: bool,
    /// In a follower, the regular indices that match the group's pattern. They reject writes, and prevent followers of the same name.
    pub not_following: Vec<String>,
    /// The cluster manager's report; empty if it did not respond.
    pub report: Report,
}

impl LeadStatus {
    /// Whether the voters vouch that this follower has every acknowledged write.
    pub(crate) fn is_heir(&self) -> bool {
        let is_eligible = self.report.eligibility().is_some_and(|(is_eligible, _)| is_eligible);
        self.record.is_automatic() && self.doubt.is_none() && self.report.standing == Some(Standing::Heir) && is_eligible
    }
}

/// Whether this cluster takes the writes of a group.
#[derive(Clone, Debug, Default)]
pub struct Leader {
    /// Why it does not; `None` if it does.
    pub refusal: Option<String>,
    /// The name of the cluster that was last known to lead; `None` if the group is not known here.
    pub name: Option<String>,
    /// The epoch, if the group has failover.
    pub epoch: Option<u64>,
}

/// Returns the status of a group that has failover.
#[tandem_common::boxed]
pub async fn status(services: &CcrServices, context: &Context, name: &str) -> Option<LeadStatus> {
    let id = services.cluster.state().leads.get(name)?.id.clone();
    let mut report =
        ask_manager(services, &background(REPORT_LIMIT.min(context.remaining())), GetReport(id)).await.ok().flatten().unwrap_or_default();
    let cluster_state = services.cluster.state();
    let seat = cluster_state.seat(name)?;
    // The leader takes an heir's standing away as soon as it hears of such an index. This cluster knows of it first.
    let unfollowed = cluster_state.followed_group(name).ok().and_then(|group| cluster_state.unfollowed_indices(group).pop_first());
    if let Some((index, why)) = unfollowed.filter(|_| matches!(report.standing, Some(Standing::Heir | Standing::WithinMaxLoss))) {
        (report.standing, report.unfit) = (Some(Standing::Unfit), Some(format!("index [{index}] {why}")));
    }
    let witness = &seat.record().terms.witness;
    report.witness_failure = match report.voters.get(&witness.uuid) {
        Some(failure) => failure.as_ref().map(|error| format!("the witness [{}] does not answer: {error}", witness.name)),
        None => Some(format!("the witness [{}] has not answered yet", witness.name)),
    };
    let left = services.cluster.lead_left(seat);
    let state = match left {
        Ok(_) => "leading",
        Err(Blocked::LedElsewhere) if cluster_state.followed_group(name).is_ok() => "following",
        Err(Blocked::LedElsewhere) => "deposed",
        Err(_) if report.is_stranger || report.objections.values().any(|objection| *objection == Objection::Barred) => "no_quorum",
        Err(Blocked::Yielding) => "handing_over",
        Err(Blocked::Opening) if seat.open_epoch().is_err() => "taking_over",
        Err(Blocked::Opening | Blocked::Expired | Blocked::Heirs) => "no_quorum",
    };
    let doubt = copies::doubt(seat, &report);
    let is_refused = doubt.is_some() || (!seat.is_holder() && report.eligibility().is_some_and(|(is_eligible, _)| !is_eligible));
    let stored = &seat.lead.settled.as_ref().unwrap_or(&seat.vote.record).heirs;
    let heirs = stored.iter().filter(|heir| !is_refused || heir.as_str() != seat.me).cloned().collect();
    let record = Arc::clone(&seat.vote.record);
    let is_stray = |index: &&String| {
        state == "following"
            && cluster_state.lead_over(index).is_some_and(|over| over.lead.id == record.id)
            && access::sees(&services.access, context, index)
    };
    let not_following = cluster_state.indices.keys().filter(is_stray).cloned().collect();
    let (lease_left, is_forced) = (left.unwrap_or_default(), seat.lead.is_forced);
    Some(LeadStatus { state, record, heirs, doubt, lease_left, is_forced, not_following, report })
}

/// Returns whether this cluster would take a followed group over.
#[tandem_common::boxed]
pub async fn takeover(services: &CcrServices, context: &Context, name: &str) -> Takeover {
    let Some(status) = status(services, context, name).await else {
        return Takeover { is_automatic: false, would_happen: false, is_heir: false, reason: "the group has no failover".into() };
    };
    let LeadStatus { record, report, .. } = &status;
    let (would_happen, reason) = match report.eligibility() {
        _ if !record.is_automatic() => (false, "its failover only observes".to_owned()),
        None => (false, "its cluster manager has not reported".to_owned()),
        Some(eligibility) => eligibility,
    };
    Takeover { is_automatic: record.is_automatic(), would_happen, is_heir: status.is_heir(), reason }
}

/// Returns whether this node may take the writes of a group. It asks no other node, so a load balancer may call it often.
///
/// The original leader does not know a group that is neither synchronous nor has failover. In that case `index` is checked instead.
pub fn leader(services: &CcrServices, context: &Context, name: &str, index: Option<&str>) -> Leader {
    let state = services.cluster.state();
    let without_manager = || services.cluster.check_lease().err().map(|_| "this node has no cluster manager".to_owned());
    let Some(group) = state.groups.get(name) else {
        let is_led = |index: &str| state.indices.contains_key(index) && !state.replications.contains_key(index);
        return match index.is_some_and(|index| is_led(index) && access::sees(&services.access, context, index)) {
            true => Leader { refusal: without_manager(), name: Some(state.cluster_name.clone()), epoch: None },
            false => Leader { refusal: Some(format!("replication group [{name}] is not known in this cluster")), ..Leader::default() },
        };
    };
    let seat = state.seat(name);
    let enforced = seat.filter(|seat| state.enforces_lead(*seat));
    let blocked = enforced.and_then(|seat| services.cluster.lead_left(seat).err().map(|blocked| seat.explain(blocked)));
    let is_here = enforced.map_or(!group.is_followed(), |seat| seat.is_holder());
    let refusal = blocked
        .or_else(|| group.is_followed().then(|| format!("replication group [{name}] is led by cluster [{}]", group.peer.name)))
        .or_else(without_manager);
    let leader = if is_here { &state.cluster_name } else { &group.peer.name };
    Leader { refusal, name: Some(leader.clone()), epoch: seat.map(|seat| seat.record().epoch) }
}
