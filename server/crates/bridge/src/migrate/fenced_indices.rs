//! Compares the settings of the old indices with those that they should have: a fence where this
//! cluster leads, and none elsewhere.
//!
//! Only the fence of the present migration is put back. Nothing tells who has opened an index of a
//! finished wave, or whose fence an index has that should lead, so those are named.

use super::blocks::is_blocked;
use super::fence::{self, write_block};
use super::phases::Work;
use super::restored_there::{refuse_fence, was_restored};
use super::survey::{self, OldIndex, Survey, Update, counterpart};
use super::waves;
use super::way_back::present;
use crate::push;
use serde_json::{Map, Value};
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, BLOCKS_READ_ONLY, BLOCKS_WRITE, INDEX_ALLOCATION_ENABLE,
    NUMBER_OF_REPLICAS,
};
use tandem_common::{Result, log};
use tandem_state::migration::{FenceRecord, Migration, Phase, Wave};

/// An old index that lacks some of its fence.
struct Gap {
    /// Its name there.
    name: String,
    /// What puts the fence back, in two requests. The second may be empty.
    steps: [Map<String, Value>; 2],
    /// Whether its push finds the writes that it has taken.
    is_counted: bool,
}

/// Whether an old index refuses all writes, also those of a push. Pure.
fn is_shut(there: &OldIndex) -> bool {
    there.is_closed()
        || there.target.is_blocked()
        || there.target.settings[BLOCKS_READ_ONLY.key] == "true"
}

/// Returns the steps that give an index the `wanted` settings. The replica that must never start
/// may have started, so it is taken away and added again. Pure.
fn steps(there: &OldIndex, wanted: &Map<String, Value>) -> [Map<String, Value>; 2] {
    let (_, mut lacking) = there.lacking(wanted);
    let may_have_started = [
        NUMBER_OF_REPLICAS.key,
        AUTO_EXPAND_REPLICAS.key,
        INDEX_ALLOCATION_ENABLE.key,
    ]
    .iter()
    .any(|key| lacking.contains_key(*key));
    let replicas: Option<u64> = wanted
        .get(NUMBER_OF_REPLICAS.key)
        .and_then(Value::as_str)
        .and_then(|count| count.parse().ok());
    if !may_have_started {
        return [lacking, Map::new()];
    }
    let Some(replicas) = replicas else {
        return [lacking, Map::new()];
    };
    let setting = |count: u64| {
        (
            NUMBER_OF_REPLICAS.key.to_owned(),
            Value::from(count.to_string()),
        )
    };
    lacking.extend([setting(replicas.saturating_sub(1))]);
    [lacking, Map::from_iter([setting(replicas)])]
}

fn gaps(work: &Work<'_>, old: &Survey) -> Vec<Gap> {
    let state = work.services.cluster.state();
    let migration = &*work.migration;
    let mut gaps = Vec::new();
    for index in present(&state, migration) {
        let there = counterpart(old, migration, &index.name)
            .filter(|there| !is_shut(there) && !was_restored(&migration.ledger, there));
        let Some(there) = there else { continue };
        let (wanted, is_counted) = match state.pushes.get(&index.uuid) {
            _ if !migration.pushes && migration.phase.leads_here() => (write_block(), false),
            Some(found)
                if found.target_uuid == there.target.uuid
                    && !push::has_not_begun(found)
                    && !found.has_lost_history =>
            {
                let mut wanted = found.settings.clone();
                wanted.retain(|key, _| {
                    ![BLOCKS_WRITE.key, BLOCKS_READ_ONLY.key].contains(&key.as_str())
                });
                (wanted, !found.offsets.is_empty())
            }
            _ => continue,
        };
        gaps.push(Gap {
            name: there.name.clone(),
            steps: steps(there, &wanted),
            is_counted,
        });
    }
    gaps.retain(|gap| !gap.steps[0].is_empty());
    gaps
}

fn names<'a>(gaps: impl IntoIterator<Item = &'a Gap>) -> String {
    Vec::from_iter(gaps.into_iter().map(|gap| gap.name.as_str())).join(", ")
}

/// Puts back what the old indices lack of their fence. Returns what a person should know, if some
/// still lack it then.
#[tandem_common::boxed]
pub(super) async fn mend(work: &mut Work<'_>, old: &Survey) -> Result<Option<String>> {
    if gaps(work, old).is_empty() {
        return Ok(None);
    }
    // The attempt may have fenced them since it looked. And a person marks the record first, so in
    // this order none is fenced again.
    let fresh = survey::take(work).await?;
    let found = gaps(work, &fresh);
    if found.is_empty() || fence::is_lifted(work).await? {
        return Ok(None);
    }
    let indices = names(&found);
    log::warn!(
        alias = work.connection.alias(),
        indices,
        "old indices have lost their fence"
    );
    note_uncounted(work.migration, &found);
    let mut why = String::new();
    for step in 0..2 {
        let updates: Vec<Update> = found
            .iter()
            .map(|gap| (gap.name.clone(), gap.steps[step].clone()))
            .collect();
        if let Err(error) = survey::put_settings(&work.connection, updates).await {
            why = format!(": {error}");
        }
    }
    let after = survey::take(work).await?;
    let left = names(&gaps(work, &after));
    Ok((!left.is_empty()).then(|| {
        format!(
            "[{left}] may take writes in the old cluster, because the fence cannot be restored{why}"
        )
    }))
}

