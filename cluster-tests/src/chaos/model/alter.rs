//! The round in which a fault hits a step of an online reindex. The plain cluster never has the
//! index, since it would share any bug of `_alter`: the judge is the client's own record.

use super::director::{Checked, Director, Response};
use super::faults::PATIENCE;
use super::plan::{AlterStep, Fault};
use super::record::{ALIAS, ClientRecord, IDS, RecordedWrite};
use super::steps::Call;
use crate::chaos::regions::Region;
use crate::chaos::regions::operator::{Answer, GROUP, REQUEST_LIMIT};
use crate::checkers::{Kind, Violation};
use serde_json::{Value, json};
use std::time::Duration;

const STEP_TIMEOUT: Duration = Duration::from_secs(90);
/// The document whose `code` is no number, for as long as the run is to stay in `verify`.
const REFUSED_ID: usize = IDS;
const NEW_SHARDS: usize = 3;

struct AlterRound<'a, 'b> {
    director: &'a mut Director<'b>,
    record: ClientRecord,
    /// The path of `_alter`.
    path: String,
    /// Whether no fault has happened yet, so that nothing excuses an error.
    is_calm: bool,
}

impl Director<'_> {
    pub(super) fn alter_under_fault(&mut self, step: AlterStep) -> Checked {
        let round = self.report.counts.faults;
        let record = ClientRecord::new(format!("shop-altered-{round}"));
        AlterRound {
            director: self,
            path: format!("/{}/_alter", record.index),
            record,
            is_calm: round == 1,
        }
        .play(step)
    }
}

impl AlterRound<'_, '_> {
    fn play(&mut self, step: AlterStep) -> Checked {
        self.create_index()?;
        self.reach(step)?;
        let promotions = self.director.report.counts.promotions;
        let is_acknowledged = self.suffer_fault(step)?;
        let status = self.finish()?;
        let is_altered = self.compare_leader()?;

        let has_failed_over = self.director.report.counts.promotions > promotions;
        let is_right = match status["state"].as_str() {
            _ if step == AlterStep::Done => is_altered,
            _ if step == AlterStep::Retreat && is_acknowledged && is_altered => false,
            Some("done") => is_altered,
            Some("cancelled") => step == AlterStep::Retreat && !is_altered,
            Some(_) => has_failed_over && !is_altered,
            None => has_failed_over || (step == AlterStep::Prepare && !is_acknowledged),
        };
        if !is_right {
            let detail = format!(
                "altered: {is_altered}, failed over: {has_failed_over}, and the status is {status}"
            );
            return Err(Violation::new(Kind::Diverged, detail));
        }
        if !is_altered {
            self.compare_follower(&shape_before())?;
            let start = self.start_call(None);
            self.director.send_alone(&start)?;
            let status = self.finish()?;
            if !self.compare_leader()? {
                return Err(Violation::new(
                    Kind::Stuck,
                    format!("a second alter does not succeed: {status}"),
                ));
            }
        }
        self.compare_follower(&shape_after())?;
        self.director
            .send_alone(&Call::new("DELETE", &format!("/{}", self.record.index)))
    }

    fn create_index(&mut self) -> Checked {
        let settings = json!({"number_of_shards": 2, "number_of_replicas": usize::from(self.director.plan.nodes > 1)});
        let mappings = json!({"properties": {"code": {"type": "keyword"}}});
        let body = json!({"settings": settings, "mappings": mappings, "aliases": {ALIAS: {}}});
        self.director
            .send_alone(&Call::with("PUT", &format!("/{}", self.record.index), body))?;
        self.director.settle()?;
        (0..IDS).try_for_each(|id| self.write(&self.record.put(id, "0")))
    }

    fn start_call(&self, rate: Option<u32>) -> Call {
        let mappings = json!({"properties": {"code": {"type": "long"}}});
        Call::with(
            "POST",
            &self.path,
            json!({"shards": NEW_SHARDS, "mappings": mappings, "documents_per_second": rate}),
        )
    }

