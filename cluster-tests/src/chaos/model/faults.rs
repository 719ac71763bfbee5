//! One round: some requests, a fault that hits one more, requests to the new leader, the return of
//! the other region, and the comparisons.

use super::director::{Checked, Director, Response};
use super::plan::{Change, Fault};
use super::steps::{Call, Step};
use crate::chaos::regions::operator::GROUP;
use crate::chaos::regions::{Act, Region};
use std::time::Duration;
use tandem_common::env::disk::DiskCondition;

/// The changes before a fault, and those between a takeover and the return of the old leader.
const BEFORE: usize = 3;
const MEANWHILE: usize = 2;
/// The `timeout` of a write that a fault hits, so that it cannot land after its outcome was looked
/// up.
const WRITE_TIMEOUT: &str = "timeout=1s";
/// How long a client waits for a request that a fault hits. Longer than `WRITE_TIMEOUT`.
pub(super) const PATIENCE: Duration = Duration::from_millis(1_300);
/// A kill comes this long after the request at most, or as soon as that is answered.
const HEAD_STARTS_MILLIS: [u64; 7] = [10, 20, 40, 70, 120, 1_300, 1_300];
/// How long a node is cut off or stalled at most. Its cluster removes it in about half of that
/// time.
const SICKNESS_MILLIS_MAX: usize = 8_000;

