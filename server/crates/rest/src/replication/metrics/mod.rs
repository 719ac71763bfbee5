//! Replication metrics for Prometheus, at `/_prometheus/metrics` (the path of OpenSearch exporters)
//! and `/metrics` (the Prometheus default). If an index is named `metrics`, clients other than
//! scrapers get that index at `/metrics`.

mod follower;
mod leader;

use super::{pair, recovery};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::monitor::prometheus::{labels, write_series};
use crate::{App, Call};
use http::Method;
use std::collections::BTreeSet;
use tandem_api::problem::ProblemKind;
use tandem_bridge::push;
use tandem_common::{Action, Context, Result};
use tandem_failover::election;
use tandem_failover::observe::followers;
use tandem_failover::observe::readiness::{self, LeaderReadiness};
use tandem_following::CcrServices;
use tandem_following::stats;
use tandem_security::access::{self, Caller};

/// The path that Prometheus scrapes by default.
const NAME: &str = "metrics";

/// The permission to read the metrics, at either path.
pub(crate) const ACTION: Action = Action("cluster:monitor/prometheus/metrics");

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![Route::new(
        &[Method::GET],
        "/_prometheus/metrics",
        ACTION,
        &[],
        metrics,
    )]
}

/// Returns whether `GET /{index}` asks for metrics: the name is `metrics`, and either the client is
/// a scraper or no such index or alias exists.
pub(crate) fn is_metrics_call(app: &App, call: &Call) -> bool {
    is_metrics_path(
        app,
        &call.context,
        call.value("index"),
        call.accept.as_deref(),
    )
}

/// As [`is_metrics_call`]. For a user who may not read the metrics, the name means an index. A
/// refusal then does not reveal whether that index exists.
pub(crate) fn is_metrics_path(
    app: &App,
    context: &Context,
    index: &str,
    accept: Option<&str>,
) -> bool {
    let may_read = || {
        Caller::of(&app.services.access, context)
            .is_none_or(|caller| caller.grants.allows_cluster(ACTION.0))
    };
    let scrapes = accept
        .is_some_and(|accept| accept.contains("openmetrics") || accept.contains("version=0.0.4"));
    let is_free = || {
        let state = app.services.cluster.state();
        !state.indices.contains_key(NAME) && state.alias(NAME).is_empty()
    };

    index == NAME && (scrapes || (may_read() && is_free()))
}

/// Renders all metrics.
pub(crate) async fn metrics(app: App, call: Call) -> Result<Response> {
    let services = &app.services;
    let context = &call.context;
    access::require_cluster(&services.access, context, &[ACTION.0])?;

    let (remotes, protection) = tokio::join!(
        readiness::remotes_as_last_seen(services),
        pair::status::metrics(services)
    );
    let (leaders, followers, rules, retained, ready, pushes, archive, general, retired) = tokio::join!(
        stats::leader_stats(services, context),
        stats::follower_stats(services, context),
        stats::rule_stats(services, context),
        followers::all(services, context),
        readiness::of_cluster_as_last_heard(services, context),
        push::overview(services, context),
        crate::monitor::archive_metrics::render(services, context),
        crate::monitor::cluster_metrics::render(services, context),
        recovery::metrics::render(services, context)
    );

    let mut text = MetricsText(general? + &archive + &protection);
    text.followers(&followers);
    text.reachable(&followers, &remotes, |alias| {
        services.source(alias).keeps_connection()
    });
    text.leaders(&leaders);
    text.retention(&retained);
    text.synchronous(&retained);
    text.rules(&rules);
    text.pushes(&pushes);

    let ages = tandem_failover::group::point_ages(services, context).await;
    let ages: Vec<_> = ages
        .iter()
        .map(|(group, age)| (labels(&[("group", group)]), age.as_secs_f64().to_string()))
        .collect();
    text.series(
        "moment_age_seconds",
        "gauge",
        "How long ago the leader was at the common checkpoint of a group.",
        ages,
    );
    text.leads(services).await;

    let count = tandem_failover::observe::promotions::with_two_leaders(
        services,
        &Context::background(ACTION),
    )
    .len()
    .to_string();
    text.series(
        "two_leaders",
        "gauge",
        "Groups and indices that take writes both here and in another cluster.",
        [(String::new(), count)],
    );
    text.readiness(&ready);

    text.0
        .push_str(&crate::certificates::metrics(&app, &call).await);
    text.0.push_str(&retired);
    Ok(Response::text(text.0))
}

/// The replication metrics, as they are rendered.
#[derive(Default)]
struct MetricsText(String);

impl MetricsText {
    /// Writes one metric, with a sample for each label set.
    fn series(
        &mut self,
        name: &str,
        kind: &str,
        help: &str,
        values: impl IntoIterator<Item = (String, String)>,
    ) {
        write_series(
            &mut self.0,
            &format!("tandem_replication_{name}"),
            kind,
            help,
            values,
        );
    }

    /// Writes the metrics of the groups with failover.
    async fn leads(&mut self, services: &CcrServices) {
        const SERIES: [(&str, &str); 4] = [
            (
                "lead",
                "Whether this node holds the leader lease of a group with failover.",
            ),
            (
                "lead_epoch",
                "The epoch of the leader lease; it increases with each election.",
            ),
            (
                "lead_heirs",
                "The clusters that have every acknowledged write of the group.",
            ),
            (
                "lead_ready",
                "Whether all indices of the group in this cluster could take writes, now or after a promotion.",
            ),
        ];

        let state = services.cluster.state();
        let mut groups = Vec::new();
        let context = Context::background(ACTION);
        let statuses = tandem_common::join_all(
            state
                .groups
                .keys()
                .map(|name| election::status(services, &context, name)),
        )
        .await;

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
            self.series(
                name,
                "gauge",
                help,
                groups
                    .iter()
                    .map(|(labels, values)| (labels.clone(), values[position].to_string())),
            );
        }
    }

    /// Writes the readiness for each leader, under an empty `group`, and for each of its groups.
    fn readiness(&mut self, leaders: &[LeaderReadiness]) {
        let words: BTreeSet<&str> = ProblemKind::ALL
            .iter()
            .filter_map(|kind| kind.traits().readiness_word)
            .collect();

        let mut ready = Vec::new();
        let mut problems = Vec::new();
        for leader in leaders {
            let groups = leader.groups.iter().map(|group| {
                (
                    group.name.as_str(),
                    &group.findings,
                    group.findings.is_ready(),
                )
            });
            for (group, findings, is_ready) in
                std::iter::once(("", &leader.findings, leader.is_ready())).chain(groups)
            {
                let alias = findings.leader_alias.as_str();
                ready.push((
                    labels(&[("leader_alias", alias), ("group", group)]),
                    u8::from(is_ready).to_string(),
                ));
                problems.extend(words.iter().map(|kind| {
                    let count = findings
                        .problems
                        .iter()
                        .filter(|problem| problem.kind.readiness_word() == *kind)
                        .count();
                    (
                        labels(&[("leader_alias", alias), ("group", group), ("kind", kind)]),
                        count.to_string(),
                    )
                }));
            }
        }

        self.series(
            "ready",
            "gauge",
            "Whether nothing would be missing if the leader were lost now.",
            ready,
        );
        self.series(
            "readiness_problems",
            "gauge",
            "The reasons why something would be missing, by kind.",
            problems,
        );
    }
}
