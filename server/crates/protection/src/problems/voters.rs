//! The problems of the election: what keeps the voters from failing over.

use super::{Finder, of_group};
use crate::election::{self, LeadStatus};
use tandem_api::problem::ProblemKind;
use tandem_api::problem::Severity::{Critical, Unknown, Warning};
use tandem_cluster::lead::Objection;

impl Finder<'_> {
    pub(super) fn voters(&mut self, election: &LeadStatus) {
        let Self { here, group, .. } = *self;
        let LeadStatus { record, report, .. } = election;
        if let Some(until) = self
            .state
            .maintenance_until(&group.name, self.seen.now_millis)
        {
            let message = format!(
                "automatic failover is suspended for maintenance until {}",
                crate::events::clock_time(until)
            );
            let advice = "It resumes by itself at that time. End the maintenance earlier when the work is done.";
            self.list
                .add(Warning, ProblemKind::Maintenance, &message, advice);
            // Only the leader changes the window.
            if !self.is_leader_silent() {
                self.list.command_at_either("dr maintenance off");
            }
        }
        if report.is_handing_over
            && let Some((_, reason)) = &report.fault
        {
            let message = format!("{here} hands over to {}, because {reason}", self.peer);
            self.list.add(
                Critical,
                ProblemKind::LeaderChanging,
                &message,
                "This takes a few seconds.",
            );
        }

        if let Some(failure) = election::witness_failure(record, report) {
            let severity = if report.voters.contains_key(&record.terms.witness.uuid) {
                Warning
            } else {
                Unknown
            };
            let advice = "Without it no cluster can take over, and writes stop if the standby is lost too. Start it again with its data.";
            self.list
                .add(severity, ProblemKind::WitnessLost, &failure, advice);
        }
        if let Some(Some(error)) = report.voters.get(&group.peer.uuid) {
            let message = format!("{here} gets no vote from {}: {error}", self.peer);
            self.list.add(
                Warning,
                ProblemKind::VoterUnreachable,
                &message,
                "Check that it runs, and the network to its transport port.",
            );
        }
        for (voter, objection) in &report.objections {
            let message = format!(
                "the voter {} refuses {here}: {}",
                record.name_of(voter),
                election::describe_objection(*objection)
            );
            self.list.add(
                Warning,
                ProblemKind::VoterObjects,
                &message,
                advice_on_objection(*objection),
            );
        }
        if election.is_forced {
            let message = format!("{here} leads without a quorum, because an operator forced it");
            self.list.add(
                Warning,
                ProblemKind::LeadForced,
                &message,
                "This ends when the witness or the other cluster is back.",
            );
        }

        let failover = &self.assessment.failover;
        let is_explained = self.list.found.iter().any(|problem| {
            problem.kind == ProblemKind::Maintenance || problem.kind.traits().ends_by_itself
        });
        if group.is_followed() && failover.is_automatic && !failover.would_happen && !is_explained {
            let message = format!(
                "{here} would not become the leader{} by itself: {}",
                of_group("of", group),
                failover.reason
            );
            self.list.add(
                Warning,
                ProblemKind::NoTakeover,
                &message,
                "Until that is fixed, only a manual failover is possible.",
            );
        }
    }

    fn is_leader_silent(&self) -> bool {
        self.group.is_followed() && self.seen.group_survey(self.group).is_err()
    }
}

fn advice_on_objection(objection: Objection) -> &'static str {
    match objection {
        Objection::Waiting => "After a start this ends by itself within seconds.",
        Objection::Unsure => {
            "This ends once that voter has heard the other two. If one is lost for good, run `tandem replication keep` on that voter."
        }
        Objection::Behind => {
            "This ends once the leader has seen this cluster catch up. Bring the leader back if you can: a promotion may lose writes."
        }
        Objection::Cloned => {
            "This does not end by itself. Stop the copy, and run `tandem replication keep` on the cluster that stays."
        }
        Objection::Barred => {
            "This does not end by itself. Stop this cluster, or start it with --new-identity. To keep it instead, stop the other, and \
             run `tandem replication keep` here."
        }
    }
}
