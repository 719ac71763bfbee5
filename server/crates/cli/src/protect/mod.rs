//! `tandem protect`: gives a cluster a standby, an archive or both. It ends well only when the standby is ready to take over, and the
//! archive can restore the whole cluster.

mod authorities;
mod clusters;
mod shares;

pub(crate) use clusters::Cluster;
pub(crate) use shares::{Shares, introductions};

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
use tandem_common::{Error, ErrorKind, Result};

const CHOICES: [&str; 2] = ["stop", "continue"];
const QUESTION: &str = "\
If the standby is away, do writes stop or go on?
  stop      The leader acknowledges only what the standby has.
  continue  The leader goes on alone. If it is lost before the standby is back, so are those writes.
stop or continue? ";

#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("protection").args(["standby", "archive"]).required(true).multiple(true))]
pub struct Arguments {
    /// A repository of the leader for an archive, which restores the cluster to any second
    #[arg(long, value_name = "REPOSITORY", value_parser = words::parse_name)]
    archive: Option<String>,
    /// The key of the archive; made if the file is missing. Default: the cluster's present key, or tandem-archive.key
    #[arg(long, value_name = "FILE", requires = "archive")]
    key_file: Option<PathBuf>,
    /// What happens to writes while the standby is away; asked for, unless the clusters are protected already
    #[arg(long, value_name = "CHOICE", value_parser = CHOICES, requires = "standby")]
    without_standby: Option<String>,
    /// The file that gets the certificate authorities of leader and standby, for clients; it keeps what it has
    #[arg(long, default_value = "tandem-ca.pem", value_name = "FILE")]
    ca_out: PathBuf,
    /// How long to wait until the standby is ready, and as long for the archive; copying goes on after that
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
    if let [alone] = clusters.as_slice()
        && let Some(starting) = Box::pin(arguments.prepare_archive(&alone.api)).await?
    {
        return Box::pin(starting.run(&arguments.consent, Some(arguments.timeout), output)).await;
    }
    let found = progress::during("asking the clusters", Box::pin(introductions(&clusters))).await?;
    let is_decided = found.iter().take(2).any(|cluster| cluster["without_standby"].is_string());
    let choice = match &arguments.without_standby {
        None if !is_decided && std::io::stdin().is_terminal() => Some(ask()?),
        given => given.as_deref(),
    };
    let shares = progress::during("checking the clusters", Box::pin(Shares::plan(&clusters, found, choice))).await?;
    let obstacles = shares.lines("obstacles");
    if !obstacles.is_empty() && !arguments.consent.dry_run {
        return Err(Error::illegal_argument(format!("nothing was changed\n  {}", obstacles.join("\n  "))));
    }
    let mut plan = Plan { steps: shares.lines("steps"), warnings: shares.lines("warnings"), ..Plan::default() };
    let starting = match shares.of("leader") {
        Ok(leader) => Box::pin(arguments.prepare_archive(&leader.api)).await?,
        Err(_) => None,
    };
    if let Some(Plan { steps, warnings, .. }) = starting.as_ref().map(Starting::plan) {
        plan.steps.extend(steps);
        plan.warnings.extend(warnings);
    }
    if plan.steps.is_empty() {
        plan.subject.line("No step is left to do.");
    }
    plan.name_missing(&obstacles);
    // Where nothing is lost, the one question is all that is asked.
    if (arguments.consent.dry_run || !plan.warnings.is_empty()) && !arguments.consent.is_given(&plan, output)? {
        return Ok(trouble_if(!obstacles.is_empty()));
    }
    let (leader, standby) = (shares.of("leader")?, shares.of("standby")?);
    let has_file = authorities::write(&arguments.ca_out, [leader, standby])?;
    let done = |steps: &[&str]| {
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
        problems = Box::pin(left_undone(&clusters, choice)).await?;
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
    } else if problems.is_empty() && leader.api.get(archive::API).await.is_ok_and(|status| status["state"] == "off") {
        archived
            .line("A standby shares its leader's mistakes. With --archive REPOSITORY, any second of the last week can be restored too.");
    }
    let outcome = Outcome {
        protected: problems.is_empty(),
        leader: leader.name(),
        standby: standby.name(),
        witness: shares.of("witness").ok().map(|witness| witness.name()),
        steps: &plan.steps,
        problems,
        ca_file: has_file.then(|| arguments.ca_out.display().to_string()),
        archive: status,
    };
    let is_secured = standby.api.url().starts_with("https://");
    let mut page = outcome.page();
    if is_secured && outcome.protected {
        page.line("Users are the leader's in both clusters, but admin keeps its own password in each. Give applications their own users.");
    }
    page.append(&archived);
    output.print(&serde_json::to_value(&outcome).unwrap_or(Value::Null), &page);
    Ok(failure_if(!outcome.protected))
}

impl Arguments {
    async fn prepare_archive(&self, leader: &Api) -> Result<Option<Starting>> {
        let Some(repository) = &self.archive else { return Ok(None) };
        let prepared = Starting::prepare(leader, StartRequest::of(repository), self.key_file.as_deref()).await;
        prepared.map(Some).map_err(|error| archive::with_way_out(leader, error))
    }
}

fn ask() -> Result<&'static str> {
    let _ = write!(std::io::stderr(), "{QUESTION}");
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    let choice = CHOICES.into_iter().find(|choice| answer.trim().eq_ignore_ascii_case(choice));
    choice.ok_or_else(|| ErrorKind::NotConfirmed.because("nothing was changed: the answer is stop or continue"))
}

/// Plans again. Readiness does not try everything that the way back needs, such as the leader's connection to a standby without a witness.
async fn left_undone(clusters: &[Cluster], choice: Option<&str>) -> Result<Vec<String>> {
    let shares = Shares::plan(clusters, introductions(clusters).await?, choice).await?;
    let steps = shares.lines("steps").into_iter().map(|step| format!("This has had no effect: {step}"));
    Ok(shares.lines("obstacles").into_iter().chain(steps).collect())
}

impl Outcome<'_> {
    fn page(&self) -> Page {
        let (Self { leader, standby, .. }, mut page) = (self, Page::default());
        if !self.protected {
            page.toned(Tone::Bad, &format!("{leader} is not protected yet."));
            self.problems.iter().for_each(|problem| page.line(&format!("  {problem}")));
            page.line("Replication goes on. The same command waits again.");
            return page;
        }
        page.toned(Tone::Good, &format!("Protected: {leader} leads, and {standby} is its standby."));
        page.line(&match self.witness {
            Some(witness) => format!("If {leader} is lost, {standby} takes over by itself, with the vote of {witness}."),
            None => format!("If {leader} is lost, promote {standby}. With --witness it would take over by itself."),
        });
        let trust = self.ca_file.as_ref().map(|file| format!(", and {file} as their certificate authorities")).unwrap_or_default();
        page.line(&format!("Give clients the addresses of both clusters{trust}."));
        page
    }
}