impl Director<'_> {
    pub(super) fn round(&mut self, fault: Fault) -> Checked {
        self.change(BEFORE)?;
        match fault {
            Fault::FollowerCloned => self.play_scenario(fault, Self::clone_follower),
            Fault::FollowerFromOldCopy => self.play_scenario(fault, Self::put_follower_back),
            Fault::WitnessFromOldCopy => self.play_scenario(fault, Self::put_witness_back),
            Fault::LeaderFromOldCopy => self.play_scenario(fault, Self::put_leader_back),
            Fault::IndexingFails => self.play_scenario(fault, Self::fail_in_indexing),
            Fault::LostDuringCopy => self.play_scenario(fault, Self::lose_leader_during_copy),
            Fault::DuringAlter(step) => {
                self.play_scenario(fault, |director| director.alter_under_fault(step))
            }
            _ => self.hit_request(fault),
        }
    }

    /// Plays a fault that has a scenario of its own, heals all regions, and compares them.
    fn play_scenario(
        &mut self,
        fault: Fault,
        scenario: impl FnOnce(&mut Self) -> Checked,
    ) -> Checked {
        self.begin_fault(fault)?;
        scenario(self)?;
        self.act(Act::Heal);
        self.settle()?;
        self.compare_all()
    }

    fn begin_fault(&mut self, fault: Fault) -> Checked {
        self.settle()?;
        // Every round goes on to require what these answers promise: a takeover without a loss.
        self.insist("becoming protected", || self.operator.is_green(self.leader))?;
        let forecasts = self.operator.forecasts(self.leader.other());
        self.note(&format!("{fault:?} after {forecasts:?}"));
        self.report.counts.faults += 1;
        Ok(())
    }

    /// Lets a fault hit the last request of a change.
    fn hit_request(&mut self, fault: Fault) -> Checked {
        let change = self.steps.pick(Change::is_atomic);
        let mut steps = self.draw(change)?;
        let hit = steps.pop().expect("a change has a request");
        steps.iter().try_for_each(|step| self.perform(step))?;
        self.begin_fault(fault)?;

        let leader = self.leader;
        let follower = self.leader.other();
        let response = self.inject(fault, &impatient(&hit))?;
        let response =
            response.filter(|(status, body)| *status < 300 && body["acknowledged"] != false);
        if Fault::TAKEOVERS.contains(&fault) {
            self.await_lead(&[follower])?;
            self.account_for(&hit, response)?;
            self.change(MEANWHILE)?;
            self.heal((fault == Fault::LeaderRebuilt).then_some(leader))?;
        } else {
            self.heal((fault == Fault::FollowerRebuilt).then_some(follower))?;
            if response.is_none() {
                self.pass(PATIENCE);
            }
            self.account_for(&hit, response)?;
        }
        self.compare_all()
    }

    /// Sends the request and injects the fault, which is still in place afterwards.
    pub(super) fn inject(&mut self, fault: Fault, call: &Call) -> Checked<Response> {
        let leader = self.leader;
        let follower = self.leader.other();
        Ok(match fault {
            Fault::LeaderKilled | Fault::LeaderRebuilt => {
                self.send_before(call, &[Act::Kill(leader)])
            }
            Fault::LeaderCutOff => self.send_around(
                call,
                &[
                    Act::Cut(leader, follower),
                    Act::Cut(leader, Region::Witness),
                ],
            ),
            Fault::LinkCutThenLeaderKilled => {
                self.act(Act::Cut(leader, follower));
                self.send_before(call, &[Act::Kill(leader)])
            }
            Fault::BothKilled => self.send_before(
                call,
                &[Act::Kill(follower), Act::Kill(leader), Act::Start(follower)],
            ),
            Fault::LinkCut => self.send_around(call, &[Act::Cut(leader, follower)]),
            Fault::FollowerKilled | Fault::FollowerRebuilt => {
                self.send_around(call, &[Act::Kill(follower)])
            }
            Fault::NodeKilled => {
                let node = self.random.below(self.plan.nodes);
                self.send_before(call, &[Act::KillNode(leader, node)])
            }
            Fault::NodeCutOff | Fault::DiskStalled => {
                let region = *self.random.pick(&Region::CANDIDATES);
                let node = self.random.below(self.plan.nodes);
                let act = if fault == Fault::NodeCutOff {
                    Act::Isolate(region, node)
                } else {
                    Act::SetDisk(region, node, DiskCondition::Stalled)
                };
                let response = self.send_around(call, &[act]);
                let duration = Duration::from_millis(self.random.below(SICKNESS_MILLIS_MAX) as u64);
                self.pass(duration);
                response
            }
            Fault::Switch => self.switch(call)?,
            _ => unreachable!("{fault:?} has a round of its own"),
        })
    }

    /// Acts while the request is under way, or right after its response.
    pub(super) fn send_before(&mut self, call: &Call, acts: &[Act]) -> Response {
        let head_start = Duration::from_millis(*self.random.pick(&HEAD_STARTS_MILLIS));
        let response = self.send(call, head_start);
        acts.iter().for_each(|act| self.act(*act));
        response
    }

    /// Like `send_before`, or acts first.
    fn send_around(&mut self, call: &Call, acts: &[Act]) -> Response {
        if self.random.percent(30) {
            return self.send_before(call, acts);
        }
        acts.iter().for_each(|act| self.act(*act));
        self.send(call, PATIENCE)
    }

    fn switch(&mut self, call: &Call) -> Checked<Response> {
        let operator = self.operator;
        let follower = self.leader.other();
        let response = if self.plan.rebuilds && self.random.percent(70) {
            // The server goes on with the operation, and the request meets one of its steps.
            self.insist("starting the switch", || {
                operator.send(follower, "POST", &format!("{GROUP}/_switchover"), None)
            })?;
            let pause = Duration::from_millis(self.random.below(400) as u64);
            self.pass(pause);
            self.send(call, PATIENCE)
        } else {
            let response = self.send_before(call, &[]);
            self.promote(follower)?;
            response
        };
        self.await_lead(&[follower])?;
        Ok(response)
    }

    pub(super) fn promote(&self, follower: Region) -> Checked {
        // A failed request may still have promoted the follower.
        let leads = || {
            self.operator
                .send(follower, "GET", &format!("{GROUP}/_leader"), None)
                .map(drop)
        };
        self.insist("the switch", || {
            self.operator
                .promote(follower)
                .or_else(|error| leads().map_err(|_| error))
        })
    }

    /// Brings the plain cluster along with the request that was hit. The leader must equal it then.
    pub(super) fn account_for(&mut self, step: &Step, acknowledgement: Response) -> Checked {
        match acknowledgement {
            Some(response) => {
                self.mirror(step, &response)?;
                self.compare_leader().map(drop)
            }
            None => self.has_happened(step).map(drop),
        }
    }

    /// Ends the fault, and waits until the group is protected again. `emptied` comes back without
    /// its disks, if the plan allows it.
    pub(super) fn heal(&mut self, emptied: Option<Region>) -> Checked {
        let plan = self.plan;
        // South follows one cluster, and the others trust one certificate authority.
        let may_be_rebuilt = |region: &Region| {
            plan.rebuilds && !plan.secured && (!plan.south || *region != Region::East)
        };
        match emptied.filter(may_be_rebuilt) {
            Some(region) => self.rebuild(region)?,
            None => self.act(Act::Heal),
        }
        self.settle()
    }
}

pub(super) fn impatient(step: &Step) -> Call {
    let mut call = step.call.clone();
    if step.is_write {
        call.target = format!(
            "{}{}{WRITE_TIMEOUT}",
            call.target,
            if call.target.contains('?') { '&' } else { '?' }
        );
    }
    call
}
