//! A migration that the release before began goes on after the upgrade, whatever its phase.
//!
//! The earlier node is held in a phase by a request that the old cluster leaves unanswered, or by a
//! block if the phase sends none.

#[path = "../it/migration/old.rs"]
mod old;

use crate::{CURRENT, format_of, previous};
use old::Old;
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, eventually};

const MIGRATION: &str = "/_plugins/_replication/_migration/old";
const LIMIT: Duration = Duration::from_secs(120);
/// The last request of a drain. The path of the record of the fence begins with it.
const PUT_FENCE: &str = "/_ingest/pipeline/tandem-fence";

struct Move {
    old: Old,
    node: TestNode,
    /// The settings of the old index before the move.
    settings: Value,
    /// How many documents have been acknowledged.
    written: u64,
    is_released: Arc<AtomicBool>,
}

impl Move {
    fn start() -> Self {
        let old = Old::start();
        let connection = [
            "mode=rest".to_owned(),
            format!("url={}", old.url()),
            "poll_interval=200ms".to_owned(),
        ];
        let connection = connection.map(|one| format!("cluster.remote.old.{one}"));
        let node = TestNode::start_with(
            previous(),
            "new",
            &connection.each_ref().map(String::as_str),
        );
        let index = json!({"settings": {"number_of_replicas": 0, "gc_deletes": "5m"}, "aliases": {"orders": {"is_write_index": true}}});
        old.node.must(200, "PUT", "/a", Some(&index));
        let settings = old.node.must(200, "GET", "/a/_settings", None);
        let mut started = Self {
            old,
            node,
            settings,
            written: 0,
            is_released: Arc::default(),
        };
        started.write();
        started.ask("_start", json!({}));
        started.wait_for("following");
        eventually(LIMIT, "the index is copied", || {
            started.status()["indices"][0]["state"] == "following"
        });
        started
    }

    fn status(&self) -> Value {
        self.node
            .client()
            .json("GET", MIGRATION, None)
            .map(|(_, status)| status)
            .unwrap_or_default()
    }

    fn ask(&self, step: &str, body: Value) {
        self.node
            .must(200, "POST", &format!("{MIGRATION}/{step}"), Some(&body));
    }

    fn wait_for(&self, phase: &str) {
        eventually(LIMIT, &format!("the phase is {phase}"), || {
            self.status()["phase"] == phase
        });
    }

    /// Writes one more document, to whichever cluster takes it.
    fn write(&mut self) {
        let target = format!("/orders/_doc/{}", self.written);
        let document = json!({"n": self.written});
        let takes = |node: &TestNode| {
            node.client()
                .json("PUT", &target, Some(&document))
                .is_ok_and(|(status, _)| status < 300)
        };
        eventually(LIMIT, "a cluster takes the write", || {
            takes(&self.old.node) || takes(&self.node)
        });
        self.written += 1;
    }

    /// Leaves the requests that `is_held` selects by their target unanswered until the upgrade.
    fn hold(&self, is_held: impl Fn(&str) -> bool + Send + Sync + 'static) {
        let is_released = Arc::clone(&self.is_released);
        self.old.intercept(move |request| {
            is_held(&request.target).then(|| {
                eventually(LIMIT, "the node is upgraded", || {
                    is_released.load(Ordering::Relaxed)
                });
                (503, Value::Null)
            })
        });
    }

    /// Selects the requests of one phase that have `part` in their target. Earlier phases may send
    /// the same.
    fn sent_in(&self, phase: &str, part: &'static str) -> impl Fn(&str) -> bool + use<> {
        let client = self.node.client();
        let phase = phase.to_owned();
        move |target| {
            target.contains(part)
                && client
                    .json("GET", MIGRATION, None)
                    .is_ok_and(|(_, status)| status["phase"] == phase)
        }
    }

    fn begin_cutover(&self, phase: &str, held: &'static str) {
        self.hold(self.sent_in(phase, held));
        self.ask("_cutover", json!({"drain_timeout": "10m"}));
    }

    fn cut_over(&mut self) {
        self.ask("_cutover", json!({}));
        // The push begins with the first write here.
        eventually(LIMIT, "the writes have moved", || {
            ["starting_push", "moved"]
                .iter()
                .any(|phase| self.status()["phase"] == *phase)
        });
        self.write();
        self.wait_for("moved");
    }

    /// Leaves a write that the old cluster lacks.
    fn hold_push(&mut self) {
        self.cut_over();
        self.hold(|target| target.contains("_bulk"));
        self.write();
    }

