//! The status for the metrics. A scrape calls no other cluster: it reads what a task has polled,
//! which runs while the node is scraped.

use crate::observe::readiness;
use std::time::Duration;
use tandem_api::protection::ProtectionStatus;
use tandem_common::Result;
use tandem_common::env::clock::{self, Instant};
use tandem_following::CcrServices;
use tandem_protection::observations::{Observed, not_asked};
use tandem_protection::pair::{Reader, Reports};
use tokio::sync::watch;

/// How long the first scrape waits for the first poll.
const FIRST_POLL_WAIT: Duration = Duration::from_secs(2);

/// The last reports, and when they were asked for.
#[derive(Default)]
struct LastPoll(watch::Sender<Option<(Instant, Result<Reports>)>>);

/// Starts that task, and the one that counts the lost writes for the status.
pub(crate) fn start(services: &CcrServices) {
    crate::recovery::lost_writes::start(services);

    let services = services.clone();
    services.tasks.clone().spawn("pair-status", async move {
        loop {
            readiness::until_scraped(&services, || {
                drop(services.memory::<LastPoll>().0.send_replace(None))
            })
            .await;
            let asked = clock::now();
            let reports = super::collect(&services, super::ReportPurpose::Metrics).await;
            services
                .memory::<LastPoll>()
                .0
                .send_replace(Some((asked, reports)));
            let indices = services.cluster.state().indices.len();
            clock::sleep(readiness::poll_interval(indices)).await;
        }
    });
}

/// Returns the status from the last poll; `None` if this cluster is in no pair.
#[tandem_common::boxed]
pub async fn last_polled(services: &CcrServices) -> Option<ProtectionStatus> {
    services.cluster.state().standby_group()?;
    let mut polls = services.memory::<LastPoll>().0.subscribe();
    clock::timeout(FIRST_POLL_WAIT, async {
        polls.wait_for(Option::is_some).await.is_ok()
    })
    .await;
    let last = polls.borrow().clone();
    let (asked, outcome) = last.unwrap_or_else(|| (clock::now(), not_asked()));
    super::combine(
        services,
        &Observed {
            outcome,
            age: clock::now().saturating_duration_since(asked),
        },
        Reader::Administrator,
    )
}
