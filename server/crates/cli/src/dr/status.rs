//! `tandem dr status`: prints the server's verdict on a pair.

use crate::api::Api;
use crate::output::{Output, Page, Tone, trouble_if};
use crate::words::{counted, quoted};
use crate::{context, progress};
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::problem::{Problem, ProblemKind, RemedyCommand, Severity};
use tandem_api::protection::{
    ArchiveSummary, FailoverOutlook, LossExtent, PairReplication, ProtectionState,
    ProtectionStatus, Site,
};
use tandem_common::{Error, Result};

/// It is longer than the node's own wait for the other cluster.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
/// How many changes of the leader are printed as text. JSON has more.
const EVENTS_MAX: usize = 3;

pub(super) async fn run(api: &Api, output: Output) -> Result<ExitCode> {
    let api = api.within(RESPONSE_TIMEOUT);
    let status = match progress::during("asking the clusters", ProtectionStatus::fetch(&api)).await
    {
        Ok(Some(status)) => status,
        Ok(None) => return Err(super::not_tandem(&api)),
        Err(error @ Error::Named { .. }) => return Err(error),
        // Any other error is one of the connection.
        Err(error) => {
            let reason = format!(
                "{error}\nThe other cluster of the pair gives the status too: name it with --context or --url."
            );
            return Err(Error::named(error.type_name(), error.status(), reason));
        }
    };
    output.print(&status, &page(&status, &api));
    Ok(trouble_if(status.state != ProtectionState::Protected))
}

/// Adds the headline of a pair as a paragraph.
pub(crate) fn add_headline(page: &mut Page, status: &ProtectionStatus) {
    let tone = match status.state {
        // The pair is not protected, but it does what it was built for.
        _ if status.is_recovering() => Tone::Warning,
        ProtectionState::Protected => Tone::Good,
        ProtectionState::Degraded | ProtectionState::Unknown => Tone::Warning,
        ProtectionState::Unprotected | ProtectionState::SplitBrain => Tone::Bad,
    };
    page.gap();
    page.toned(tone, &status.headline);
}

fn page(status: &ProtectionStatus, api: &Api) -> Page {
    let mut page = Page::default();
    add_headline(&mut page, status);
    // A witness has nothing to protect, so the summary would only alarm.
    if let [only] = status.problems.as_slice()
        && only.kind == ProblemKind::NoStandby
        && only.severity == Severity::Note
    {
        page.line(&only.remedy.advice);
        return page;
    }

    page.gap();
    add_summary(&mut page, status);
    if !status.events.is_empty() {
        page.gap();
        page.toned(Tone::Heading, "Leader changes");
    }
    for event in status.events.iter().take(EVENTS_MAX) {
        page.toned(
            if event.lossless {
                Tone::Plain
            } else {
                Tone::Warning
            },
            &format!("  {}", event.description),
        );
    }
    for problem in status
        .problems
        .iter()
        .filter(|problem| problem.caused_by.is_none())
    {
        add_problem(&mut page, problem, status, api);
    }
    page
}

fn add_summary(page: &mut Page, status: &ProtectionStatus) {
    let none = || "none".to_owned();
    let mut row = |label: &str, text: String| page.line(&format!("{label:<13}{text}"));
    row("State", status.state.as_str().replace('_', " "));
    row(
        "Leader",
        describe_site(&status.leader, "takes no writes", status),
    );
    row(
        "Standby",
        status
            .standby
            .as_ref()
            .map_or_else(none, |site| describe_site(site, "is reachable", status)),
    );
    row(
        "Witness",
        status
            .witness
            .as_ref()
            .map_or_else(none, |site| describe_site(site, "is reachable", status)),
    );
    if let Some(replication) = &status.replication {
        row("Replication", describe_replication(replication));
    }
    let mut loss = status.data_loss.description.clone();
    if status.data_loss.extent == LossExtent::Bounded {
        loss = format!("{loss}, if {} were lost now", status.leader.name);
    } else if status.data_loss.extent == LossExtent::Unknown
        && status.leader.takes_writes == Some(true)
    {
        loss = format!("{loss} (this is about losing {} now)", status.leader.name);
    }
    row("Data loss", loss);
    row("Failover", describe_failover(&status.failover));
    row(
        "Archive",
        status.archive.as_ref().map_or_else(none, describe_archive),
    );
}