/// Notes the indices whose writes no push will find. The status says so until the next step, and
/// the ledger for good. Pure.
fn note_uncounted(migration: &mut Migration, gaps: &[Gap]) {
    migration.ledger.unfenced.extend(
        gaps.iter()
            .filter(|gap| !gap.is_counted)
            .map(|gap| gap.name.clone()),
    );
    let uncounted = names(gaps.iter().filter(|gap| !gap.is_counted));
    // After a rollback, such writes are where they belong.
    if uncounted.is_empty() || migration.phase == Phase::DrainingPush {
        return;
    }
    let note = format!(
        "[{uncounted}] had no fence in the old cluster for a time; what clients wrote then is only there"
    );
    match &mut migration.failure {
        Some(earlier) if earlier.contains(&note) => {}
        Some(earlier) => *earlier = format!("{earlier}; {note}"),
        None => migration.failure = Some(note),
    }
}

/// Names the old indices that should take the writes, and have a fence. Pure.
pub(super) fn still_fenced(old: &Survey, migration: &Migration) -> Option<String> {
    let indices = old
        .iter()
        .filter(|(name, there)| migration.indices.contains_key(*name) && !there.is_closed());
    let fenced: Vec<&str> = indices
        .filter(|(_, there)| refuse_fence(&there.target.settings).is_some())
        .map(|(_, there)| there.name.as_str())
        .collect();
    (!fenced.is_empty()).then(|| {
        format!("[{}] should take the writes in the old cluster, but a fence refuses them; the plan says what to reset", fenced.join(", "))
    })
}

/// Names the indices of a finished wave that take writes in the old cluster.
#[tandem_common::boxed]
pub(super) async fn open_of_wave(
    work: &Work<'_>,
    wave: &Wave,
    record: &FenceRecord,
) -> Result<Option<String>> {
    let migration = &*work.migration;
    let patterns = wave.patterns.join(",");
    if record.is_lifted {
        let is_open_here = waves::indices(&work.services.cluster.state(), wave)
            .iter()
            .any(|index| !is_blocked(index));
        return Ok(is_open_here.then(|| {
            format!("the fence of the finished wave [{patterns}] was lifted, so both clusters take its writes; block its indices in one")
        }));
    }
    let old = survey::of(work.services, &work.connection, &wave.patterns).await?;
    let should_be_shut = |there: &OldIndex| {
        // An older index that is not in the record was left to the old cluster.
        let created_millis: Option<i64> = there.target.settings["index.creation_date"]
            .as_str()
            .and_then(|date| date.parse().ok());
        created_millis > Some(migration.started_millis)
            || record
                .indices
                .get(&there.name)
                .is_some_and(|fenced| fenced.uuid == there.target.uuid)
    };
    let open = old.iter().filter(|(name, there)| {
        !migration.selects(name) && !is_shut(there) && should_be_shut(there)
    });
    let open: Vec<&str> = open.map(|(_, there)| there.name.as_str()).collect();
    Ok((!open.is_empty()).then(|| {
        format!(
            "[{}] of the finished wave [{patterns}] takes writes in the old cluster; block or delete it there, and reindex here what this \
             cluster lacks",
            open.join(", ")
        )
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn the_replica_of_a_fence_is_added_anew_if_it_may_have_started() {
        let replicas = NUMBER_OF_REPLICAS.key;
        let allocation = INDEX_ALLOCATION_ENABLE.key;
        let pipeline = "index.default_pipeline";
        let wanted = json!({replicas: "2", allocation: "primaries", pipeline: "tandem-fence"});
        for (key, value, expected) in [
            ("index.other", json!("1"), json!([{}, {}])),
            (
                pipeline,
                Value::Null,
                json!([{pipeline: "tandem-fence"}, {}]),
            ),
            (
                replicas,
                json!("0"),
                json!([{replicas: "1"}, {replicas: "2"}]),
            ),
            (
                allocation,
                Value::Null,
                json!([{allocation: "primaries", replicas: "1"}, {replicas: "2"}]),
            ),
        ] {
            let mut settings = wanted.clone();
            settings[key] = value;
            let there = OldIndex::parse("a", &json!({"settings": settings}), false);
            assert_eq!(
                json!(steps(&there, wanted.as_object().unwrap())),
                expected,
                "{key}"
            );
        }
    }
}
