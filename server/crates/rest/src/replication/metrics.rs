//! Replication metrics for Prometheus, at `/_prometheus/metrics` (the path of OpenSearch exporters) and `/metrics` (the Prometheus
//! default). If an index is named `metrics`, clients other than scrapers get that index at `/metrics`.

use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::monitor::prometheus::{labels, write_series};
use crate::{App, Call};
use http::Method;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use tandem_action::monitor::remote_info::RemoteInfo;
use tandem_api::problem::ProblemKind;
use tandem_bridge::push::{self, Overview};
use tandem_common::{Action, Context, Result};
use tandem_failover::election;
use tandem_failover::group::synchronous::PartStatus;
use tandem_failover::observe::followers::{self, Follower};
use tandem_failover::observe::readiness::{self, LeaderReadiness};
use tandem_following::CcrServices;
use tandem_following::rule_progress::RuleStats;
use tandem_following::stats::{self, CopyingStats, FollowerState, FollowerStats, FollowerStatsResponse, LeaderStats};
use tandem_security::access::{self, Caller};
use tandem_state::FollowRule;

/// The states of a follower index by their names.
const STATES: [(&str, FollowerState); 4] = [
    ("syncing", FollowerState::Syncing),
    ("bootstrapping", FollowerState::Bootstrapping),
    ("paused", FollowerState::Paused),
    ("failed", FollowerState::Failed),
];

/// The path that Prometheus scrapes by default.
const NAME: &str = "metrics";

/// The permission to read the metrics, at either path.
pub(crate) const ACTION: Action = Action("cluster:monitor/prometheus/metrics");

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![Route::new(&[Method::GET], "/_prometheus/metrics", ACTION, &[], metrics)]
}

/// Returns whether `GET /{index}` asks for metrics: the name is `metrics`, and either the client is a scraper or no such index or alias
/// exists.
pub(crate) fn is_metrics_call(app: &App, call: &Call) -> bool {
    is_metrics_path(app, &call.context, call.value("index"), call.accept.as_deref())
}

/// As [`is_metrics_call`]. For a user who may not read the metrics, the name means an index. A refusal then does not
/// reveal whether that index exists.
pub(crate) fn is_metrics_path(app: &App, context: &Context, index: &str, accept: Option<&str>) -> bool {
    let may_read = || Caller::of(&app.services.access, context).is_none_or(|caller| caller.grants.allows_cluster(ACTION.0));
    let scrapes = accept.is_some_and(|accept| accept.contains("openmetrics") || accept.contains("version=0.0.4"));
    let is_free = || {
        let state = app.services.cluster.state();
        !state.indices.contains_key(NAME) && state.alias(NAME).is_empty()
    };
    index == NAME && (scrapes || (may_read() && is_free()))
}

/// Renders all metrics.
pub(crate) async fn metrics(app: App, call: Call) -> Result<Response> {
    let (services, context) = (&app.services, &call.context);
    access::require_cluster(&services.access, context, &[ACTION.0])?;
    let (remotes, protection) = tokio::join!(readiness::remotes_as_last_seen(services), crate::replication::pair::status::metrics(services));
    let (leaders, followers, rules, kept, ready, pushes, archive, general, retired) = tokio::join!(
        stats::leader_stats(services, context),
        stats::follower_stats(services, context),
        stats::rule_stats(services, context),
        followers::all(services, context),
        readiness::of_cluster_as_last_heard(services, context),
        push::overview(services, context),
        crate::monitor::archive_metrics::render(services, context),
        crate::monitor::cluster_metrics::render(services, context),
        crate::replication::recovery::metrics::render(services, context)
    );
    let mut text = Text(general? + &archive + &protection);
    text.followers(&followers);
    text.reachable(&followers, &remotes, |alias| services.source(alias).keeps_connection());
    text.leaders(&leaders);
    text.kept(&kept);
    text.synchronous(&kept);
    text.rules(&rules);
    text.pushes(&pushes);
    let ages = tandem_failover::group::point_ages(services, context).await;
    let ages: Vec<_> = ages.iter().map(|(group, age)| (labels(&[("group", group)]), age.as_secs_f64().to_string())).collect();
    text.series("moment_age_seconds", "gauge", "How long ago the leader was at the common checkpoint of a group.", ages);
    text.leads(services).await;
    let count = tandem_failover::observe::promotions::with_two_leaders(services, &Context::background(ACTION)).len().to_string();
    text.series("two_leaders", "gauge", "Groups and indices that take writes both here and in another cluster.", [(String::new(), count)]);
    text.readiness(&ready);
    text.0.push_str(&crate::certificates::metrics(&app, &call).await);
    text.0.push_str(&retired);
    Ok(Response::text(text.0))
}

