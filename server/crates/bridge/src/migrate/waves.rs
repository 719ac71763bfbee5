//! A move in waves: what a finished migration has moved is this cluster's own, and a later one from
//! the same connection leaves it alone.

use super::definitions::POLICY;
use super::fence;
use super::phases::Work;
use super::plan::Item;
use super::way_back::{is_led_here, selected};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::{IndexUuid, Result, pattern};
use tandem_state::definitions::{Definitions, Kind};
use tandem_state::migration::{Migration, Phase, Wave, selects, selects_index};
use tandem_state::streams::split_backing_name;
use tandem_state::{ClusterState, IndexMetadata};

/// Returns the patterns of the waves that are finished, given the last migration. Pure.
pub(super) fn finished(last: &Migration) -> BTreeSet<String> {
    let own = last
        .patterns
        .iter()
        .filter(|one| last.phase == Phase::Finished && !one.starts_with('-'));
    own.chain(&last.ledger.waves).cloned().collect()
}

/// Returns those waves. Pure.
pub(super) fn records(state: &ClusterState, last: &Migration) -> Vec<Wave> {
    let mut waves = last.ledger.finished.clone();
    if last.phase == Phase::Finished {
        let moved: BTreeSet<IndexUuid> = selected(state, last)
            .iter()
            .map(|index| index.uuid.clone())
            .collect();
        let own = state
            .indices
            .values()
            .filter(|index| last.selects(&index.name) && !moved.contains(&index.uuid));
        let own = own.map(|index| index.uuid.clone()).collect();
        waves.push(Wave {
            started_millis: last.started_millis,
            patterns: last.patterns.clone(),
            own,
        });
    }
    waves
}

/// Returns the indices here that belong to a finished wave. Pure.
pub(super) fn indices(state: &ClusterState, wave: &Wave) -> Vec<Arc<IndexMetadata>> {
    let selected = state
        .indices
        .values()
        .filter(|index| selects_index(&wave.patterns, &index.name));
    selected
        .filter(|index| is_led_here(state, index) && !wave.own.contains(&index.uuid))
        .cloned()
        .collect()
}

/// Makes the waves whose fences a person has lifted part of this migration, so that they give way
/// with it and can be moved again.
#[tandem_common::boxed]
pub(super) async fn take_in_lifted(work: &mut Work<'_>) -> Result<()> {
    for wave in work.migration.ledger.finished.clone() {
        if !fence::is_lifted_of(work, wave.started_millis).await? {
            continue;
        }
        let state = work.services.cluster.state();
        let migration = &mut *work.migration;
        for index in indices(&state, &wave) {
            migration
                .indices
                .entry(index.name.clone())
                .or_default()
                .uuid = Some(index.uuid.clone());
        }
        migration.patterns = united(&migration.patterns, &wave.patterns);
        migration
            .ledger
            .waves
            .retain(|one| !wave.patterns.contains(one));
        migration.ledger.finished.retain(|other| *other != wave);
        if let Some(own) = &mut migration.ledger.own {
            own.extend(wave.own);
        }
    }
    Ok(())
}

/// Returns the patterns of both, without the exclusions of either that the other selects. Pure.
fn united(one: &[String], other: &[String]) -> Vec<String> {
    let mut all = Vec::new();
    for (patterns, others) in [(one, other), (other, one)] {
        for text in patterns {
            if !all.contains(text)
                && text
                    .strip_prefix('-')
                    .is_none_or(|excluded| !selects(others, excluded))
            {
                all.push(text.clone());
            }
        }
    }
    all
}

/// Adds the exclusions that keep patterns from selecting what earlier waves have moved. Pure.
pub(super) fn exclude_moved(state: &ClusterState, last: &Migration, patterns: &mut Vec<String>) {
    let mut own = BTreeSet::new();
    for (name, index) in &state.indices {
        let is_copy = state.replications.contains_key(name)
            || (last.phase != Phase::Finished && last.has(index));
        if !is_copy {
            own.insert(split_backing_name(name).map_or(name.as_str(), |(stream, _)| stream));
        }
    }
    let mut added = exclusions(&finished(last), patterns, &own);
    added.retain(|one| !patterns.contains(one));
    patterns.extend(added);
}

