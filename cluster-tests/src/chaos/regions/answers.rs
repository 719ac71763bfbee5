//! The rounds in which nothing breaks, so that every write that is applied must be answered.

use super::Act;
use super::director::Director;
use super::operator::{Answer, INDEX};
use super::rounds::Takeover;
use crate::history::Span;
use serde_json::json;
use std::time::Duration;

/// The latency between the regions, one way. It keeps writes in flight.
const DISTANCE: Duration = Duration::from_millis(40);
/// One block meets few writes, so it is set several times.
const BLOCKS: usize = 8;

impl Director<'_> {
    /// Sets and lifts a write block at the leader, as a lifecycle policy does.
    pub(super) fn block_writes(&mut self) -> Answer<()> {
        let operator = self.operator;
        let leader = self.leader;
        self.act(Act::Delay(leader, leader.other(), DISTANCE));

        let began = self.shared.clock.now();
        for _ in 0..BLOCKS {
            self.await_acknowledgement(if self.plan.forwards {
                leader.other()
            } else {
                leader
            })?;
            self.pass_up_to(Duration::from_millis(300));
            operator.send(leader, "PUT", &format!("/{INDEX}/_block/write"), None)?;
            operator.send(
                leader,
                "PUT",
                &format!("/{INDEX}/_settings"),
                Some(&json!({"index.blocks.write": null})),
            )?;
        }
        self.await_acknowledgement(leader)?;
        self.calm_periods
            .push(Span::new(began, self.shared.clock.now()));
        Ok(())
    }

    /// Stops all nodes of the leader in order.
    pub(super) fn shut_leader_down(&mut self, takeover: Takeover) -> Answer<()> {
        let leader = self.leader;
        self.act(Act::Delay(leader, leader.other(), DISTANCE));
        self.pass_up_to(Duration::from_millis(300));

        let began = self.shared.clock.now();
        self.act(Act::ShutDown(leader));
        self.await_takeover(takeover)?;
        // Only an in-sync standby gets a handover, and only the simulation of single nodes knows
        // how long a response may travel.
        if self.leader != leader
            && self.has_failover
            && !self.plan.mode.may_lose_writes()
            && self.plan.travel_max_millis.is_some()
        {
            self.handovers.push((leader, self.shared.clock.now()));
        }
        self.calm_periods.push(Span::new(
            began.saturating_sub(DISTANCE.as_micros() as u64 * 4),
            self.shared.clock.now(),
        ));
        Ok(())
    }
}