/// The replication metrics, as they are rendered.
#[derive(Default)]
struct Text(String);

impl Text {
    /// Writes one metric, with a sample for each label set.
    fn series(&mut self, name: &str, kind: &str, help: &str, values: impl IntoIterator<Item = (String, String)>) {
        write_series(&mut self.0, &format!("tandem_replication_{name}"), kind, help, values);
    }

    /// Writes the metrics of the groups with failover.
    async fn leads(&mut self, services: &CcrServices) {
        const SERIES: [(&str, &str); 4] = [
            ("lead", "Whether this node holds the leader lease of a group with failover."),
            ("lead_epoch", "The epoch of the leader lease; it increases with each election."),
            ("lead_heirs", "The clusters that have every acknowledged write of the group."),
            ("lead_ready", "Whether all indices of the group in this cluster could take writes, now or after a promotion."),
        ];
        let state = services.cluster.state();
        let mut groups = Vec::new();
        let context = Context::background(ACTION);
        let statuses = tandem_common::join_all(state.groups.keys().map(|name| election::status(services, &context, name))).await;
        for (group, status) in state.groups.values().zip(statuses) {
            let Some(status) = status else { continue };
            let values = [
                u64::from(!status.lease_left.is_zero()),
                status.record.epoch,
                status.in_sync.len() as u64,
                u64::from(election::is_ready(&state, group)),
            ];
            groups.push((labels(&[("group", &group.name)]), values));
        }
        for (position, (name, help)) in SERIES.into_iter().enumerate() {
            self.series(name, "gauge", help, groups.iter().map(|(labels, values)| (labels.clone(), values[position].to_string())));
        }
    }

    /// Writes the readiness for each leader, under an empty `group`, and for each of its groups.
    fn readiness(&mut self, leaders: &[LeaderReadiness]) {
        let words: BTreeSet<&str> = ProblemKind::ALL.iter().filter_map(|kind| kind.traits().readiness_word).collect();
        let mut ready = Vec::new();
        let mut problems = Vec::new();
        for leader in leaders {
            let groups = leader.groups.iter().map(|group| (group.name.as_str(), &group.findings, group.findings.is_ready()));
            for (group, findings, is_ready) in std::iter::once(("", &leader.findings, leader.is_ready())).chain(groups) {
                let alias = findings.leader_alias.as_str();
                ready.push((labels(&[("leader_alias", alias), ("group", group)]), u8::from(is_ready).to_string()));
                problems.extend(words.iter().map(|kind| {
                    let count = findings.problems.iter().filter(|problem| problem.kind.readiness_word() == *kind).count();
                    (labels(&[("leader_alias", alias), ("group", group), ("kind", kind)]), count.to_string())
                }));
            }
        }
        self.series("ready", "gauge", "Whether nothing would be missing if the leader were lost now.", ready);
        self.series("readiness_problems", "gauge", "The reasons why something would be missing, by kind.", problems);
    }