/// A wave is excluded by its pattern, which covers the indices of tomorrow. Whoever asks for a part
/// of it wants what it has left behind, so then only the indices that are this cluster's `own` are.
/// Pure.
fn exclusions(
    waves: &BTreeSet<String>,
    patterns: &[String],
    own: &BTreeSet<&str>,
) -> BTreeSet<String> {
    let asked = Vec::from_iter(patterns.iter().filter(|one| !one.starts_with('-')));
    let mut excluded = BTreeSet::new();
    for wave in waves {
        if asked.iter().any(|one| pattern::matches(wave, one)) {
            let moved = own.iter().filter(|name| {
                selects(std::slice::from_ref(wave), name) && selects(patterns, name)
            });
            excluded.extend(moved.map(|name| format!("-{name}")));
        } else if asked.iter().any(|one| pattern::overlap(wave, one)) {
            excluded.insert(format!("-{wave}"));
        }
    }
    excluded
}

/// Warns of each pattern that has only been kept off the present indices of an earlier wave, and
/// would take those of tomorrow. Pure.
pub(super) fn warnings(last: &Migration, patterns: &[String]) -> Vec<String> {
    let waves = finished(last);
    let mut warnings = Vec::new();
    for one in patterns
        .iter()
        .filter(|one| one.contains('*') && waves.iter().any(|wave| pattern::matches(wave, one)))
    {
        if !one.starts_with('-')
            && patterns
                .iter()
                .filter_map(|other| other.strip_prefix('-'))
                .any(|name| pattern::matches(one, name))
        {
            warnings.push(format!(
                "[{one}] also selects new indices of an earlier wave, which are refused here until the cut-over; narrow it."
            ));
        }
    }
    warnings
}

/// After the first wave, takes the definitions out of `items` that were here before the present
/// one. A policy stays, as it is here, because indices are to get it. Pure.
pub(super) fn keep_own_definitions(state: &ClusterState, last: &Migration, items: &mut Vec<Item>) {
    if finished(last).is_empty() {
        return;
    }
    let here = Definitions::of_cluster(state);
    let is_copied = |item: &Item| {
        last.phase != Phase::Finished
            && last
                .ledger
                .copied
                .contains(&(item.kind.to_owned(), item.name.clone()))
    };
    let is_here = |item: &Item| {
        Kind::named(item.kind).is_some_and(|kind| here.get(kind, &item.name).is_some())
    };
    items.retain(|item| item.kind == POLICY || !is_here(item) || is_copied(item));
    for item in items.iter_mut().filter(|item| item.kind == POLICY) {
        if let Some(ours) = state.lifecycle.policies.get(&item.name) {
            *item = Item::new(POLICY, &item.name, Vec::new(), ours.definition.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_waves_together_exclude_only_what_neither_has_moved() {
        let patterns = |list: &str| Vec::from_iter(list.split(',').map(str::to_owned));
        for (one, other, expected) in [
            ("*,-a*", "a*", "*,a*"),
            ("b*", "*,-b*,-mine", "b*,*,-mine"),
            ("a", "a", "a"),
        ] {
            assert_eq!(united(&patterns(one), &patterns(other)), patterns(expected));
        }
    }

    #[test]
    fn a_later_wave_selects_nothing_that_an_earlier_one_has_moved() {
        let own = BTreeSet::from(["logs-1", "orders", "other"]);
        for (wave, asked, expected) in [
            ("logs-*", "*", &["-logs-*"][..]),
            ("logs-*", "orders", &[][..]),
            ("logs-*", "logs-*", &["-logs-1"][..]),
            ("*", "or*", &["-orders"][..]),
            ("*", "new*", &[][..]),
        ] {
            let found = exclusions(
                &BTreeSet::from([wave.to_owned()]),
                &[asked.to_owned()],
                &own,
            );
            assert_eq!(Vec::from_iter(found), expected, "{asked} after {wave}");
        }
    }
}
