//! The metrics of what this cluster follows.

use super::MetricsText;
use crate::monitor::prometheus::labels;
use tandem_action::monitor::remote_info::RemoteInfo;
use tandem_following::rule_progress::RuleStats;
use tandem_following::stats::{CopyingStats, FollowerState, FollowerStats, FollowerStatsResponse};
use tandem_state::FollowRule;

/// The states of a follower index by their names.
const STATES: [(&str, FollowerState); 4] = [
    ("syncing", FollowerState::Syncing),
    ("bootstrapping", FollowerState::Bootstrapping),
    ("paused", FollowerState::Paused),
    ("failed", FollowerState::Failed),
];

impl MetricsText {
    /// Writes the state, the lag and the counters of each follower index.
    pub(super) fn followers(&mut self, stats: &FollowerStatsResponse) {
        let values = STATES
            .map(|(name, state)| (labels(&[("state", name)]), stats.count(state).to_string()));
        self.series(
            "follower_indices",
            "gauge",
            "Follower indices by state.",
            values,
        );

        let states = stats.states.iter().flat_map(|(index, current)| {
            let leader_alias = stats.aliases.get(index).map_or("", String::as_str);
            STATES.map(|(name, state)| {
                let labels = labels(&[
                    ("index", index),
                    ("leader_alias", leader_alias),
                    ("state", name),
                ]);
                (labels, u8::from(*current == state).to_string())
            })
        });
        self.series(
            "follower_index_state",
            "gauge",
            "1 for the state that a follower index is in.",
            states,
        );

        let samples_of = |value: fn(&FollowerStats) -> String| {
            let samples = stats
                .indices
                .iter()
                .chain(&stats.still)
                .map(move |(index, counters)| (labels_of(stats, index), value(counters)));
            samples.collect::<Vec<_>>()
        };
        let copies = |value: fn(&CopyingStats) -> u64| {
            let samples = stats.copies.iter().map(move |(index, counters)| {
                (labels_of(stats, index), value(counters).to_string())
            });
            samples.collect::<Vec<_>>()
        };
        self.series(
            "bootstrap_bytes",
            "gauge",
            "Bytes of the first copy.",
            copies(|copy| copy.bytes_total),
        );
        self.series(
            "bootstrap_recovered_bytes",
            "gauge",
            "Bytes of it that are here.",
            copies(|copy| copy.bytes_recovered),
        );

        let connects = stats
            .connects
            .iter()
            .map(|(alias, count)| (labels(&[("leader_alias", alias)]), count.to_string()));
        self.series(
            "connects_total",
            "counter",
            "Connections made to another cluster, by all nodes.",
            connects,
        );
        let traffic = || {
            stats
                .traffic
                .iter()
                .map(|(alias, traffic)| (labels(&[("leader_alias", alias)]), traffic))
        };
        let received =
            traffic().map(|(labels, traffic)| (labels, traffic.received_bytes.to_string()));
        self.series(
            "received_bytes_total",
            "counter",
            "Bytes received on those connections, as on the wire.",
            received,
        );
        let sent = traffic().map(|(labels, traffic)| (labels, traffic.sent_bytes.to_string()));
        self.series(
            "sent_bytes_total",
            "counter",
            "Bytes sent on those connections, as on the wire.",
            sent,
        );

        let lag = samples_of(|counters| {
            (counters.leader_checkpoint - counters.follower_checkpoint).to_string()
        });
        self.series(
            "lag_operations",
            "gauge",
            "Operations that the leader has and the follower has not.",
            lag,
        );
        self.series(
            "lag_bytes",
            "gauge",
            "About how many bytes they take.",
            samples_of(|counters| counters.bytes_behind.to_string()),
        );
        self.series(
            "lag_seconds",
            "gauge",
            "For how long the follower has been behind.",
            samples_of(|counters| counters.seconds_behind.to_string()),
        );
        self.series(
            "leader_checkpoint",
            "gauge",
            "Sum of the leader's checkpoints.",
            samples_of(|counters| counters.leader_checkpoint.to_string()),
        );
        self.series(
            "follower_checkpoint",
            "gauge",
            "Sum of the follower's checkpoints.",
            samples_of(|counters| counters.follower_checkpoint.to_string()),
        );

        let tasks = stats
            .indices
            .iter()
            .map(|(index, counters)| (labels_of(stats, index), counters.shards.to_string()));
        self.series("shard_tasks", "gauge", "Shards that follow.", tasks);

        self.series(
            "operations_read_total",
            "counter",
            "Operations received.",
            samples_of(|counters| counters.operations_read.to_string()),
        );
        self.series(
            "operations_written_total",
            "counter",
            "Operations written.",
            samples_of(|counters| counters.operations_written.to_string()),
        );
        self.series(
            "failed_reads_total",
            "counter",
            "Pulls that failed.",
            samples_of(|counters| counters.failed_reads.to_string()),
        );
        self.series(
            "failed_writes_total",
            "counter",
            "Batches that could not be written.",
            samples_of(|counters| counters.failed_writes.to_string()),
        );
    }

