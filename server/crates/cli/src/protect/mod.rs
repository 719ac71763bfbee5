//! `tandem protect`: gives a cluster a standby, an archive or both. It ends well only when the
//! standby is ready to take over, and the archive can restore the whole cluster.

mod authorities;
mod clusters;
mod repository;
mod shares;

pub(crate) use clusters::Cluster;
pub(crate) use repository::ArchiveRepository;
pub(crate) use shares::{Choices, Shares, introductions};

use crate::api::Api;
use crate::archive::{self, StartRequest, Starting};
use crate::output::{Output, Page, Tone, failure_if, trouble_if};
use crate::plan::{Consent, Plan};
use crate::{progress, words};
use serde::Serialize;
use serde_json::Value;
use std::io::{IsTerminal as _, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::pair_setup::PairRole;
use tandem_common::{Error, ErrorKind, Result};

const CHOICES: [&str; 2] = ["stop", "continue"];
const QUESTION: &str = "\
If the standby is away, do writes stop or go on?
  stop      The leader acknowledges only what the standby has.
  continue  Replication falls back to asynchronous. If the leader is lost meanwhile, so are those writes.
stop or continue? ";

#[derive(Debug, clap::Args)]
pub struct Arguments {
    /// Also start an archive, which restores the cluster to any second: in a repository of the
    /// leader, in ./FOLDER or /FOLDER within path.repo, or at s3://BUCKET/PATH, gs://BUCKET/PATH or
    /// azure://CONTAINER/PATH
    #[arg(long, value_name = "REPOSITORY", value_parser = words::parse_name)]
    archive: Option<String>,
    /// The key of the archive; made if the file is missing. Default: the cluster's present key, or
    /// tandem-archive.key
    #[arg(long, value_name = "FILE", requires = "archive")]
    key_file: Option<PathBuf>,
    /// Encrypt the documents in the archive with that key. A lost key is then a lost archive
    #[arg(long, requires = "archive")]
    encrypt: bool,
    /// What happens to writes while the standby is away; asked for, unless the clusters are
    /// protected already
    #[arg(long, value_name = "CHOICE", value_parser = CHOICES, requires = "standby")]
    without_standby: Option<String>,
    /// Replicate asynchronously, for distant regions: writes do not wait for the standby, and a
    /// failover loses the latest
    #[arg(
        long = "async",
        requires = "standby",
        conflicts_with = "without_standby"
    )]
    asynchronous: bool,
    /// Let the standby give up more or newer data than the leader has; --yes does not imply it
    #[arg(long, requires = "standby")]
    accept_data_loss: bool,
    /// The file that gets the certificate authorities of leader and standby, for clients; it keeps
    /// what it has
    #[arg(long, default_value = "tandem-ca.pem", value_name = "FILE")]
    ca_out: PathBuf,
    /// How long to wait until the standby is ready, and as long for the archive; copying goes on
    /// after that
    #[arg(long, default_value = "10m", value_name = "TIME", value_parser = words::parse_time)]
    timeout: Duration,
    #[command(flatten)]
    consent: Consent,
    #[command(flatten)]
    clusters: clusters::Clusters,
}

/// The result of the command.
#[derive(Serialize)]
struct Outcome<'a> {
    protected: bool,
    leader: &'a str,
    standby: &'a str,
    witness: Option<&'a str>,
    steps: &'a [String],
    /// Why the clusters are not protected.
    problems: Vec<String>,
    ca_file: Option<String>,
    /// The status of the archive, if one was asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    archive: Option<Value>,
}

/// Runs the command.
pub(crate) async fn run(arguments: &Arguments, output: Output) -> Result<ExitCode> {
    let clusters = arguments.clusters.resolve()?;
    let pair = if clusters.len() > 1 {
        Some(Box::pin(plan_pair(arguments, &clusters)).await?)
    } else {
        None
    };
    let leader = pair
        .as_ref()
        .and_then(|(shares, _)| shares.with_role(PairRole::Leader).ok())
        .map_or(&clusters[0].api, |leader| &leader.api)
        .clone();
    let repository = match &arguments.archive {
        Some(argument) => Some(ArchiveRepository::find(&leader, argument).await?),
        None => None,
    };
    let protecting = async {
        let (plan, starting) =
            Box::pin(arguments.prepare_archive(&leader, repository.as_ref())).await?;
        match (pair, starting) {
            (Some(pair), starting) => {
                Box::pin(set_up_pair(
                    arguments, &clusters, pair, plan, starting, output,
                ))
                .await
            }
            (None, Some(starting)) => {
                Box::pin(starting.run(&arguments.consent, Some(arguments.timeout), output)).await
            }
            (None, None) => arguments
                .consent
                .is_given(&plan, output)
                .map(|_| ExitCode::SUCCESS),
        }
    };
    let outcome = protecting.await;
    if outcome.is_err()
        && !arguments.consent.dry_run
        && let Some(repository) = repository
    {
        repository.release().await;
    }
    outcome
}

