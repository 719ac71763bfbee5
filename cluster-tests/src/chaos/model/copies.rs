//! The rounds in which a region runs on a copy of its disks: beside itself, or in its own place and
//! from the past.

use super::director::{Checked, Director};
use super::faults::{PATIENCE, impatient};
use super::plan::Change;
use crate::chaos::regions::operator::{GROUP, led_epoch};
use crate::chaos::regions::{Act, Region};
use std::time::Duration;

/// The changes that a copy lacks, besides a write.
const MISSED: usize = 2;
/// How many leases a cluster is given to take a lead that it must not have.
const TEMPTATION_LEASES: u32 = 3;

impl Director<'_> {
    /// The clone could confirm a write that the real follower cannot get. Then the leader is lost.
    pub(super) fn clone_follower(&mut self) -> Checked {
        let operator = self.operator;
        let leader = self.leader;
        let follower = self.leader.other();
        self.act(Act::KeepCopy(follower));
        self.change_and_write()?;
        let mut steps = self.draw(Change::Write)?;
        let hit = steps.pop().expect("a change has a request");
        steps.iter().try_for_each(|step| self.perform(step))?;
        self.settle()?;
        if self.random.percent(50) {
            self.act(Act::Cut(leader, follower));
        }
        self.act(Act::StartClone(follower));
        self.insist("noticing the clone", || {
            let status = operator.send(leader, "GET", &format!("{GROUP}/_failover"), None)?;
            if status["clones"].is_array() {
                Ok(())
            } else {
                Err(status.to_string())
            }
        })?;
        self.act(Act::Cut(leader, follower));
        self.pass(self.lease());
        let response = self
            .send(&impatient(&hit), PATIENCE)
            .filter(|(status, _)| *status < 300);
        self.act(Act::Kill(leader));
        self.pass(self.lease() * TEMPTATION_LEASES);
        self.act(Act::DropClone);
        self.act(Act::Heal);
        self.insist("keeping the follower", || {
            operator.send(
                follower,
                "POST",
                "/_plugins/_replication/_votes/_keep",
                None,
            )
        })?;
        self.settle()?;
        self.account_for(&hit, response)
    }

    /// The record still names the follower as an in-sync standby. The leader may be lost at the same time, or
    /// soon afterwards.
    pub(super) fn put_follower_back(&mut self) -> Checked {
        let leader = self.leader;
        let follower = self.leader.other();
        self.act(Act::KeepCopy(follower));
        self.change_and_write()?;
        self.act(Act::PutBack(follower));
        if self.random.percent(70) {
            if self.random.percent(50) {
                self.act(Act::Start(follower));
                let pause = self.lease() * self.random.below(20) as u32 / 10;
                self.pass(pause);
            }
            self.act(Act::Kill(leader));
            self.act(Act::Start(follower));
            self.compare_if_tempted(follower)?;
        }
        Ok(())
    }

    /// The witness forgets a takeover. With the old leader, which has missed that too, it would be
    /// a quorum.
    pub(super) fn put_witness_back(&mut self) -> Checked {
        let old = self.leader;
        let new = self.leader.other();
        self.act(Act::KeepCopy(Region::Witness));
        self.act(Act::Kill(old));
        self.await_lead(&[new])?;
        self.change_and_write()?;
        for act in [
            Act::Kill(new),
            Act::PutBack(Region::Witness),
            Act::Start(Region::Witness),
            Act::Start(old),
        ] {
            self.act(act);
        }
        self.compare_if_tempted(old)
    }

    pub(super) fn change_and_write(&mut self) -> Checked {
        self.change(MISSED)?;
        self.draw(Change::Write)?
            .iter()
            .try_for_each(|step| self.perform(step))
    }

    /// Gives a region the time to take the lead. If it does, it must have everything.
    fn compare_if_tempted(&mut self, region: Region) -> Checked {
        self.pass(self.lease() * TEMPTATION_LEASES);
        if led_epoch(self.operator.client(region)).is_none() {
            return Ok(());
        }
        self.await_lead(&[region])?;
        self.compare_leader().map(drop)
    }

    fn lease(&self) -> Duration {
        Duration::from_millis(self.plan.lease_millis)
    }
}