    /// Writes `leader_reachable`: whether the leader cluster responds both to this node and to the
    /// nodes of the follower's shards. Only those ask a leader to which this node keeps no
    /// connection.
    pub(super) fn reachable(
        &mut self,
        stats: &FollowerStatsResponse,
        remotes: &[RemoteInfo],
        keeps_connection: impl Fn(&str) -> bool,
    ) {
        let values = stats.aliases.iter().map(|(index, alias)| {
            let answers = !keeps_connection(alias)
                || remotes
                    .iter()
                    .any(|remote| remote.alias == *alias && remote.contact.is_connected);
            let is_heard = stats
                .indices
                .get(index)
                .is_none_or(|counters| counters.unheard == 0);
            (
                labels_of(stats, index),
                u8::from(answers && is_heard).to_string(),
            )
        });

        self.series(
            "leader_reachable",
            "gauge",
            "Whether the cluster answers that an index follows.",
            values,
        );
    }

    /// Writes the counters of each auto-follow rule, and the indices that it could not start.
    pub(super) fn rules(&mut self, rules: &[(FollowRule, RuleStats)]) {
        let samples_of = |value: fn(&RuleStats) -> u64| {
            let labels = |rule: &FollowRule| {
                labels(&[("leader_alias", &rule.leader_alias), ("rule", &rule.name)])
            };
            rules
                .iter()
                .map(|(rule, stats)| (labels(rule), value(stats).to_string()))
                .collect::<Vec<_>>()
        };

        self.series(
            "autofollow_started_total",
            "counter",
            "Indices that a rule began to follow.",
            samples_of(|counters| counters.started),
        );
        self.series(
            "autofollow_failed_indices",
            "gauge",
            "Indices that a rule could not start.",
            samples_of(|counters| counters.failed_indices().count() as u64),
        );

        let failed = rules.iter().flat_map(|(rule, stats)| {
            let failures = stats.attempts.iter().filter_map(|(leader_index, attempt)| {
                Some((leader_index, attempt, attempt.failure.as_ref()?))
            });
            failures.map(move |(leader_index, attempt, failure)| {
                // A failure without a retry means that the follower's name is taken and must be
                // freed first.
                let reason = if attempt.retry_millis == 0 {
                    "name_taken"
                } else {
                    failure.type_name()
                };
                let labels = labels(&[
                    ("leader_alias", &rule.leader_alias),
                    ("rule", &rule.name),
                    ("leader_index", leader_index),
                    ("index", &attempt.follower_index),
                    ("reason", reason),
                ]);
                (labels, "1".to_owned())
            })
        });
        self.series(
            "autofollow_failed_index",
            "gauge",
            "1 for each index that a rule could not start.",
            failed,
        );

        self.series(
            "autofollow_failed_leader_calls_total",
            "counter",
            "Calls of a rule that failed.",
            samples_of(|counters| counters.failed_calls),
        );
    }
}

