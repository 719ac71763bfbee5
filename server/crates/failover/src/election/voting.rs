//! This cluster as a voter. The cluster manager decides each vote, after a quorum has confirmed
//! that it is still the manager.

use super::peer_condition::PeerConditions;
use super::{background, commit};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use tandem_cluster::lead::{Ask, Decision, Reply, Request, Voter};
use tandem_common::env::{clock, rng};
use tandem_common::wording::named_group;
use tandem_common::{Error, Result, log};
use tandem_following::CcrServices;
use tandem_state::lead::{Candidacy, Change, Mode, Record};

/// The maximum commit rounds per request. Without a race, a request stores a record, a vote and
/// what it reveals about incarnations.
const ROUNDS_MAX: usize = 8;

/// The Raft term of this cluster manager, and its voters by the id of the record. Another manager
/// may have granted leases between two terms, so nothing is carried over.
#[derive(Default)]
pub(super) struct Voters(Mutex<(u64, BTreeMap<String, Voter>)>);

impl Voters {
    /// Passes the lead records to the voters, so that a new cluster manager starts its wait at its
    /// election, not at the first request.
    pub(super) fn observe(&self, services: &CcrServices, term: u64) {
        self.with(term, |voters| {
            let state = services.cluster.state();
            let now = clock::lease_now();
            voters.retain(|id, _| state.leads.votes.contains_key(id));
            for (id, vote) in state
                .leads
                .votes
                .iter()
                .filter(|(_, vote)| vote.record.terms.mode != Mode::Off)
            {
                voter(voters, id).observe(&vote.record, now);
            }
        });
    }

    /// Whether the voter of this record could vote for `candidate`.
    pub(super) fn is_free_for(&self, term: u64, candidate: &str, record: &Record) -> bool {
        let is_free = |voter: &Voter| voter.is_free_for(candidate, record, clock::lease_now());
        self.with(term, |voters| voters.get(&record.id).is_some_and(is_free))
            .unwrap_or(false)
    }

    /// Whether the voter has heard the incarnation of the other candidate that it has stored.
    pub(super) fn hears_other(&self, term: u64, candidacy: Candidacy<'_>) -> bool {
        self.with(term, |voters| {
            voters
                .get(&candidacy.lead.id)
                .is_some_and(|voter| voter.has_heard(candidacy.vote, candidacy.other()))
        })
        .unwrap_or(false)
    }

    /// Runs `work` under the lock, unless `term` is over.
    fn with<T>(
        &self,
        term: u64,
        work: impl FnOnce(&mut BTreeMap<String, Voter>) -> T,
    ) -> Option<T> {
        let mut memory = self.0.lock();
        if memory.0 < term {
            *memory = (term, BTreeMap::new());
        }
        (memory.0 == term).then(|| work(&mut memory.1))
    }
}

fn voter<'a>(voters: &'a mut BTreeMap<String, Voter>, id: &str) -> &'a mut Voter {
    voters
        .entry(id.to_owned())
        .or_insert_with(|| Voter::new(rng::next_u64()))
}

/// Decides the request of the cluster `caller`.
///
/// # Errors
/// This node is not the cluster manager; the caller is not a participant in the group.
pub(super) async fn decide(
    services: &CcrServices,
    caller: &str,
    request: &Request,
) -> Result<Reply> {
    let cluster = &services.cluster;
    let id = &request.record.id;

    // Only the join says whether this cluster has started from a copy.
    if !cluster.is_member() {
        return Err(Error::ClusterManagerNotDiscovered {
            reason: "the cluster manager has not joined its cluster yet".into(),
        });
    }

    request.record.check()?;
    services
        .memory::<PeerConditions>()
        .hear(&cluster.state(), caller, request);

    let context = background(request.record.terms.call_limit());
    let deposed = || Error::ClusterManagerNotDiscovered {
        reason: "the cluster manager has changed".into(),
    };
    for _ in 0..ROUNDS_MAX {
        let arrived = clock::lease_now();
        let term = clock::timeout(context.remaining(), cluster.confirm_manager())
            .await
            .ok_or_else(deposed)??;
        // The state is read under the lock, so that no grant is decided from a state older than
        // that of an earlier vote.
        let decision = services.memory::<Voters>().with(term, |voters| {
            let state = cluster.state();
            let vote = state.leads.votes.get(id);
            Voter::check(&state.cluster_uuid, vote, caller, request)?;
            cluster
                .manager_term()
                .filter(|now| *now == term)
                .ok_or_else(deposed)?;
            let own = state.presence(&cluster.local_node().http_address);
            Ok::<_, Error>(voter(voters, id).decide(
                vote,
                own.as_ref(),
                caller,
                request,
                arrived,
                clock::lease_now(),
            ))
        });

        match decision.ok_or_else(deposed)?? {
            Decision::Reply(reply) => {
                if reply.is_granted && matches!(request.ask, Ask::Renew(_)) {
                    super::leader_watch::record_grant(services, &request.record);
                }
                return Ok(reply);
            }
            Decision::Store(change) => {
                log_copies(services, &request.record, &change);
                commit(services, &context, id, change).await?;
            }
        }
    }
    Err(Error::IllegalState {
        reason: format!(
            "the vote on {} keeps changing",
            named_group(&request.record.group)
        ),
    })
}

fn log_copies(services: &CcrServices, record: &Record, change: &Change) {
    let state = services.cluster.state();
    let group = &record.group;
    match change {
        Change::Know(uuid, known) => {
            let before = state
                .leads
                .votes
                .get(&record.id)
                .and_then(|vote| vote.acquaintance.contenders.get(uuid));
            let cluster = record.name_of(uuid);
            let address = &known.presence.address;
            if before.is_some_and(|before| before.barred != known.barred)
                && let Some(barred) = &known.clone
            {
                log::error!(
                    group,
                    cluster,
                    address,
                    barred,
                    "two clusters run with one identity; neither takes over until an operator chooses"
                );
            } else if before.is_some_and(|before| before.gap != known.gap) {
                log::warn!(
                    group,
                    cluster,
                    address,
                    "a cluster has started from an older copy of its data"
                );
            }
        }
        Change::Doubt => log::warn!(
            group,
            "this cluster has started from an older copy of its data, and waits for the other voters"
        ),
        _ => {}
    }
}
