//! `tandem replication promote`: failover.

mod report;

use super::{
    API, Follower, Group, Rule, Selection, follower, matches, names, one_selection, readiness,
    require_each,
};
use crate::api::Api;
use crate::output::{Output, Page, Tone, failure_if};
use crate::plan::{Consent, Plan};
use crate::progress;
use crate::words::{self, counted, grouped, listed, quoted, seconds};
use report::{PromotionReport, warnings};
use serde_json::json;
use std::collections::BTreeSet;
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::client::unreadable;
use tandem_api::protection::LossExtent;
use tandem_api::replication::{GroupPromotionJson, PromotionJson, ReplicationState};
use tandem_api::text::non_negative;
use tandem_common::{Result, units};

/// The response timeout. The server promotes eight indices at a time, and each may use up its drain
/// timeout.
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(24 * 3600);

#[derive(Debug, clap::Args)]
#[command(group = one_selection(&["group"]))]
pub(super) struct Promote {
    #[command(flatten)]
    selection: Selection,
    /// A replication group; with INDEX, only those of its indices
    #[arg(long, value_name = "NAME", value_parser = words::parse_name, conflicts_with = "all")]
    group: Option<String>,
    /// Open a delayed group as it was at this time, such as 2026-05-04T14:04:59Z
    #[arg(long, value_name = "TIME", requires = "group", conflicts_with_all = ["all", "before_deletion_of", "moment"])]
    at: Option<String>,
    /// Open a delayed group as it was before this index was deleted
    #[arg(long, value_name = "INDEX", requires = "group", conflicts_with_all = ["all", "moment"])]
    before_deletion_of: Option<String>,
    /// Open a delayed group at this consistent point
    #[arg(
        long,
        value_name = "NUMBER",
        requires = "group",
        conflicts_with = "all"
    )]
    moment: Option<u64>,
    /// Promote a group with automatic failover without its votes
    #[arg(long, requires = "group", conflicts_with = "all")]
    accept_two_leaders: bool,
    /// How long a follower may catch up with a leader that still answers
    #[arg(long, default_value = "30s", value_name = "TIME", value_parser = words::parse_time)]
    drain_timeout: Duration,
    #[command(flatten)]
    consent: Consent,
}

impl Promote {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let (followers, groups) = self.selection.choose(api, self.group.as_deref()).await?;
        let mut rules = if self.selection.all {
            Rule::all(api).await?
        } else {
            Vec::new()
        };
        rules.retain(|rule| {
            !rule.is_paused
                && followers
                    .iter()
                    .any(|follower| follower.alias() == rule.alias)
        });
        let mut members: Vec<Follower> = groups
            .iter()
            .flat_map(|group| group.followers.clone())
            .collect();
        let mut body = json!({"accept_two_leaders": self.accept_two_leaders});
        if self.group.is_some() && !self.selection.indices.is_empty() {
            require_each(&self.selection.indices, &members)?;
            members.retain(|member| {
                self.selection
                    .indices
                    .iter()
                    .any(|pattern| matches(pattern, &member.index))
            });
            body["indices"] = json!(names(&members));
        }
        let targets = [
            ("at", json!(self.at)),
            ("before_deletion_of", json!(self.before_deletion_of)),
            ("moment", json!(self.moment)),
        ];
        let target = targets.into_iter().find(|(_, value)| !value.is_null());
        let plan = match target {
            Some((key, value)) => {
                body[key] = value;
                let name = self.group.as_deref().unwrap_or_default();
                let dry_run = api
                    .request(
                        "POST",
                        &Group::path(name, "_promote?dry_run=true"),
                        Some(&body),
                    )
                    .await?;
                point_in_time_plan(&dry_run, !self.selection.indices.is_empty())?
            }
            None => {
                let mut plan = self.plan(
                    &[followers.as_slice(), members.as_slice()].concat(),
                    &groups,
                    &rules,
                );
                let of_groups = groups
                    .iter()
                    .filter_map(|group| group.status.leader_alias.as_deref());
                let aliases: Vec<&str> = followers
                    .iter()
                    .map(Follower::alias)
                    .chain(of_groups)
                    .collect();
                plan.warnings
                    .extend(Box::pin(readiness::plan_warnings(api, &aliases, &groups)).await);
                plan
            }
        };
        if !self.consent.is_given(&plan, output)? {
            return Ok(ExitCode::SUCCESS);
        }
        for rule in &rules {
            rule.change(api, "_pause").await;
        }
        let mut response = PromotionReport::new();
        if !followers.is_empty() {
            response.add_indices(call(api, &names(&followers), self.drain_timeout).await?);
        }
        for group in &groups {
            let path = Group::path(
                &group.name,
                &format!(
                    "_promote?drain_timeout={}ms",
                    self.drain_timeout.as_millis()
                ),
            );
            match progress::during(
                "promoting",
                api.within(ANSWER_WAIT_MAX)
                    .request("POST", &path, Some(&body)),
            )
            .await
            {
                Err(error) if self.group.is_some() => return Err(error),
                outcome => response.add_group(&group.name, outcome),
            }
        }
        let mut page = response.page();
        if response.promoted > 0 && groups.is_empty() {
            self.add_next_steps(&mut page, api);
        }
        output.print(&response, &page);
        Ok(failure_if(response.failed > 0))
    }

    fn add_next_steps(&self, page: &mut Page, api: &Api) {
        let chosen = if self.selection.all {
            vec!["--all".to_owned()]
        } else {
            self.selection
                .indices
                .iter()
                .map(|name| quoted(name))
                .collect()
        };
        page.gap();
        page.toned(Tone::Heading, "Next");
        page.line("  Point the writers at this cluster. Set is_write_index on the aliases that they write to.");
        page.line("  Keep writers away from the old leader. When it is back, make it the leader again with:");
        page.line(&format!(
            "    tandem replication failback {} --url OLD_LEADER --leader-url {}",
            chosen.join(" "),
            quoted(api.url())
        ));
    }

    /// Returns the plan of a promotion that keeps all received operations. `followers` includes the
    /// members of `groups`.
    fn plan(&self, followers: &[Follower], groups: &[Group], rules: &[Rule]) -> Plan {
        let has_votes = |group: &&Group| {
            group
                .leadership()
                .is_some_and(|lead| lead.record.mode == "automatic")
                && !self.accept_two_leaders
        };
        let voting: Vec<&str> = groups
            .iter()
            .filter(has_votes)
            .map(|group| group.name.as_str())
            .collect();
        let mut plan = plan(followers, &voting, self.drain_timeout);
        plan.steps.splice(
            ..0,
            rules
                .iter()
                .map(|rule| format!("Pause the auto-follow rule {}.", rule.name)),
        );
        for group in groups {
            let name = &group.name;
            let held = group.delay().map_or(0, |delay| delay.held_operations);
            if self.selection.indices.is_empty() {
                plan.steps.push(format!("Lead the group {name}."));
            }
            plan.warnings
                .extend(voting_warning(group).map(|warning| format!("{name}: {warning}.")));
            for (index, why) in group.not_followed() {
                plan.warnings.push(format!(
                    "{name} does not follow {index}, which will be missing: {why}"
                ));
            }
            if held > 0 {
                let held = counted(held, "operation");
                plan.warnings
                    .push(format!("{name} first applies the {held} that it holds back, mistakes included. --at opens an earlier state."));
            }
        }
        if self.accept_two_leaders {
            plan.warnings.push(
                "The voters are not asked, so the leader may go on taking writes.".to_owned(),
            );
        }
        plan
    }
}

