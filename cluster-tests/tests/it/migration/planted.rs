//! Checks that the tests in this folder find planted bugs. Only a debug build has them.

use super::{changes, checks, night, push};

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
fn ci_a_token_that_is_taken_by_its_numbers_is_found() {
    finds(
        changes::resume_across_a_fork,
        "TokenTermIgnored",
        "beyond the fork was continued",
    );
}

#[test]
fn ci_a_lease_ahead_of_the_acknowledgement_is_found() {
    finds(
        push::die_in_a_bulk,
        "LeaseAheadOfAcknowledgement",
        "the target differs",
    );
}

#[test]
fn ci_pushing_the_version_of_a_document_is_found() {
    finds(
        push::write_again_after_a_delete,
        "PushUsesDocumentVersion",
        "the target differs",
    );
}

#[test]
fn ci_an_ignored_item_is_found() {
    finds(
        push::reject_one_item,
        "BulkItemErrorIgnored",
        "the target differs",
    );
}

#[test]
fn ci_a_lease_after_the_promotion_is_found() {
    finds(
        push::write_during_the_promotion,
        "PushLeaseAfterOpen",
        "the target differs",
    );
}

#[test]
fn nightly_a_deleted_index_that_comes_back_is_found() {
    finds(
        night::delete_before_the_cutover,
        "MigrationKeepsDeleted",
        "a deleted index is back",
    );
}

#[test]
fn nightly_a_rollback_that_does_not_wait_for_the_push_is_found() {
    finds(
        checks::roll_back_behind_a_refused_push,
        "RollbackUnchecked",
        "opened without its last writes",
    );
}
