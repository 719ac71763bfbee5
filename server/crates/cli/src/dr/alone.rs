//! `tandem dr lead-alone`: lets a leader take writes while its standby is lost, and without a lease
//! if its witness is lost too.

use crate::api::{Api, segment};
use crate::output::{Output, Page, Tone, trouble_if};
use crate::plan::{Consent, Plan};
use crate::progress;
use crate::replication::Group;
use crate::words::quoted;
use serde_json::Value;
use std::process::ExitCode;
use tandem_api::overview::API;
use tandem_api::problem::ProblemKind;
use tandem_api::protection::ProtectionStatus;
use tandem_api::replication::{GroupJson, GroupRole};
use tandem_common::{Error, ErrorKind, Result};

#[derive(Debug, clap::Args)]
pub(super) struct LeadAlone {
    /// Go on although neither the standby nor a witness answers. If the standby has taken over,
    /// both clusters take writes
    #[arg(long)]
    accept_two_leaders: bool,
    #[command(flatten)]
    consent: Consent,
}

/// A pair whose leader has answered, and does not reach its standby or waits for it in vain.
struct Isolated<'a> {
    group: &'a str,
    leader: &'a str,
    standby: &'a str,
    reaches_standby: bool,
    waits_for_standby: bool,
    witness: Option<&'a str>,
    has_lost_witness: bool,
}

impl LeadAlone {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let status = progress::during("asking the clusters", ProtectionStatus::fetch(api)).await?;
        let status = status.ok_or_else(|| super::not_tandem(api))?;
        let role = match &status.group {
            Some(group) => Some(
                api.read::<GroupJson>(&format!("{API}/_group/{}", segment(group)))
                    .await?
                    .head
                    .role,
            ),
            None => None,
        };
        let pair = Isolated::of(&status, role, api)?;

        let mut plan = pair.plan();
        let lacks_option = pair.risks_split_brain() && !self.accept_two_leaders;
        if lacks_option && !self.consent.dry_run {
            let reason = format!(
                "nothing was changed. {} Then add --accept-two-leaders",
                plan.warnings.join(" ")
            );
            return Err(ErrorKind::NotConfirmed.because(reason));
        }
        plan.name_missing(&Vec::from_iter(
            lacks_option.then(|| "--accept-two-leaders".to_owned()),
        ));
        if !self.consent.is_given(&plan, output)? {
            return Ok(trouble_if(lacks_option));
        }

        // The lease goes last, so that a command which is interrupted in between can be repeated.
        let mut response = Value::Null;
        if pair.waits_for_standby {
            let path = format!(
                "{}?accept_data_loss=true",
                Group::path(pair.group, "_alone_after")
            );
            response = api
                .call(
                    "PUT",
                    &path,
                    Some(&Value::from_iter([("alone_after", "1s")])),
                )
                .await?;
        }
        if pair.has_lost_witness {
            response = api
                .call(
                    "DELETE",
                    &format!(
                        "{}?accept_two_leaders=true",
                        Group::path(pair.group, "_failover")
                    ),
                    None,
                )
                .await?;
        }
        output.print(&response, &pair.outcome());
        Ok(ExitCode::SUCCESS)
    }
}

impl<'a> Isolated<'a> {
    fn of(status: &'a ProtectionStatus, role: Option<GroupRole>, api: &Api) -> Result<Self> {
        let refuse = |reason: String| {
            Err(Error::illegal_argument(format!(
                "{reason}. See: {}",
                api.command("dr status")
            )))
        };
        let here = &status.answered_by;
        let (Some(group), Some(standby)) = (status.group.as_ref(), status.standby.as_ref()) else {
            return refuse(format!("{here} is in no pair, and waits for nobody"));
        };
        if status.leader.name != *here {
            return refuse(format!("{here} does not lead; {} does", status.leader.name));
        }
        // The status names the winner of an election as the leader, also while its indices still
        // follow.
        if role != Some(GroupRole::Leader) {
            let failover = api.command("dr failover --accept-two-leaders");
            return refuse(format!(
                "{here} was elected, but is not promoted, and would take no writes. To promote it, run `{failover}`"
            ));
        }
        let reaches_standby = standby.reachable == Some(true);
        if reaches_standby
            && !status
                .problems
                .iter()
                .any(|problem| problem.kind == ProblemKind::SynchronousMissing)
        {
            return refuse(format!(
                "{here} reaches {}, so it need not lead alone",
                standby.name
            ));
        }

        let waits_for_standby = status
            .replication
            .as_ref()
            .is_some_and(|pair| pair.without_standby.as_deref() == Some("stop"));
        let has_lost_witness = !reaches_standby
            && status
                .witness
                .as_ref()
                .is_some_and(|witness| witness.reachable != Some(true));
        if !waits_for_standby && !has_lost_witness {
            return refuse(format!(
                "the writes of {here} do not wait for {}, so it need not lead alone",
                standby.name
            ));
        }
        let witness = match &status.witness {
            Some(witness) if status.failover.automatic => Some(witness.name.as_str()),
            _ => None,
        };
        Ok(Self {
            group,
            leader: here,
            standby: &standby.name,
            reaches_standby,
            waits_for_standby,
            witness,
            has_lost_witness,
        })
    }

