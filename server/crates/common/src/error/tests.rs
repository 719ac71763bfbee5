//! Tests of the texts, the conversions and the wire form of errors.

use super::wire::{from_value, to_value};
use super::*;

#[test]
fn a_hung_file_is_retryable_and_travels_in_a_form_that_the_release_before_reads() {
    let hangs = Error::FileHangs { reason: "x".into() };
    let sent = to_value(&hangs).unwrap();
    assert_eq!(
        sent,
        to_value(&Error::named("file_unavailable_exception", 503, "x")).unwrap()
    );
    assert!(from_value(&sent).is_ok_and(|received| received == hangs && received.is_retryable()));
}

#[test]
fn only_out_of_space_errors_become_disk_full() {
    let full = Error::from(std::io::Error::from(std::io::ErrorKind::StorageFull));
    assert!(matches!(full, Error::DiskFull { .. }) && full.is_retryable() && full.status() == 429);
    assert!(matches!(
        Error::from(std::io::Error::other("x")),
        Error::Io { .. }
    ));
    assert_eq!(
        Error::disk_full_block("x").to_string(),
        "index [x] blocked by: [TOO_MANY_REQUESTS/12/disk usage exceeded flood-stage watermark, index has read-only-allow-delete block];"
    );
}

#[test]
fn reasons_are_the_texts_that_clients_match_on() {
    let block = BlockReason {
        id: 1000,
        description: "index read-only(cross-cluster-replication)".into(),
        status_name: "FORBIDDEN".into(),
        leader: None,
    };
    let error = Error::ClusterBlock {
        index: Some("f".into()),
        blocks: vec![block],
        status: 403,
    };
    assert_eq!(
        error.to_string(),
        "index [f] blocked by: [FORBIDDEN/1000/index read-only(cross-cluster-replication)];"
    );
    let error = Error::Validation {
        reasons: vec!["a".into(), "b".into()],
    };
    assert_eq!(error.to_string(), "Validation Failed: 1: a;2: b;");
}

#[test]
fn an_unwritten_write_is_sent_as_earlier_releases_send_it() {
    let error = Error::NothingWritten {
        reason: "away".into(),
    };
    let sent = serde_json::json!({"UnavailableShards": {"reason": "away; nothing was written"}});
    assert_eq!(serde_json::to_value(&error).unwrap(), sent);
    assert_eq!(serde_json::from_value::<Error>(sent).unwrap(), error);
}

#[test]
fn an_error_survives_serialization() {
    let error = Error::MapperParsing {
        reason: "r".into(),
        cause: Some(Box::new(Error::NumberFormat { input: "x".into() })),
    };
    let text = serde_json::to_string(&error).unwrap();
    assert_eq!(serde_json::from_str::<Error>(&text).unwrap(), error);
}
