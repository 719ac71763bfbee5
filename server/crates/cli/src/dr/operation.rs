//! The verbs of `tandem dr` that change a pair: each is a dry run, a confirmation, and the same
//! request again.

use super::API;
use crate::api::Api;
use crate::output::{Output, Page, Tone, to_json, trouble_if};
use crate::plan::{Consent, Plan};
use crate::words::quoted;
use crate::{context, progress};
use serde_json::Value;
use std::process::ExitCode;
use std::time::Duration;
use tandem_api::pair_operations::{
    FailoverRequest, MaintenanceRequest, PairOperation, PairOperationState, RemovalRequest,
    SwitchoverRequest,
};
use tandem_api::protection::LossExtent;
use tandem_common::{Error, ErrorKind, Result};

/// It is longer than the server's own timeout, so that the server's reason arrives.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(930);

/// Runs operations at one cluster of a pair.
pub(super) struct Operator {
    api: Api,
    output: Output,
}

impl Operator {
    pub(super) fn new(api: &Api, output: Output) -> Self {
        Self {
            api: api.within(RESPONSE_TIMEOUT),
            output,
        }
    }

    pub(super) async fn failover(
        &self,
        to: Option<String>,
        accept_two_leaders: bool,
        consent: &Consent,
    ) -> Result<ExitCode> {
        let mut request = FailoverRequest {
            to,
            accept_two_leaders,
        };
        let plan = self
            .plan("POST", "_failover", Some(to_json(&request)))
            .await?;
        if self.confirm(&plan, consent)? {
            request.to = plan.to;
            self.print(
                &self
                    .send("failing over", "POST", "_failover", Some(to_json(&request)))
                    .await?,
            );
        }
        Ok(ExitCode::SUCCESS)
    }

    pub(super) async fn switchover(
        &self,
        to: Option<String>,
        consent: &Consent,
    ) -> Result<ExitCode> {
        let mut latest = self
            .plan(
                "POST",
                "_switchover",
                Some(to_json(&SwitchoverRequest {
                    to,
                    operation: None,
                })),
            )
            .await?;
        if self.confirm(&latest, consent)? {
            // Each request waits for a while, and the switchover has timeouts of its own.
            while latest.state != PairOperationState::Done {
                let label = if latest.state == PairOperationState::Running {
                    latest.summary
                } else {
                    "switching over".to_owned()
                };
                let request = SwitchoverRequest {
                    to: latest.to,
                    operation: latest.operation,
                };
                latest = self
                    .send(&label, "POST", "_switchover", Some(to_json(&request)))
                    .await
                    .map_err(with_open_outcome)?;
            }
            self.print(&latest);
        }
        Ok(ExitCode::SUCCESS)
    }

    pub(super) async fn maintenance(
        &self,
        duration: Option<Duration>,
        consent: &Consent,
    ) -> Result<ExitCode> {
        let method = if duration.is_some() { "POST" } else { "DELETE" };
        let body = duration.map(|duration| {
            to_json(&MaintenanceRequest {
                duration: format!("{}ms", duration.as_millis()),
            })
        });
        if consent.dry_run {
            self.confirm(&self.plan(method, "_maintenance", body).await?, consent)?;
        } else {
            self.print(
                &self
                    .send("telling the voters", method, "_maintenance", body)
                    .await?,
            );
        }
        Ok(ExitCode::SUCCESS)
    }

    pub(super) async fn remove(
        &self,
        request: RemovalRequest,
        consent: &Consent,
    ) -> Result<ExitCode> {
        let plan = self
            .plan("POST", "_remove", Some(to_json(&request)))
            .await?;
        if self.confirm(&plan, consent)? {
            self.print(
                &self
                    .send(
                        "removing the pair",
                        "POST",
                        "_remove",
                        Some(to_json(&request)),
                    )
                    .await?,
            );
        }
        Ok(trouble_if(!plan.must_accept.is_empty()))
    }

    async fn plan(&self, method: &str, route: &str, body: Option<Value>) -> Result<PairOperation> {
        self.send(
            "asking the clusters",
            method,
            &format!("{route}?dry_run=true"),
            body,
        )
        .await
    }

    async fn send(
        &self,
        label: &str,
        method: &str,
        route: &str,
        body: Option<Value>,
    ) -> Result<PairOperation> {
        progress::during(
            label,
            Box::pin(
                self.api
                    .request(method, &format!("{API}/{route}"), body.as_ref()),
            ),
        )
        .await
    }

    /// Shows a plan and asks. Returns `false` after a dry run, and if there is nothing to do.
    fn confirm(&self, planned: &PairOperation, consent: &Consent) -> Result<bool> {
        if planned.state == PairOperationState::Done {
            self.print(planned);
            return Ok(false);
        }
        let mut plan = Plan {
            fields: to_json(planned),
            steps: planned.steps.clone(),
            warnings: planned.warnings.clone(),
            ..Plan::default()
        };
        plan.warnings
            .extend(planned.follow_up.iter().map(|remedy| remedy.advice.clone()));
        plan.subject.line(&planned.summary);
        if let Some(loss) = &planned.data_loss {
            plan.subject.toned(
                if loss.extent == LossExtent::None {
                    Tone::Good
                } else {
                    Tone::Bad
                },
                &format!("Data loss: {}", loss.description),
            );
        }
        let flags: Vec<String> = planned
            .must_accept
            .iter()
            .map(|risk| format!("--{}", risk.field().replace('_', "-")))
            .collect();
        if !flags.is_empty() && !consent.dry_run {
            plan.warnings
                .iter()
                .for_each(|warning| plan.subject.toned(Tone::Warning, &format!("! {warning}")));
            self.output.tell(&plan.subject);
            return Err(ErrorKind::NotConfirmed.because(format!(
                "nothing was changed: without the other cluster, this needs {}",
                flags.join(" ")
            )));
        }
        plan.name_missing(&flags);
        consent.is_given(&plan, self.output)
    }

    fn print(&self, outcome: &PairOperation) {
        let mut page = Page::default();
        page.toned(Tone::Good, &outcome.summary);
        outcome
            .warnings
            .iter()
            .for_each(|warning| page.toned(Tone::Warning, &format!("! {warning}")));
        for remedy in &outcome.follow_up {
            page.line(&remedy.advice);
            for step in &remedy.commands {
                let cluster = step.cluster.as_deref().unwrap_or("either cluster");
                page.line(&match step
                    .cluster_uuid
                    .as_deref()
                    .and_then(context::find_for_uuid)
                {
                    Some(name) => format!("  {} --context {}", step.command, quoted(&name)),
                    None => format!("  at {cluster}: {}", step.command),
                });
            }
        }
        self.output.print(outcome, &page);
    }
}

/// Says that a switchover may have gone either way, if the error is that a cluster was lost.
fn with_open_outcome(error: Error) -> Error {
    if error.status() < 500 && !error.is_unreachable_or_timeout() {
        return error;
    }
    let reason = format!(
        "a cluster stopped answering during the switchover: {error}\n`tandem dr status` at either cluster says who leads now."
    );
    Error::named(error.type_name(), error.status(), reason)
}
