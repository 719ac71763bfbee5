//! Remembers on the cluster manager what the other cluster of each group has last said about its
//! condition.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_cluster::lead::{Ask, Request, StandbyFitness};
use tandem_common::env::clock::{self, Instant};
use tandem_state::ClusterState;
use tandem_state::lead::Record;

struct Heard {
    fitness: StandbyFitness,
    is_manager_leaving: bool,
    at: Instant,
    last_renewal: Option<Instant>,
}

/// By the id of the record.
#[derive(Default)]
pub(super) struct PeerConditions(Mutex<BTreeMap<String, Heard>>);

impl PeerConditions {
    /// Records a request of the cluster `sender`. This waits for nothing, because Raft may hang
    /// with the disk.
    pub(super) fn hear(&self, state: &ClusterState, sender: &str, request: &Request) {
        let id = &request.record.id;
        if !state
            .candidacy(&request.record.group)
            .is_some_and(|candidacy| candidacy.lead.id == *id && candidacy.other() == sender)
        {
            return;
        }
        let in_sync = request
            .caller
            .as_ref()
            .filter(|caller| caller.stands_as_in_sync);
        let mut heard = self.0.lock();
        heard.retain(|id, _| state.leads.votes.contains_key(id));
        let fitness = in_sync.map_or(StandbyFitness::Unfit, |caller| caller.fitness);
        let is_manager_leaving = request
            .caller
            .as_ref()
            .is_some_and(|caller| caller.is_manager_leaving);
        let is_renewal = matches!(request.ask, Ask::Renew(_));
        let last_renewal = if is_renewal {
            Some(clock::now())
        } else {
            heard.get(id).and_then(|before| before.last_renewal)
        };
        heard.insert(
            id.clone(),
            Heard {
                fitness,
                is_manager_leaving,
                at: clock::lease_now(),
                last_renewal,
            },
        );
    }

    /// Returns the fitness and when it was heard, unless the next request is overdue.
    pub(super) fn fitness(&self, record: &Record) -> Option<(StandbyFitness, Instant)> {
        let age_max = record.terms.call_limit() + record.terms.heartbeat();
        self.0
            .lock()
            .get(&record.id)
            .filter(|heard| clock::lease_now() < heard.at + age_max)
            .map(|heard| (heard.fitness, heard.at))
    }

    /// Returns how long ago the other cluster has last called.
    pub(super) fn silence(&self, record: &Record) -> Option<Duration> {
        Some(clock::lease_now().saturating_duration_since(self.0.lock().get(&record.id)?.at))
    }

    /// Returns when the other cluster last renewed its lease here.
    pub(super) fn last_renewal(&self, record: &Record) -> Option<Instant> {
        self.0.lock().get(&record.id)?.last_renewal
    }

    /// Whether the other cluster is silent because it elects a cluster manager as planned.
    pub(super) fn is_electing(&self, record: &Record, limit: Duration) -> bool {
        self.0
            .lock()
            .get(&record.id)
            .is_some_and(|heard| heard.is_manager_leaving && clock::lease_now() < heard.at + limit)
    }
}
