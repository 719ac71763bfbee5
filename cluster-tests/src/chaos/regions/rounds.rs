//! The actions that make up each fault, and the expected result.

use super::director::Director;
use super::operator::Answer;
use super::plan::{Fault, Mode};
use super::{Act, Region};
use std::time::Duration;

/// The follower's disk delay in some rounds, so that the fault hits writes that it has received but
/// not confirmed.
const SLOW_DISKS: Duration = Duration::from_millis(120);
/// How long a translog stalls.
const STALL: Duration = Duration::from_secs(5);
/// The maximum wall clock offsets, in milliseconds: half a second or a day.
const WALL_OFFSETS: [i64; 2] = [500, 86_400_000];
/// How long to wait for an optional takeover, as a multiple of the lease.
const WAIT_LEASES: u32 = 3;

/// Whether the follower has to take over.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Takeover {
    Required,
    Possible,
}

impl Director<'_> {
    /// Injects a fault and waits for the takeover, if the fault can cause one. The fault is still
    /// in place afterwards.
    pub(super) fn inject(&mut self, fault: Fault) -> Answer<()> {
        let leader = self.leader;
        let follower = self.leader.other();
        let witness = Region::Witness;
        let lease = self.plan.lease();
        // A leader that continues alone removes the follower from the in-sync standbys, so no cluster takes
        // over.
        let usually = if self.plan.mode == Mode::Alone {
            Takeover::Possible
        } else {
            Takeover::Required
        };
        let takeover = match fault {
            Fault::LeaderLost => {
                if self.random.percent(50) {
                    self.slow_down(follower);
                }
                self.lose(leader);
                self.act(Act::SlowDisks(follower, Duration::ZERO));
                usually
            }
            Fault::LeaderCutOff => {
                self.cut_off(leader);
                usually
            }
            Fault::LeaderCutOffWhileWritesWait => {
                self.act(Act::SlowDisks(leader, lease * 2));
                self.pass(lease / 4);
                self.cut_off(leader);
                self.await_takeover(usually)?;
                self.pass(lease);
                return Ok(());
            }
            Fault::LeaderSlowThenCutOff => {
                let delay = lease * (12 + self.random.below(16) as u32) / 100;
                self.act(Act::Delay(leader, follower, delay));
                self.act(Act::Delay(leader, witness, delay));
                self.pass(lease);
                self.pass_up_to(lease / 2);
                self.cut_off(leader);
                usually
            }
            Fault::LeaderDeaf | Fault::LeaderMute => {
                for other in [follower, witness] {
                    let (from, to) = if fault == Fault::LeaderDeaf {
                        (other, leader)
                    } else {
                        (leader, other)
                    };
                    self.act(Act::Mute { from, to });
                }
                usually
            }
            Fault::LeaderFrozen => {
                self.act(Act::Freeze(leader));
                usually
            }
            Fault::LinkCut => {
                let (from, to) = if self.random.percent(50) {
                    (leader, follower)
                } else {
                    (follower, leader)
                };
                let act = if self.random.percent(50) {
                    Act::Cut(from, to)
                } else {
                    Act::Mute { from, to }
                };
                self.act(act);
                self.pass(lease * 3 / 2);
                return Ok(());
            }
            Fault::LinkCutThenLeaderLost => {
                self.act(Act::Cut(leader, follower));
                self.pass(lease / 4);
                self.pass_up_to(lease);
                self.lose(leader);
                usually
            }
            Fault::LinkCutThenStatusThenLeaderLost => {
                self.act(Act::Cut(leader, follower));
                if self.plan.mode.falls_back() {
                    self.await_acknowledgement(leader)?;
                }
                let takes_over = self.record_forecasts(follower);
                self.lose(leader);
                if takes_over {
                    Takeover::Required
                } else {
                    usually
                }
            }
            Fault::LinkCutThenPrimaryLost => {
                let primary = self.operator.primary(leader)?;
                self.act(Act::Cut(leader, follower));
                self.pass(Duration::from_millis(400));
                self.act(Act::KillNode(leader, primary));
                self.pass(Duration::from_secs(3));
                self.lose(leader);
                usually
            }
            Fault::LinkCutThenWitnessRestarts => {
                self.act(Act::Cut(leader, follower));
                self.pass(lease * 5 / 4);
                self.act(Act::Cut(leader, witness));
                self.act(Act::Kill(witness));
                self.act(Act::Start(witness));
                usually
            }
            Fault::WitnessLost => {
                self.act(Act::Kill(witness));
                self.pass(lease * 5 / 4);
                if self.random.percent(50) {
                    self.act(Act::Cut(leader, follower));
                    self.pass(lease * 3 / 2);
                }
                return Ok(());
            }
            Fault::FollowerLost => {
                let node = self.random.below(self.plan.nodes[follower as usize]);
                let act = if self.random.percent(50) {
                    Act::Kill(follower)
                } else {
                    Act::KillNode(follower, node)
                };
                self.act(act);
                self.pass_up_to(lease * 2);
                return Ok(());
            }
            Fault::BothLost => {
                self.slow_down(follower);
                self.lose_both(usually)
            }
            Fault::RetriesThenBothLost => {
                let primary = self.operator.primary(leader)?;
                // Only disk work that starts during this window is slow. It blocks later writes to
                // the same translog.
                self.act(Act::SlowDisks(follower, STALL));
                self.pass(Duration::from_millis(200));
                self.act(Act::SlowDisks(follower, Duration::ZERO));
                self.pass(Duration::from_millis(200));
                if self.random.percent(30) {
                    self.act(Act::KillNode(leader, primary));
                    self.act(Act::Start(leader));
                } else {
                    // The lead expires briefly, and the follower stays connected.
                    self.act(Act::GainTime(leader, lease));
                }
                self.pass(STALL / 4);
                self.lose_both(Takeover::Possible)
            }
            Fault::ClocksApart => {
                self.set_clocks_apart();
                self.cut_off(leader);
                self.pass(lease / 2);
                self.act(Act::GainTime(follower, lease / 100));
                self.act(Act::GainTime(witness, lease / 100));
                usually
            }
            Fault::ClocksWild => {
                for _ in 0..3 {
                    self.act(Act::GainTime(witness, lease * 2));
                    self.act(Act::GainTime(follower, lease * 2));
                    self.pass_up_to(lease / 5);
                }
                Takeover::Possible
            }
            Fault::Switch => return self.promote(),
            Fault::SwitchedOnWhileCutOff => self.switch_on_while_cut_off()?,
            Fault::WritesBlocked => return self.block_writes(),
            Fault::LeaderShutDown => return self.shut_leader_down(usually),
            Fault::FollowerLostInSwitchover => return self.lose_follower_in_switchover(),
            Fault::LeaderLostInSwitchover => return self.lose_leader_in_switchover(),
            Fault::During(activity) => return self.disrupt(activity, usually),
        };
        self.await_takeover(takeover)
    }

    fn slow_down(&mut self, region: Region) {
        self.act(Act::SlowDisks(region, SLOW_DISKS));
        self.pass(SLOW_DISKS * 2);
        self.pass_up_to(SLOW_DISKS * 2);
    }

    /// Both candidates lose power, and the follower comes back.
    fn lose_both(&mut self, takeover: Takeover) -> Takeover {
        let leader = self.leader;
        let follower = self.leader.other();
        self.act(Act::Kill(follower));
        self.pass_up_to(Duration::from_millis(60));
        self.act(Act::Kill(leader));
        self.act(Act::SlowDisks(follower, Duration::ZERO));
        self.act(Act::Start(follower));
        // After its restart an asynchronous follower may not know how far behind it is.
        if self.plan.mode == Mode::Lossy {
            Takeover::Possible
        } else {
            takeover
        }
    }

    /// A region loses power. Its connections are either closed or left to drop packets.
    pub(super) fn lose(&mut self, region: Region) {
        if self.random.percent(50) {
            self.cut_off(region);
        }
        self.act(Act::Kill(region));
    }

    fn cut_off(&mut self, region: Region) {
        self.act(Act::Cut(region, region.other()));
        self.act(Act::Cut(region, Region::Witness));
    }

    fn set_clocks_apart(&mut self) {
        let most = *self.random.pick(&WALL_OFFSETS);
        for region in Region::ALL {
            let offset = self.random.below(2 * most as usize) as i64 - most;
            self.act(Act::SetWallClock(region, offset));
        }
        self.pass_up_to(self.plan.lease() / 2);
    }

    /// The isolated node does not learn that failover is enabled, and still holds an earlier node
    /// lease.
    fn switch_on_while_cut_off(&mut self) -> Answer<Takeover> {
        let operator = self.operator;
        let leader = self.leader;
        let follower = self.leader.other();
        let primary = operator.primary(leader)?;
        self.act(Act::Isolate(leader, primary));
        let definition = operator.definition_with_failover(follower);
        self.retry_until_ok("switching failover on", || {
            operator.define(follower, &definition)
        })?;
        self.has_failover = true;
        // The leader is cut off before, while or after the voters are told.
        self.pass_up_to(Duration::from_secs(15));
        self.cut_off(leader);
        Ok(Takeover::Possible)
    }

    pub(super) fn await_takeover(&mut self, takeover: Takeover) -> Answer<()> {
        if !self.has_failover {
            self.pass_up_to(self.plan.lease() / 2);
            self.record_forecasts(self.leader.other());
            return self.promote();
        }
        let shared = self.shared;
        let follower = self.leader.other();
        // The follower's probe thread has recorded the claim.
        let newest = || {
            shared
                .history()
                .claims
                .iter()
                .max_by_key(|claim| claim.epoch)
                .map(|claim| claim.cluster)
        };
        let leads = || {
            if newest() == Some(follower.name()) {
                Ok(())
            } else {
                Err(format!("{} does not lead", follower.name()))
            }
        };
        match takeover {
            Takeover::Required => self.retry_until_ok("the takeover", leads)?,
            Takeover::Possible
                if self
                    .operator
                    .insist_for(self.plan.lease() * WAIT_LEASES, leads)
                    .is_err() =>
            {
                return Ok(());
            }
            Takeover::Possible => {}
        }
        self.go_on_in(follower)
    }

    fn promote(&mut self) -> Answer<()> {
        let operator = self.operator;
        let shared = self.shared;
        let follower = self.leader.other();
        // A failed request may still have promoted the follower.
        let leads = || shared.probe(follower, operator.client(follower)).is_some();
        self.retry_until_ok("the promotion", || {
            operator
                .promote(follower)
                .or_else(|error| if leads() { Ok(()) } else { Err(error) })
        })?;
        self.go_on_in(follower)
    }

    /// The new leader's clients continue at the same address, and the old leader's clients keep
    /// trying for a while.
    fn go_on_in(&mut self, leader: Region) -> Answer<()> {
        self.saw_lead(leader);
        self.await_acknowledgement(leader)?;
        self.note("writes go on");
        self.pass(Duration::from_millis(200));
        Ok(())
    }
}