fn voting_warning(group: &Group) -> Option<&str> {
    group.leadership()?.warning.as_deref()
}

/// Returns the plan of a promotion to an earlier consistent point, built from the response of its
/// dry run.
fn point_in_time_plan(dry_run: &GroupPromotionJson, is_partial: bool) -> Result<Plan> {
    let name = &dry_run.group;
    let target = dry_run
        .way_back
        .as_ref()
        .ok_or_else(|| unreadable("the dry run of the promotion lacks `way_back`"))?;
    let mut plan = Plan {
        fields: json!({"group": name, "way_back": target}),
        ..Plan::default()
    };
    let rows = target.indices.iter().map(|(index, cut)| {
        (
            Tone::Plain,
            vec![index.clone(), grouped(cut.dropped_operations)],
        )
    });
    plan.subject.table(
        &["INDEX", ">OPERATIONS GIVEN UP"],
        &rows.collect::<Vec<_>>(),
    );
    let state = target.at.as_ref().map_or_else(
        || "with all that has arrived".to_owned(),
        |at| format!("as of {at}"),
    );
    plan.steps.push(format!(
        "Open {} of the group {name} for writes, {state}.",
        counted(target.indices.len() as u64, "index")
    ));
    plan.steps.push(if is_partial {
        "The rest of the group goes on following.".to_owned()
    } else {
        format!("Lead the group {name}.")
    });
    let dropped = target.dropped_operations;
    if dropped > 0 {
        plan.warnings.push(format!(
            "What came later is given up, and kept for `tandem dr lost-writes`: {}.",
            counted(dropped, "operation")
        ));
    }
    plan.warnings.extend(
        target
            .warnings
            .iter()
            .map(|warning| format!("Not all writes are there: {warning}.")),
    );
    plan.warnings.extend(
        warnings(&dry_run.promotion.indices)
            .into_iter()
            .map(|warning| format!("{name}: {warning}.")),
    );
    if !is_partial {
        plan.warnings.extend(
            dry_run
                .not_promoted
                .iter()
                .flatten()
                .map(|(index, why)| format!("{index} is not opened: {why}.")),
        );
    }
    Ok(plan)
}

/// Calls `_promote` with explicit index names, so that only the indices in the plan are promoted.
async fn call(api: &Api, indices: &[&str], drain_timeout: Duration) -> Result<PromotionJson> {
    let path = format!(
        "{API}/_promote?drain_timeout={}ms",
        drain_timeout.as_millis()
    );
    let body = json!({"indices": indices});
    progress::during(
        "promoting",
        api.within(ANSWER_WAIT_MAX)
            .request("POST", &path, Some(&body)),
    )
    .await
}

