//! The response of `_readiness` in words.

use crate::protection::PAIR_GROUP;
use crate::replication::{
    FindingsJson, GroupReadinessJson, ProblemJson, ReadinessJson, StandbyReadinessJson,
};
use crate::text::listed;
use tandem_common::wording::group_label;

/// What `_readiness` has found about a leader, or about one of its groups.
#[derive(Clone, Copy, Debug)]
pub struct ReadinessSubject<'a> {
    pub findings: &'a FindingsJson,
    pub group: Option<&'a GroupReadinessJson>,
}

impl ReadinessJson {
    /// Returns each leader, followed by its groups.
    pub fn subjects(&self) -> Vec<ReadinessSubject<'_>> {
        let mut subjects = Vec::new();
        for leader in &self.leaders {
            subjects.push(ReadinessSubject {
                findings: &leader.findings,
                group: None,
            });
            subjects.extend(leader.groups.iter().map(ReadinessSubject::from));
        }
        subjects
    }
}

impl<'a> From<&'a GroupReadinessJson> for ReadinessSubject<'a> {
    fn from(group: &'a GroupReadinessJson) -> Self {
        Self {
            findings: &group.findings,
            group: Some(group),
        }
    }
}

impl ReadinessSubject<'_> {
    /// The name of the group, if it is one.
    pub fn group_name(&self) -> Option<&str> {
        self.group.map(|group| group.group.as_str())
    }

    /// Joins the reasons of its problems.
    pub fn reasons(&self) -> String {
        reasons(&self.findings.problems)
    }

    /// Names the indices that exist only in the standby.
    pub fn describe_only_in_standby(&self) -> Option<String> {
        self.group
            .and_then(|group| only_in_standby(&group.group, &group.only_in_standby))
    }

    /// Tells what was found when the leader last answered, if it does not answer now.
    pub fn describe_last_known(&self) -> Option<String> {
        let FindingsJson {
            leader_alias,
            last_known,
            will_be_missing,
            late_writes,
            ..
        } = self.findings;
        let at = &last_known.as_ref()?.at;
        let missing: Vec<&str> = will_be_missing
            .iter()
            .map(String::as_str)
            .filter(|reason| late_writes.as_deref() != Some(reason))
            .collect();
        let known = if missing.is_empty() {
            format!(
                "When {leader_alias} last answered, at {at}, nothing was missing beyond the lag"
            )
        } else {
            format!(
                "Without {leader_alias}, something will be missing: {}",
                missing.join("; ")
            )
        };
        Some(match late_writes {
            Some(late_writes) => format!("{known}. The {late_writes}"),
            None => known,
        })
    }
}

impl StandbyReadinessJson {
    /// Says why the standby is not ready, if it is not.
    pub fn describe_not_ready(&self) -> Option<String> {
        let Self {
            group,
            cluster_name,
            ..
        } = self;
        let subject = if group == PAIR_GROUP {
            "the data".to_owned()
        } else {
            format!("the group {group}")
        };
        if let Some(why) = &self.not_asked {
            return Some(format!(
                "{subject} is unprotected as far as this cluster can tell: {cluster_name} could not be asked: {why}"
            ));
        }
        (!self.ready).then(|| {
            format!(
                "{cluster_name} is not ready to take over {subject}, and says: {}",
                reasons(&self.problems)
            )
        })
    }

    /// Names the indices that exist only in the standby.
    pub fn describe_only_in_standby(&self) -> Option<String> {
        only_in_standby(&self.group, &self.only_in_standby)
    }
}

fn only_in_standby(group: &str, indices: &[String]) -> Option<String> {
    (!indices.is_empty()).then(|| {
        format!(
            "indices exist only in the standby of {}: {}",
            group_label(group),
            listed(indices)
        )
    })
}

fn reasons(problems: &[ProblemJson]) -> String {
    problems
        .iter()
        .map(|problem| problem.reason.as_str())
        .collect::<Vec<_>>()
        .join("; ")
}
