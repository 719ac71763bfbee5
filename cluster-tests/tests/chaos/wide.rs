//! The trial of `chaos::wide` with real processes.

use crate::NODE;
use tandem_cluster_tests::chaos::Size;
use tandem_cluster_tests::chaos::wide::processes;

/// The size unless another is given.
const SMALL: Size = Size {
    nodes: 6,
    zones: 3,
    shards: 120,
};
/// The seed of the workloads. Real processes vary by themselves.
const SEED: u64 = 1;

#[test]
#[ignore = "nightly"]
fn a_wide_cluster_keeps_every_write_and_pays_only_for_what_changes() {
    let problems = processes::run(NODE, SMALL.or_given(), SEED);
    assert!(problems.is_empty(), "{problems:#?}");
}
