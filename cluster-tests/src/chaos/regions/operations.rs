//! The rounds in which a fault hits a step of a switchover, a rejoin or a bootstrap.

use super::director::Director;
use super::operator::{Answer, GROUP, INDEX};
use super::plan::{Activity, Mode};
use super::rounds::Takeover;
use super::{Act, Region, disruptions};
use crate::checkers::{Kind, Violation};
use serde_json::{Value, json};
use std::time::Duration;

const OPERATIONS: &str = "/_plugins/_replication/_operations";
/// How long a sound leader may refuse writes after its standby was lost in a switchover.
const FENCE_MAX: Duration = Duration::from_secs(15);
/// How long a switchover may seem to run once its cluster leads and the other is lost.
const REPORT_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a step is awaited. A fault may also hit an operation that has not come so far.
const STEP_TIMEOUT: Duration = Duration::from_secs(5);
/// The interval at which a step is looked for. Most steps take one round trip between the regions.
const STEP_POLL_INTERVAL: Duration = Duration::from_millis(5);
const SWITCHOVER_STEPS: usize = 6;
const CLONED_DOCUMENTS: usize = 3;

impl Director<'_> {
    /// Lets one or two random faults hit an activity, heals them, and waits until the group is
    /// protected again.
    pub(super) fn disrupt(&mut self, activity: Activity, takeover: Takeover) -> Answer<()> {
        let clone = format!("shop-copy-{}", self.report.counts.faults);
        match activity {
            Activity::Replication => {}
            Activity::Switchover => drop(self.reach_step_of_switchover()?),
            Activity::Rejoin => self.reach_step_of_rejoin(takeover)?,
            Activity::Bootstrap => self.reach_step_of_bootstrap(&clone)?,
        }

        let faults = if self.random.percent(40) { 2 } else { 1 };
        for _ in 0..faults {
            disruptions::draw(self.plan, &mut self.random)
                .into_iter()
                .for_each(|act| self.act(act));
            self.pass_up_to(self.plan.lease() * 4);
        }
        self.heal_and_settle()?;

        // Only a pair replicates deletions, so only there do both clusters end with the same
        // indices.
        if activity == Activity::Bootstrap && self.plan.is_pair {
            self.retry_until_ok("copying the new index", || self.has_same_count(&clone))?;
        }
        Ok(())
    }

    /// The leader must take writes again soon, unless the standby had come to acknowledge writes
    /// without it.
    pub(super) fn lose_follower_in_switchover(&mut self) -> Answer<()> {
        let operator = self.operator;
        let leader = self.leader;
        self.reach_step_of_switchover()?;
        self.lose(leader.other());

        let lost = self.shared.clock.now();
        let needs_no_standby =
            self.plan.mode == Mode::Lossy || (self.plan.mode == Mode::Alone && self.plan.is_pair);
        let resumed = operator.insist_for(FENCE_MAX, || {
            let is_fenced = self
                .running_operations(leader)?
                .iter()
                .any(|operation| operation["steps"][2]["state"] != "done");
            let has_acknowledged = self.shared.history().acknowledged_at[leader as usize] > lost;
            if is_fenced || (needs_no_standby && !has_acknowledged) {
                Err("it takes no writes".to_owned())
            } else {
                Ok(())
            }
        });
        if let Err(problem) = resumed {
            let status = operator.send(leader, "GET", &format!("{GROUP}/_failover"), None)?;
            if status["heirs"]
                .as_array()
                .is_some_and(|heirs| heirs.contains(&json!(leader.name())))
            {
                let operations = Value::from(self.running_operations(leader)?);
                let detail = format!(
                    "{FENCE_MAX:?} after the loss of the standby of {}, {problem}: {status} {operations}",
                    leader.name()
                );
                self.report
                    .violations
                    .push(Violation::new(Kind::Unavailable, detail));
            }
        }
        self.heal_and_settle()
    }

    /// If the standby takes over, the switchover to it must say so.
    pub(super) fn lose_leader_in_switchover(&mut self) -> Answer<()> {
        let operator = self.operator;
        let follower = self.leader.other();
        let id = self.reach_step_of_switchover()?;
        self.lose(follower.other());

        // A strict pair whose switchover was complete takes no writes now, so only the lead is
        // awaited.
        let leads = || {
            self.shared
                .probe(follower, operator.client(follower))
                .ok_or_else(|| format!("{} does not lead", follower.name()))
        };
        let has_taken_over = match self.plan.mode {
            Mode::Strict => self.retry_until_ok("the takeover", leads).map(|_| true)?,
            _ => operator.insist_for(self.plan.lease() * 3, leads).is_ok(),
        };

        if self.plan.is_pair && has_taken_over {
            let request = json!({"to": follower.name(), "operation": id});
            let reported = operator.insist_for(REPORT_TIMEOUT, || {
                let answer = operator.send(
                    follower,
                    "POST",
                    "/_plugins/_replication/_protection/_switchover",
                    Some(&request),
                )?;
                if answer["state"] == "done" {
                    Ok(())
                } else {
                    Err(answer.to_string())
                }
            });
            if let Err(problem) = reported {
                self.report.violations.push(Violation::new(
                    Kind::WrongAnswer,
                    format!("{} leads, but {problem}", follower.name()),
                ));
            }
        }
        self.heal_and_settle()
    }

    /// Starts a switchover, and returns its id at a random step.
    fn reach_step_of_switchover(&mut self) -> Answer {
        let operator = self.operator;
        let follower = self.leader.other();
        let start = format!("{GROUP}/_switchover?filter_path=id");
        let id = self.retry_until_ok("starting the switchover", || {
            operator.send(follower, "POST", &start, None)
        })?["id"]
            .clone();

        let step = self.random.below(SWITCHOVER_STEPS);
        let target = format!(
            "{OPERATIONS}/{}?filter_path=state,steps.state",
            id.as_str().unwrap_or_default()
        );
        self.await_step(follower, &target, |status| {
            status["state"] != "running" || status["steps"][step]["state"] != "pending"
        });
        self.note(&format!("the switchover is at step {step}"));
        Ok(id)
    }

    /// Loses the leader, starts it again after the takeover, and returns at a random step of its
    /// rejoin.
    fn reach_step_of_rejoin(&mut self, takeover: Takeover) -> Answer<()> {
        let former = self.leader;
        self.act(Act::Kill(former));
        self.await_takeover(takeover)?;
        self.act(Act::Start(former));

        let index = format!("/_plugins/_replication/{INDEX}/_status?filter_path=status");
        let step = self.random.below(3);
        match step {
            0 => self.await_step(former, "/?filter_path=cluster_name", |_| true),
            1 => self.await_step(
                former,
                &format!("{GROUP}/_failover?filter_path=state"),
                |status| status["state"] != "leading",
            ),
            _ => self.await_step(former, &index, |status| {
                status["status"] != "REPLICATION NOT IN PROGRESS"
            }),
        }
        self.note(&format!("the rejoin is at step {step}"));
        Ok(())
    }

    /// Clones an index at the leader. A clone has no history, so the follower has to copy its
    /// files.
    fn reach_step_of_bootstrap(&mut self, clone: &str) -> Answer<()> {
        let operator = self.operator;
        let leader = self.leader;
        let source = format!("{clone}-source");
        let settings = json!({"settings": {"number_of_replicas": u32::from(self.plan.nodes[leader as usize] > 1)}});
        operator.send(leader, "PUT", &format!("/{source}"), Some(&settings))?;
        for id in 0..CLONED_DOCUMENTS {
            self.retry_until_ok("filling an index", || {
                match operator.client(leader).json(
                    "PUT",
                    &format!("/{source}/_doc/{id}"),
                    Some(&json!({})),
                ) {
                    Ok((200 | 201, _)) => Ok(()),
                    other => Err(format!("{other:?}")),
                }
            })?;
        }
        operator.send(leader, "PUT", &format!("/{source}/_block/write"), None)?;

        // The leader goes on with the clone when its client leaves.
        let impatient = operator
            .client(leader)
            .clone()
            .with_silence_limit(STEP_POLL_INTERVAL * 4);
        drop(impatient.json(
            "POST",
            &format!("/{source}/_clone/{clone}"),
            Some(&settings),
        ));
        let step = self.random.below(3);
        let status = format!("/_plugins/_replication/{clone}/_status?filter_path=status");
        match step {
            0 => self.await_step(leader, &format!("/{clone}/_alias"), |_| true),
            1 => self.await_step(leader.other(), &status, |status| {
                status["status"] != "REPLICATION NOT IN PROGRESS"
            }),
            _ => self.await_step(leader.other(), &status, |status| {
                status["status"] == "SYNCING"
            }),
        }
        self.note(&format!("the bootstrap is at step {step}"));
        Ok(())
    }

    /// Polls until a response shows a step, and then waits for a part of the time that the step may
    /// take.
    fn await_step(&mut self, region: Region, target: &str, is_reached: impl Fn(&Value) -> bool) {
        let clock = self.operator.client(region).clock();
        while clock.elapsed() < STEP_TIMEOUT
            && !self
                .operator
                .send(region, "GET", target, None)
                .is_ok_and(|answer| is_reached(&answer))
        {
            self.pass(STEP_POLL_INTERVAL.max(clock.elapsed() / 20));
        }
        self.pass_up_to(Duration::from_millis(self.plan.distance_millis * 6 + 40));
    }

    fn heal_and_settle(&mut self) -> Answer<()> {
        self.act(Act::Heal);
        self.pass(self.plan.lease() / 3);
        // A switchover that is still running would change the leader behind the director's back.
        for region in [self.leader.other(), self.leader] {
            self.retry_until_ok("ending the operations", || {
                match self.running_operations(region)?.first() {
                    Some(operation) => Err(format!("{} runs {operation}", region.name())),
                    None => Ok(()),
                }
            })?;
        }
        self.settle()?;

        // The leader may have changed several times, and the last event speaks only for the last
        // change.
        self.round_began = self.shared.clock.now();
        Ok(())
    }

    fn running_operations(&self, region: Region) -> Answer<Vec<Value>> {
        let target = format!(
            "{OPERATIONS}?filter_path=operations.type,operations.state,operations.steps.state,operations.steps.detail"
        );
        let list = self.operator.send(region, "GET", &target, None)?;
        Ok(list["operations"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|operation| operation["state"] == "running")
            .cloned()
            .collect())
    }

    /// Succeeds if both clusters lack the index, or both have all its documents.
    fn has_same_count(&self, index: &str) -> Answer<()> {
        let counts = Region::CANDIDATES.map(|region| {
            let client = self.operator.client(region);
            let ids: Vec<String> = (0..CLONED_DOCUMENTS).map(|id| id.to_string()).collect();
            let (_, answer) = client
                .json(
                    "POST",
                    &format!("/{index}/_mget?preference=_local"),
                    Some(&json!({"ids": ids})),
                )
                .ok()?;
            Some(
                answer["docs"]
                    .as_array()?
                    .iter()
                    .filter(|document| document["found"] == true)
                    .count(),
            )
        });
        match counts {
            [Some(0), Some(0)] | [Some(CLONED_DOCUMENTS), Some(CLONED_DOCUMENTS)] => Ok(()),
            _ => Err(format!(
                "east and west have {counts:?} documents in {index}"
            )),
        }
    }
}
