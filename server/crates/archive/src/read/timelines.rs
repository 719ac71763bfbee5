//! The timelines of a repository, and which of them a restore follows.
//!
//! A timeline that has taken the place of another is followed. Where two clusters have written side
//! by side, only a person knows which is the real one.

use super::overlap::{has_news_since, parent_was_current};
use super::reach::{Extent, SKEW_MILLIS};
use super::{READS_MAX, refusal};
use crate::format::{Timeline, TimelineEnd, TimelineStore, keys};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::{Error, ErrorClass, Result, join_in_batches};
use tandem_repository::Repository;
use tandem_state::ClusterState;
use tandem_state::archive::Succession;

/// How long a failover usually takes at most, besides an interval.
const FAILOVER_MILLIS: i64 = 15_000;
/// Stands for the name of a cluster whose timeline has lost its record.
const UNKNOWN_CLUSTER: &str = "<record lost>";

/// A timeline as it is now.
#[derive(Clone, Debug)]
pub struct Line {
    /// Its record.
    pub record: Timeline,
    /// Its marks; `None` if it has none.
    pub extent: Option<Extent>,
    /// Whether its newest mark is so young that its cluster seems to run.
    pub is_live: bool,
    /// Whether its cluster has since become the standby of a later timeline.
    pub has_rejoined: bool,
}

/// All timelines of a repository.
#[derive(Clone, Debug, Default)]
pub struct Survey {
    /// Those that can be read, oldest first.
    pub lines: Vec<Line>,
    /// Why the others cannot.
    pub problems: Vec<String>,
    /// The timelines whose parent has taken writes or definitions since they began.
    contested: BTreeSet<String>,
}

/// Returns the timeline that this cluster writes, or that its leader does.
pub fn own_timeline(state: &ClusterState) -> Option<&str> {
    Some(
        state
            .archive
            .config
            .as_ref()?
            .timeline
            .as_ref()?
            .id
            .as_str(),
    )
}

/// A timeline, for as long as it led.
#[derive(Clone)]
pub struct Period {
    /// Its objects.
    pub store: TimelineStore,
    /// Its marks.
    pub extent: Extent,
    /// Its last time before the next timeline began or was restored from it, in epoch milliseconds.
    pub until_millis: i64,
    /// Whether the next timeline continues it without a gap.
    pub is_continued: bool,
}

impl Period {
    /// Whether this cluster writes it, or its leader does.
    pub fn is_own(&self, state: &ClusterState) -> bool {
        own_timeline(state) == Some(self.store.timeline.as_str())
    }
}

impl Line {
    /// Returns `None` if neither a record nor a mark is left.
    #[tandem_common::boxed]
    async fn read(store: &TimelineStore) -> Result<Option<Line>> {
        let record = store.record().await?;
        let extent = Extent::of(store).await?;
        let Some(record) = record.or_else(|| Some(unknown_record(&store.timeline, extent?))) else {
            return Ok(None);
        };
        let end = store
            .read_optional::<TimelineEnd>(keys::ended(&store.timeline))
            .await?;
        let has_rejoined = end.zip(extent).is_some_and(|(end, extent)| {
            extent.newest.at_millis <= end.at_millis.saturating_add(SKEW_MILLIS)
        });
        let is_live =
            !has_rejoined && extent.is_some_and(|extent| extent.is_live_at(clock::wall_millis()));
        Ok(Some(Line {
            record,
            extent,
            is_live,
            has_rejoined,
        }))
    }

    /// Returns the first time that is looked up in it, and not in its parent.
    fn leads_from_millis(&self) -> i64 {
        match self.extent {
            Some(extent) if self.record.continues_parent() && extent.oldest.number == 1 => {
                extent.oldest.at_millis
            }
            _ => self.record.began_millis,
        }
    }

    /// Describes it for a message.
    pub fn summary(&self) -> String {
        let Timeline {
            id, cluster_name, ..
        } = &self.record;
        let live = if self.is_live { ", live" } else { "" };
        format!(
            "[{id}] of cluster [{cluster_name}] ({}{live})",
            self.extent
                .map_or_else(|| "without restore points".to_owned(), Extent::span)
        )
    }
}

/// Stands in for the lost record of a timeline of 0.11, whose marks have no copy of it.
fn unknown_record(id: &str, extent: Extent) -> Timeline {
    Timeline {
        id: id.to_owned(),
        cluster_name: UNKNOWN_CLUSTER.to_owned(),
        // No other timeline is taken to be of the same cluster.
        cluster_uuid: format!("unknown-{id}"),
        began_millis: extent.oldest.at_millis,
        key_id: String::new(),
        parent: None,
        missing_timeline: None,
        is_encrypted: false,
    }
}

