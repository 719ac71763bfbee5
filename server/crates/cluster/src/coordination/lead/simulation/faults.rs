//! The faults and operator actions that the simulation injects.

use super::super::{Contender, Voter};
use super::world::{Event, World, terms};
use tandem_state::lead::{Change, Mode};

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
    /// The holder is asked to hand the lead over.
    Yield,
    /// The holder is asked to change the witness or the mode.
    Configure,
}

impl World {
    /// Plans faults up to the time `end`. They overlap.
    pub(super) fn plan_faults(&mut self, end: u64) {
        self.loss_percent = [0, 2, 10][self.below(3) as usize];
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
                    (self.cut_until[at][other], self.cut_until[other][at]) = (time + duration, time + duration);
                }
            }
            Fault::Fade(duration) => {
                self.slow_until.iter_mut().for_each(|from| from[at] = time + 4_000);
                self.post(4_000, at, Event::Fault(Fault::Isolate(duration)));
            }
            Fault::CutOneWay(duration) => {
                let to = self.below(4) as usize;
                self.cut_until[at][to] = time + duration;
            }
            Fault::Restart(duration) => {
                let ticket = self.below(u64::MAX);
                let cluster = &mut self.clusters[at];
                (cluster.voter, cluster.contender, cluster.term) = (Voter::new(ticket), Contender::default(), cluster.term + 1);
                (cluster.is_busy, cluster.fenced, cluster.down_until, cluster.asleep_until) = (false, 0, time + duration, 0);
            }
            Fault::Sleep(duration) => self.clusters[at].asleep_until = time + duration,
            Fault::Yield => {
                if let Some(epoch) = self.seat(at).map(|seat| seat.record().epoch) {
                    self.commit(at, &Change::Yield(epoch));
                }
            }
            Fault::Configure => {
                let (witness, mode) = (2 + self.below(2) as usize, if self.below(4) == 0 { Mode::Observe } else { Mode::Automatic });
                self.commit(at, &Change::Want(terms(witness, mode)));
            }
        }
    }

    /// Ends the loss of messages. The other faults end by themselves.
    pub(super) fn heal(&mut self) {
        self.loss_percent = 0;
    }
}
