//! Sends each request to the leader and to the plain cluster, and compares them.

use super::plan::{Change, Plan};
use super::steps::{Call, Step, Steps};
use super::view::{self, Metadata};
use crate::chaos::regions::operator::{Answer, GROUP, Operator, REQUEST_LIMIT, led_epoch};
use crate::chaos::regions::{Act, Counts, Region, Report, Stage};
use crate::checkers::{Kind, Violation};
use crate::history::RunClock;
use crate::random::Random;
use serde_json::{Value, json};
use std::time::Duration;
use tandem_cluster::transport::REMOTE_SILENCE_MAX;

/// The timeout for any state that the clusters must reach without a person.
const LIMIT: Duration = Duration::from_secs(60);
/// How long a follower may differ once the group has settled.
const FOLLOW_LIMIT: Duration = Duration::from_secs(30);
/// How often a request is sent that is refused with 503 although no fault hits it, as when the
/// follower is connecting again.
const ATTEMPTS_MAX: usize = 3;
/// It is also sent until this time has passed. A connection that a cut has left silent is closed
/// only by its keepalive.
const RECONNECT_LIMIT: Duration = REMOTE_SILENCE_MAX.saturating_add(Duration::from_secs(1));

/// The first violation ends a run.
pub(super) type Checked<T = ()> = Result<T, Violation>;
/// The status and the body of a response, if one came.
pub(super) type Response = Option<(u16, Value)>;

/// Executes a [`Plan`].
pub(super) struct Director<'a> {
    pub(super) plan: &'a Plan,
    pub(super) operator: Operator<'a>,
    pub(super) random: Random,
    pub(super) steps: Steps<'a>,
    /// The cluster that was last seen to lead.
    pub(super) leader: Region,
    pub(super) report: Report,
    /// That of the plain cluster, until a request may have changed it.
    metadata: Option<Metadata>,
    stage: &'a mut dyn Stage,
    clock: RunClock,
}

impl<'a> Director<'a> {
    pub(super) fn new(plan: &'a Plan, stage: &'a mut dyn Stage, operator: Operator<'a>) -> Self {
        // The first request connects the thread to a simulation.
        operator.client(Region::East).pause(Duration::ZERO);
        Self {
            plan,
            operator,
            random: Random::scrambled(!plan.seed),
            steps: Steps::new(plan),
            leader: Region::East,
            report: Report {
                counts: Counts {
                    runs: 1,
                    ..Counts::default()
                },
                ..Report::default()
            },
            metadata: None,
            stage,
            clock: operator.client(Region::East).clock(),
        }
    }

    pub(super) fn play(mut self) -> Report {
        let plan = self.plan;
        let Plan {
            seed,
            nodes,
            south,
            secured,
            standby,
            rebuilds,
            faults,
            ..
        } = plan;
        self.note(&format!(
            "seed {seed}: {nodes} nodes, south {south}, secured {secured}, standby {standby}, rebuilds {rebuilds}, {faults:?}"
        ));
        if let Err(violation) = self
            .set_up()
            .and_then(|()| faults.iter().try_for_each(|fault| self.round(*fault)))
        {
            if violation.kind == Kind::Stuck {
                for region in Region::CANDIDATES {
                    let status = self.operator.describe(region);
                    self.note(&format!("{}: {status}", region.name()));
                }
            }
            self.report.violations.push(violation);
        }
        self.report
    }

    /// Draws the requests of a change.
    pub(super) fn draw(&mut self, change: Change) -> Checked<Vec<Step>> {
        let operator = self.operator;
        let now = match self.metadata.take() {
            Some(metadata) => metadata,
            None => self.insist("reading the plain cluster", || {
                Metadata::read(operator, Region::Plain)
            })?,
        };
        let steps = self.steps.draw(change, &now);
        self.metadata = Some(now);
        Ok(steps)
    }

    /// Makes this many changes that no fault hits.
    pub(super) fn change(&mut self, count: usize) -> Checked {
        for _ in 0..count {
            let change = self.steps.pick(|_| true);
            for step in self.draw(change)? {
                if !change.is_atomic() {
                    // A shrink needs a node with a copy of every shard.
                    let operator = self.operator;
                    let leader = self.leader;
                    self.insist("starting all copies", || operator.is_whole(leader))?;
                }
                self.perform(&step)?;
            }
        }
        Ok(())
    }