    fn followers(&mut self, stats: &FollowerStatsResponse) {
        let values = STATES.map(|(name, state)| (labels(&[("state", name)]), stats.count(state).to_string()));
        self.series("follower_indices", "gauge", "Follower indices by state.", values);
        let states = stats.states.iter().flat_map(|(index, is)| {
            let leader_alias = stats.aliases.get(index).map_or("", String::as_str);
            STATES.map(|(name, state)| {
                let labels = labels(&[("index", index), ("leader_alias", leader_alias), ("state", name)]);
                (labels, u8::from(*is == state).to_string())
            })
        });
        self.series("follower_index_state", "gauge", "1 for the state that a follower index is in.", states);
        let each = |value: fn(&FollowerStats) -> String| {
            let of = stats.indices.iter().chain(&stats.still).map(move |(index, counters)| (labels_of(stats, index), value(counters)));
            of.collect::<Vec<_>>()
        };
        let copies = |value: fn(&CopyingStats) -> u64| {
            let of = stats.copies.iter().map(move |(index, counters)| (labels_of(stats, index), value(counters).to_string()));
            of.collect::<Vec<_>>()
        };
        self.series("bootstrap_bytes", "gauge", "Bytes of the first copy.", copies(|copy| copy.bytes_total));
        self.series("bootstrap_recovered_bytes", "gauge", "Bytes of it that are here.", copies(|copy| copy.bytes_recovered));
        let connects = stats.connects.iter().map(|(alias, count)| (labels(&[("leader_alias", alias)]), count.to_string()));
        self.series("connects_total", "counter", "Connections made to another cluster, by all nodes.", connects);
        let traffic = || stats.traffic.iter().map(|(alias, traffic)| (labels(&[("leader_alias", alias)]), traffic));
        let received = traffic().map(|(labels, traffic)| (labels, traffic.received_bytes.to_string()));
        self.series("received_bytes_total", "counter", "Bytes received on those connections, as on the wire.", received);
        let sent = traffic().map(|(labels, traffic)| (labels, traffic.sent_bytes.to_string()));
        self.series("sent_bytes_total", "counter", "Bytes sent on those connections, as on the wire.", sent);
        let lag = each(|f| (f.leader_checkpoint - f.follower_checkpoint).to_string());
        self.series("lag_operations", "gauge", "Operations that the leader has and the follower has not.", lag);
        self.series("lag_bytes", "gauge", "About how many bytes they take.", each(|f| f.bytes_behind.to_string()));
        self.series("lag_seconds", "gauge", "For how long the follower has been behind.", each(|f| f.seconds_behind.to_string()));
        self.series("leader_checkpoint", "gauge", "Sum of the leader's checkpoints.", each(|f| f.leader_checkpoint.to_string()));
        self.series("follower_checkpoint", "gauge", "Sum of the follower's checkpoints.", each(|f| f.follower_checkpoint.to_string()));
        let tasks = stats.indices.iter().map(|(index, counters)| (labels_of(stats, index), counters.shards.to_string()));
        self.series("shard_tasks", "gauge", "Shards that follow.", tasks);
        self.series("operations_read_total", "counter", "Operations received.", each(|f| f.operations_read.to_string()));
        self.series("operations_written_total", "counter", "Operations written.", each(|f| f.operations_written.to_string()));
        self.series("failed_reads_total", "counter", "Pulls that failed.", each(|f| f.failed_reads.to_string()));
        self.series("failed_writes_total", "counter", "Batches that could not be written.", each(|f| f.failed_writes.to_string()));
    }

    /// Writes `leader_reachable`: whether the leader cluster responds both to this node and to the nodes of the follower's shards. Only
    /// those ask a leader to which this node keeps no connection.
    fn reachable(&mut self, stats: &FollowerStatsResponse, remotes: &[RemoteInfo], keeps_connection: impl Fn(&str) -> bool) {
        let values = stats.aliases.iter().map(|(index, alias)| {
            let answers = !keeps_connection(alias) || remotes.iter().any(|remote| remote.alias == *alias && remote.contact.is_connected);
            let is_heard = stats.indices.get(index).is_none_or(|counters| counters.unheard == 0);
            (labels_of(stats, index), u8::from(answers && is_heard).to_string())
        });
        self.series("leader_reachable", "gauge", "Whether the cluster answers that an index follows.", values);
    }

    fn leaders(&mut self, indices: &BTreeMap<String, LeaderStats>) {
        let each = |value: fn(&LeaderStats) -> u64| {
            let of = indices.iter().map(move |(index, stats)| (labels(&[("index", index)]), value(stats).to_string()));
            of.collect::<Vec<_>>()
        };
        self.series("leader_operations_read_total", "counter", "Operations that other clusters read.", each(|f| f.operations_read));
        self.series("leader_bytes_read_total", "counter", "Their bytes.", each(|f| f.bytes_read));
        self.series("leader_leases", "gauge", "Retention leases of followers.", each(|f| f.leases));
        self.series("leader_history_bytes", "gauge", "Bytes of the logs.", each(|f| f.translog_bytes));
    }

