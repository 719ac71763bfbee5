//! Drives a run: the setup, the rounds of faults, and the final checks.

use super::clients::{self, Pace, Shared};
use super::operator::{Answer, LOOK_PAUSE_MIN, Operator, led_epoch};
use super::plan::{Fault, Plan};
use super::{Act, Addresses, Counts, Region, Report, Stage};
use crate::checkers::forecasts::{self, NoLoss};
use crate::checkers::regions::{self, Promise};
use crate::checkers::{Kind, Violation};
use crate::history::{Micros, Outcome, Span};
use crate::random::Random;
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

/// The timeout for any state that the clusters must reach without intervention.
const LIMIT: Duration = Duration::from_secs(60);
/// The same if [`Plan::recovers_slowly`].
const SLOW_RECOVERY_TIMEOUT: Duration = Duration::from_secs(180);
/// How long a running leader without a witness may take to learn that it was replaced, once it
/// reaches its successor.
const REPLACEMENT_TIMEOUT: Duration = Duration::from_secs(20);

/// Executes a [`Plan`] on real or simulated clusters.
pub(super) struct Director<'a> {
    pub(super) plan: &'a Plan,
    pub(super) operator: Operator<'a>,
    pub(super) shared: &'a Shared,
    pub(super) random: Random,
    /// The cluster that was last seen to lead.
    pub(super) leader: Region,
    /// Whether automatic failover is enabled for the group yet.
    pub(super) has_failover: bool,
    stage: &'a mut dyn Stage,
    pub(super) report: Report,
    /// When the present round began. Earlier writes may have been lost by right.
    pub(super) round_began: Micros,
    no_loss_claims: Vec<NoLoss>,
    /// The times in which nothing was broken, so that a write which was sent and applied must have
    /// been answered.
    pub(super) calm_periods: Vec<Span>,
    /// Each leader that has handed over at its shutdown, and when its successor was seen to take
    /// writes.
    pub(super) handovers: Vec<(Region, Micros)>,
    /// The settings of both clusters under each leader, as they first were.
    settings: BTreeMap<Region, Value>,
}

impl<'a> Director<'a> {
    pub(super) fn new(
        plan: &'a Plan,
        stage: &'a mut dyn Stage,
        addresses: &'a Addresses,
        shared: &'a Shared,
    ) -> Self {
        Self {
            plan,
            operator: Operator { plan, addresses },
            shared,
            random: Random::scrambled(!plan.seed),
            leader: Region::East,
            has_failover: plan.mode.has_witness() && !plan.arms_late(),
            stage,
            round_began: 0,
            no_loss_claims: Vec::new(),
            calm_periods: Vec::new(),
            handovers: Vec::new(),
            settings: BTreeMap::new(),
            report: Report {
                counts: Counts {
                    runs: 1,
                    ..Counts::default()
                },
                ..Report::default()
            },
        }
    }

    pub(super) fn play(mut self) -> Report {
        self.pass(Duration::ZERO);
        self.note(&format!("{:?}", self.plan));
        let played = self.set_up().and_then(|()| self.rounds());
        self.shared.history().pace = Pace::Finished;
        while self.shared.history().ended < self.plan.threads() - 1 {
            self.pass(LOOK_PAUSE_MIN);
        }
        self.judge_leaders();
        if let Err(problem) = played.and_then(|is_healed| self.judge_documents(is_healed)) {
            let [east, west] = Region::CANDIDATES.map(|region| self.operator.describe(region));
            self.report.violations.push(Violation::new(
                Kind::Stuck,
                format!("{problem}; east: {east}; west: {west}"),
            ));
        }
        self.note("judged");
        self.report
    }

    fn set_up(&mut self) -> Answer<()> {
        let operator = self.operator;
        for region in Region::ALL {
            self.retry_until_ok("forming the clusters", || operator.is_whole(region))?;
        }
        for region in Region::CANDIDATES {
            self.retry_until_ok("connecting", || operator.connect(region))?;
        }
        operator.create_index()?;
        let definition = if self.has_failover {
            operator.definition_with_failover(Region::West)
        } else {
            operator.definition(Region::West)
        };
        self.retry_until_ok("defining the group", || {
            operator.define(Region::West, &definition)
        })?;
        self.settle()
    }