    fn reach(&mut self, phase: &str) {
        match phase {
            "following" => {}
            "catching_up" => self.begin_cutover(phase, "/a/_alias"),
            "stopping_writes" => self.begin_cutover(phase, "/a/_block/write"),
            "draining" => self.begin_cutover(phase, PUT_FENCE),
            "unblocking" => {
                self.reach("draining");
                self.hold(|target| target.contains(PUT_FENCE) || target.contains("/a"));
                self.ask("_rollback", json!({}));
            }
            "promoting" => {
                let client = self.node.client();
                let is_draining = self.sent_in("draining", PUT_FENCE);
                self.old.intercept(move |request| {
                    if request.target == PUT_FENCE && is_draining(&request.target) {
                        client.must(
                            200,
                            "PUT",
                            "/_cluster/settings",
                            Some(&read_only(true.into())),
                        );
                    }
                    None
                });
                self.ask("_cutover", json!({}));
            }
            "starting_push" => self.begin_cutover(phase, "/a/_settings"),
            "moved" => self.hold_push(),
            "draining_push" => {
                self.hold_push();
                self.ask("_rollback", json!({"drain_timeout": "10m"}));
            }
            "reopening" => {
                self.hold_push();
                let fences_again = self.sent_in(phase, PUT_FENCE);
                self.hold(move |target| target.contains("_bulk") || fences_again(target));
                self.ask("_rollback", json!({"drain_timeout": "1ms"}));
            }
            _ => {
                self.cut_over();
                if ["restoring", "finishing"].contains(&phase) {
                    self.hold(self.sent_in(phase, "/a/_settings"));
                }
                self.ask(
                    if phase.starts_with("finish") {
                        "_finish"
                    } else {
                        "_rollback"
                    },
                    json!({}),
                );
            }
        }
        self.wait_for(phase);
    }

    fn upgrade(&mut self, phase: &str) {
        self.node.kill();
        self.old.intercept(|_| None);
        self.is_released.store(true, Ordering::Relaxed);
        self.node.set_program(CURRENT);
        self.node.restart();
        if phase == "promoting" {
            self.node.must(
                200,
                "PUT",
                "/_cluster/settings",
                Some(&read_only(Value::Null)),
            );
        }
        eventually(LIMIT, "the data has the new format", || {
            format_of(&self.node) == tandem_state::FEATURE_LEVEL.to_string()
        });
    }

    /// Checks that the cluster which leads in this phase takes a write and has them all, and that
    /// the other takes none.
    fn assert_whole(&mut self, phase: &str, case: &str) {
        self.wait_for(phase);
        self.write();
        let leads_here = ["moved", "finished"].contains(&phase);
        let (leader, other) = if leads_here {
            (&self.node, &self.old.node)
        } else {
            (&self.old.node, &self.node)
        };
        leader.must(200, "POST", "/a/_refresh", None);
        assert_eq!(
            leader.must(200, "GET", "/orders/_count", None)["count"],
            self.written,
            "{phase} after {case}"
        );
        let (status, answer) = other
            .client()
            .json("PUT", "/a/_doc/refused?timeout=50ms", Some(&json!({})))
            .unwrap();
        assert!(status >= 400, "{phase} after {case}: {answer}");
        assert!(
            leads_here || leader.must(200, "GET", "/a/_settings", None) == self.settings,
            "{phase} after {case}: other settings"
        );
    }
}

fn read_only(value: Value) -> Value {
    json!({"persistent": {"cluster.blocks.read_only": value}})
}

/// Upgrades in each of the phases, which must end in `end`, and then takes the next step of the
/// walk.
fn upgrade_in(phases: &[&str], end: &str) {
    for phase in phases {
        let mut moving = Move::start();
        moving.reach(phase);
        moving.upgrade(phase);
        moving.assert_whole(end, phase);
        if end == "rolled_back" {
            moving.ask("_start", json!({}));
        }
        match end {
            "moved" => {
                moving.ask("_rollback", json!({}));
                moving.assert_whole("rolled_back", phase);
            }
            "finished" => {}
            _ => {
                moving.cut_over();
                moving.assert_whole("moved", phase);
            }
        }
    }
}

#[test]
fn a_migration_that_follows_is_cut_over_after_the_upgrade() {
    upgrade_in(&["following", "unblocking"], "following");
}

#[test]
fn a_cutover_goes_on_after_the_upgrade_and_can_be_rolled_back() {
    upgrade_in(
        &["catching_up", "stopping_writes", "draining", "promoting"],
        "moved",
    );
}

#[test]
fn a_push_goes_on_after_the_upgrade_and_can_be_rolled_back() {
    upgrade_in(&["starting_push", "moved", "reopening"], "moved");
}

#[test]
fn a_rollback_goes_on_after_the_upgrade_and_the_move_can_begin_again() {
    upgrade_in(
        &["draining_push", "restoring", "rolled_back"],
        "rolled_back",
    );
}

#[test]
fn a_finish_goes_on_after_the_upgrade() {
    upgrade_in(&["finishing", "finished"], "finished");
}
