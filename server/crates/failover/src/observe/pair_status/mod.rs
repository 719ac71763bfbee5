//! Collects the reports of both clusters of a pair, for its status.

pub(crate) mod events;
mod polled;

pub use polled::last_polled;
pub(crate) use polled::start;
pub use tandem_protection::site::ArchiveReport;

use super::silence;
use crate::observe::readiness;
use crate::peers::{self, calls, calls::GetSiteReport};
use futures::future::BoxFuture;
use std::collections::BTreeSet;
use std::sync::OnceLock;
use std::time::Duration;
use tandem_api::protection::{ProtectionState, ProtectionStatus};
use tandem_common::env::clock;
use tandem_common::{Action, Context, Error, Result};
use tandem_following::CcrServices;
use tandem_protection::observations::Observed;
use tandem_protection::pair::{self, PeerAnswer, Reader, Reports};
use tandem_protection::site::{self, ReportPurpose, SiteReport};
use tandem_security::access;
use tandem_state::groups::{Group, Peer};

const ACTION: Action = Action("internal:replication/protection/status");
/// How long the other cluster may take to say who it is.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// How long it may take to report. A standby calls its leader back, and may wait for its preflight
/// checks.
const REPORT_TIMEOUT: Duration = Duration::from_secs(9);
/// After this long, a node with a faulty disk names that instead of reporting.
const FAULTY_REPORT_TIMEOUT: Duration = Duration::from_secs(8);
/// For how long the clusters are asked again about a problem that may be transient.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(4);
/// The first pause before that, and by how much each is longer than the last.
const SETTLE_PAUSE: Duration = Duration::from_millis(100);
const LOST_WRITES_TIMEOUT: Duration = Duration::from_secs(1);
/// No later report is waited for beyond this. `tandem status` and the doctor wait for 15 s.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(12);

/// Asks for the verdict of the archive. Its crate builds on this one, so it hands the function in.
pub type ArchiveReporter = fn(CcrServices) -> BoxFuture<'static, ArchiveReport>;

#[derive(Default)]
struct RegisteredReporter(OnceLock<ArchiveReporter>);

/// Makes the archive a part of the status.
pub fn set_archive_reporter(services: &CcrServices, reporter: ArchiveReporter) {
    services
        .memory::<RegisteredReporter>()
        .0
        .get_or_init(|| reporter);
}

async fn archive_report(services: &CcrServices) -> ArchiveReport {
    let Some(reporter) = services.memory::<RegisteredReporter>().0.get().copied() else {
        return ArchiveReport::default();
    };
    reporter(services.clone()).await
}

/// Asks both clusters, and returns the status of the pair.
#[tandem_common::boxed]
pub async fn get(services: &CcrServices, context: &Context) -> ProtectionStatus {
    let reports = Observed::just_now(collect(services, ReportPurpose::Request).await);
    let reader = if access::is_unlimited(&services.access, context) {
        Reader::Administrator
    } else {
        Reader::Limited
    };
    match combine(services, &reports, reader) {
        Some(status) => status,
        None => pair::without_pair(
            &services.cluster.state(),
            archive_report(services).await,
            &silent_leaders(services).await,
            reader,
        ),
    }
}

/// Returns the connections through which this cluster follows indices, and that do not answer.
#[tandem_common::boxed]
async fn silent_leaders(services: &CcrServices) -> Vec<String> {
    let state = services.cluster.state();
    let aliases: BTreeSet<&String> = state
        .replications
        .values()
        .map(|entry| &entry.leader_alias)
        .collect();
    let mut asked = Vec::new();
    for remote in aliases
        .into_iter()
        .filter_map(|alias| services.remotes.get(&state, alias).ok())
    {
        asked.push(async move {
            let answer = peers::identify(services, &remote, CONNECT_TIMEOUT).await;
            answer.is_err().then(|| remote.alias().to_owned())
        });
    }
    tandem_common::join_all(asked)
        .await
        .into_iter()
        .flatten()
        .collect()
}

fn combine(
    services: &CcrServices,
    reports: &Observed<Reports>,
    reader: Reader,
) -> Option<ProtectionStatus> {
    let state = services.cluster.state();
    Some(pair::combine(
        &state,
        state.standby_group()?,
        reports,
        reader,
        clock::wall_millis(),
    ))
}

/// The two reports are not of one instant, so both clusters can seem to lead around a switchover,
/// and every rollover looks like a fault for a moment. Such a verdict stands only if later reports
/// repeat it. A good one always rests on the last reports alone.
async fn collect(services: &CcrServices, purpose: ReportPurpose) -> Result<Reports> {
    let deadline = clock::now() + TOTAL_TIMEOUT;
    let mut reports = Observed::just_now(collect_once(services, purpose).await);
    let settled_at = clock::now() + SETTLE_TIMEOUT;
    let mut pause = SETTLE_PAUSE;
    let mut was_split = false;
    loop {
        let both_report = reports
            .outcome
            .as_ref()
            .is_ok_and(|reports| matches!(reports.peer, PeerAnswer::Report(_)));
        let Some(status) = combine(services, &reports, Reader::Administrator) else {
            return reports.outcome;
        };
        let is_split = status.state == ProtectionState::SplitBrain;
        let asks_again = if is_split {
            !was_split
        } else {
            pair::may_be_transient(&status) && clock::now() + pause < settled_at
        };
        if !both_report || !asks_again {
            return reports.outcome;
        }

        was_split |= is_split;
        clock::sleep(pause).await;
        pause += SETTLE_PAUSE;
        match clock::timeout(
            deadline.saturating_duration_since(clock::now()),
            collect_once(services, purpose),
        )
        .await
        {
            Some(later) => reports = Observed::just_now(later),
            None => return reports.outcome,
        }
    }
}

