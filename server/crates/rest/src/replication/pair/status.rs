//! The status of a protected pair, as a response and as metrics.

use crate::framework::routes::Route;
use crate::framework::typed::Json;
use crate::monitor::prometheus::{labels, write_series};
use crate::{App, Call};
use http::Method;
use std::collections::BTreeSet;
use tandem_api::protection::{LossExtent, ProtectionState, ProtectionStatus};
use tandem_common::Result;
use tandem_failover::observe::pair_status;
use tandem_following::CcrServices;

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![Route::typed(
        &[Method::GET],
        "/_plugins/_replication/_protection/_status",
        crate::replication::group::lead::MONITOR,
        &[],
        status,
    )]
}

async fn status(app: App, call: Call) -> Result<Json<ProtectionStatus>> {
    Json::ok(&pair_status::get(&app.services, &call.context).await)
}

/// Renders the metrics. They have no samples in a cluster that is in no pair.
pub(crate) async fn metrics(services: &CcrServices) -> String {
    let status = pair_status::last_polled(services).await;
    let mut text = String::new();

    let states = status.iter().flat_map(|status| {
        ProtectionState::ALL.iter().map(|state| {
            (
                labels(&[("state", state.as_str())]),
                u8::from(*state == status.state).to_string(),
            )
        })
    });
    write_series(
        &mut text,
        "tandem_protection_state",
        "gauge",
        "1 for the state that the pair is in.",
        states,
    );

    let kinds: BTreeSet<&str> = status
        .iter()
        .flat_map(|status| &status.problems)
        .map(|problem| problem.kind.as_str())
        .collect();
    let problems = kinds
        .into_iter()
        .map(|kind| (labels(&[("kind", kind)]), "1".to_owned()));
    write_series(
        &mut text,
        "tandem_protection_problem",
        "gauge",
        "1 for each kind of problem that the pair has.",
        problems,
    );

    let seconds = status.iter().map(|status| match status.data_loss.extent {
        LossExtent::None | LossExtent::Bounded => (
            String::new(),
            status.data_loss.seconds.unwrap_or(0.0).to_string(),
        ),
        LossExtent::Unknown | LossExtent::All => (String::new(), "+Inf".to_owned()),
    });
    write_series(
        &mut text,
        "tandem_protection_data_loss_seconds",
        "gauge",
        "The seconds of writes that would be lost with the leader.",
        seconds,
    );

    text
}