fn labels_of(stats: &FollowerStatsResponse, index: &str) -> String {
    labels(&[
        ("index", index),
        (
            "leader_alias",
            stats.aliases.get(index).map_or("", String::as_str),
        ),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;
    use tandem_cluster::transport::{Contact, RemoteSettings};
    use tandem_common::Error;
    use tandem_following::rule_progress::Attempt;

    /// Two indices of one leader: `a` follows, `b` is paused.
    fn stats() -> FollowerStatsResponse {
        let counters = FollowerStats {
            leader_checkpoint: 9,
            follower_checkpoint: 7,
            seconds_behind: 1.5,
            ..FollowerStats::default()
        };
        FollowerStatsResponse {
            states: BTreeMap::from([
                ("a".to_owned(), FollowerState::Syncing),
                ("b".to_owned(), FollowerState::Paused),
            ]),
            indices: BTreeMap::from([("a".to_owned(), counters)]),
            still: BTreeMap::from([(
                "b".to_owned(),
                FollowerStats {
                    seconds_behind: 60.0,
                    ..counters
                },
            )]),
            aliases: ["a", "b"]
                .map(|index| (index.to_owned(), "e".to_owned()))
                .into(),
            ..FollowerStatsResponse::default()
        }
    }

    fn assert_line(text: &MetricsText, line: &str) {
        assert!(
            text.0
                .lines()
                .any(|found| found == format!("tandem_replication_{line}")),
            "{line}\n{}",
            text.0
        );
    }

    #[test]
    fn state_and_lag_of_a_follower_are_series_with_its_name() {
        let mut text = MetricsText::default();
        text.followers(&stats());
        for line in [
            "follower_indices{state=\"paused\"} 1",
            "follower_index_state{index=\"b\",leader_alias=\"e\",state=\"paused\"} 1",
            "follower_index_state{index=\"b\",leader_alias=\"e\",state=\"syncing\"} 0",
            "lag_operations{index=\"a\",leader_alias=\"e\"} 2",
            "lag_seconds{index=\"a\",leader_alias=\"e\"} 1.5",
            "lag_seconds{index=\"b\",leader_alias=\"e\"} 60",
        ] {
            assert_line(&text, line);
        }
        assert!(
            text.0
                .contains("# TYPE tandem_replication_lag_operations gauge\n")
        );
    }

    #[test]
    fn a_leader_is_reachable_when_this_node_and_the_follower_s_shards_hear_it() {
        let contact = |is_connected| Contact {
            is_connected,
            ..Contact::default()
        };
        let remote = |is_connected| RemoteInfo {
            alias: "e".into(),
            settings: RemoteSettings::default(),
            initial_connect_timeout: String::new(),
            contact: contact(is_connected),
        };
        let reachable = |stats: &FollowerStatsResponse, remotes: &[RemoteInfo]| {
            let mut text = MetricsText::default();
            text.reachable(stats, remotes, |_| true);
            text.0
                .contains("leader_reachable{index=\"a\",leader_alias=\"e\"} 1")
        };
        let mut stats = stats();
        assert!(reachable(&stats, &[remote(true)]));
        assert!(!reachable(&stats, &[remote(false)]) && !reachable(&stats, &[]));
        stats.indices.get_mut("a").unwrap().unheard = 1;
        assert!(!reachable(&stats, &[remote(true)]));
    }

    #[test]
    fn an_index_that_a_rule_could_not_start_is_named_with_the_reason() {
        let attempt = |failure: Option<Error>, retry_millis| Attempt {
            follower_index: "f".into(),
            at_millis: 1,
            failure,
            retry_millis,
        };
        let attempts = [
            ("good", attempt(None, 0)),
            ("taken", attempt(Some(Error::illegal_argument("x")), 0)),
            (
                "late",
                attempt(Some(Error::Timeout { reason: "x".into() }), 9),
            ),
        ];
        let attempts = attempts
            .map(|(leader, attempt)| (leader.to_owned(), attempt))
            .into();
        let rule = FollowRule {
            name: "r".into(),
            leader_alias: "e".into(),
            pattern: "*".into(),
            ..FollowRule::default()
        };
        let mut text = MetricsText::default();
        text.rules(&[(
            rule,
            RuleStats {
                attempts,
                ..RuleStats::default()
            },
        )]);
        let line = |leader: &str, reason: &str| {
            format!(
                "autofollow_failed_index{{leader_alias=\"e\",rule=\"r\",leader_index=\"{leader}\",index=\"f\",reason=\"{reason}\"}} 1"
            )
        };
        assert_line(&text, &line("taken", "name_taken"));
        assert_line(
            &text,
            &line(
                "late",
                Error::Timeout {
                    reason: String::new(),
                }
                .type_name(),
            ),
        );
        assert!(!text.0.contains("good"));
    }
}