#[tandem_common::boxed]
async fn collect_once(services: &CcrServices, purpose: ReportPurpose) -> Result<Reports> {
    let Some(group) = services.cluster.state().standby_group().cloned() else {
        return tandem_protection::observations::not_asked();
    };
    let (own, peer) = tokio::join!(
        own_report(services, &group, purpose),
        ask_peer(services, &group, purpose)
    );
    let own = own?;
    if matches!(peer, PeerAnswer::Unreachable(_)) {
        return Ok(Reports { own, peer });
    }

    // The other cluster may have returned since the last poll, and then no advice may give it up.
    silence::end(services, &group.peer);
    let own = if own.may_give_up_peer {
        own_report(services, &group, purpose).await?
    } else {
        own
    };
    Ok(Reports { own, peer })
}

#[tandem_common::boxed]
async fn own_report(
    services: &CcrServices,
    group: &Group,
    purpose: ReportPurpose,
) -> Result<SiteReport> {
    let context = Context::background(ACTION);
    let (archive, nodes, lost_writes) = tokio::join!(
        archive_report(services),
        crate::group::node_condition::of_cluster(services),
        pending_lost_writes(services, &context, purpose)
    );
    let seen = match purpose {
        ReportPurpose::Request => readiness::observe_now(services, &context, group).await,
        ReportPurpose::Metrics => readiness::observe_for_poll(services, &context, group).await,
    };

    let state = services.cluster.state();
    let mut report = site::report(&state, state.group(&group.name)?, &seen, archive);
    report.add_faulty_disks(&state, group, services.cluster.faulty_disks().into_values());
    report.add_full_disks(&state, group, &nodes);
    report.add_lost_writes(&state, group, lost_writes.unwrap_or(0));
    Ok(report)
}

/// Counting reads their files, and only gives a note. So the metrics skip it, and a request does
/// not wait long.
async fn pending_lost_writes(
    services: &CcrServices,
    context: &Context,
    purpose: ReportPurpose,
) -> Option<u64> {
    if purpose == ReportPurpose::Metrics {
        return None;
    }
    let listing = clock::timeout(
        LOST_WRITES_TIMEOUT,
        crate::recovery::lost_writes::list(services, context),
    )
    .await?;
    Some(
        listing
            .indices
            .values()
            .map(|index| index.counts.pending)
            .sum(),
    )
}

#[tandem_common::boxed]
async fn ask_peer(services: &CcrServices, group: &Group, purpose: ReportPurpose) -> PeerAnswer {
    let remote = match peers::connection_to(services, &group.peer, CONNECT_TIMEOUT).await {
        Ok(remote) => remote,
        Err(error) if error.is_revocation_by(&group.peer.name) => return PeerAnswer::Revoked,
        Err(error) => return PeerAnswer::Unreachable(error.to_string()),
    };
    match peers::identify(services, &remote, CONNECT_TIMEOUT).await {
        Err(error) if error.is_revocation_by(&group.peer.name) => return PeerAnswer::Revoked,
        Err(error) => return PeerAnswer::Unreachable(error.to_string()),
        Ok(reached) if reached.uuid != group.peer.uuid => {
            return PeerAnswer::Unreachable("another cluster answers at its address".into());
        }
        Ok(_) => {}
    }

    let call = calls::call(
        services,
        (remote.alias(), &group.peer),
        GetSiteReport(group.name.clone(), purpose),
        REPORT_TIMEOUT,
    );
    match clock::timeout(REPORT_TIMEOUT, call).await {
        Some(Ok(Some(report))) => PeerAnswer::Report(report),
        Some(Ok(None)) => PeerAnswer::NotPaired,
        Some(Err(error)) => PeerAnswer::NoReport(error.to_string()),
        None => PeerAnswer::NoReport("it does not answer in time".into()),
    }
}

/// Serves the question of `caller`. Only the other cluster of the pair gets a report.
#[tandem_common::boxed]
pub(crate) async fn answer_peer(
    services: &CcrServices,
    caller: &Peer,
    name: &str,
    purpose: ReportPurpose,
) -> Result<Option<Box<SiteReport>>> {
    let state = services.cluster.state();
    let Some(group) = state
        .standby_group()
        .filter(|group| group.name == name && group.peer.uuid == caller.uuid)
    else {
        return Ok(None);
    };
    let report = own_report(services, group, purpose);
    let Some(fault) = services.cluster.disk_fault() else {
        return Ok(Some(Box::new(report.await?)));
    };
    let late = || Error::IllegalState {
        reason: format!(
            "the disk of node [{}] {fault}",
            services.cluster.local_node().name
        ),
    };
    Ok(Some(Box::new(
        clock::timeout(FAULTY_REPORT_TIMEOUT, report)
            .await
            .ok_or_else(late)??,
    )))
}
