//! Stores the definitions that an auto-follow rule takes from its leader.

use crate::lineage;
use serde_json::Value;
use std::time::Duration;
use tandem_action::admin::scripts::{self, PutScriptRequest};
use tandem_action::admin::search_pipelines;
use tandem_action::{Services, ingest};
use tandem_common::script::StoredScript;
use tandem_common::security::User;
use tandem_common::{Action, Context, Error, Result, Subject, log};
use tandem_proto::history::WatchIndicesResponse;
use tandem_state::command::lifecycle::{Expected, LifecycleCommand};
use tandem_state::command::{Command, PutTemplate};
use tandem_state::definitions::{Change, Definitions, Kind};
use tandem_state::{ClusterState, FollowRule};

const ACTION: Action = Action("cluster:admin/plugins/replication/definitions/put");
/// The timeout for storing one definition.
const PUT_LIMIT: Duration = Duration::from_secs(30);

/// Returns the context in which a rule stores one definition.
pub fn context() -> Context {
    Context::with_timeout(Subject::Node, ACTION, PUT_LIMIT)
}

/// Returns what [`sync_from_leader`] would store. Pure.
pub(crate) fn changes(
    state: &ClusterState,
    rule: &FollowRule,
    there: &WatchIndicesResponse,
) -> Result<Vec<(Kind, Change)>> {
    let mut sent = Definitions::sent_to_rule(&there.templates, &there.definitions)?;
    if lineage::has_position(&there.position) {
        sent.keep_node_filters_of(state);
    }
    Ok(sent.changes_for_rule(rule, state))
}

/// Stores the rule's definitions that differ. All are tried, and the first failure is returned.
///
/// # Errors
/// The definitions cannot be read, are not valid here, or conflict with the local ones.
pub(crate) async fn sync_from_leader(
    services: &Services,
    rule: &FollowRule,
    there: &WatchIndicesResponse,
) -> Result<()> {
    let mut first = Ok(());
    for (kind, change) in changes(&services.cluster.state(), rule, there)? {
        let id = &change.name;
        let context = context();
        let stored = match change.template() {
            Some(template) => {
                let command = PutTemplate {
                    name: id.clone(),
                    create: false,
                    template,
                };
                let submitted = services
                    .cluster
                    .submit(&context, Command::PutTemplate(command))
                    .await;
                submitted.map(|_state| ())
            }
            None => put(
                services,
                &context,
                (kind, id.clone()),
                change.read()?.unwrap_or_default(),
                rule.user.clone(),
            )
            .await
            .map_err(|error| {
                Error::illegal_argument(format!(
                    "{} [{id}]: {error}",
                    kind.name().trim_start_matches("ingest_")
                ))
            }),
        };
        match stored {
            Ok(()) => log::info!(
                kind = kind.name(),
                id,
                "replicated a definition of the leader"
            ),
            Err(error) => first = first.and(Err(error)),
        }
    }
    first
}

/// Stores a script or a pipeline as its request would, or a policy that runs as `user`. Does
/// nothing for another kind.
#[tandem_common::boxed]
pub async fn put(
    services: &Services,
    context: &Context,
    name: (Kind, String),
    body: Value,
    user: Option<User>,
) -> Result<()> {
    let (kind, id) = name;
    match kind {
        Kind::Script => {
            scripts::put(
                services,
                context,
                PutScriptRequest {
                    id,
                    script: script_of(&body)?,
                    context: None,
                },
            )
            .await?;
            Ok(())
        }
        Kind::IngestPipeline => {
            ingest::put(services, context, id, body).await?;
            Ok(())
        }
        Kind::SearchPipeline => {
            search_pipelines::put(services, context, id, body).await?;
            Ok(())
        }
        Kind::Policy => {
            let put = LifecycleCommand::PutPolicy {
                id,
                definition: body,
                user,
                expected: Expected::Anything,
            };
            services
                .cluster
                .submit(context, Command::Lifecycle(Box::new(put)))
                .await?;
            Ok(())
        }
        _ => Ok(()),
    }
}

/// Reads a stored script from its definition.
pub fn script_of(body: &Value) -> Result<StoredScript> {
    serde_json::from_value(body.clone())
        .map_err(|error| Error::illegal_argument(format!("the script cannot be read: {error}")))
}
