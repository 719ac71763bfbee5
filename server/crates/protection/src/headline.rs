//! Tells the story of a pair in a few sentences: first the phase that it is in, then the cause.
//!
//! The phase is derived from the problems and the reports. It never changes the state, which says
//! how safe the data are.

use crate::problems::LeaderSilence;
use crate::site::{SiteReport, SiteRole};
use tandem_api::problem::{Problem, ProblemKind, Severity, Subject};
use tandem_api::protection::{
    LeaderChange, LeaderChangeKind, LossExtent, Phase, ProtectionState, ProtectionStatus,
};
use tandem_api::text::counted;

/// After this time, a standby that copies is no longer told as the aftermath of a leader change.
const AFTERMATH_MILLIS: i64 = 3_600_000;

/// What the headline needs besides the status.
#[derive(Clone, Copy, Default)]
pub(crate) struct Background<'a> {
    pub(crate) leader: Option<&'a SiteReport>,
    pub(crate) standby: Option<&'a SiteReport>,
    /// Whether the standby is a former leader that has yet to follow.
    pub(crate) is_deposed: bool,
    /// Whether a former leader will follow without a person.
    pub(crate) rejoins_by_itself: bool,
    pub(crate) now_millis: i64,
}

/// Fills in the phase and the headline.
pub(crate) fn add(mut status: ProtectionStatus, background: Background<'_>) -> ProtectionStatus {
    let (phase, headline) = Story::new(&status, background)
        .tell()
        .unwrap_or_else(|| (Phase::Steady, steady(&status)));
    status.phase = Some(phase);
    status.headline = headline;

    // No other problem and no phase may push lost writes out of the headline.
    let reports = background.leader.into_iter().chain(background.standby);
    for sentence in reports.filter_map(|report| report.lost_writes.as_ref()) {
        if !status.headline.contains(sentence) {
            status.headline = format!("{}. {sentence}.", status.headline.trim_end_matches('.'));
        }
    }
    status
}

/// Returns the state with its main reason, for a pair in which no cluster is lost and none changes
/// its role.
fn steady(status: &ProtectionStatus) -> String {
    let leader = &status.leader.name;
    let standby = status
        .standby
        .as_ref()
        .map_or("", |site| site.name.as_str());
    let worst = status.problems.first();
    let reason = worst.map_or("", |problem| problem.message.as_str());
    let tells_of_writes = worst.is_some_and(|problem| {
        matches!(
            problem.kind,
            ProblemKind::LeadLost | ProblemKind::UnsafeBootstrap | ProblemKind::SynchronousMissing
        ) || (problem.kind == ProblemKind::ReadOnly && problem.cluster == *leader)
    });

    match status.state {
        ProtectionState::Protected if status.data_loss.extent == LossExtent::None => {
            format!(
                "Protected: {leader} takes the writes, and {standby} has every acknowledged one"
            )
        }
        ProtectionState::Protected => {
            format!("Protected: {leader} takes the writes, and {standby} follows asynchronously")
        }
        ProtectionState::Degraded => format!("Degraded: {reason}"),
        ProtectionState::Unknown => format!("Unknown: {reason}"),
        // A witness has nothing to protect.
        ProtectionState::Unprotected
            if worst.is_some_and(|problem| problem.severity == Severity::Note) =>
        {
            reason.to_owned()
        }
        ProtectionState::Unprotected
            if status.leader.takes_writes == Some(false) && !tells_of_writes =>
        {
            format!("Unprotected: writes are refused; {reason}")
        }
        ProtectionState::Unprotected => format!("Unprotected: {reason}"),
        ProtectionState::SplitBrain => format!("Split brain: {reason}"),
    }
}

struct Story<'a> {
    status: &'a ProtectionStatus,
    background: Background<'a>,
    leader: &'a str,
    standby: &'a str,
}

impl<'a> Story<'a> {
    fn new(status: &'a ProtectionStatus, background: Background<'a>) -> Self {
        let standby = status
            .standby
            .as_ref()
            .map_or("", |site| site.name.as_str());
        Self {
            status,
            background,
            leader: &status.leader.name,
            standby,
        }
    }