    /// Writes the retained bytes of each follower, and the age of its least recently renewed retention lease.
    fn kept(&mut self, indices: &BTreeMap<String, Vec<Follower>>) {
        let each = |value: fn(&Follower) -> String| {
            let followers = indices.iter().flat_map(|(index, followers)| followers.iter().map(move |follower| (index, follower)));
            let of = followers.filter(|(_, follower)| !follower.shards.is_empty()).map(|(index, follower)| {
                let who = [("index", index.as_str()), ("follower_cluster", &follower.cluster_name), ("follower_index", &follower.index)];
                (labels(&who), value(follower))
            });
            of.collect::<Vec<_>>()
        };
        let bytes = each(|follower| follower.shards.iter().map(|shard| shard.bytes).sum::<u64>().to_string());
        self.series("leader_retained_bytes", "gauge", "About how many bytes of history are kept for a follower.", bytes);
        let age = each(|follower| follower.shards.iter().map(|shard| shard.age).max().unwrap_or_default().as_secs_f64().to_string());
        self.series("leader_lease_age_seconds", "gauge", "How long ago a follower renewed its lease.", age);
    }

    /// Writes the state of each synchronous follower, and how long the writes of each synchronous index wait.
    fn synchronous(&mut self, indices: &BTreeMap<String, Vec<Follower>>) {
        let mut parts: BTreeMap<(&str, &str), &PartStatus> = BTreeMap::new();
        for (index, followers) in indices {
            parts.extend(followers.iter().filter_map(|one| Some(((index.as_str(), one.cluster_name.as_str()), one.synchronous.as_ref()?))));
        }
        let states = parts.iter().flat_map(|(&(index, cluster), status)| {
            ["joining", "complete", "alone"].map(|state| {
                let labels = labels(&[("index", index), ("follower_cluster", cluster), ("state", state)]);
                (labels, u8::from(status.part.state.as_str() == state).to_string())
            })
        });
        self.series("synchronous_state", "gauge", "1 for the state that a synchronous follower is in.", states);
        let alone = parts.iter().map(|(&(index, cluster), status)| {
            (labels(&[("index", index), ("follower_cluster", cluster)]), status.part.times_alone.to_string())
        });
        self.series("synchronous_alone_total", "counter", "How often the leader has gone on without the follower.", alone);
        let waits: BTreeMap<String, _> = parts.iter().map(|(&(index, _), status)| (labels(&[("index", index)]), status.waits)).collect();
        let waiting = waits.iter().map(|(labels, waits)| (labels.clone(), waits.waiting.to_string()));
        self.series("synchronous_waiting_writes", "gauge", "Writes that wait for followers, one for each shard of a request.", waiting);
        let times = waits.iter().flat_map(|(labels, waits)| {
            [(format!("_sum{labels}"), waits.time.as_secs_f64().to_string()), (format!("_count{labels}"), waits.count.to_string())]
        });
        self.series("synchronous_wait_seconds", "summary", "How long writes have waited for followers.", times);
    }

    fn pushes(&mut self, pushes: &[Overview]) {
        let states = pushes.iter().flat_map(|one| {
            Overview::STATES.map(|state| {
                (labels(&[("index", &one.index), ("target_alias", &one.alias), ("state", state)]), u8::from(one.state == state).to_string())
            })
        });
        self.series("push_state", "gauge", "1 for the state that a push is in.", states);
        let pending = pushes
            .iter()
            .filter_map(|one| Some((labels(&[("index", &one.index), ("target_alias", &one.alias)]), one.pending?.to_string())));
        self.series("push_pending_operations", "gauge", "At most this many operations are still to be pushed.", pending);
    }

