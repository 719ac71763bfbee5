//! Checks that the tests in this folder find planted bugs. Only a debug build has them.

use super::{release, rollback};

fn finds(test: fn(&str), bug: &'static str, complaint: &str) {
    let panic =
        std::panic::catch_unwind(move || test(bug)).expect_err("the planted bug was not found");
    let message = panic
        .downcast_ref::<String>()
        .map(String::as_str)
        .or_else(|| panic.downcast_ref::<&str>().copied());
    assert!(
        message.is_some_and(|message| message.contains(complaint)),
        "the test failed for another reason: {message:?}"
    );
}

#[test]
fn nightly_a_primary_that_starts_without_its_ceiling_is_found() {
    finds(
        rollback::undo_through_crashes,
        "CeilingForgotten",
        "released before its time",
    );
}

#[test]
fn nightly_a_delay_by_the_wall_clock_is_found() {
    finds(
        release::outlast_silence,
        "DelayByWallClock",
        "released before its time",
    );
}

#[test]
fn nightly_truncating_before_saving_is_found() {
    finds(
        rollback::undo_through_crashes,
        "CutBeforeSaved",
        "given up without being saved",
    );
}
