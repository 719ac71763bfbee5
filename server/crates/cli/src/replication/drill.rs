//! `tandem dr drill`: opens and ends the branch of a group, schedules that, and shows the reports.

use super::{API, Group};
use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, trouble_if};
use crate::words::{counted, grouped, millis, parse_name, parse_time, quoted};
use serde_json::Value;
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::problem::ProblemKind;
use tandem_api::protection::PAIR_GROUP;
use tandem_api::replication::{
    BranchActivityJson, DrillJson, DrillState, DrillsJson, WouldHaveLostJson,
};
use tandem_api::text::non_negative;
use tandem_common::Result;
use tandem_common::wording::group_label;

/// How much longer than the timeout of a drill its response may take.
const RESPONSE_MARGIN: Duration = Duration::from_secs(60);

#[derive(Debug, clap::Args)]
pub(crate) struct GroupArgument {
    /// The replication group, unless the drill is of a protected pair
    #[arg(long, value_name = "NAME", value_parser = parse_name)]
    group: Option<String>,
}

impl GroupArgument {
    /// A pair has one group, which its owner need not name.
    fn name(&self) -> &str {
        self.group.as_deref().unwrap_or(PAIR_GROUP)
    }

    /// Returns the words of the command that ends the drill.
    fn end_command(&self) -> String {
        match &self.group {
            Some(group) => format!("dr drill end --group {}", quoted(group)),
            None => "dr drill end".to_owned(),
        }
    }
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Drill {
    /// Starts a DR drill: opens a branch of the indices that this cluster follows
    Start(Terms),
    /// Deletes the branch, and shows the report
    End(GroupArgument),
    /// Lists the drills and the schedules
    List,
    /// Shows one report; exit code 3 if the drill has failed or found a problem
    Report {
        /// The id of the drill
        #[arg(allow_hyphen_values = true, value_parser = parse_name)]
        id: String,
    },
    /// Deletes a report; without reports and schedules, a prefix is free for real indices
    Forget {
        /// The id of the drill
        #[arg(allow_hyphen_values = true, value_parser = parse_name)]
        id: String,
    },
    /// Opens a branch at regular times
    Schedule {
        #[command(flatten)]
        terms: Terms,
        /// When, such as '0 3 * * sun'
        #[arg(long, value_name = "EXPRESSION")]
        cron: String,
        /// The time zone of --cron
        #[arg(long, value_name = "ZONE", default_value = "UTC")]
        timezone: String,
    },
    /// Deletes the schedule
    Unschedule(GroupArgument),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Terms {
    #[command(flatten)]
    group: GroupArgument,
    /// What the names of the branch begin with
    #[arg(long, default_value = "rehearsal-")]
    prefix: String,
    /// How long the branch stays open
    #[arg(long, default_value = "1h", value_name = "TIME", value_parser = parse_time)]
    ttl: Duration,
    /// How long it may take to open
    #[arg(long, default_value = "30s", value_name = "TIME", value_parser = parse_time)]
    open_within: Duration,
    /// A user of the test application, who may then change no templates, pipelines or other
    /// definitions; can be repeated
    #[arg(long = "test-user", value_name = "NAME")]
    test_users: Vec<String>,
}

impl Terms {
    fn body(&self) -> Value {
        let time = |time: Duration| format!("{}ms", time.as_millis());
        let mut body = Value::from_iter([
            ("prefix", self.prefix.clone()),
            ("ttl", time(self.ttl)),
            ("timeout", time(self.open_within)),
        ]);
        // Release 0.13 refuses the key.
        if !self.test_users.is_empty() {
            body["test_users"] = Value::from(self.test_users.clone());
        }
        body
    }
}

impl Drill {
    pub(crate) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let report_path = |id: &str| format!("{API}/_rehearsals/{}", segment(id));
        let schedule_path = |group: &str| Group::path(group, "_rehearsal/_schedule");
        match self {
            Drill::Start(terms) => {
                let patient = api.within(terms.open_within + RESPONSE_MARGIN);
                let path = Group::path(terms.group.name(), "_rehearsal");
                let opened = patient.request("POST", &path, Some(&terms.body())).await?;
                let mut page = report(&opened);
                let end = api.command(&terms.group.end_command());
                page.gap();
                page.line(&format!(
                    "Point the test application at the names that begin with {}. Afterwards: {end}",
                    terms.prefix
                ));
                if terms.test_users.is_empty() {
                    page.toned(
                        Tone::Warning,
                        "Without --test-user, a standby forwards nobody's changes of templates and pipelines during the drill, and takes the \
                         test application's after a failover.",
                    );
                }
                output.print(&opened, &page);
            }
            Drill::End(group) => {
                let ended = api
                    .request("DELETE", &Group::path(group.name(), "_rehearsal"), None)
                    .await?;
                output.print(&ended, &report(&ended));
            }
            Drill::List => {
                let all = api
                    .request("GET", &format!("{API}/_rehearsals"), None)
                    .await?;
                output.print(&all, &overview(&all));
            }
            Drill::Report { id } => {
                let one = api.request("GET", &report_path(id), None).await?;
                output.print(&one, &report(&one));
                return Ok(trouble_if(has_trouble(&one)));
            }
            Drill::Forget { id } => output.print_line(
                &api.call("DELETE", &report_path(id), None).await?,
                "The report is deleted.",
            ),
            Drill::Schedule {
                terms,
                cron,
                timezone,
            } => {
                let mut body = terms.body();
                body["schedule"]["cron"] = Value::from_iter([
                    ("expression", cron.as_str()),
                    ("timezone", timezone.as_str()),
                ]);
                output.print_line(
                    &api.call("PUT", &schedule_path(terms.group.name()), Some(&body))
                        .await?,
                    "The schedule is set.",
                );
            }
            Drill::Unschedule(group) => {
                output.print_line(
                    &api.call("DELETE", &schedule_path(group.name()), None)
                        .await?,
                    "The schedule is deleted.",
                );
            }
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn has_trouble(one: &DrillJson) -> bool {
    one.status == DrillState::Failed
        || is_unassessed(one)
        || one.would_have_lost.as_ref().is_some_and(|lost| !lost.ready)
        || one
            .branch
            .as_ref()
            .is_some_and(|branch| branch.left_out_count > 0)
}

/// Whether a drill has ended before its readiness was known.
fn is_unassessed(one: &DrillJson) -> bool {
    one.status == DrillState::Ended && one.would_have_lost.is_none()
}

fn overview(all: &DrillsJson) -> Page {
    let row = |one: &DrillJson| {
        let ended_at = one.ended_at.clone().unwrap_or_default();
        let cells = vec![
            one.id.clone(),
            one.group.clone(),
            one.prefix.clone(),
            one.status.to_string(),
            one.started_at.clone(),
            ended_at,
        ];
        (
            if has_trouble(one) {
                Tone::Warning
            } else {
                Tone::Plain
            },
            cells,
        )
    };
    let rows: Vec<_> = all.drills.iter().map(row).collect();
    let mut page = Page::default();
    if rows.is_empty() {
        page.line("There has been no drill.");
    } else {
        super::group::add_table_with_groups(
            &mut page,
            &["ID", "GROUP", "PREFIX", "STATUS", "STARTED", "ENDED"],
            rows,
        );
    }
    for one in &all.schedules {
        page.line(&format!(
            "The next drill of {} is at {}.",
            group_label(&one.group),
            one.next_at
        ));
    }
    page
}

fn report(one: &DrillJson) -> Page {
    let mut page = Page::default();
    let by = one
        .user
        .as_deref()
        .map(|user| format!(" by {user}"))
        .unwrap_or_default();
    let subject = group_label(&one.group);
    page.line(&format!(
        "Drill {} of {subject}, led by {}: {}",
        one.id, one.leader, one.status
    ));
    page.line(&format!("Started at {}{by}.", one.started_at));
    if let Some(names) = &one.test_users {
        page.line(&format!("Test users: {}.", names.join(", ")));
    }
    if let Some(took) = one.opened_in_millis
        && let Some(branch) = &one.branch
    {
        let shards = counted(branch.shards as u64, "shard");
        let moment = &branch.moment_at;
        page.line(&format!(
            "The branch opened in {}, with {shards} as they were at {moment}.",
            millis(non_negative(took))
        ));
    }
    if let Some(at) = one.expires_at.as_deref() {
        page.line(&format!("It ends at {at}."));
    }
    if let Some(at) = one.ended_at.as_deref() {
        page.line(&format!(
            "Ended at {at}: {}.",
            one.reason.as_deref().unwrap_or("no reason is recorded")
        ));
    }
    for (index, why) in one.branch.iter().flat_map(|branch| &branch.left_out) {
        page.toned(Tone::Warning, &format!("Left out: [{index}] {why}"));
    }
    if is_unassessed(one) {
        page.toned(
            Tone::Warning,
            "What a failover would have lost is not known.",
        );
    }
    if let Some(lost) = &one.would_have_lost {
        add_losses(&mut page, lost);
    }
    let row = |(index, counts): (&String, &BranchActivityJson)| {
        let counts = [
            counts.writes,
            counts.refused_writes,
            counts.gets,
            counts.shard_searches,
        ]
        .map(grouped);
        (
            Tone::Plain,
            std::iter::once(index.to_owned())
                .chain(counts)
                .collect::<Vec<_>>(),
        )
    };
    let rows: Vec<_> = one.tried.indices.iter().map(row).collect();
    if !rows.is_empty() {
        page.gap();
        page.table(
            &["TRIED", ">WRITES", ">REFUSED", ">GETS", ">SHARD SEARCHES"],
            &rows,
        );
    }
    page
}

fn add_losses(page: &mut Page, lost: &WouldHaveLostJson) {
    if !lost.acknowledged_writes {
        page.line("A failover would have lost no acknowledged write.");
    } else if !lost.leader_reachable {
        page.toned(
            Tone::Warning,
            "The leader did not answer, so the loss is not known.",
        );
    } else if !lost.lag_known {
        page.toned(
            Tone::Warning,
            "Not every index was following, so the loss is not known.",
        );
    } else if lost
        .problems
        .iter()
        .any(|problem| ProblemKind::parse(&problem.kind) == ProblemKind::NotCovered)
    {
        page.toned(Tone::Warning, "A failover would have lost the indices of the leader that are not covered, besides any lag.");
    } else {
        let operations = counted(non_negative(lost.lag_operations), "operation");
        page.toned(
            Tone::Warning,
            &format!(
                "A failover would have lost {operations}, of the last {}.",
                millis(lost.lag_millis)
            ),
        );
    }
    if let Some(preflights) = &lost.preflights {
        page.line(&format!(
            "The readiness rests on {} at {}.",
            counted(preflights.count as u64, "preflight check"),
            preflights.tried_at
        ));
    }
    lost.problems
        .iter()
        .for_each(|problem| page.toned(Tone::Warning, &format!("Not ready: {}", problem.reason)));
}
