//! The rounds in which one event could take both copies, because the follower does what its leader
//! says.

use super::director::{Checked, Director};
use super::faults::PATIENCE;
use super::plan::Change;
use super::steps::{Call, Step};
use crate::chaos::regions::operator::{GROUP, led_epoch};
use crate::chaos::regions::{Act, Region};
use crate::checkers::{Kind, Violation};
use serde_json::{Value, json};
use tandem_common::planted::FAILING_FIELD;

const SOURCE: &str = "shop-source";
const COPY: &str = "shop-copy";
const ALIAS: &str = "copied";
const DOCUMENTS: usize = 4;
const RATE: &str = "indices.recovery.max_bytes_per_sec";
const DELETE_WITH_LEADER: &str = "plugins.replication.replicate.delete_index";

impl Director<'_> {
    /// A document panics on every copy that indexes it. Both regions restart with it in their
    /// translogs.
    pub(super) fn fail_in_indexing(&mut self) -> Checked {
        let operator = self.operator;
        let leader = self.leader;
        let follower = self.leader.other();
        let target = format!("/{SOURCE}/_doc/failing");
        let source = json!({FAILING_FIELD: self.report.counts.faults});
        self.create_source()?;
        self.perform(&step(Call::with("PUT", &target, source.clone())))?;
        for act in [Act::Kill(follower), Act::Kill(leader), Act::Start(follower)] {
            self.act(act);
        }
        self.await_lead(&[follower])?;
        self.compare_leader()?;
        self.act(Act::Heal);
        self.settle()?;
        for region in Region::CANDIDATES {
            let found = self.insist("reading the document", || {
                operator.send(region, "GET", &target, None)
            })?;
            let stats = self.insist("counting it", || {
                operator.send(region, "GET", &format!("/{SOURCE}/_stats/docs"), None)
            })?;
            if found["_source"] != source
                || stats["_all"]["primaries"]["docs"]["tandem"]["set_aside"] != 1
            {
                return Err(Violation::new(
                    Kind::Diverged,
                    format!(
                        "in {}, the document is not set aside: {found} {stats}",
                        region.name()
                    ),
                ));
            }
        }
        self.perform(&step(Call::new("DELETE", &format!("/{SOURCE}"))))
    }

    /// The leader is lost at some step of putting a resized or restored index in the place of its
    /// source. The follower may be slow to copy.
    pub(super) fn lose_leader_during_copy(&mut self) -> Checked {
        let operator = self.operator;
        let leader = self.leader;
        let follower = self.leader.other();
        self.create_source()?;
        let mut calls = self.draw_replacement()?;
        calls.truncate(1 + self.random.below(calls.len()));
        self.settle()?;
        let rate = self.random.percent(70).then_some("100b");
        self.configure(follower, &json!({RATE: rate, DELETE_WITH_LEADER: true}))?;
        // The plain cluster keeps the source, and so cannot be compared until both indices are
        // gone.
        let last = calls.pop().expect("a replacement has a request");
        for call in &calls {
            self.send_alone(call)?;
        }
        self.send_before(&last, &[Act::Kill(leader)]);
        self.await_lead(&[follower])?;
        self.configure(follower, &json!({RATE: null, DELETE_WITH_LEADER: null}))?;

        self.send_alone(&Call::new(
            "POST",
            &format!("/{SOURCE},{COPY}/_open?ignore_unavailable=true"),
        ))?;
        self.insist("starting all copies", || operator.is_whole(follower))?;
        self.send_alone(&Call::new(
            "POST",
            &format!("/{SOURCE},{COPY}/_refresh?ignore_unavailable=true"),
        ))?;
        let counted = self
            .send(
                &Call::new("GET", &format!("/{ALIAS}/_count")),
                PATIENCE * 10,
            )
            .unwrap_or_default()
            .1;
        if counted["count"] != DOCUMENTS {
            return Err(Violation::new(
                Kind::Diverged,
                format!("after the takeover, [{ALIAS}] has not each document once: {counted}"),
            ));
        }
        self.perform(&step(Call::new(
            "DELETE",
            &format!("/{SOURCE},{COPY}?ignore_unavailable=true"),
        )))
    }

    /// Returns the requests that replace the source, after taking the snapshot that they need.
    fn draw_replacement(&mut self) -> Checked<Vec<Call>> {
        let snapshot = format!("/_snapshot/backups/source-{}", self.report.counts.faults);
        let restore = |body: Value| {
            Call::with(
                "POST",
                &format!("{snapshot}/_restore?wait_for_completion=true"),
                body,
            )
        };
        let settings =
            json!({"settings": {"index.number_of_replicas": 0, "index.number_of_shards": 2}});
        let mut calls = match self.random.below(4) {
            0 => vec![
                Call::new("PUT", &format!("/{SOURCE}/_block/write")),
                Call::with("POST", &format!("/{SOURCE}/_split/{COPY}"), settings),
            ],
            1 => vec![
                Call::new("PUT", &format!("/{SOURCE}/_block/write")),
                Call::new("POST", &format!("/{SOURCE}/_clone/{COPY}")),
            ],
            kind => {
                let body = json!({"indices": SOURCE, "include_global_state": false});
                self.perform(&step(Call::with(
                    "PUT",
                    &format!("{snapshot}?wait_for_completion=true"),
                    body,
                )))?;
                if kind == 2 {
                    return Ok(vec![
                        Call::new("POST", &format!("/{SOURCE}/_close")),
                        restore(json!({})),
                    ]);
                }
                vec![restore(
                    json!({"rename_pattern": ".+", "rename_replacement": COPY, "include_aliases": false}),
                )]
            }
        };
        let actions = json!([{"remove": {"index": SOURCE, "alias": ALIAS}}, {"add": {"index": COPY, "alias": ALIAS}}]);
        calls.push(Call::with("POST", "/_aliases", json!({"actions": actions})));
        calls.push(Call::new("DELETE", &format!("/{SOURCE}")));
        Ok(calls)
    }

    fn create_source(&mut self) -> Checked {
        let body = json!({"settings": {"number_of_replicas": 0}, "aliases": {ALIAS: {}}});
        self.perform(&step(Call::with("PUT", &format!("/{SOURCE}"), body)))?;
        (0..DOCUMENTS).try_for_each(|id| {
            self.perform(&step(Call::with(
                "PUT",
                &format!("/{SOURCE}/_doc/{id}"),
                json!({"n": id}),
            )))
        })
    }

    /// Sends the leader a request that the plain cluster does not get.
    pub(super) fn send_alone(&mut self, call: &Call) -> Checked {
        let operator = self.operator;
        let leader = self.leader;
        self.note(&format!("{} {}", leader.name(), call.shown));
        self.insist(&call.shown, || {
            operator
                .send(leader, call.method, &call.target, call.body.as_ref())
                .map(drop)
        })
    }

    /// The copy may be from when the leader was the follower. Either the other cluster takes over,
    /// or it waits for a person.
    pub(super) fn put_leader_back(&mut self) -> Checked {
        let operator = self.operator;
        if self.random.percent(30) {
            let next = self.leader.other();
            self.act(Act::KeepCopy(next));
            self.promote(next)?;
            self.settle()?;
        } else {
            self.act(Act::KeepCopy(self.leader));
        }
        let leader = self.leader;
        let follower = self.leader.other();
        self.change_and_write()?;
        self.draw(Change::Create)?
            .iter()
            .try_for_each(|step| self.perform(step))?;
        self.act(Act::PutBack(leader));
        self.act(Act::Start(leader));
        let is_paused = self.insist("noticing the old copy", || {
            let status = operator.send(follower, "GET", &format!("{GROUP}/_status"), None)?;
            let is_paused = status["status"] == "PAUSED";
            if is_paused || led_epoch(operator.client(follower)).is_some() {
                Ok(is_paused)
            } else {
                Err(status.to_string())
            }
        })?;
        if is_paused {
            self.promote(follower)?;
        }
        self.await_lead(&[follower])?;
        self.compare_leader().map(drop)
    }
}

fn step(call: Call) -> Step {
    Step {
        call,
        is_write: false,
        part: None,
    }
}