impl Survey {
    /// Reads them.
    #[tandem_common::boxed]
    pub async fn of(repository: &Arc<Repository>) -> Result<Survey> {
        let stores = TimelineStore::all(repository).await?;
        let mut survey = Survey::default();
        let reads: Vec<_> = stores.iter().map(Line::read).collect();
        for read in join_in_batches(READS_MAX, reads).await {
            match read {
                Ok(line) => survey.lines.extend(line),
                Err(error @ Error::Corrupt { .. }) => survey.problems.push(error.to_string()),
                Err(error) => return Err(error),
            }
        }
        survey.lines.sort_by_key(|line| line.record.began_millis);
        survey.end_replaced();
        let interrupted = survey.interrupted(repository).await?;
        survey.extend_continued(&interrupted);
        let mut contested = BTreeSet::new();
        for line in &survey.lines {
            let Some((parent, extent, Succession::Failover | Succession::Copy)) =
                survey.parent(line)
            else {
                continue;
            };
            let store = TimelineStore {
                repository: Arc::clone(repository),
                timeline: parent.record.id.clone(),
            };
            let began_millis = line.record.began_millis;
            if !parent.has_rejoined
                && extent.newest.at_millis > began_millis
                && has_news_since(&store, extent.newest, began_millis).await?
            {
                contested.insert(line.record.id.clone());
            }
        }
        Ok(Survey {
            contested,
            ..survey
        })
    }

    /// Ends each timeline that has had no mark since its own cluster began another.
    fn end_replaced(&mut self) {
        let beginnings: Vec<_> = self
            .lines
            .iter()
            .map(|line| (line.record.cluster_uuid.clone(), line.record.began_millis))
            .collect();
        for line in &mut self.lines {
            let newest_millis = line
                .extent
                .map_or(i64::MAX, |extent| extent.newest.at_millis);
            line.is_live &= !beginnings
                .iter()
                .any(|(uuid, began)| *uuid == line.record.cluster_uuid && *began > newest_millis);
        }
    }

    /// Returns the timelines whose parent was silent for longer than a failover takes, although its
    /// cluster took writes.
    #[tandem_common::boxed]
    async fn interrupted(&self, repository: &Arc<Repository>) -> Result<BTreeSet<String>> {
        let mut interrupted = BTreeSet::new();
        for line in &self.lines {
            let Some(((parent, theirs, _), extent)) = self.parent(line).zip(line.extent) else {
                continue;
            };
            if !line.record.continues_parent() {
                continue;
            }
            let store = TimelineStore {
                repository: Arc::clone(repository),
                timeline: line.record.id.clone(),
            };
            let failover_millis = line.leads_from_millis();
            let mut last = theirs.newest;
            if last.at_millis > failover_millis {
                last = store
                    .sibling(&parent.record.id)
                    .last_until(failover_millis)
                    .await?
                    .unwrap_or(last);
            }
            let is_long = failover_millis.saturating_sub(last.at_millis)
                > FAILOVER_MILLIS + i64::from(theirs.interval_millis);
            if is_long && !parent_was_current(&store, extent.oldest).await? {
                interrupted.insert(store.timeline);
            }
        }
        Ok(interrupted)
    }

    /// Lets each timeline cover the failover that has ended it, unless it had fallen silent before.
    fn extend_continued(&mut self, interrupted: &BTreeSet<String>) {
        let mut failovers = Vec::new();
        for line in self.written() {
            if let Some((parent, _, Succession::Failover)) = self.parent(line) {
                let is_continued =
                    line.record.continues_parent() && !interrupted.contains(&line.record.id);
                failovers.push((
                    parent.record.id.clone(),
                    line.leads_from_millis(),
                    is_continued,
                ));
            }
        }
        for (parent, millis, is_continued) in failovers {
            if let Some(extent) = self
                .lines
                .iter_mut()
                .find(|line| line.record.id == parent)
                .and_then(|line| line.extent.as_mut())
            {
                extent.failover_millis = Some(millis);
                extent.continued_millis =
                    (is_continued && extent.is_live_at(millis)).then_some(millis);
            }
        }
    }

    /// Looks up a timeline.
    pub fn get(&self, id: &str) -> Option<&Line> {
        self.lines.iter().find(|line| line.record.id == id)
    }