/// Asks the clusters what is left to do. Fails if something has to be put right first, except in a
/// dry run.
async fn plan_pair(arguments: &Arguments, clusters: &[Cluster]) -> Result<(Shares, Choices)> {
    let found = progress::during("asking the clusters", Box::pin(introductions(clusters))).await?;
    let is_paired = found
        .iter()
        .take(2)
        .any(|cluster| cluster.without_standby.is_some() || cluster.asynchronous == Some(true));
    let mut choices = Choices {
        without_standby: arguments.without_standby.clone(),
        asynchronous: arguments.asynchronous,
    };
    if choices.without_standby.is_none()
        && !choices.asynchronous
        && !is_paired
        && std::io::stdin().is_terminal()
    {
        choices.without_standby = Some(ask()?.to_owned());
    }
    let shares = progress::during(
        "checking the clusters",
        Box::pin(Shares::plan(clusters, found, &choices)),
    )
    .await?;
    let obstacles = shares.lines(|plan| &plan.obstacles);
    if !obstacles.is_empty() && !arguments.consent.dry_run {
        return Err(Error::illegal_argument(format!(
            "nothing was changed\n  {}",
            obstacles.join("\n  ")
        )));
    }
    Ok((shares, choices))
}

async fn set_up_pair(
    arguments: &Arguments,
    clusters: &[Cluster],
    (mut shares, choices): (Shares, Choices),
    archive_plan: Plan,
    starting: Option<Starting>,
    output: Output,
) -> Result<ExitCode> {
    let mut obstacles = shares.lines(|plan| &plan.obstacles);
    let mut plan = Plan {
        steps: shares.lines(|plan| &plan.steps),
        warnings: shares.lines(|plan| &plan.warnings),
        ..Plan::default()
    };
    plan.steps.extend(archive_plan.steps);
    plan.warnings.extend(archive_plan.warnings);
    let large_loss = shares
        .with_role(PairRole::Standby)
        .ok()
        .and_then(|standby| standby.plan.needs_acceptance.clone());
    plan.warnings.extend(large_loss.clone());
    if large_loss.is_some() && arguments.consent.dry_run && !arguments.accept_data_loss {
        obstacles.push("The standby has more or newer data than the leader. If that is meant, add --accept-data-loss.".to_owned());
    }
    if let (Ok(leader), Ok(standby)) = (
        shares.with_role(PairRole::Leader),
        shares.with_role(PairRole::Standby),
    ) {
        plan.subject.line(&format!(
            "Leader: {0}. Standby: {1}, which becomes a copy of {0}.",
            leader.name(),
            standby.name()
        ));
    }
    if plan.steps.is_empty() {
        plan.subject.line("No step is left to do.");
    }
    plan.name_missing(&obstacles);
    // Where nothing is lost, the one question is all that is asked.
    if (arguments.consent.dry_run || !plan.warnings.is_empty())
        && !arguments.consent.is_given(&plan, output)?
    {
        return Ok(trouble_if(!obstacles.is_empty()));
    }
    if let Some(reason) = large_loss {
        arguments.accept_large_loss(shares.with_role(PairRole::Standby)?.name(), &reason)?;
        shares.accepts_data_loss = true;
    }
    let leader = shares.with_role(PairRole::Leader)?;
    let standby = shares.with_role(PairRole::Standby)?;
    let has_file = authorities::write(&arguments.ca_out, [leader, standby])?;
    let done = |steps: &[String]| {
        let mut page = Page::default();
        steps.iter().for_each(|step| page.line(step));
        output.tell(&page);
    };
    if let Some(starting) = &starting {
        Box::pin(starting.begin()).await?;
    }
    Box::pin(shares.apply(done)).await?;
    let mut problems = Box::pin(shares.wait(arguments.timeout)).await?;
    if problems.is_empty() {
        problems = Box::pin(left_undone(clusters, &choices)).await?;
    }
    let mut archived = Page::default();
    let mut status = None;
    if let Some(starting) = &starting {
        let reached = Box::pin(starting.wait(arguments.timeout)).await?;
        problems.extend(archive::reasons(&reached));
        if problems.is_empty() {
            // Only now has the standby a timeline to look for.
            problems = Box::pin(shares.wait(arguments.timeout)).await?;
        }
        if problems.is_empty() {
            starting.add_outcome(&reached, &mut archived);
        }
        status = Some(crate::output::to_json(&reached));
    } else if problems.is_empty()
        && leader
            .api
            .get(archive::API)
            .await
            .is_ok_and(|status| status["state"] == "off")
    {
        archived
            .line("A standby shares its leader's mistakes. With --archive REPOSITORY, any second of the last week can be restored too.");
    }
    let (leader, standby) = shares.leader_and_standby().await?;
    let outcome = Outcome {
        protected: problems.is_empty(),
        leader: leader.name(),
        standby: standby.name(),
        witness: shares
            .with_role(PairRole::Witness)
            .ok()
            .map(|witness| witness.name()),
        steps: &plan.steps,
        problems,
        ca_file: has_file.then(|| arguments.ca_out.display().to_string()),
        archive: status,
    };
    let is_secured = standby.api.url().starts_with("https://");
    let mut page = outcome.page();
    if let Some(until) = standby.maintenance_until().await {
        page.toned(
            Tone::Warning,
            &format!(
                "But automatic failover is suspended until {until}: {}",
                leader.api.command("dr maintenance off")
            ),
        );
    }
    if is_secured && outcome.protected {
        page.line("Users are the leader's in both clusters, but admin keeps its own password in each. Give applications their own users.");
    }
    page.append(&archived);
    output.print(
        &serde_json::to_value(&outcome).unwrap_or(Value::Null),
        &page,
    );
    Ok(failure_if(!outcome.protected))
}