    /// Returns whether the last fault was healed.
    fn rounds(&mut self) -> Answer<bool> {
        let plan = self.plan;
        if let Some(fault) = plan.gray {
            self.gray_round(fault)?;
        }
        for (number, fault) in plan.faults.iter().enumerate() {
            self.shared.history().pace = Pace::Full;
            self.round_began = self.shared.clock.now();
            self.await_acknowledgement(self.leader)?;
            for region in Region::CANDIDATES {
                self.record_forecasts(region);
            }
            // Inject each fault right after the group has acknowledged a write.
            self.await_acknowledgement(self.leader)?;
            self.pass_up_to(Duration::from_millis(300));
            let before = self.leader;
            self.note(&format!("{fault:?} while {} leads", before.name()));
            self.report.counts.faults += 1;
            self.inject(*fault)?;
            if plan.is_pair && self.leader != before {
                let writes = Span::new(self.round_began, self.shared.clock.now());
                if self.retry_until_ok("reading the events", || {
                    self.operator.claims_lossless_failover(self.leader)
                })? {
                    self.no_loss_claims.push(NoLoss {
                        source: format!("{} event", self.leader.name()),
                        writes,
                    });
                }
            }
            if number + 1 == plan.faults.len() && !plan.heals_last && self.leader != before {
                return Ok(false);
            }
            self.act(Act::Heal);
            if plan.is_pair && plan.forwards && !self.has_failover && self.leader != before {
                self.check_former_leader(before, *fault)?;
            }
            // Delayed messages arrive now, and the old leader may not know of the takeover yet.
            self.pass(plan.lease() / 3);
            self.shared.history().pace = Pace::Light;
            if !self.has_failover && self.leader != before {
                let operator = self.operator;
                let definition = self.operator.definition(before);
                self.retry_until_ok("following the new leader", || {
                    operator.define(before, &definition)
                })?;
            }
            self.settle()?;
        }
        Ok(true)
    }

    /// Waits until one cluster leads and the other could take its place.
    pub(super) fn settle(&mut self) -> Answer<()> {
        let operator = self.operator;
        let shared = self.shared;
        let known = self.leader;
        let has_failover = self.has_failover;
        let leader = self.retry_until_ok("settling", || {
            let leads = |region: &Region| {
                !has_failover || shared.probe(*region, operator.client(*region)).is_some()
            };
            let leader = [known, known.other()]
                .into_iter()
                .find(leads)
                .ok_or("nobody leads")?;
            if has_failover {
                operator.is_armed(leader)?;
            }
            operator.follows(leader.other())?;
            operator.is_green(leader)?;
            Region::ALL
                .into_iter()
                .try_for_each(|region| operator.is_whole(region))
                .map(|()| leader)
        })?;
        self.saw_lead(leader);
        if self.plan.mode.falls_back() && !self.plan.is_pair {
            self.retry_until_ok("allowing the leader to go on alone", || {
                operator.allow_alone(leader)
            })?;
        }
        self.note("settled");
        self.check_settings()
    }

    /// Checks that a round trip of the leadership has changed no setting.
    fn check_settings(&mut self) -> Answer<()> {
        let operator = self.operator;
        let now = self.retry_until_ok("reading the settings", || operator.settings())?;
        let first = self
            .settings
            .entry(self.leader)
            .or_insert_with(|| now.clone());
        if *first != now {
            let detail = format!(
                "under the leader {}, the settings were {first}, and now are {now}",
                self.leader.name()
            );
            self.report
                .violations
                .push(Violation::new(Kind::Diverged, detail));
        }
        Ok(())
    }

    /// Checks that the former leader of a pair without a witness stops taking writes, now that it
    /// reaches its successor.
    fn check_former_leader(&mut self, former: Region, fault: Fault) -> Answer<()> {
        let operator = self.operator;
        let healed = self.shared.clock.now();
        self.retry_until_ok("starting the former leader", || operator.is_whole(former))?;
        let leads = || {
            operator.addresses[former as usize]
                .iter()
                .any(|node| led_epoch(&node.client).is_some())
        };
        let has_stopped = operator
            .insist_for(
                REPLACEMENT_TIMEOUT,
                || if leads() { Err(()) } else { Ok(()) },
            )
            .is_ok();

        // A cluster that starts asks before it takes a write.
        let was_running = matches!(fault, Fault::LeaderCutOff | Fault::Switch);
        let since = if was_running {
            self.shared.clock.now()
        } else {
            healed
        };
        self.pass(Duration::from_secs(1));
        if !has_stopped || self.shared.history().acknowledged_at[former as usize] > since {
            let detail = format!(
                "{} leads although it was replaced; {}",
                former.name(),
                operator.describe_pair()
            );
            self.report
                .violations
                .push(Violation::new(Kind::TwoLeaders, detail));
        }
        Ok(())
    }

    /// Records what a cluster says about the loss of the leader. Returns whether it says that the
    /// follower would take over.
    pub(super) fn record_forecasts(&mut self, region: Region) -> bool {
        let writes = Span::new(self.round_began, self.shared.clock.now());
        let forecasts = self.operator.forecasts(region);
        self.note(&format!("{forecasts:?}"));
        let claims = forecasts.iter().filter(|forecast| forecast.loses_nothing);
        self.no_loss_claims.extend(claims.map(|forecast| NoLoss {
            source: forecast.source.clone(),
            writes,
        }));
        forecasts.iter().any(|forecast| forecast.takes_over)
    }

