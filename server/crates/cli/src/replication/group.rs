//! Replication groups as text.

use super::{Group, health};
use crate::output::{Page, Tone};
use crate::words::{counted, listed, seconds};
use tandem_api::protection::PAIR_GROUP;
use tandem_api::replication::DelayJson;

fn row(group: &Group) -> (Tone, Vec<String>) {
    let own = &group.status.tandem;
    let cells = vec![
        group.name.clone(),
        group.peer().to_owned(),
        health::group_word(group),
        group.status.indices.len().to_string(),
        group
            .progress()
            .and_then(|progress| progress.common.as_ref()?.age_seconds)
            .map(seconds)
            .unwrap_or_default(),
        group
            .delay()
            .and_then(|delay| delay.apply_delay.clone())
            .unwrap_or_default(),
        own.synchronous
            .as_ref()
            .map(|synchronous| synchronous.weakest.state.to_string())
            .unwrap_or_default(),
        group
            .leadership()
            .map(|lead| {
                format!(
                    "{}:{}",
                    lead.record.mode,
                    health::hyphenated(lead.state.as_str())
                )
            })
            .unwrap_or_default(),
        own.protection
            .as_ref()
            .map_or("", |protection| protection.health.as_str())
            .to_owned(),
    ];
    (health::tone(health::group_health(group)), cells)
}

/// Returns the details that do not fit in a table row.
fn notes(group: &Group) -> Vec<String> {
    let name = &group.name;
    let mut notes: Vec<String> = group
        .problems()
        .iter()
        .map(|problem| problem.message.clone())
        .collect();
    notes.extend(
        group
            .missing()
            .map(|(index, why)| format!("{name} was promoted without {index}: {why}")),
    );
    notes.extend(group.replacing().map(|(index, sources)| {
        format!(
            "{name} keeps {} until it has copied {index}",
            listed(sources)
        )
    }));
    if let Some(DelayJson {
        earliest: Some(earliest),
        held_operations,
        ..
    }) = group.delay()
    {
        let held = counted(*held_operations, "operation");
        notes.push(format!(
            "{name} holds back {held}, and can be promoted to a time from {} on",
            earliest.at
        ));
    }
    if !group.held_deletions().is_empty() {
        notes.push(format!(
            "{name} still has what its leader has deleted: {}",
            listed(group.held_deletions())
        ));
    }
    notes
}

/// Adds a table with the column `GROUP`. That is left out if all rows are of the pair, whose owner
/// knows no group.
pub(super) fn add_table_with_groups(
    page: &mut Page,
    headings: &[&str],
    mut rows: Vec<(Tone, Vec<String>)>,
) {
    let mut headings = headings.to_vec();
    if let Some(column) = headings.iter().position(|heading| *heading == "GROUP")
        && rows.iter().all(|(_, cells)| cells[column] == PAIR_GROUP)
    {
        headings.remove(column);
        rows.iter_mut()
            .for_each(|(_, cells)| drop(cells.remove(column)));
    }
    page.table(&headings, &rows);
}

/// Adds the table of groups.
pub(super) fn add_table(page: &mut Page, groups: &[Group]) {
    let headings = [
        "GROUP",
        "PEER",
        "STATE",
        ">INDICES",
        ">CHECKPOINT AGE",
        ">DELAY",
        "SYNCHRONOUS",
        "FAILOVER",
        "HEALTH",
    ];
    add_table_with_groups(page, &headings, groups.iter().map(row).collect());
    let notes: Vec<String> = groups.iter().flat_map(notes).collect();
    if !notes.is_empty() {
        page.gap();
    }
    notes.iter().for_each(|note| page.line(note));
}