/// `voting` names the groups whose leader is fenced by their votes.
fn plan(followers: &[Follower], voting: &[&str], drain_timeout: Duration) -> Plan {
    let mut plan = Plan {
        fields: json!({"indices": follower::statuses(followers)}),
        ..Plan::default()
    };
    follower::add_table(&mut plan.subject, followers, &[]);
    plan.steps.extend(voting.iter().map(|name| {
        format!("Get the votes for the group {name}, which ends the lease of its leader.")
    }));
    let is_fenced = |follower: &&Follower| {
        follower
            .group()
            .is_some_and(|group| voting.contains(&group))
    };
    let was_in_sync = |follower: &&Follower| {
        follower
            .own
            .protection
            .as_ref()
            .is_some_and(|protection| protection.data_loss.extent == LossExtent::None)
    };
    let those = |is_meant: fn(&Follower) -> bool| {
        followers
            .iter()
            .filter(|follower| is_meant(follower))
            .collect::<Vec<_>>()
    };
    let named = |followers: &[&Follower]| {
        listed(
            &followers
                .iter()
                .map(|follower| follower.index.as_str())
                .collect::<Vec<_>>(),
        )
    };
    let aliases = |followers: &[&Follower]| {
        let aliases: BTreeSet<&str> = followers.iter().map(|follower| follower.alias()).collect();
        listed(&Vec::from_iter(aliases))
    };
    let connected = those(|follower| {
        follower.state == ReplicationState::Syncing && !follower.is_disconnected()
    });
    if !connected.is_empty() {
        let leader = aliases(&connected);
        let limit = units::format_time(drain_timeout);
        plan.steps
            .push(format!("Take what {leader} still has, for up to {limit}."));
        if !connected.iter().all(is_fenced) {
            plan.warnings.push(format!("{leader} answers. Stop its writers first: what it takes from now on will not arrive here."));
        }
    }
    plan.steps.push(format!(
        "End the replication of {}, and open for writes here.",
        counted(followers.len() as u64, "index")
    ));
    let cut_off = those(Follower::is_disconnected);
    if !cut_off.is_empty() {
        let lags = || cut_off.iter().filter_map(|follower| follower.lag());
        let known = counted(
            lags()
                .map(|lag| non_negative(lag.operations))
                .fold(0, u64::saturating_add),
            "operation",
        );
        let silence = seconds(lags().map(|lag| lag.seconds).fold(0.0, f64::max));
        let leader = aliases(&cut_off);
        plan.warnings.push(if cut_off.iter().all(was_in_sync) {
            format!("{leader} does not answer. At the last contact, {silence} ago, this cluster had every write up to then.")
        } else {
            format!("{leader} does not answer. Known to be missing: {known}. What it took in the last {silence} may be missing too.")
        });
        if !cut_off.iter().all(is_fenced) {
            plan.warnings.push(format!(
                "Make sure that no writer reaches {leader} when it returns."
            ));
        }
    }
    let halted = those(Follower::is_halted);
    if !halted.is_empty() {
        plan.warnings.push(format!(
            "Not replicating, so everything since is missing: {}.",
            named(&halted)
        ));
    }
    let incomplete = those(|follower| {
        matches!(
            follower.state,
            ReplicationState::Bootstrapping | ReplicationState::Running
        )
    });
    if !incomplete.is_empty() {
        plan.warnings.push(format!(
            "Not completely copied, or without an active primary: {}.",
            named(&incomplete)
        ));
    }
    plan.warnings.extend(worst_data_loss(followers));
    plan
}

/// Returns the server's words for the largest data loss among these followers, unless it proves
/// that there is none.
fn worst_data_loss(followers: &[Follower]) -> Option<String> {
    let losses = followers.iter().filter_map(|follower| {
        Some((
            &follower.index,
            &follower.own.protection.as_ref()?.data_loss,
        ))
    });
    let (index, loss) = losses
        .filter(|(_, loss)| loss.extent != LossExtent::None)
        .max_by_key(|(_, loss)| (loss.extent, loss.operations))?;
    Some(format!(
        "Data loss if nothing more arrives, at worst in {index}: {}",
        loss.description
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_plan_warns_of_data_loss_if_the_leader_is_unreachable() {
        let tandem =
            json!({"leader": "unreachable", "lag": {"operations": 3, "bytes": 9, "seconds": 12.0}});
        let followers = [
            follower::sample("a", "SYNCING", &tandem),
            follower::sample("b", "PAUSED", &json!({})),
        ];
        let plan = plan(&followers, &[], Duration::ZERO);
        assert_eq!(
            plan.steps,
            ["End the replication of 2 indices, and open for writes here."]
        );
        assert!(
            plan.warnings[0].contains("3 operations") && plan.warnings[0].contains("the last 12s"),
            "{:?}",
            plan.warnings
        );
        assert!(
            plan.warnings[2].ends_with("missing: b."),
            "{:?}",
            plan.warnings
        );
    }
}
