//! The faults and operator actions that the simulation injects.

use super::super::{Contender, Voter};
use super::world::{Cluster, Event, World, terms};
use std::sync::Arc;
use tandem_state::incarnation::Presence;
use tandem_state::lead::{Change, Leads, Mode};

/// What a cluster has on its disks.
pub(super) struct Disk {
    leads: Leads,
    presence: Presence,
    follows: bool,
    has: u64,
}

/// A fault or operator action that affects one cluster. The numbers are durations in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    /// It is cut off from all others.
    Isolate(u64),
    /// The replies to it are slow, and then it is cut off.
    Fade(u64),
    /// Its messages to one other cluster are lost.
    CutOneWay(u64),
    /// It is down, and comes back with a new cluster manager.
    Restart(u64),
    /// Its cluster manager is suspended, while its data node keeps running.
    Sleep(u64),
    /// The holder is asked to hand the leader lease over.
    Yield,
    /// The holder is asked to change the witness or the mode.
    Configure,
    /// Its disks are copied.
    Copy,
    /// It restarts on that copy, unless it leads.
    PutBack,
}

impl World {
    /// Plans faults up to the time `end`. They overlap.
    pub(super) fn plan_faults(&mut self, end: u64) {
        self.loss_percent = [0, 2, 10][self.below(3) as usize];
        if self.below(2) == 0 {
            let at = [0, 1, 1, 2, 2][self.below(5) as usize];
            let copied = self.below(end / 2);
            let put_back = copied + self.below(end / 2);
            self.post(copied, at, Event::Fault(Fault::Copy));
            self.post(put_back, at, Event::Fault(Fault::PutBack));
        }
        let mut time = self.below(5_000);
        while time < end {
            let duration = 1_000 + self.below(14_000);
            let fault = match self.below(12) {
                0 | 1 => Fault::Isolate(duration),
                2 | 3 => Fault::Fade(duration),
                4 | 5 => Fault::CutOneWay(duration),
                6 => Fault::Restart(duration),
                7 => Fault::Restart(0),
                8 => Fault::Sleep(duration),
                9 => Fault::Yield,
                _ => Fault::Configure,
            };
            let at = [0, 0, 0, 1, 1, 2, 3][self.below(7) as usize];
            self.post(time, at, Event::Fault(fault));
            time += self.below(9_000);
        }
    }

    pub(super) fn inject(&mut self, at: usize, fault: Fault) {
        let time = self.time;
        match fault {
            Fault::Isolate(duration) => {
                for other in 0..4 {
                    (self.cut_until[at][other], self.cut_until[other][at]) =
                        (time + duration, time + duration);
                }
            }
            Fault::Fade(duration) => {
                self.slow_until
                    .iter_mut()
                    .for_each(|from| from[at] = time + 4_000);
                self.post(4_000, at, Event::Fault(Fault::Isolate(duration)));
            }
            Fault::CutOneWay(duration) => {
                let to = self.below(4) as usize;
                self.cut_until[at][to] = time + duration;
            }
            Fault::Restart(duration) => {
                let ticket = self.below(u64::MAX);
                let cluster = &mut self.clusters[at];
                (cluster.voter, cluster.contender, cluster.term) =
                    (Voter::new(ticket), Contender::default(), cluster.term + 1);
                (
                    cluster.is_busy,
                    cluster.fenced,
                    cluster.down_until,
                    cluster.asleep_until,
                ) = (false, 0, time + duration, 0);
                cluster.compared = None;
                // Otherwise only the cluster manager has changed.
                if duration > 0 {
                    self.begin_incarnation(at);
                }
            }
            // A leader from before failover was enforced asks nobody.
            Fault::Copy
                if self.candidacy(at).is_some_and(|candidacy| {
                    candidacy.is_holder() && candidacy.needs_no_grants()
                }) => {}
            Fault::Copy => {
                let Cluster {
                    leads,
                    presence,
                    follows,
                    has,
                    ..
                } = &self.clusters[at];
                self.copy = Some(Disk {
                    leads: leads.clone(),
                    presence: presence.clone(),
                    follows: *follows,
                    has: *has,
                });
            }
            Fault::PutBack => self.put_back(at),
            Fault::Sleep(duration) => self.clusters[at].asleep_until = time + duration,
            Fault::Yield => {
                if let Some(epoch) = self.candidacy(at).map(|candidacy| candidacy.record().epoch) {
                    self.commit(at, &Change::Yield(epoch));
                }
            }
            Fault::Configure => {
                let witness = 2 + self.below(2) as usize;
                let mode = if self.below(4) == 0 {
                    Mode::Observe
                } else {
                    Mode::Automatic
                };
                self.commit(at, &Change::Want(terms(witness, mode)));
            }
        }
    }

    pub(super) fn begin_incarnation(&mut self, at: usize) {
        let id = self.below(u64::MAX);
        let presence = &mut self.clusters[at].presence;
        Arc::make_mut(&mut presence.incarnations).begin(id, presence.version);
        presence.version += 1;
    }

    fn put_back(&mut self, at: usize) {
        let is_leader = self
            .candidacy(at)
            .is_some_and(|candidacy| candidacy.is_holder() || !self.clusters[at].follows);
        let Some(Disk {
            leads,
            presence,
            follows,
            has,
        }) = self.copy.take().filter(|_| !is_leader)
        else {
            return;
        };
        let cluster = &mut self.clusters[at];
        (
            cluster.leads,
            cluster.presence,
            cluster.follows,
            cluster.has,
        ) = (leads, presence, follows, has);
        (cluster.held, cluster.disks_since) = (None, cluster.term + 1);
        self.inject(at, Fault::Restart(1));
        let incarnations = Arc::make_mut(&mut self.clusters[at].presence.incarnations);
        incarnations.copied = incarnations.current().number;
    }

    /// Ends the loss of messages. The other faults end by themselves.
    pub(super) fn heal(&mut self) {
        self.loss_percent = 0;
    }
}