    /// Brings the run to a step. A throttle keeps it in `copy`, and a refused document in `verify`.
    fn reach(&mut self, step: AlterStep) -> Checked {
        let is_reached: fn(&Value) -> bool = match step {
            AlterStep::Prepare => return Ok(()),
            AlterStep::Copy | AlterStep::Retreat => {
                |status| status["step"] == "copy" && status["copied"] != 0
            }
            AlterStep::Verify => {
                |status| status["step"] == "verify" && status["refused_count"] == 1
            }
            // The later steps take only as long as a few requests, so the switch would be over by
            // the time that it is seen.
            AlterStep::Switch => |status| status["step"] != "prepare",
            AlterStep::Done => |status| status["state"] == "done",
        };
        if step == AlterStep::Verify {
            self.write(&self.record.put(REFUSED_ID, "none"))?;
        }
        let start =
            self.start_call(matches!(step, AlterStep::Copy | AlterStep::Retreat).then_some(1));
        self.director.send_alone(&start)?;
        self.write_until(is_reached)?;
        if step == AlterStep::Switch {
            let pause =
                Duration::from_millis(*self.director.random.pick(&[0, 0, 0, 5, 10, 20, 40, 80]));
            self.director.pass(pause);
        }
        Ok(())
    }

    /// Lets a fault hit the start, the cancellation or a write, and heals it. Returns whether that
    /// request was acknowledged.
    fn suffer_fault(&mut self, step: AlterStep) -> Checked<bool> {
        let fault = *self.director.random.pick(&self.director.plan.alter_faults);
        let leader = self.director.leader;
        let write = self.record.draw(&mut self.director.random);
        let control = match step {
            AlterStep::Prepare => Some(self.start_call(None)),
            AlterStep::Retreat => Some(Call::new("POST", &format!("{}/_cancel", self.path))),
            _ => None,
        };
        self.is_calm = false;
        self.director.note(&format!("{fault:?} hits {step:?}"));
        let response = self
            .director
            .inject(fault, control.as_ref().unwrap_or(&write.impatient_call()))?;
        let response = response.filter(|(status, _)| *status < 300);
        let is_acknowledged = response.is_some();
        let is_failover = Fault::TAKEOVERS.contains(&fault);
        if is_failover {
            self.director.await_lead(&[leader.other()])?;
        } else {
            self.director
                .heal((fault == Fault::FollowerRebuilt).then_some(leader.other()))?;
            self.director.pass(PATIENCE);
        }
        if control.is_none() {
            self.account_for(&write, response)?;
        }
        self.compare_leader()?;
        if is_failover {
            self.write_any()?;
            self.director
                .heal((fault == Fault::LeaderRebuilt).then_some(leader))?;
        }
        if step == AlterStep::Verify {
            self.write(&self.record.put(REFUSED_ID, "0"))?;
        }
        Ok(is_acknowledged)
    }

    /// Lifts the throttle, and writes until the leader has no running alter, and once more. Returns
    /// the last status.
    fn finish(&mut self) -> Checked<Value> {
        // It is refused if the run has ended.
        self.director.send(
            &Call::with(
                "POST",
                &format!("{}/_throttle", self.path),
                json!({"documents_per_second": null}),
            ),
            REQUEST_LIMIT,
        );
        let status = self.write_until(|status| status["state"] != "running")?;
        self.write_any()?;
        Ok(status)
    }

    fn write_until(&mut self, is_reached: fn(&Value) -> bool) -> Checked<Value> {
        let client = self.director.operator.client(self.director.leader);
        let clock = client.clock();
        loop {
            let status = self.director.insist("reading the status", || {
                match client.json("GET", &self.path, None) {
                    Ok((200 | 404, status)) => Ok(status),
                    other => Err(format!("{other:?}")),
                }
            })?;
            if is_reached(&status) {
                self.director.note(&format!("the alter is at {status}"));
                return Ok(status);
            }
            if status["state"] != "running" || clock.elapsed() > STEP_TIMEOUT {
                return Err(Violation::new(
                    Kind::Stuck,
                    format!("the alter does not reach its next step: {status}"),
                ));
            }
            // A write can outlast a whole step, which would then be missed.
            if self
                .director
                .random
                .percent(if self.is_calm { 25 } else { 100 })
            {
                self.write_any()?;
            }
            self.director.pass(clock.elapsed() / 50);
        }
    }