    /// Sends a request that no fault hits. It must be answered as the plain cluster answers it.
    pub(super) fn perform(&mut self, step: &Step) -> Checked {
        let clock = self.operator.client(Region::East).clock();
        for _ in
            (0..).take_while(|attempt| *attempt < ATTEMPTS_MAX || clock.elapsed() < RECONNECT_LIMIT)
        {
            match self.send(&step.call, REQUEST_LIMIT) {
                None | Some((504, _)) => break,
                Some((503, _)) => self.find_leader()?,
                Some(response) => return self.mirror(step, &response),
            }
            if self.has_happened(step)? {
                return Ok(());
            }
        }
        Err(Violation::new(
            Kind::Stuck,
            format!(
                "{} does not acknowledge {}",
                self.leader.name(),
                step.call.shown
            ),
        ))
    }

    /// Sends a request to the leader, and waits for `limit` at most.
    pub(super) fn send(&mut self, call: &Call, limit: Duration) -> Response {
        let client = self
            .operator
            .client(self.leader)
            .clone()
            .with_silence_limit(limit);
        let response = client
            .json(call.method, &call.target, call.body.as_ref())
            .ok();
        let told = response.as_ref().map_or_else(
            || "no response".to_owned(),
            |(status, body)| {
                format!(
                    "{status} {}",
                    body["error"]["reason"].as_str().unwrap_or_default()
                )
            },
        );
        self.note(&format!(
            "{} {} -> {}",
            self.leader.name(),
            call.shown,
            told.trim_end()
        ));
        response
    }

    fn send_to_plain(&mut self, call: &Call) -> Checked<(u16, Value)> {
        let response =
            self.operator
                .client(Region::Plain)
                .json(call.method, &call.target, call.body.as_ref());
        response.map_err(|error| {
            Violation::new(
                Kind::Stuck,
                format!("the plain cluster does not answer {}: {error}", call.shown),
            )
        })
    }

    /// Sends the plain cluster a request that the leader has answered, and compares the responses.
    pub(super) fn mirror(&mut self, step: &Step, response: &(u16, Value)) -> Checked {
        let plain = self.send_to_plain(&step.call)?;
        if !step.is_write || step.part.is_some() {
            self.metadata = None;
        }
        if response.0 < 300 {
            self.report.counts.acknowledged += 1;
            self.report.counts.synchronous_acknowledged += 1;
        }
        let differs = view::difference(&summary(response), &summary(&plain));
        differs.map_or(Ok(()), |place| {
            Err(Violation::new(
                Kind::Diverged,
                format!("in the response to {}, {place}", step.call.shown),
            ))
        })
    }

    /// Finds out what became of a request that was not acknowledged, and brings the plain cluster
    /// along. The leader must equal it then.
    pub(super) fn has_happened(&mut self, step: &Step) -> Checked<bool> {
        self.report.counts.unknown += 1;
        self.metadata = None;
        let found = self.view(self.leader)?;
        let Some(without) = view::difference(&found, &self.view(Region::Plain)?) else {
            self.note("it has not happened");
            return Ok(false);
        };
        if let Some(part) = &step.part {
            self.send_to_plain(part)?;
            if view::difference(&found, &self.view(Region::Plain)?).is_none() {
                self.note("only its mapping has happened");
                return Ok(false);
            }
        }
        self.send_to_plain(&step.call)?;
        if let Some(with) = view::difference(&found, &self.view(Region::Plain)?) {
            let detail = format!(
                "in the leader {}, without the last request {without}; with it {with}",
                self.leader.name()
            );
            return Err(Violation::new(Kind::Diverged, detail));
        }
        self.note("it has happened");
        Ok(true)
    }

    fn view(&self, region: Region) -> Checked<Value> {
        let operator = self.operator;
        let definitions = self.steps.definitions();
        self.insist("reading a cluster", || {
            view::read(operator, region, &definitions)
        })
    }

    /// The leader must equal the plain cluster at once. Returns the view of both.
    pub(super) fn compare_leader(&self) -> Checked<Value> {
        let plain = self.view(Region::Plain)?;
        match view::difference(&self.view(self.leader)?, &plain) {
            Some(place) => Err(Violation::new(
                Kind::Diverged,
                format!("in the leader {}, {place}", self.leader.name()),
            )),
            None => Ok(plain),
        }
    }

    /// The leader must equal the plain cluster at once, and the followers soon.
    pub(super) fn compare_all(&self) -> Checked {
        let mut plain = view::as_follower(self.compare_leader()?);
        self.await_equal(self.leader.other(), &self.steps.definitions(), &plain)?;
        if self.plan.south {
            plain["definitions"] = json!({});
            self.await_equal(Region::South, &[], &plain)?;
        }
        Ok(())
    }

