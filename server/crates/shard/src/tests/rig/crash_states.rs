//! Crashes every script at every point, with every state that the disk may be left in.

use super::scripts::{SCRIPTS, Script, script};
use super::*;
use std::collections::HashSet;
use tandem_common::env::disk::{Replay, Variant};

/// The maximum number of states that are opened for one script. Beyond it, they are sampled evenly.
const STATES_MAX: usize = 80;

/// Once per this many states, a second crash happens while the shard is being opened.
const SECOND_CRASH_EVERY: usize = 5;

/// The seeds of the random variants.
const SEEDS: [u64; 2] = [11, 47];

/// The counts of one script's crash states.
#[derive(Debug, Default)]
pub(crate) struct Tally {
    pub(crate) events: usize,
    pub(crate) distinct: usize,
    pub(crate) opened: usize,
    pub(crate) second: usize,
}

/// Returns the case limit: `TANDEM_RIG_CASES` if it is set for a long run, or else `otherwise`.
pub(super) fn cases_max(otherwise: usize) -> usize {
    std::env::var("TANDEM_RIG_CASES")
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or(otherwise)
}

/// Whether a case is in an even, aperiodic sample of about `max` out of `count`.
pub(super) fn is_chosen(number: usize, count: usize, max: usize) -> bool {
    let stride = count.div_ceil(max).max(1);
    (number / stride * 7 + number / stride / stride) % stride == number % stride
}

/// Lists the crash states of a recording as (position, variant). An identical state is repeated
/// only after a further acknowledgement.
fn distinct_states(replay: &Replay, journal: &Journal) -> Vec<(usize, Variant)> {
    let mut seen = HashSet::new();
    let mut states = Vec::new();
    let mut at = replay.clone();
    for position in 0..=replay.len() {
        at.advance(position);
        for seed in SEEDS {
            for variant in Variant::all(seed ^ position as u64) {
                if seen.insert((at.state(variant).digest(), journal.promises(position))) {
                    states.push((position, variant));
                }
            }
        }
    }
    states
}

/// Runs a script and checks its crash states. Returns the first violation, if any.
pub(crate) async fn enumerate(script: &Script, states_max: usize) -> Result<Tally, String> {
    let mut rig = Rig::new(script.settings);
    script
        .begin(&mut rig)
        .await
        .map_err(|error| format!("{}: {error}", script.name))?;
    let created = rig.disk.position();
    script
        .go_on(&mut rig)
        .await
        .map_err(|error| format!("{}: {error}", script.name))?;
    rig.shard = None;
    let replay = rig.disk.replay();
    let states = distinct_states(&replay, &rig.journal);
    let mut tally = Tally {
        events: replay.len(),
        distinct: states.len(),
        ..Tally::default()
    };
    let mut at = replay.clone();
    for (number, (position, variant)) in states.into_iter().enumerate() {
        at.advance(position);
        if !is_chosen(number, tally.distinct, states_max) {
            continue;
        }
        let state = at.state(variant);
        let folder = tempfile::tempdir().unwrap();
        state.write_to(folder.path()).unwrap();
        tally.opened += 1;
        let context = |detail: String| {
            let files: Vec<String> = state
                .files()
                .map(|(path, length)| format!("{} ({length})", path.display()))
                .collect();
            format!(
                "{}, crash after {position} ({}), {variant:?}: {detail}\n{}",
                script.name,
                replay.describe(position),
                files.join("\n")
            )
        };
        if position < created && !Translog::exists(&folder.path().join("shard/translog")) {
            // The store had not been created: creating it again must work.
            IndexShard::create(rig.open_at(folder.path()), HistoryId("history".into()))
                .await
                .map_err(|error| context(error.to_string()))?;
            continue;
        }
        // Use the recording disk even without a second crash, to skip real syncs.
        let disk = TestDisk::install(folder.path()).unwrap();
        rig.check(folder.path(), position).await.map_err(context)?;
        if tally.opened.is_multiple_of(SECOND_CRASH_EVERY) {
            tally.second += 1;
            second_crash(&rig, &disk, position, number)
                .await
                .map_err(|detail| context(format!("second crash: {detail}")))?;
        }
    }
    Ok(tally)
}

/// Crash a second time, while the shard recovers from the first crash.
async fn second_crash(
    rig: &Rig,
    disk: &TestDisk,
    position: usize,
    number: usize,
) -> Result<(), String> {
    let mut replay = disk.replay();
    // The check has written one more operation, which is not guaranteed before its acknowledgement.
    let moment = replay.len().saturating_sub(1) * (number % 7) / 7;
    replay.advance(moment);
    let variants = Variant::all(number as u64);
    let variant = variants[number % variants.len()];
    let folder = tempfile::tempdir().unwrap();
    replay.state(variant).write_to(folder.path()).unwrap();
    let mut again = Rig::new(&[]);
    again.journal = rig.journal.clone();
    // An unacknowledged operation may be present, absent, or replaced by the one that the check
    // wrote.
    again
        .journal
        .acknowledged
        .retain(|_, operation| operation.position <= position);
    again.journal.asked.extend(rig.journal.after_a_check());
    again.journal.terms.push(Stage {
        value: CHECK_TERM,
        began: 0,
        acknowledged: None,
    });
    again.mapping = rig.mapping.clone();
    again
        .check(folder.path(), position)
        .await
        .map_err(|detail| {
            format!(
                "after {moment} ({}), {variant:?}: {detail}",
                replay.describe(moment)
            )
        })
}

macro_rules! crash_tests {
    ($($test:ident: $script:literal,)*) => {
        $(
            #[tokio::test]
            async fn $test() {
                let started = clock::now();
                let tally = enumerate(script($script), cases_max(STATES_MAX)).await.unwrap_or_else(|difference| panic!("{difference}"));
                eprintln!("{}: {tally:?} in {:?}", $script, clock::now().saturating_duration_since(started));
                assert!(tally.events > 30 && tally.opened > 30, "{tally:?}");
            }
        )*
        #[test]
        fn every_script_is_crashed() {
            let mut names = vec![$($script),*];
            names.sort_unstable();
            let mut all: Vec<_> = SCRIPTS.iter().map(|script| script.name).collect();
            all.sort_unstable();
            assert_eq!(names, all);
        }
    };
}

crash_tests! {
    ci_single_writes_survive_every_crash: "single",
    ci_bulks_survive_every_crash: "bulk",
    ci_updates_and_deletions_survive_every_crash: "lives",
    ci_flushes_survive_every_crash: "flushes",
    ci_writes_beside_a_flush_survive_every_crash: "racing",
    ci_merges_survive_every_crash: "merges",
    ci_what_was_shown_survives_every_crash_with_asynchronous_durability: "asynchronous",
    ci_trimming_survives_every_crash: "trims",
    ci_leases_survive_every_crash: "leases",
    ci_new_fields_survive_every_crash: "growth",
    ci_changes_of_role_survive_every_crash: "roles",
    ci_replicated_operations_survive_every_crash: "follower",
    ci_leased_files_survive_every_crash: "files",
    ci_restarts_survive_every_crash: "restarts",
    ci_what_was_cut_off_stays_away_after_every_crash: "truncations",
}
