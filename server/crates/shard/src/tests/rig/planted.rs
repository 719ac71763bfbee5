//! Each bug that is planted by folder is found by the test that this table names.
//!
//! | bug | found by |
//! |---|---|
//! | `SyncSkipped` | `ci_single_writes_survive_every_crash` |
//! | `AcknowledgedBeforeSync` | `ci_single_writes_survive_every_crash` |
//! | `SyncRetried` | `nightly_a_device_that_fails_once_loses_nothing_acknowledged` |
//! | `TailNotWrittenAgain` | `nightly_a_device_that_fails_once_loses_nothing_acknowledged` |
//! | `CutTooFar` | `ci_restarts_survive_every_crash` |
//! | `LogChecksumSkipped` | `nightly_a_flipped_bit_in_any_byte_of_any_file_is_found_or_harmless` |
//! | `IndexChecksumSkipped` | `nightly_a_flipped_bit_in_any_byte_of_any_file_is_found_or_harmless` |
//! | `NameReused` | `ci_bulks_survive_every_crash` |
//! | `LogNameNotSynced` | `ci_bulks_survive_every_crash` |
//! | `CheckpointAfterRoll` | `ci_bulks_survive_every_crash` |
//! | `AppliedAboveGlobal` | `ci_single_writes_survive_every_crash` |
//! | `RefreshedBeforeApplied` | `ci_updates_and_deletions_survive_every_crash` |
//! | `DeletionLost` | `ci_updates_and_deletions_survive_every_crash` |
//! | `TombstoneLost` | `ci_updates_and_deletions_survive_every_crash` |
//! | `CommitAhead` | `ci_flushes_survive_every_crash` |
//! | `SegmentNotSynced` | `ci_flushes_survive_every_crash` |
//! | `SegmentNameNotSynced` | `ci_leases_survive_every_crash` |
//! | `TrimmedAboveLease` | `ci_leases_survive_every_crash` |
//! | `LeaseNotStored` | `ci_leases_survive_every_crash` |
//! | `TermNotStored` | `ci_changes_of_role_survive_every_crash` |
//! | `LibraryPanics` | `a_panic_of_the_index_library_fails_the_copy_alone` |
//! | `FullDiskForgets` | `nightly_a_disk_that_is_full_for_a_moment_loses_nothing_and_heals` |
//! | `CopyNotCounted` | `nightly_copies_agree_whatever_happens` |
//! | `LowerTermAccepted` | `nightly_copies_agree_whatever_happens` |
//! | `GlobalAboveLocal` | `nightly_copies_agree_whatever_happens` |
//! | `CutSkipped` | `nightly_copies_agree_whatever_happens` |
//! | `CopyAcknowledgedBeforeSync` | `nightly_copies_agree_whatever_happens` |

use super::crash_states::enumerate;
use super::faults::fail_everywhere;
use super::flips::flip_every_byte;
use super::scripts::script;
use super::share::Share;
use super::{copies, *};
use tandem_common::env::disk::Failure;
use tandem_common::planted::{self, Bug};