    fn rules(&mut self, rules: &[(FollowRule, RuleStats)]) {
        let each = |value: fn(&RuleStats) -> u64| {
            let labels = |rule: &FollowRule| labels(&[("leader_alias", &rule.leader_alias), ("rule", &rule.name)]);
            rules.iter().map(|(rule, stats)| (labels(rule), value(stats).to_string())).collect::<Vec<_>>()
        };
        self.series("autofollow_started_total", "counter", "Indices that a rule began to follow.", each(|f| f.started));
        self.series(
            "autofollow_failed_indices",
            "gauge",
            "Indices that a rule could not start.",
            each(|f| f.failed_indices().count() as u64),
        );
        let failed = rules.iter().flat_map(|(rule, stats)| {
            let failures = stats.attempts.iter().filter_map(|(leader_index, of)| Some((leader_index, of, of.failure.as_ref()?)));
            failures.map(move |(leader_index, attempt, failure)| {
                // A failure without a retry means that the follower's name is taken and must be freed first.
                let reason = if attempt.retry_millis == 0 { "name_taken" } else { failure.type_name() };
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
        self.series("autofollow_failed_index", "gauge", "1 for each index that a rule could not start.", failed);
        self.series("autofollow_failed_leader_calls_total", "counter", "Calls of a rule that failed.", each(|f| f.failed_calls));
    }
}

fn labels_of(stats: &FollowerStatsResponse, index: &str) -> String {
    labels(&[("index", index), ("leader_alias", stats.aliases.get(index).map_or("", String::as_str))])
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_cluster::transport::{Contact, RemoteSettings};
    use tandem_common::Error;
    use tandem_following::rule_progress::Attempt;

    /// Two indices of one leader: `a` follows, `b` is paused.
    fn stats() -> FollowerStatsResponse {
        let counters = FollowerStats { leader_checkpoint: 9, follower_checkpoint: 7, seconds_behind: 1.5, ..FollowerStats::default() };
        FollowerStatsResponse {
            states: BTreeMap::from([("a".to_owned(), FollowerState::Syncing), ("b".to_owned(), FollowerState::Paused)]),
            indices: BTreeMap::from([("a".to_owned(), counters)]),
            still: BTreeMap::from([("b".to_owned(), FollowerStats { seconds_behind: 60.0, ..counters })]),
            aliases: ["a", "b"].map(|index| (index.to_owned(), "e".to_owned())).into(),
            ..FollowerStatsResponse::default()
        }
    }

    fn assert_line(text: &Text, line: &str) {
        assert!(text.0.lines().any(|found| found == format!("tandem_replication_{line}")), "{line}\n{}", text.0);
    }

    #[test]
    fn state_and_lag_of_a_follower_are_series_with_its_name() {
        let mut text = Text::default();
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
        assert!(text.0.contains("# TYPE tandem_replication_lag_operations gauge\n"));
    }

    #[test]
    fn a_leader_is_reachable_when_this_node_and_the_follower_s_shards_hear_it() {
        let contact = |is_connected| Contact { is_connected, ..Contact::default() };
        let remote = |is_connected| RemoteInfo {
            alias: "e".into(),
            settings: RemoteSettings::default(),
            initial_connect_timeout: String::new(),
            contact: contact(is_connected),
        };
        let reachable = |stats: &FollowerStatsResponse, remotes: &[RemoteInfo]| {
            let mut text = Text::default();
            text.reachable(stats, remotes, |_| true);
            text.0.contains("leader_reachable{index=\"a\",leader_alias=\"e\"} 1")
        };
        let mut stats = stats();
        assert!(reachable(&stats, &[remote(true)]));
        assert!(!reachable(&stats, &[remote(false)]) && !reachable(&stats, &[]));
        stats.indices.get_mut("a").unwrap().unheard = 1;
        assert!(!reachable(&stats, &[remote(true)]));
    }

    #[test]
    fn an_index_that_a_rule_could_not_start_is_named_with_the_reason() {
        let attempt = |failure: Option<Error>, retry_millis| Attempt { follower_index: "f".into(), at_millis: 1, failure, retry_millis };
        let attempts = [
            ("good", attempt(None, 0)),
            ("taken", attempt(Some(Error::illegal_argument("x")), 0)),
            ("late", attempt(Some(Error::Timeout { reason: "x".into() }), 9)),
        ];
        let attempts = attempts.map(|(leader, attempt)| (leader.to_owned(), attempt)).into();
        let rule = FollowRule { name: "r".into(), leader_alias: "e".into(), pattern: "*".into(), ..FollowRule::default() };
        let mut text = Text::default();
        text.rules(&[(rule, RuleStats { attempts, ..RuleStats::default() })]);
        let line = |leader: &str, reason: &str| {
            format!("autofollow_failed_index{{leader_alias=\"e\",rule=\"r\",leader_index=\"{leader}\",index=\"f\",reason=\"{reason}\"}} 1")
        };
        assert_line(&text, &line("taken", "name_taken"));
        assert_line(&text, &line("late", Error::Timeout { reason: String::new() }.type_name()));
        assert!(!text.0.contains("good"));
    }
}
