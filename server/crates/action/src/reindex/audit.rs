//! Audits the start and the end of a task, which may come long after its request has been answered.

use super::{ByScrollResponse, Job};
use tandem_common::Result;
use tandem_security::audit::{AuditedChange, ChangeOutcome};

impl Job {
    /// Runs the task between its two lines in the audit log.
    #[tandem_common::boxed]
    pub(super) async fn run_audited(&self) -> Result<ByScrollResponse> {
        let mut change = self.audit_start();
        let result = self.run().await;
        let slices = self.progress.snapshot(None).slices;
        change.add_number(
            "audit_documents_created",
            slices.iter().map(|counts| counts.created).sum(),
        );
        change.add_number(
            "audit_documents_updated",
            slices.iter().map(|counts| counts.updated).sum(),
        );
        change.add_number(
            "audit_documents_deleted",
            slices.iter().map(|counts| counts.deleted).sum(),
        );
        match &result {
            Ok(done)
                if done.timed_out
                    || !done.failures.is_empty()
                    || done.status.cancelled.is_some() =>
            {
                change.end(ChangeOutcome::Failure)
            }
            _ => change.end_with(&result),
        }
        result
    }

    fn audit_start(&self) -> AuditedChange {
        let state = self.services.cluster.state();
        let trail = &self.context.audit;
        let sources = if self.request.remote.is_some() {
            Vec::new()
        } else {
            self.request.local_sources(&state).unwrap_or_default()
        };
        match self.request.destination() {
            Some(destination) => {
                trail.add_indices(destination.index.as_deref());
                sources
                    .iter()
                    .for_each(|index| trail.add_subject("source_index", &index.name));
            }
            None => trail.add_indices(sources.iter().map(|index| &index.name)),
        }
        AuditedChange::begin(&state, &self.context).end(ChangeOutcome::Started);
        AuditedChange::begin(&state, &self.context)
    }
}