    fn problem(&self, kind: &ProblemKind) -> Option<&'a Problem> {
        self.status
            .problems
            .iter()
            .find(|problem| problem.kind == *kind)
    }

    /// Returns the phase and its headline; `None` if the pair is steady.
    fn tell(&self) -> Option<(Phase, String)> {
        if matches!(
            self.status.state,
            ProtectionState::Protected | ProtectionState::SplitBrain
        ) || self.problem(&ProblemKind::Revoked).is_some()
        {
            return None;
        }

        self.leader_change()
            .or_else(|| self.leader_down())
            .or_else(|| self.standby_down())
            .or_else(|| self.former_leader())
            .or_else(|| self.copying())
    }

    fn leader_change(&self) -> Option<(Phase, String)> {
        let Self {
            leader,
            standby,
            background,
            ..
        } = *self;
        if let Some(own) = background
            .leader
            .filter(|report| report.role != SiteRole::Leader)
            .and_then(|report| report.switchover.as_ref())
            && background
                .standby
                .is_some_and(|report| report.switchover.is_some())
        {
            let (old, new) = if own.is_target {
                (standby, leader)
            } else {
                (leader, standby)
            };
            let pause = "Writes pause meanwhile, and no acknowledged one is lost.";
            return Some((
                Phase::SwitchingOver,
                format!(
                    "Switchover: {new} is taking over from {old}. {pause} {}",
                    self.to_do()
                ),
            ));
        }

        if background.leader.is_some_and(|report| report.holds_writes) {
            let wait =
                format!("{leader} has taken over, and holds writes until {standby} is in sync.");
            return Some((
                Phase::SwitchingOver,
                format!("Switchover: {wait} {}", self.to_do()),
            ));
        }

        let changing = self.problem(&ProblemKind::LeaderChanging)?;
        let is_alone = self.problem(&ProblemKind::StandbyUnreachable).is_some();
        let rest = if is_alone {
            format!("{standby} is down or cut off.")
        } else {
            self.to_do()
        };
        Some((
            Phase::LeaderChanging,
            format!("{}. {rest}", changing.message),
        ))
    }

    /// The view of a standby whose leader is silent.
    fn leader_down(&self) -> Option<(Phase, String)> {
        let Self {
            leader, standby, ..
        } = *self;
        // One call has failed, but another has brought its report.
        if self.background.leader.is_some() {
            return None;
        }

        let loss = match self.status.data_loss.extent {
            LossExtent::None => format!("{standby} has every acknowledged write."),
            LossExtent::Bounded | LossExtent::Unknown | LossExtent::All => {
                format!("{standby} may lack the latest acknowledged writes.")
            }
        };

        match self.background.standby?.leader_silence? {
            LeaderSilence::Refuses => None,
            LeaderSilence::StillLeads => Some((
                Phase::Partitioned,
                format!(
                    "{leader} still leads, but {standby} is cut off from it. Do not fail over."
                ),
            )),
            LeaderSilence::FailsOverByItself => Some((
                Phase::LeaderDown,
                format!(
                    "{leader} is down or cut off. If it is down, {standby} takes over within seconds. {loss}"
                ),
            )),
            LeaderSilence::WitnessToo => Some((
                Phase::LeaderDown,
                format!(
                    "{standby} reaches neither {leader} nor the witness, so it cannot take over, and may itself be cut off."
                ),
            )),
            LeaderSilence::NeedsOperator => Some((
                Phase::LeaderDown,
                format!(
                    "{leader} is down or cut off, and {standby} does not take over by itself. {loss}"
                ),
            )),
        }
    }

    /// The view of a leader whose standby is silent.
    fn standby_down(&self) -> Option<(Phase, String)> {
        let Self {
            leader, standby, ..
        } = *self;
        self.problem(&ProblemKind::StandbyUnreachable)?;
        if self.status.leader.takes_writes != Some(true) {
            let witness = if self.problem(&ProblemKind::WitnessLost).is_some() {
                ", and so is the witness"
            } else {
                ""
            };
            return Some((
                Phase::StandbyDown,
                format!(
                    "{leader} refuses writes. Its standby {standby} is down or cut off{witness}."
                ),
            ));
        }

        let awaits_rejoin = self
            .background
            .leader
            .is_some_and(|report| report.awaits_rejoin);
        Some(match self.newest_change() {
            Some(change) if awaits_rejoin => (
                Phase::FailedOver,
                format!("{} {standby} is down or cut off.", self.took_over(change)),
            ),
            _ => (
                Phase::StandbyDown,
                format!(
                    "{leader} takes writes. Its standby {standby} is down or cut off, and does not get them."
                ),
            ),
        })
    }

    /// The other cluster answers, but neither leads nor follows.
    fn former_leader(&self) -> Option<(Phase, String)> {
        let Self {
            leader,
            standby,
            background,
            ..
        } = *self;
        let former = background
            .standby
            .filter(|report| background.is_deposed || report.role == SiteRole::FormerLeader)?;
        let lost = self
            .problem(&ProblemKind::LeadLost)
            .filter(|problem| problem.cluster == standby)?;
        let took_over = match self.newest_change() {
            _ if background.leader.is_none() => {
                format!("{leader} has taken over, and {standby} does not reach it.")
            }
            _ if self.status.leader.takes_writes != Some(true) => {
                format!("{leader} has taken over, and takes no writes at present.")
            }
            Some(change) => self.took_over(change),
            None => format!("{leader} has taken over and takes writes."),
        };

        if background.leader.is_none() {
            Some((
                Phase::FailedOver,
                format!("{took_over} {standby} takes no writes."),
            ))
        } else if !background.rejoins_by_itself {
            Some((Phase::FailedOver, format!("{took_over} {}.", lost.message)))
        } else if former.lacks_primaries() {
            Some((
                Phase::Rejoining,
                format!("{took_over} {standby} rejoins when its shards have started."),
            ))
        } else {
            Some((
                Phase::Rejoining,
                format!("{standby} is rejoining. {took_over} {}", self.to_do()),
            ))
        }
    }

    /// The standby follows, and has yet to get all data.
    fn copying(&self) -> Option<(Phase, String)> {
        let Self {
            leader, standby, ..
        } = *self;
        let report = self
            .background
            .standby
            .filter(|report| report.role == SiteRole::Standby)?;
        let worst = self.status.problems.first()?;
        if !matches!(
            worst.kind,
            ProblemKind::Copying | ProblemKind::SynchronousJoining | ProblemKind::SynchronousAlone
        ) || self.status.leader.takes_writes != Some(true)
        {
            return None;
        }

        let progress = report
            .copied_percent
            .map(|percent| format!(": {percent} %"))
            .unwrap_or_default();
        let to_do = if report.is_copy_interrupted {
            "The copy was interrupted, and is tried again.".to_owned()
        } else if worst.kind == ProblemKind::Copying && report.copied_percent.is_none() {
            format!("No copy has begun; if this stays, run `tandem doctor` at {standby}.")
        } else if worst.kind == ProblemKind::SynchronousAlone {
            format!(
                "Writes are acknowledged without {standby}. If this stays, run `tandem doctor` there."
            )
        } else {
            self.to_do()
        };
        Some(match self.recent_change() {
            Some(change) => (
                Phase::Rejoining,
                format!(
                    "{standby} is rejoining{progress}. {} {to_do}",
                    self.took_over(change)
                ),
            ),
            None => (
                Phase::CatchingUp,
                format!(
                    "{standby} is catching up with {leader}{progress}. {leader} takes writes. {to_do}"
                ),
            ),
        })
    }

    /// Returns the change that made the present leader.
    fn newest_change(&self) -> Option<&'a LeaderChange> {
        self.status
            .events
            .first()
            .filter(|change| change.leader == self.leader)
    }

    fn recent_change(&self) -> Option<&'a LeaderChange> {
        self.newest_change()
            .filter(|change| self.background.now_millis - change.at_millis < AFTERMATH_MILLIS)
    }

    fn took_over(&self, change: &LeaderChange) -> String {
        let how = if change.kind == LeaderChangeKind::Switchover {
            " by a switchover"
        } else {
            ""
        };
        let loss = if change.lossless {
            "No acknowledged write was lost."
        } else {
            "Acknowledged writes may have been lost."
        };
        format!(
            "{} took over{how} {} ago and takes writes. {loss}",
            self.leader,
            age(self.background.now_millis - change.at_millis)
        )
    }

    /// Says that nobody is needed, unless a problem outlasts the phase.
    fn to_do(&self) -> String {
        let needs_person = |problem: &&Problem| {
            let traits = problem.kind.traits();
            let is_rejoining =
                problem.kind == ProblemKind::LeadLost && self.background.rejoins_by_itself;
            let is_brief = traits.is_transient
                && problem.severity < Severity::Critical
                && traits.subject != Subject::Contents;
            let is_passing = traits.ends_by_itself || is_rejoining || is_brief;
            problem.severity > Severity::Note && problem.caused_by.is_none() && !is_passing
        };
        match self.status.problems.iter().filter(needs_person).count() {
            0 => "Nothing to do.".to_owned(),
            count => format!("See {} below.", counted(count as u64, "other problem")),
        }
    }
}

/// Returns a span of time in its largest unit. The clocks of two clusters may differ, so it is at
/// least a second.
fn age(millis: i64) -> String {
    match (millis / 1_000).max(1) {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ ..7_200 => format!("{} minutes", seconds / 60),
        seconds @ ..172_800 => format!("{} hours", seconds / 3_600),
        seconds => format!("{} days", seconds / 86_400),
    }
}