impl Arguments {
    /// Returns the plan of the archive, and its start. A dry run registers no repository, so it
    /// cannot try a start in a new one.
    async fn prepare_archive(
        &self,
        leader: &Api,
        repository: Option<&ArchiveRepository>,
    ) -> Result<(Plan, Option<Starting>)> {
        let Some((repository, location)) = repository.zip(self.archive.as_ref()) else {
            return Ok((Plan::default(), None));
        };
        let name = &repository.name;
        if repository.is_new() && self.consent.dry_run {
            let steps = vec![format!(
                "Register {location} as the repository {name}, and archive the cluster there."
            )];
            return Ok((
                Plan {
                    steps,
                    warnings: vec![format!("A dry run does not try to write to {location}.")],
                    ..Plan::default()
                },
                None,
            ));
        }
        repository.register().await?;
        let request = if self.encrypt {
            StartRequest::encrypted(name)
        } else {
            StartRequest::of(name)
        };
        let prepared = Starting::prepare(leader, request, self.key_file.as_deref()).await;
        let starting = prepared.map_err(|error| archive::with_way_out(leader, error))?;
        Ok((starting.plan(), Some(starting)))
    }

    /// Gets the separate confirmation for retiring more data than the leader has. `--yes` does not
    /// give it.
    fn accept_large_loss(&self, standby: &str, reason: &str) -> Result<()> {
        if self.accept_data_loss {
            return Ok(());
        }
        if std::io::stdin().is_terminal() && !self.consent.yes {
            crate::complain(&format!("to retire the data of {standby}, type its name"));
            let mut answer = String::new();
            std::io::stdin().read_line(&mut answer)?;
            if answer.trim() == standby {
                return Ok(());
            }
        }
        Err(ErrorKind::NotConfirmed.because(format!(
            "nothing was changed: {reason} If they are not, add --accept-data-loss"
        )))
    }
}

fn ask() -> Result<&'static str> {
    let _ = write!(std::io::stderr(), "{QUESTION}");
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    let choice = CHOICES
        .into_iter()
        .find(|choice| answer.trim().eq_ignore_ascii_case(choice));
    choice.ok_or_else(|| {
        ErrorKind::NotConfirmed.because("nothing was changed: the answer is stop or continue")
    })
}

/// Plans again. Readiness does not try everything that a failback needs, such as the leader's
/// connection to a standby without a witness.
async fn left_undone(clusters: &[Cluster], choices: &Choices) -> Result<Vec<String>> {
    let shares = Shares::plan(clusters, introductions(clusters).await?, choices).await?;
    let steps = shares
        .lines(|plan| &plan.steps)
        .into_iter()
        .map(|step| format!("This has had no effect: {step}"));
    Ok(shares
        .lines(|plan| &plan.obstacles)
        .into_iter()
        .chain(steps)
        .collect())
}

impl Outcome<'_> {
    fn page(&self) -> Page {
        let Self {
            leader, standby, ..
        } = self;
        let mut page = Page::default();
        if !self.protected {
            page.toned(Tone::Bad, &format!("{leader} is not protected yet."));
            self.problems
                .iter()
                .for_each(|problem| page.line(&format!("  {problem}")));
            page.line("Replication goes on. The same command waits again.");
            return page;
        }
        page.toned(
            Tone::Good,
            &format!("Protected: {leader} leads, and {standby} is its standby."),
        );
        page.line(&match self.witness {
            Some(witness) => format!("If {leader} is lost, {standby} takes over by itself, with the vote of {witness}."),
            None => format!("If {leader} is lost, run `tandem dr failover`. With --witness, {standby} would take over by itself."),
        });
        let trust = self
            .ca_file
            .as_ref()
            .map(|file| format!(", and {file} as their certificate authorities"))
            .unwrap_or_default();
        page.line(&format!(
            "Give clients the addresses of both clusters{trust}."
        ));
        page.line("Tested options for the Python, JavaScript, Java and Go clients are in the manual: docs/guide/clients.md");
        page
    }
}