    fn await_equal(&self, follower: Region, definitions: &[String], plain: &Value) -> Checked {
        let operator = self.operator;
        // The inner error is final.
        let compared = operator.insist_for(FOLLOW_LIMIT, || -> Checked<Checked> {
            let stuck = |problem: String| Violation::new(Kind::Stuck, problem);
            if follower == Region::South
                && let Some(reason) = pause_of(operator, follower).map_err(stuck)?
            {
                return Ok(Err(stuck(format!("south has paused: {reason}"))));
            }
            match view::difference(
                &view::as_follower(view::read(operator, follower, definitions).map_err(stuck)?),
                plain,
            ) {
                Some(place) => Err(Violation::new(
                    Kind::Diverged,
                    format!("in the follower {}, {place}", follower.name()),
                )),
                None => Ok(Ok(())),
            }
        });
        compared?
    }

    /// Waits until one of `candidates` leads, with all its shards.
    pub(super) fn await_lead(&mut self, candidates: &[Region]) -> Checked {
        let operator = self.operator;
        let leader = self.insist("leading", || leader_among(operator, candidates))?;
        self.saw_lead(leader);
        Ok(())
    }

    fn find_leader(&mut self) -> Checked {
        let candidates = [self.leader, self.leader.other()];
        self.await_lead(&candidates)
    }

    /// Waits until one cluster leads and the other is an in-sync standby.
    pub(super) fn settle(&mut self) -> Checked {
        let operator = self.operator;
        let candidates = [self.leader, self.leader.other()];
        let leader = self.insist("becoming an heir", || {
            let leader = leader_among(operator, &candidates)?;
            operator.is_armed(leader)?;
            operator.is_whole(leader.other())?;
            Ok(leader)
        })?;
        self.saw_lead(leader);
        Ok(())
    }

    fn saw_lead(&mut self, leader: Region) {
        if std::mem::replace(&mut self.leader, leader) != leader {
            self.note(&format!("{} leads", leader.name()));
            self.report.counts.promotions += 1;
            self.report.counts.synchronous_promotions += 1;
        }
    }

    /// Repeats `attempt` until it succeeds, for a minute at most.
    pub(super) fn insist<T>(&self, what: &str, attempt: impl FnMut() -> Answer<T>) -> Checked<T> {
        let outcome = self.operator.insist_for(LIMIT, attempt);
        outcome.map_err(|problem| {
            Violation::new(
                Kind::Stuck,
                format!("{what} takes more than {LIMIT:?}: {problem}"),
            )
        })
    }

    pub(super) fn act(&mut self, act: Act) {
        self.note(&format!("{act:?}"));
        self.stage.act(act);
    }

    pub(super) fn pass(&self, time: Duration) {
        self.operator.client(Region::East).pause(time);
    }

    pub(super) fn note(&mut self, what: &str) {
        self.report
            .events
            .push(format!("{:>12} {what}", self.clock.now()));
    }
}

fn leader_among(operator: Operator<'_>, candidates: &[Region]) -> Answer<Region> {
    let leader = candidates
        .iter()
        .copied()
        .find(|region| led_epoch(operator.client(*region)).is_some());
    let leader = leader.ok_or_else(|| format!("none of {candidates:?} leads"))?;
    let status = operator.send(leader, "GET", &format!("{GROUP}/_failover"), None)?;
    if status["state"] != "leading" {
        return Err(format!("{} does not lead yet: {status}", leader.name()));
    }
    operator.is_whole(leader).map(|()| leader)
}

/// Returns why a member of the group has paused, unless it waits out its delay after a restore on
/// the leader.
fn pause_of(operator: Operator<'_>, follower: Region) -> Answer<Option<String>> {
    let status = operator.send(follower, "GET", &format!("{GROUP}/_status"), None)?;
    let paused = view::keys(&status["indices"])
        .into_iter()
        .filter(|name| status["indices"][name]["status"] == "PAUSED");
    let mut reasons = paused.map(|name| format!("[{name}] {}", status["indices"][&name]["reason"]));
    Ok(reasons.find(|reason| !reason.contains("was restored from a snapshot")))
}

/// The parts of a response that two clusters must agree on.
fn summary((status, body): &(u16, Value)) -> Value {
    let mut summary = json!({"status": status, "error": body["error"]["type"], "snapshot": body["snapshot"]["state"]});
    for key in ["acknowledged", "_index", "result", "new_index", "created"] {
        summary[key] = body[key].clone();
    }
    summary
}
