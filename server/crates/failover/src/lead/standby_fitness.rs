//! Remembers on the cluster manager what each standby has last said about its fitness to take over.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use tandem_cluster::lead::{Request, StandbyFitness};
use tandem_common::env::clock::{self, Instant};
use tandem_state::ClusterState;
use tandem_state::lead::Record;

/// The fitness and when it was heard, by the id of the record.
#[derive(Default)]
pub(super) struct HeardFitness(Mutex<BTreeMap<String, (StandbyFitness, Instant)>>);

impl HeardFitness {
    /// Records a request of the cluster `sender`. This waits for nothing, because Raft may hang with the disk.
    pub(super) fn hear(&self, state: &ClusterState, sender: &str, request: &Request) {
        let id = &request.record.id;
        if !state.seat(&request.record.group).is_some_and(|seat| seat.lead.id == *id && seat.other() == sender) {
            return;
        }
        let in_sync = request.caller.as_ref().filter(|caller| caller.stands_as_heir);
        let mut heard = self.0.lock();
        heard.retain(|id, _| state.leads.votes.contains_key(id));
        heard.insert(id.clone(), (in_sync.map_or(StandbyFitness::Unfit, |caller| caller.fitness), clock::lease_now()));
    }

    /// Returns the fitness and when it was heard, unless the next request is overdue.
    pub(super) fn get(&self, record: &Record) -> Option<(StandbyFitness, Instant)> {
        let age_max = record.terms.call_limit() + record.terms.heartbeat();
        self.0.lock().get(&record.id).copied().filter(|(_, heard)| clock::lease_now() < *heard + age_max)
    }
}