    /// Counts a promotion if the leader has changed.
    pub(super) fn saw_lead(&mut self, leader: Region) {
        if std::mem::replace(&mut self.leader, leader) != leader {
            self.note(&format!("{} leads", leader.name()));
            self.report.counts.promotions += 1;
            self.report.counts.synchronous_promotions +=
                usize::from(!self.plan.mode.may_lose_writes());
        }
    }

    /// Waits until `region` acknowledges a write that was sent after this call.
    pub(super) fn await_acknowledgement(&self, region: Region) -> Answer<()> {
        let since = self.shared.clock.now();
        // On a busy machine the lead may move without a fault. Without forwarding, only the other
        // region then acknowledges writes.
        let may_move = self.plan.travel_max_millis.is_none();
        self.retry_until_ok("writing", || {
            let newest = self.shared.history().acknowledged_at;
            let is_written = newest[region as usize] > since
                || (may_move && newest[region.other() as usize] > since);
            if is_written {
                Ok(())
            } else {
                Err(format!("{} acknowledges nothing", region.name()))
            }
        })
    }

    fn judge_leaders(&mut self) {
        let history = self.shared.history();
        let attempts = || history.documents.values().flatten();
        let counts = &mut self.report.counts;
        counts.acknowledged = attempts()
            .filter(|attempt| attempt.outcome.written().is_some())
            .count();
        counts.alone = attempts()
            .filter(|attempt| attempt.is_alone && attempt.outcome.written().is_some())
            .count();
        counts.unknown = attempts()
            .filter(|attempt| attempt.outcome == Outcome::Unknown)
            .count();
        for (leader, taken_over) in &self.handovers {
            self.report
                .violations
                .extend(regions::check_no_write_is_held(
                    &history.documents,
                    leader.name(),
                    *taken_over,
                ));
        }
        // Leases give no guarantee with such clock jumps. A synchronous group must still lose no
        // write.
        if self.plan.faults.contains(&Fault::ClocksWild) {
            return;
        }
        self.report
            .violations
            .extend(regions::check_claims(&history.claims));
        if !self.plan.forwards {
            let travel_max = self
                .plan
                .travel_max_millis
                .map_or(Micros::MAX, |millis| millis * 1_000);
            self.report
                .violations
                .extend(regions::check_acknowledgements(
                    &history.documents,
                    &history.claims,
                    travel_max,
                ));
        }
    }

    fn judge_documents(&mut self, is_healed: bool) -> Answer<()> {
        let documents = self.shared.history().documents.clone();
        let operator = self.operator;
        let leader = self.leader;
        let ids = Vec::from_iter(documents.keys());
        let found = self.retry_until_ok("reading the documents", || {
            let found = operator.read(leader, &ids)?;
            if is_healed && operator.read(leader.other(), &ids)? != found {
                return Err("the follower has other documents than the leader".to_owned());
            }
            Ok(found)
        })?;
        let promise = if self.plan.mode.may_lose_writes() {
            Promise::MayLose
        } else {
            Promise::NothingLost
        };
        if promise == Promise::NothingLost {
            self.report.counts.synchronous_acknowledged = self.report.counts.acknowledged;
        }
        self.report
            .violations
            .extend(forecasts::check(&self.no_loss_claims, &documents, &found));
        self.report
            .violations
            .extend(regions::check_documents(&documents, &found, promise));

        let patient: regions::Documents = documents
            .into_iter()
            .filter(|(id, _)| clients::is_patient(id))
            .collect();
        self.report
            .violations
            .extend(regions::check_answers(&patient, &found, &self.calm_periods));
        Ok(())
    }

    /// Repeats `attempt` until it succeeds or times out.
    pub(super) fn retry_until_ok<T>(
        &self,
        what: &str,
        attempt: impl FnMut() -> Answer<T>,
    ) -> Answer<T> {
        let timeout = if self.plan.recovers_slowly() {
            SLOW_RECOVERY_TIMEOUT
        } else {
            LIMIT
        };
        self.operator
            .insist_for(timeout, attempt)
            .map_err(|problem| format!("{what} takes more than {timeout:?}: {problem}"))
    }

    pub(super) fn act(&mut self, act: Act) {
        self.note(&format!("{act:?}"));
        self.stage.act(act);
    }

    pub(super) fn pass(&self, time: Duration) {
        self.operator.client(Region::East).pause(time);
    }

    /// Waits for a random duration.
    pub(super) fn pass_up_to(&mut self, longest: Duration) {
        let thousandths = self.random.below(1_000) as u32;
        self.pass(longest * thousandths / 1_000);
    }

    pub(super) fn note(&mut self, what: &str) {
        self.report
            .events
            .push(format!("{:>10} {what}", self.shared.clock.now()));
    }
}
