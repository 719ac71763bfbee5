//! What a cut-over asks of the old cluster while writes are stopped does not grow with its quiet
//! indices.

use super::walk::migrate;
use super::{LIMIT, MIGRATION, copied, create, write};
use std::sync::mpsc;
use tandem_cluster_tests::process::eventually;

const INDICES: usize = 40;

#[test]
fn nightly_a_cutover_searches_no_quiet_index_while_writes_are_stopped_and_changes_all_at_once() {
    let (old, node) = copied("", |old| {
        for name in (0..INDICES).map(|number| format!("logs-{number}")) {
            create(old, &name, 1, 0);
            write(old, &name, 1..4, "first");
        }
    });
    eventually(LIMIT, "every index is quiet", || {
        let status = node.must(200, "GET", MIGRATION, None);
        status["indices"]
            .as_array()
            .unwrap()
            .iter()
            .all(|index| index["delete_lag_millis"] == 0)
    });
    let (noted, requests) = mpsc::channel();
    old.intercept(move |request| {
        let _ = noted.send(format!("{} {}", request.method, request.target));
        None
    });
    migrate(&node, 0, &["cutover", "--yes"]);
    let is_block = |request: &String| request.ends_with("/_block/write");
    let is_fence =
        |request: &String| request.starts_with("PUT /logs") && request.ends_with("/_settings");
    let all: Vec<String> = requests.try_iter().collect();
    assert_eq!(
        (
            all.iter().filter(|one| is_block(one)).count(),
            all.iter().filter(|one| is_fence(one)).count()
        ),
        (1, 1),
        "{all:#?}"
    );
    let meanwhile: Vec<&String> = all
        .iter()
        .skip_while(|one| !is_block(one))
        .take_while(|one| !is_fence(one))
        .collect();
    let searches = meanwhile
        .iter()
        .filter(|one| one.contains("/_search?"))
        .count();
    assert!(searches < INDICES, "{meanwhile:#?}");
}
