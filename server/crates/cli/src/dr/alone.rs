//! `tandem dr lead-alone`: lets a leader take writes without a lease, while its standby and its witness are both lost.

use crate::api::Api;
use crate::output::{Output, Page, Tone, trouble_if};
use crate::plan::{Consent, Plan};
use crate::progress;
use crate::replication::Group;
use serde_json::Value;
use std::process::ExitCode;
use tandem_api::protection::{ProtectionStatus, Site};
use tandem_common::{Error, ErrorKind, Result};

#[derive(Debug, clap::Args)]
pub(super) struct LeadAlone {
    /// Go on without a quorum of voters. If the standby has taken over, both clusters take writes
    #[arg(long)]
    accept_two_leaders: bool,
    #[command(flatten)]
    consent: Consent,
}

/// A pair whose leader has answered, and reaches nobody.
struct Isolated<'a> {
    group: &'a str,
    leader: &'a str,
    standby: &'a str,
    waits_for_standby: bool,
}

impl LeadAlone {
    pub(super) async fn run(&self, api: &Api, output: Output) -> Result<ExitCode> {
        let status = progress::during("asking the clusters", ProtectionStatus::fetch(api)).await?;
        let status = status.ok_or_else(|| Error::illegal_argument(format!("{} is not Tandem 0.12 or newer", api.url())))?;
        let pair = Isolated::of(&status, api)?;

        let mut plan = pair.plan();
        if !self.accept_two_leaders && !self.consent.dry_run {
            let reason = format!("nothing was changed. {} Then add --accept-two-leaders", plan.warnings.join(" "));
            return Err(ErrorKind::NotConfirmed.because(reason));
        }
        plan.name_missing(&Vec::from_iter((!self.accept_two_leaders).then(|| "--accept-two-leaders".to_owned())));
        if !self.consent.is_given(&plan, output)? {
            return Ok(trouble_if(!self.accept_two_leaders));
        }

        // The lease goes last, so that a command which is interrupted in between can be repeated.
        if pair.waits_for_standby {
            let path = format!("{}?accept_data_loss=true", Group::path(pair.group, "_alone_after"));
            api.call("PUT", &path, Some(&Value::from_iter([("alone_after", "1s")]))).await?;
        }
        let response = api.call("DELETE", &format!("{}?accept_two_leaders=true", Group::path(pair.group, "_failover")), None).await?;

        let option = if pair.waits_for_standby { " and --without-standby stop" } else { "" };
        let mut page = Page::default();
        page.toned(Tone::Warning, &format!("{} leads alone, without a standby and without automatic failover.", pair.leader));
        page.line(&format!("When all sites are back, run `tandem protect` again, with --witness{option}."));
        output.print(&response, &page);
        Ok(ExitCode::SUCCESS)
    }
}

impl<'a> Isolated<'a> {
    fn of(status: &'a ProtectionStatus, api: &Api) -> Result<Self> {
        let refuse = |reason: String| Err(Error::illegal_argument(format!("{reason}. See: {}", api.command("dr status"))));
        let here = &status.answered_by;
        let (Some(group), Some(standby), Some(witness)) = (status.group.as_ref(), status.standby.as_ref(), status.witness.as_ref()) else {
            return refuse(format!("{here} is in no pair with a witness, and needs no lease"));
        };
        if status.leader.name != *here {
            return refuse(format!("{here} does not lead; {} does", status.leader.name));
        }
        if let Some(Site { name, .. }) = [standby, witness].into_iter().find(|site| site.reachable == Some(true)) {
            return refuse(format!("{here} reaches {name}, so the voters can decide who leads"));
        }

        let waits_for_standby = status.replication.as_ref().is_some_and(|pair| pair.without_standby.as_deref() == Some("stop"));
        Ok(Self { group, leader: here, standby: &standby.name, waits_for_standby })
    }

    fn plan(&self) -> Plan {
        let Self { leader, standby, .. } = self;
        let mut plan = Plan { fields: Value::from_iter([("leader", *leader)]), ..Plan::default() };
        plan.subject.line(&format!("{leader} reaches neither {standby} nor the witness."));
        plan.steps.extend(self.waits_for_standby.then(|| format!("{leader} acknowledges writes without {standby}.")));
        plan.steps.push(format!("{leader} switches automatic failover off, and takes writes without a lease."));
        plan.warnings.push(format!("Make certain that {standby} has not taken over, or both clusters take writes."));
        plan
    }
}