/// `without_writes` is said of a cluster that answers, and acknowledges no writes itself.
fn describe_site(site: &Site, without_writes: &str, status: &ProtectionStatus) -> String {
    let condition = match (site.reachable, site.takes_writes) {
        (None, _) => "has not answered yet",
        (Some(false), Some(false)) if Some(site) != status.witness.as_ref() => {
            "does not answer, and is fenced: it takes no writes unless an operator forces it"
        }
        (Some(false), _) => "does not answer",
        (Some(true), None) => "is reachable",
        (Some(true), Some(true)) => "takes writes",
        (Some(true), Some(false)) => without_writes,
    };
    let mark = if site.name == status.answered_by && Some(site) != status.witness.as_ref() {
        " (this cluster)"
    } else {
        ""
    };
    format!("{}{mark} {condition}", site.name)
}

fn describe_replication(replication: &PairReplication) -> String {
    let mode = if replication.synchronous {
        "synchronous"
    } else {
        "asynchronous"
    };
    let fallback = replication
        .without_standby
        .as_ref()
        .map(|verb| format!("; writes {verb} without the standby"));
    format!(
        "{mode}, {}{}",
        counted(replication.indices as u64, "index"),
        fallback.unwrap_or_default()
    )
}

fn describe_failover(failover: &FailoverOutlook) -> String {
    let verdict = match failover.would_happen {
        _ if !failover.automatic => return failover.reason.clone(),
        Some(true) => "the standby would take over by itself",
        Some(false) => "the standby would not take over by itself",
        None => "unknown",
    };
    format!("{verdict}: {}", failover.reason)
}

fn describe_archive(archive: &ArchiveSummary) -> String {
    let reach = archive
        .restorable_to
        .as_ref()
        .map(|time| format!("; restorable to {time}"));
    format!(
        "{}, in the repository {}{}",
        archive.state,
        archive.repository,
        reach.unwrap_or_default()
    )
}

fn add_problem(page: &mut Page, problem: &Problem, status: &ProtectionStatus, api: &Api) {
    let tone = match problem.severity {
        Severity::Critical => Tone::Bad,
        Severity::Unknown | Severity::Warning => Tone::Warning,
        Severity::Note => Tone::Heading,
    };
    page.gap();
    page.toned(
        tone,
        &format!(
            "{}  {}",
            problem.severity.as_str().to_uppercase(),
            problem.message
        ),
    );
    // Problems of one kind share their effects, which are printed under the first.
    if status
        .problems
        .iter()
        .find(|first| first.kind == problem.kind)
        == Some(problem)
    {
        for effect in status
            .problems
            .iter()
            .filter(|effect| effect.caused_by.as_ref() == Some(&problem.kind))
        {
            page.line(&format!("  As a result, {}.", effect.message));
        }
    }
    page.line(&format!("  {}", problem.remedy.advice));
    for step in &problem.remedy.commands {
        if let Some(cost) = &step.cost {
            page.toned(Tone::Warning, &format!("  Cost: {cost}"));
        }
        add_command(page, step, status, api);
    }
}

/// Adds a command with the options that reach its cluster.
fn add_command(page: &mut Page, step: &RemedyCommand, status: &ProtectionStatus, api: &Api) {
    let Some(cluster) = step
        .cluster
        .as_ref()
        .filter(|cluster| **cluster != status.answered_by)
    else {
        return page.line(&format!("    {}", api.with_options(&step.command)));
    };
    let site = status
        .standby
        .iter()
        .chain([&status.leader])
        .find(|site| site.name == *cluster);
    match site.and_then(|site| context::find_for_uuid(&site.uuid)) {
        Some(name) => page.line(&format!("    {} --context {}", step.command, quoted(&name))),
        None => {
            page.line(&format!(
                "  Run this at {cluster}, with its address and credentials:"
            ));
            // If it is pasted without the address, it fails instead of reaching the cluster of the
            // current context.
            page.line(&format!("    {} --url <URL>", step.command));
        }
    }
}