    /// Whether the standby may lead without this cluster's knowing. While the witness renews the
    /// leader lease, it cannot.
    fn risks_split_brain(&self) -> bool {
        !self.reaches_standby && (self.witness.is_none() || self.has_lost_witness)
    }

    fn plan(&self) -> Plan {
        let Self {
            leader, standby, ..
        } = self;
        let mut plan = Plan {
            fields: Value::from_iter([("leader", *leader)]),
            ..Plan::default()
        };
        if self.waits_for_standby {
            plan.steps
                .push(format!("{leader} acknowledges writes without {standby}."));
        }
        if self.has_lost_witness {
            plan.subject.line(&format!(
                "{leader} reaches neither {standby} nor the witness."
            ));
            plan.steps.push(format!(
                "{leader} switches automatic failover off, and takes writes without a lease."
            ));
        } else if self.reaches_standby {
            plan.subject.line(&format!(
                "{standby} answers, but does not confirm the writes of {leader}."
            ));
        } else {
            plan.subject
                .line(&format!("{leader} does not reach {standby}."));
        }

        if self.risks_split_brain() {
            plan.warnings.push(format!(
                "Make certain that {standby} has not taken over, or both clusters take writes."
            ));
        }
        if self.has_lost_witness {
            plan.warnings.push(format!(
                "If {standby} and the witness return without {leader}, {standby} takes over by itself, and cannot know that it lacks writes."
            ));
        }
        plan.warnings.push(format!(
            "Until {standby} has caught up, new writes are lost if {leader} is lost."
        ));
        plan
    }

    fn outcome(&self) -> Page {
        let failover = if self.has_lost_witness {
            " and without automatic failover"
        } else {
            ""
        };
        let witness = self
            .witness
            .map(|name| format!(" --witness {}", quoted(name)))
            .unwrap_or_default();
        let wait = if self.waits_for_standby {
            " --without-standby stop"
        } else {
            ""
        };
        let protect = format!(
            "tandem protect {} {}{witness}{wait}",
            quoted(self.leader),
            quoted(self.standby)
        );

        let mut page = Page::default();
        page.toned(
            Tone::Warning,
            &format!("{} leads alone, without a standby{failover}.", self.leader),
        );
        page.line(&format!(
            "When all sites are back, undo it, with the names of their contexts: {protect}"
        ));
        page
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_standby_that_has_won_and_is_not_promoted_cannot_lead_alone() {
        let site = |name: &str| json!({"name": name, "uuid": name, "reachable": name == "west", "takes_writes": false});
        let status: ProtectionStatus = serde_json::from_value(json!({
            "state": "unprotected", "headline": "", "answered_by": "west", "group": "standby",
            "leader": site("west"), "standby": site("east"), "witness": site("witness"), "problems": [], "events": [],
            "data_loss": {"extent": "unknown", "description": ""}, "failover": {"automatic": true, "reason": ""},
        }))
        .unwrap();
        let api = Api::new(String::new(), Default::default());
        assert!(Isolated::of(&status, Some(GroupRole::Leader), &api).is_ok());
        assert!(
            Isolated::of(&status, Some(GroupRole::Follower), &api)
                .is_err_and(|error| error.to_string().contains("is not promoted"))
        );
    }
}
