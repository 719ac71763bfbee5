//! Begins a drill, on request or by a schedule.

use super::end;
use crate::command::Facts;
use crate::drills::{Drill, Ending, Schedule, Terms};
use crate::{ClusterState, index_names};
use std::sync::Arc;
use tandem_common::wording::named_group;
use tandem_common::{Error, Result};

/// The longest prefix. The names of a branch have to fit into those of indices.
const PREFIX_BYTES_MAX: usize = 64;

pub(super) fn begin(
    state: &mut ClusterState,
    facts: &Facts,
    id: &str,
    group: &str,
    terms: &Terms,
) -> Result<()> {
    if state.drills.get(id).is_ok() {
        return Ok(());
    }
    if let Some(other) = state.drills.running().find(|other| other.group == group) {
        let reason = format!(
            "{} has an open drill under the prefix [{}]; end that first",
            named_group(group),
            other.terms.prefix
        );
        return Err(Error::named(
            "resource_already_exists_exception",
            400,
            reason,
        ));
    }
    check(state, group, terms)?;
    add(state, facts, id, group, terms, false)
}

pub(super) fn put_schedule(
    state: &mut ClusterState,
    group: &str,
    schedule: Option<&Schedule>,
) -> Result<()> {
    match schedule {
        Some(schedule) => {
            check(state, group, &schedule.terms)?;
            Arc::make_mut(&mut state.drills)
                .schedules
                .insert(group.to_owned(), schedule.clone());
        }
        None => {
            Arc::make_mut(&mut state.drills).schedules.remove(group);
        }
    }
    Ok(())
}

/// A schedule rests while this cluster leads its group or drills it. Any other obstacle gets a
/// report, so that it is noticed.
pub(super) fn run_schedule(
    state: &mut ClusterState,
    facts: &Facts,
    id: &str,
    group: &str,
    (due, next): (i64, i64),
) -> Result<()> {
    let schedules = &mut Arc::make_mut(&mut state.drills).schedules;
    let Some(schedule) = schedules
        .get_mut(group)
        .filter(|schedule| schedule.next_millis == due)
    else {
        return Ok(());
    };
    schedule.next_millis = next;
    let terms = schedule.terms.clone();
    if !state.groups.contains_key(group) {
        return put_schedule(state, group, None);
    }
    if state.followed_group(group).is_err()
        || state.drills.running().any(|other| other.group == group)
    {
        return Ok(());
    }
    let checked = check(state, group, &terms);
    add(state, facts, id, group, &terms, true)?;
    checked.or_else(|error| end(state, facts, id, Ending::Failure, &error.to_string()))
}

fn add(
    state: &mut ClusterState,
    facts: &Facts,
    id: &str,
    group: &str,
    terms: &Terms,
    is_scheduled: bool,
) -> Result<()> {
    let drill = Drill {
        id: id.to_owned(),
        group: group.to_owned(),
        leader: state.group(group)?.peer.name.clone(),
        terms: terms.clone(),
        is_scheduled,
        started_millis: facts.at_millis,
        ..Drill::default()
    };
    Arc::make_mut(&mut state.drills).all.push(Arc::new(drill));
    Ok(())
}

fn check(state: &ClusterState, group: &str, terms: &Terms) -> Result<()> {
    if state.followed_group(group)?.local_pattern() != terms.pattern {
        return Err(Error::illegal_argument(format!(
            "the pattern of {} has changed since this was requested",
            named_group(group)
        )));
    }
    let prefix = terms.prefix.as_str();
    if index_names::validate(prefix).is_err()
        || prefix.starts_with('.')
        || prefix.len() > PREFIX_BYTES_MAX
    {
        return Err(Error::illegal_argument(format!(
            "[prefix] must be a valid start of an index name, without a leading dot and of at most {PREFIX_BYTES_MAX} bytes"
        )));
    }
    let running = state
        .drills
        .running()
        .map(|other| (&other.group, &other.terms.prefix));
    let mut others = running.chain(
        state
            .drills
            .schedules
            .iter()
            .map(|(group, schedule)| (group, &schedule.terms.prefix)),
    );
    let overlapping = others.find(|(of, other)| {
        *of != group && (other.starts_with(prefix) || prefix.starts_with(other.as_str()))
    });
    let obstacle = match (
        overlapping,
        state.real_name_under(prefix),
        pattern_under(state, prefix),
    ) {
        (Some((of, other)), ..) => {
            format!("the prefix [{other}] of the drills of {}", named_group(of))
        }
        (_, Some(_), _) => "the name of an index, an alias or a data stream".to_owned(),
        (_, _, Some(pattern)) => {
            format!("the pattern [{pattern}] of a template, a group or a rule")
        }
        (None, None, None) => return Ok(()),
    };
    Err(Error::illegal_argument(format!(
        "the prefix [{prefix}] collides with {obstacle}; choose another"
    )))
}

/// Returns a pattern which shows that real names under a prefix are expected.
fn pattern_under(state: &ClusterState, prefix: &str) -> Option<String> {
    let composable = state
        .templates
        .composable
        .values()
        .flat_map(|template| &template.index_patterns);
    let of_templates = composable
        .chain(
            state
                .templates
                .legacy
                .values()
                .flat_map(|template| &template.index_patterns),
        )
        .cloned();
    let of_groups = state.groups.values().map(|group| group.local_pattern());
    let of_rules = state
        .follow_rules
        .values()
        .map(|rule| rule.renamed(&rule.pattern));
    of_templates
        .chain(of_groups)
        .chain(of_rules)
        .find(|pattern| pattern.starts_with(prefix))
}
