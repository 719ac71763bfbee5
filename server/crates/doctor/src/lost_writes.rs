//! Finds lost writes and definitions that nobody has dealt with.

use super::facts::Facts;
use super::{Report, Severity};
use tandem_api::replication::LostIndexJson;
use tandem_api::text::{counted, listed, quoted};

/// Whether [`check`] finds writes that wait for a person.
pub(super) fn has_pending(facts: &Facts) -> bool {
    let mut indices = facts.lost_writes.iter().flat_map(|lost| &lost.indices);
    indices.any(|one| one.pending > 0) || !pending_retired(facts).is_empty()
}

/// Returns the names of the retired indices that no advice may purge.
pub(super) fn pending_retired(facts: &Facts) -> Vec<&str> {
    let retired = facts.lost_writes.iter().flat_map(|lost| &lost.retired);
    retired
        .filter(|one| one.pending)
        .map(|one| one.index.as_str())
        .collect()
}

pub(super) fn check(facts: &Facts, report: &mut Report) {
    let Some(lost) = &facts.lost_writes else {
        return;
    };
    let was_lossless = facts
        .replication
        .pair
        .as_ref()
        .is_some_and(|pair| pair.was_succeeded_losslessly(&pair.answered_by));
    let noun = if was_lossless {
        "set-aside write"
    } else {
        "lost write"
    };
    for &LostIndexJson {
        ref index,
        pending,
        unreadable_lines: unreadable,
        ..
    } in &lost.indices
    {
        if pending > 0 {
            let message = format!(
                "[{index}] has {} that nobody has replayed or discarded",
                counted(pending, noun)
            );
            report
                .add(Severity::Warning, "lost_writes", message)
                .advise("This cluster had them, and gave them up. Look at them, then `replay` them into the leader, or `discard` them:")
                .command(&format!("dr lost-writes show {}", quoted(index)));
        }
        if unreadable > 0 {
            let message = format!(
                "the files with the lost writes of [{index}] have {}",
                counted(unreadable, "damaged line")
            );
            report
                .add(Severity::Warning, "lost_writes", message)
                .advise(&format!("They are in dropped/{index} of the data folders."));
        }
    }
    for retired in lost.retired.iter().filter(|retired| retired.pending) {
        let index = &retired.index;
        let message = format!(
            "the retired index [{index}] has an unknown number of lost writes that nobody has replayed or discarded"
        );
        let name = format!("recovered-{}", index.trim_start_matches('.'));
        report
            .add(Severity::Warning, "lost_writes", message)
            .advise("Restore it, and copy what the leader lacks with _reindex. `dr lost-writes discard` settles it without that:")
            .command(&format!("dr undelete restore {} --as {}", quoted(&retired.id), quoted(&name)));
    }
    let names: Vec<&str> = lost
        .definitions
        .iter()
        .map(|one| one.name.as_str())
        .collect();
    if !names.is_empty() {
        let message = format!(
            "this cluster gave up {} to follow its leader: {}",
            counted(names.len() as u64, "definition"),
            listed(&names)
        );
        report
            .add(Severity::Warning, "lost_definitions", message)
            .advise("Compare each with the leader's, then restore or purge it:")
            .command("dr lost-writes definitions");
    }
}