    /// Iterates over the timelines that have marks.
    pub fn written(&self) -> impl Iterator<Item = &Line> {
        self.lines.iter().filter(|line| line.extent.is_some())
    }

    /// Returns the timeline with marks that `line` comes after, with those marks and the cause.
    fn parent<'a>(&'a self, line: &'a Line) -> Option<(&'a Line, Extent, Succession)> {
        let mut child = line;
        let mut cause = Succession::Renewal;
        for _ in &self.lines {
            let link = child.record.parent.as_ref()?;
            if cause != Succession::Copy && link.cause != Succession::Renewal {
                cause = link.cause;
            }
            child = match self.get(&link.timeline) {
                Some(parent) => parent,
                // The cluster has archived elsewhere in between. A copy of its disks may have gone
                // on here, as an old leader may.
                None => {
                    if cause == Succession::Renewal {
                        cause = Succession::Failover;
                    }
                    self.earlier_of_cluster(&child.record)?
                }
            };
            if let Some(extent) = child.extent {
                return Some((child, extent, cause));
            }
        }
        None
    }

    /// Returns the last timeline that the cluster of `record` began here before it.
    fn earlier_of_cluster(&self, record: &Timeline) -> Option<&Line> {
        self.lines.iter().rfind(|line| {
            line.record.cluster_uuid == record.cluster_uuid
                && line.record.began_millis < record.began_millis
        })
    }

    /// Returns the timeline with marks whose place `line` has taken.
    fn predecessor<'a>(&'a self, line: &'a Line) -> Option<&'a Line> {
        let (parent, extent, cause) = self.parent(line)?;
        let went_on =
            extent.newest.at_millis > line.record.began_millis.saturating_add(SKEW_MILLIS);
        let is_contested = self.contested.contains(&line.record.id);
        let is_rival = match cause {
            Succession::Renewal => false,
            Succession::Failover => is_contested || (parent.is_live && went_on),
            Succession::Copy => is_contested || parent.is_live || went_on,
        };
        (!is_rival).then_some(parent)
    }

    /// Returns the time of `parent` to which the cluster of `line` was restored.
    fn restored_to(&self, line: &Line, parent: &Line) -> Option<i64> {
        // The timeline that has recorded it may have no mark.
        let own = self
            .lines
            .iter()
            .filter(|one| one.record.cluster_uuid == line.record.cluster_uuid);
        own.filter_map(|one| one.record.parent.as_ref())
            .find(|link| link.timeline == parent.record.id)?
            .restored_to_millis
    }

    /// Iterates over `head` and the timelines of its past, newest first. An old leader led until
    /// the failover, even if it went on. So did the original of a restored cluster, until the time
    /// that was restored.
    fn family<'a>(&'a self, head: &'a Line) -> impl Iterator<Item = &'a Line> {
        let before = move |line: &&'a Line| match self.parent(line)? {
            (parent, _, Succession::Copy) if self.restored_to(line, parent).is_none() => {
                self.predecessor(line)
            }
            (parent, ..) => Some(parent),
        };
        std::iter::successors(Some(head), before).take(self.lines.len())
    }

    /// Returns the first and the last time that can be restored in a timeline, and in those that
    /// failovers join to it without a gap.
    pub fn restorable_range(&self, id: &str) -> Option<(i64, i64)> {
        let line = self.get(id)?;
        let first = std::iter::successors(Some(line), |line| self.continued_parent(line))
            .take(self.lines.len())
            .last()?;
        let successor = |parent: &&Line| {
            self.lines.iter().rfind(|line| {
                self.continued_parent(line)
                    .is_some_and(|own| own.record.id == parent.record.id)
            })
        };
        let last = std::iter::successors(Some(line), successor)
            .take(self.lines.len())
            .last()?;
        Some((
            first.extent?.oldest.at_millis,
            last.extent?.newest.at_millis,
        ))
    }

    /// Returns the timeline that `line` continues without a gap, unless the beginning of `line` has
    /// expired.
    fn continued_parent<'a>(&'a self, line: &'a Line) -> Option<&'a Line> {
        let parent = self.predecessor(line)?;
        (parent.extent?.continued_millis == Some(line.extent?.oldest.at_millis)).then_some(parent)
    }

    /// Describes the timelines with marks beyond those of `newest` and `earlier`.
    pub fn besides(&self, newest: &Period, earlier: &[Period]) -> Vec<String> {
        let is_whole = |period: &Period, line: &Line| {
            period.store.timeline == line.record.id
                && period.until_millis >= period.extent.newest.at_millis
        };
        self.written()
            .filter(|line| {
                !earlier
                    .iter()
                    .chain([newest])
                    .any(|period| is_whole(period, line))
            })
            .map(Line::summary)
            .collect()
    }

    /// Adds to the refusal of a time in `timeline` which others have that time.
    pub(crate) fn point_elsewhere(&self, error: Error, timeline: &str, millis: i64) -> Error {
        let has_time =
            |extent: Extent| (extent.oldest.at_millis..=extent.newest.at_millis).contains(&millis);
        let others = self
            .lines
            .iter()
            .filter(|line| line.record.id != timeline && line.extent.is_some_and(has_time));
        let others: Vec<String> = others.map(Line::summary).collect();
        if others.is_empty() || error.class() != ErrorClass::Invalid {
            return error;
        }
        refusal(format!(
            "{error}. Name as [timeline] one that has that time: {}",
            others.join("; ")
        ))
    }

    /// Goes back from `head` to the timeline that led at a time.
    fn leader_at<'a>(&'a self, head: &'a Line, millis: i64) -> &'a Line {
        let mut line = head;
        for earlier in self.family(head).skip(1) {
            let has_parted = self
                .restored_to(line, earlier)
                .is_some_and(|restored| millis > restored)
                && self.predecessor(line).is_none();
            if line.leads_from_millis() <= millis || has_parted {
                break;
            }
            line = earlier;
        }
        line
    }

    /// Chooses the timeline for a time or, without one, for the latest state. `own` goes before all
    /// others. Pure.
    ///
    /// # Errors
    /// None has the time; `archive_timeline_exception` if the operator has to choose.
    pub fn choose(&self, at_millis: Option<i64>, own: Option<&str>) -> Result<&Line> {
        let own = self
            .written()
            .find(|line| Some(line.record.id.as_str()) == own);
        let replaced: Vec<&String> = self
            .written()
            .filter_map(|line| self.predecessor(line))
            .map(|line| &line.record.id)
            .collect();
        let heads: Vec<&Line> = match own {
            Some(own) => vec![own],
            None => self
                .written()
                .filter(|line| !replaced.contains(&&line.record.id))
                .collect(),
        };
        let mut found: Vec<&Line> = heads
            .into_iter()
            .map(|head| at_millis.map_or(head, |millis| self.leader_at(head, millis)))
            .collect();
        found.sort_by(|one, other| one.record.id.cmp(&other.record.id));
        found.dedup_by(|one, other| one.record.id == other.record.id);
        if found.len() > 1
            && let Some(millis) = at_millis
        {
            found.retain(|line| line.extent.is_some_and(|extent| extent.covers(millis)));
        }
        let listed = || {
            self.written()
                .map(Line::summary)
                .chain(self.problems.iter().cloned())
                .collect::<Vec<_>>()
                .join("; ")
        };
        let ask = |why: &str| {
            Error::named(
                "archive_timeline_exception",
                409,
                format!("{why}; name one as [timeline]: {}", listed()),
            )
        };
        match found[..] {
            _ if own.is_none() && !self.problems.is_empty() => {
                Err(ask("not all timelines can be read"))
            }
            [only] => Ok(only),
            [] if self.lines.is_empty() => Err(refusal("the repository holds no archive")),
            [] if self.written().next().is_none() => Err(refusal(
                "the repository holds no archive that can be restored: its first restore point is not written yet, or lost",
            )),
            [] => Err(refusal(format!("no timeline has that time: {}", listed()))),
            _ if found
                .iter()
                .any(|line| line.record.cluster_name == UNKNOWN_CLUSTER) =>
            {
                Err(ask(
                    "the records that order the timelines are missing or damaged. If the repository was tampered with, [ignore_after] reads it \
                 as it was before",
                ))
            }
            _ => Err(ask("more than one cluster has written to this archive")),
        }
    }

    /// Opens the timeline that is `named`, or else the one that [`Self::choose`] finds. Returns it,
    /// and those before it, newest first. One that is named stands alone.
    ///
    /// # Errors
    /// As [`Self::choose`]; the timeline has no mark.
    #[tandem_common::boxed]
    pub async fn open(
        &self,
        repository: Arc<Repository>,
        named: Option<&str>,
        at_millis: Option<i64>,
        own: Option<&str>,
    ) -> Result<(Period, Vec<Period>)> {
        let timeline = match named {
            Some(id) => id,
            None => self.choose(at_millis, own)?.record.id.as_str(),
        };
        let store = TimelineStore {
            repository,
            timeline: timeline.to_owned(),
        };
        let extent = match self.get(timeline) {
            Some(line) => line.extent,
            // Its marks do not need its record.
            None if keys::is_timeline_id(timeline) => Extent::of(&store).await?,
            None => None,
        };
        let extent = extent.ok_or_else(|| {
            refusal(format!(
                "the repository has no restore point of timeline [{timeline}]"
            ))
        })?;
        let head = if named.is_none() {
            self.get(timeline)
        } else {
            None
        };
        let family: Vec<&Line> = head
            .into_iter()
            .flat_map(|head| self.family(head))
            .collect();
        let mut earlier = Vec::new();
        for (next, line) in family.iter().zip(family.iter().skip(1)) {
            let Some(extent) = line.extent else { continue };
            // An event counts by the mark before it, and those right after the restored mark have
            // not happened here.
            let restored = self
                .restored_to(next, line)
                .filter(|millis| *millis < extent.newest.at_millis);
            let until_millis = extent.newest.at_millis.min(
                restored
                    .unwrap_or(next.record.began_millis)
                    .saturating_sub(1),
            );
            earlier.push(Period {
                store: store.sibling(&line.record.id),
                extent,
                until_millis,
                is_continued: extent.continued_millis.is_some(),
            });
        }
        Ok((
            Period {
                store,
                extent,
                until_millis: extent.newest.at_millis,
                is_continued: extent.continued_millis.is_some(),
            },
            earlier,
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::format::{MarkId, Parent};
    use Succession::{Copy, Failover, Renewal};

    const MINUTE: i64 = 60_000;
    const NOW: i64 = 100;

    /// A timeline with marks from one minute to another, or without any if the second is 0.
    fn line(id: &str, parent: Option<(&str, Succession)>, from: i64, to: i64) -> Line {
        let mark = |minute: i64| MarkId {
            number: 1,
            at_millis: minute * MINUTE,
            tag: 0,
            is_full: true,
        };
        let record = Timeline {
            id: id.into(),
            cluster_name: String::new(),
            cluster_uuid: String::new(),
            began_millis: from * MINUTE,
            key_id: String::new(),
            parent: parent.map(|(timeline, cause)| Parent {
                timeline: timeline.into(),
                cause,
                restored_to_millis: None,
                is_continued: false,
            }),
            missing_timeline: None,
            is_encrypted: false,
        };
        Line {
            record,
            extent: (to > 0).then(|| Extent {
                oldest: mark(from),
                newest: mark(to),
                interval_millis: 0,
                continued_millis: None,
                failover_millis: None,
            }),
            is_live: to == NOW,
            has_rejoined: false,
        }
    }

    fn chosen(lines: Vec<Line>, minute: Option<i64>, own: Option<&str>) -> String {
        chosen_in(
            &Survey {
                lines,
                ..Survey::default()
            },
            minute,
            own,
        )
    }

    fn chosen_in(survey: &Survey, minute: Option<i64>, own: Option<&str>) -> String {
        survey
            .choose(minute.map(|minute| minute * MINUTE), own)
            .map_or_else(
                |error| error.status().to_string(),
                |line| line.record.id.clone(),
            )
    }

    #[test]
    fn a_continued_timeline_has_the_time_of_its_failover_unless_it_was_silent_before() {
        for (end_of_a, interrupted, is_covered) in
            [(49, "", true), (49, "b", false), (40, "", false)]
        {
            let mut next = line("b", Some(("a", Failover)), 51, NOW);
            next.record.began_millis = 50 * MINUTE;
            next.record.parent.as_mut().unwrap().is_continued = true;
            let mut survey = Survey {
                lines: vec![line("a", None, 1, end_of_a), next],
                ..Survey::default()
            };
            survey.extend_continued(&[interrupted.to_owned()].into());
            assert_eq!(
                [50, 51].map(|minute| chosen_in(&survey, Some(minute), None)),
                ["a", "b"]
            );
            assert_eq!(
                survey.lines[0].extent.unwrap().covers(51 * MINUTE - 1),
                is_covered
            );
            let expected = if is_covered {
                [(1, NOW), (1, NOW)]
            } else {
                [(1, end_of_a), (51, NOW)]
            };
            assert_eq!(
                ["a", "b"].map(|id| survey.restorable_range(id)),
                expected.map(|(from, to)| Some((from * MINUTE, to * MINUTE)))
            );
        }
    }

    #[test]
    fn a_timeline_ends_when_its_own_cluster_begins_another() {
        for (cluster, began, is_live) in [
            ("", NOW + 1, false),
            ("", NOW - 1, true),
            ("other", NOW + 1, true),
        ] {
            let mut next = line("b", None, began, 0);
            next.record.cluster_uuid = cluster.into();
            let mut survey = Survey {
                lines: vec![line("a", None, 1, NOW), next],
                ..Survey::default()
            };
            survey.end_replaced();
            assert_eq!(survey.lines[0].is_live, is_live, "{cluster} {began}");
        }
    }

    #[test]
    fn a_successor_is_followed_and_two_that_ran_side_by_side_need_a_choice() {
        // `b` begins at minute 50. The answers are for the latest state, and for minutes 20 and 55.
        for (cause, end_of_a, end_of_b, expected) in [
            (Renewal, NOW, NOW, ["b", "a", "b"]),
            (Failover, 49, NOW, ["b", "a", "b"]),
            (Failover, 60, NOW, ["b", "a", "b"]),
            (Failover, NOW, NOW, ["409", "a", "409"]),
            (Copy, 40, NOW, ["b", "a", "b"]),
            (Copy, 60, NOW, ["409", "a", "409"]),
            (Copy, NOW, 52, ["409", "a", "a"]),
            (Failover, 49, 0, ["a", "a", "a"]),
        ] {
            let lines = vec![
                line("a", None, 1, end_of_a),
                line("b", Some(("a", cause)), 50, end_of_b),
            ];
            let found =
                [None, Some(20), Some(55)].map(|minute| chosen(lines.clone(), minute, None));
            assert_eq!(found, expected, "{cause:?} {end_of_a} {end_of_b}");
        }
    }

    #[test]
    fn an_old_leader_that_took_writes_after_the_failover_needs_a_choice_and_is_still_the_past() {
        let lines = vec![
            line("a", None, 1, 60),
            line("b", Some(("a", Failover)), 50, NOW),
        ];
        let survey = Survey {
            lines,
            contested: ["b".to_owned()].into(),
            ..Survey::default()
        };
        assert_eq!(
            [None, Some(20), Some(55), Some(70)].map(|minute| chosen_in(&survey, minute, None)),
            ["409", "a", "409", "b"]
        );
        assert_eq!(chosen_in(&survey, Some(20), Some("b")), "a");
    }

    #[test]
    fn an_original_that_went_on_is_the_past_of_its_copy_until_the_restored_time() {
        let mut lines = vec![
            line("a", None, 1, NOW),
            line("b", Some(("a", Copy)), 50, NOW),
        ];
        lines[1].record.parent.as_mut().unwrap().restored_to_millis = Some(30 * MINUTE);
        assert_eq!(
            [20, 40, 55].map(|minute| chosen(lines.clone(), Some(minute), Some("b"))),
            ["a", "b", "b"]
        );
        assert_eq!(chosen(lines, None, None), "409");
    }

    #[test]
    fn a_parent_in_another_repository_gives_way_to_the_earlier_timeline_of_the_same_cluster() {
        let mut lines = vec![
            line("a", None, 1, 40),
            line("c", Some(("elsewhere", Renewal)), 50, NOW),
        ];
        assert_eq!(
            [
                chosen(lines.clone(), None, None),
                chosen(lines.clone(), Some(20), Some("c"))
            ],
            ["c", "a"]
        );
        lines[0].record.cluster_uuid = "other".into();
        assert_eq!(
            [
                chosen(lines.clone(), None, None),
                chosen(lines, Some(20), Some("c"))
            ],
            ["409", "c"]
        );
    }

    #[test]
    fn a_timeline_without_marks_passes_its_place_on_and_a_cluster_prefers_its_own() {
        let through = |cause| {
            vec![
                line("a", None, 1, 60),
                line("b", Some(("a", cause)), 50, 0),
                line("c", Some(("b", Renewal)), 51, NOW),
            ]
        };
        assert_eq!(chosen(through(Failover), None, None), "c");
        assert_eq!(chosen(through(Copy), None, None), "409");
        assert_eq!(chosen(through(Copy), None, Some("a")), "a");
        assert_eq!(chosen(Vec::new(), None, None), "400");
    }
}