/// How to search for a bug: like the test named in the table, but with fewer cases.
#[derive(Clone, Copy, Debug)]
enum Search {
    Crashes(&'static str),
    /// Like `Crashes`, but tries every crash state, because only a few expose the bug.
    EveryCrash(&'static str),
    Device(&'static str),
    NoSpace(&'static str),
    Flips(&'static str),
    /// The simulation of three copies.
    Copies,
}

/// The limit on crash states or injected faults per search.
const CASES_MAX: usize = 1_000;

/// The distance between flipped bytes.
const FLIP_STEP: usize = 3;

/// The number of runs of the three-copy simulation.
const HISTORIES: u64 = 24;

const EXPECTED: &[(Bug, Search)] = &[
    (Bug::SyncSkipped, Search::Crashes("single")),
    (Bug::AcknowledgedBeforeSync, Search::Crashes("single")),
    (Bug::SyncRetried, Search::Device("single")),
    (Bug::TailNotWrittenAgain, Search::Device("single")),
    (Bug::CutTooFar, Search::Crashes("restarts")),
    (Bug::LogChecksumSkipped, Search::Flips("flushes")),
    (Bug::IndexChecksumSkipped, Search::Flips("leases")),
    (Bug::NameReused, Search::Crashes("bulk")),
    (Bug::LogNameNotSynced, Search::Crashes("bulk")),
    (Bug::CheckpointAfterRoll, Search::Crashes("bulk")),
    (Bug::AppliedAboveGlobal, Search::Crashes("single")),
    (Bug::RefreshedBeforeApplied, Search::Crashes("lives")),
    (Bug::DeletionLost, Search::Crashes("lives")),
    (Bug::TombstoneLost, Search::Crashes("lives")),
    (Bug::CommitAhead, Search::Crashes("flushes")),
    (Bug::SegmentNotSynced, Search::Crashes("flushes")),
    (Bug::SegmentNameNotSynced, Search::EveryCrash("leases")),
    (Bug::TrimmedAboveLease, Search::Crashes("leases")),
    (Bug::LeaseNotStored, Search::Crashes("leases")),
    (Bug::TermNotStored, Search::Crashes("roles")),
    (Bug::LibraryPanics, Search::Crashes("single")),
    (Bug::FullDiskForgets, Search::NoSpace("single")),
    (Bug::CopyNotCounted, Search::Copies),
    (Bug::LowerTermAccepted, Search::Copies),
    (Bug::GlobalAboveLocal, Search::Copies),
    (Bug::CutSkipped, Search::Copies),
    (Bug::CopyAcknowledgedBeforeSync, Search::Copies),
];

async fn search(search: Search) -> Result<(), String> {
    match search {
        Search::Crashes(name) => enumerate(script(name), CASES_MAX).await.map(drop),
        Search::EveryCrash(name) => enumerate(script(name), usize::MAX).await.map(drop),
        Search::Device(name) => fail_everywhere(script(name), Failure::Device, false, CASES_MAX)
            .await
            .map(drop),
        Search::NoSpace(name) => fail_everywhere(script(name), Failure::NoSpace, false, CASES_MAX)
            .await
            .map(drop),
        Search::Flips(name) => flip_every_byte(
            script(name),
            Share {
                first: 0,
                step: FLIP_STEP,
            },
        )
        .await
        .map(drop),
        Search::Copies => copies::search(0..HISTORIES).await,
    }
}

/// Runs the search with `bug` enabled and returns the failure it finds, if any. A panic counts as a
/// failure.
fn finding(bug: Bug, how: Search) -> Option<String> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let searched = planted::with(bug, || {
        std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
            runtime.block_on(search(how))
        }))
    });
    runtime.shutdown_background();
    match searched {
        Ok(outcome) => outcome.err(),
        Err(_) => Some("it panics".to_owned()),
    }
}

#[test]
fn nightly_every_planted_bug_is_found() {
    let mut missed = Vec::new();
    for (bug, how) in Share::draw(7).of(EXPECTED) {
        match finding(*bug, *how) {
            Some(finding) => eprintln!(
                "{bug:?} is found: {}",
                finding.lines().next().unwrap_or_default()
            ),
            None => missed.push(*bug),
        }
    }
    assert!(missed.is_empty(), "not found: {missed:?}");
}

#[test]
#[cfg_attr(not(debug_assertions), ignore = "planted bugs need debug assertions")]
fn a_panic_of_the_index_library_fails_the_copy_alone() {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    planted::with(Bug::LibraryPanics, || {
        runtime.block_on(async {
            let mut rig = Rig::new(&[("index.refresh_interval", "-1")]);
            script("single").run(&mut rig).await.unwrap();
            let shard = rig.shard().unwrap();
            let refused = shard.refresh().await.unwrap_err();
            assert_eq!(shard.failure(), Some(refused), "the copy says so");
            assert_eq!(
                shard.searcher().searcher.num_docs(),
                0,
                "what was refreshed before goes on"
            );
            rig.shard = None;
        });
    });
    runtime.block_on(async {
        let store = TestStore::new();
        let other = store.primary().await;
        other.one(index("1", "a")).await.unwrap();
        other.refresh().await.unwrap();
        assert_eq!(other.stats().docs, 1, "others do not notice");
    });
}

#[test]
fn every_bug_of_the_shard_has_a_search() {
    let searched: Vec<Bug> = EXPECTED.iter().map(|(bug, _)| *bug).collect();
    assert_eq!(
        searched,
        &Bug::ALL[..Bug::AcknowledgedBeforeCopies as usize]
    );
}