    fn write_any(&mut self) -> Checked {
        let write = self.record.draw(&mut self.director.random);
        self.write(&write)
    }

    /// After a fault, a write may get 503 until the follower has connected again.
    fn write(&mut self, write: &RecordedWrite) -> Checked {
        let clock = self.director.operator.client(Region::East).clock();
        loop {
            match self.director.send(&write.call, REQUEST_LIMIT) {
                response @ Some((200 | 201, _)) => return self.account_for(write, response),
                Some((503, _)) if !self.is_calm && clock.elapsed() < STEP_TIMEOUT => {
                    self.director.pass(PATIENCE)
                }
                other => {
                    return Err(Violation::new(
                        Kind::Diverged,
                        format!("{} is answered with {other:?}", write.call.shown),
                    ));
                }
            }
            self.account_for(write, None)?;
            if self.record.has(write) {
                return Ok(());
            }
        }
    }

    /// Records a write if it was acknowledged, or else if the leader has it.
    fn account_for(&mut self, write: &RecordedWrite, acknowledgement: Response) -> Checked {
        if let Some((_, response)) = acknowledgement {
            self.director.report.counts.acknowledged += 1;
            return self.record.apply(write, &response["_version"]);
        }
        self.director.report.counts.unknown += 1;
        let found = self.director.insist("reading the index", || {
            self.record
                .read(self.director.operator, self.director.leader)
        })?;
        self.record.apply_if_found(write, &found)
    }

    /// The leader must equal the record, in the old shape or in the new one. Returns whether it is
    /// the new one.
    fn compare_leader(&self) -> Checked<bool> {
        let leader = self.director.leader;
        let found = self.director.insist("reading the index", || {
            self.record.read(self.director.operator, leader)
        })?;
        let diverged = |detail: String| {
            Violation::new(
                Kind::Diverged,
                format!("in the leader {}, {detail}", leader.name()),
            )
        };
        self.record.compare(&found).map_err(diverged)?;
        let shape = self
            .director
            .insist("reading its shape", || self.shape(leader))?;
        if shape != shape_before() && shape != shape_after() {
            return Err(diverged(format!("the index is half altered: {shape}")));
        }
        Ok(shape == shape_after())
    }

    /// The follower must soon equal the record, and have no partial copy.
    fn compare_follower(&self, expected_shape: &Value) -> Checked {
        let operator = self.director.operator;
        let follower = self.director.leader.other();
        self.director.insist("following the altered index", || {
            self.record
                .compare(&self.record.read(operator, follower)?)?;
            let shape = self.shape(follower)?;
            let members =
                operator.send(follower, "GET", &format!("{GROUP}/_status"), None)?["indices"]
                    .to_string();
            if shape == *expected_shape && !members.contains(".ALTER.") {
                Ok(())
            } else {
                Err(format!("{shape} among {members}"))
            }
        })
    }

    /// Returns the number of shards and the type of `code`, of the index that the alias leads to.
    fn shape(&self, region: Region) -> Answer {
        let indices = self
            .director
            .operator
            .send(region, "GET", &format!("/{ALIAS}"), None)?;
        let index = &indices[&self.record.index];
        Ok(json!([
            index["settings"]["index"]["number_of_shards"],
            index["mappings"]["properties"]["code"]["type"]
        ]))
    }
}

fn shape_before() -> Value {
    json!(["2", "keyword"])
}

fn shape_after() -> Value {
    json!([NEW_SHARDS.to_string(), "long"])
}
