//! `cluster:admin/opensearch/wlm/workload_group/*`: stores workload groups for the tools that
//! manage them. Their limits are not enforced.

use crate::Services;
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::{Context, Error, Result, ids};
use tandem_state::command::Command;
use tandem_state::command::workload::WorkloadCommand;
use tandem_state::resolve;
use tandem_state::workload::WorkloadGroup;

/// The maximum length of a name, in characters.
const NAME_MAX: usize = 50;

/// The fields of a group in a request body.
#[derive(Debug, Default, PartialEq)]
struct GroupBody {
    name: Option<String>,
    resiliency_mode: Option<String>,
    resource_limits: BTreeMap<String, f64>,
}

impl GroupBody {
    fn read(body: &Value) -> Result<Self> {
        let mut given = GroupBody::default();
        for (key, value) in body.as_object().into_iter().flatten() {
            match (key.as_str(), value) {
                ("name", Value::String(name)) => given.name = Some(name.clone()),
                ("resiliency_mode", Value::String(mode)) => {
                    if !["soft", "enforced", "monitor"]
                        .iter()
                        .any(|known| known.eq_ignore_ascii_case(mode))
                    {
                        return Err(Error::illegal_argument(format!(
                            "Invalid value for WorkloadGroupMode: {mode}"
                        )));
                    }
                    given.resiliency_mode = Some(mode.to_lowercase());
                }
                ("resource_limits", Value::Object(limits)) => {
                    given.resource_limits = limits.iter().map(limit).collect::<Result<_>>()?
                }
                _ => {
                    return Err(Error::illegal_argument(format!(
                        "{key} is not a valid field in WorkloadGroup"
                    )));
                }
            }
        }
        Ok(given)
    }
}

fn limit((resource, share): (&String, &Value)) -> Result<(String, f64)> {
    if resource != "cpu" && resource != "memory" {
        return Err(Error::illegal_argument(format!(
            "Unknown resource type: [{resource}]"
        )));
    }
    match share.as_f64().or_else(|| share.as_str()?.parse().ok()) {
        Some(share) if share > 0.0 && share <= 1.0 => Ok((resource.clone(), share)),
        _ => Err(Error::illegal_argument(
            "resource value should be greater than 0 and less or equal to 1.0",
        )),
    }
}

/// Creates a group, and returns it with its name.
///
/// # Errors
/// A field is missing or invalid, the name is in use, or the limits of all groups would exceed 100%
/// of a resource.
#[tandem_common::boxed]
pub async fn create(
    services: &Services,
    context: &Context,
    body: &Value,
) -> Result<(String, Arc<WorkloadGroup>)> {
    let GroupBody {
        name,
        resiliency_mode,
        resource_limits,
    } = GroupBody::read(body)?;
    let Some(name) = name.filter(|name| (1..=NAME_MAX).contains(&name.chars().count())) else {
        return Err(Error::illegal_argument(format!(
            "WorkloadGroup.name shouldn't be null, empty or more than {NAME_MAX} chars long"
        )));
    };
    let resiliency_mode = resiliency_mode
        .ok_or_else(|| Error::illegal_argument("WorkloadGroup.resiliencyMode can't be null"))?;
    if resource_limits.is_empty() {
        return Err(Error::illegal_argument(
            "WorkloadGroup.resourceLimits should at least have 1 resource limit",
        ));
    }
    let group = WorkloadGroup {
        id: ids::random_text_id(),
        resiliency_mode,
        resource_limits,
        updated_at: 0,
    };
    let stored = store(
        &services.cluster,
        context,
        &name,
        WorkloadCommand::Create {
            name: name.clone(),
            group,
        },
    )
    .await?;
    Ok((name, stored))
}

/// Changes the mode or limits of a group, and returns it.
///
/// # Errors
/// No such group; otherwise as [`create`].
#[tandem_common::boxed]
pub async fn update(
    services: &Services,
    context: &Context,
    name: &str,
    body: &Value,
) -> Result<Arc<WorkloadGroup>> {
    let GroupBody {
        name: renamed,
        resiliency_mode,
        resource_limits,
    } = GroupBody::read(body)?;
    if renamed.is_some_and(|renamed| renamed != name) {
        return Err(Error::illegal_argument("a WorkloadGroup cannot be renamed"));
    }
    store(
        &services.cluster,
        context,
        name,
        WorkloadCommand::Update {
            name: name.to_owned(),
            resiliency_mode,
            resource_limits,
        },
    )
    .await
}

async fn store(
    cluster: &ClusterService,
    context: &Context,
    name: &str,
    command: WorkloadCommand,
) -> Result<Arc<WorkloadGroup>> {
    resolve::refuse_read_only(&cluster.state())?;
    let state = cluster
        .submit(context, Command::Workload(Box::new(command)))
        .await?;
    context
        .warnings
        .extend(["workload groups are stored but limit no search".to_owned()]);
    state
        .workload_groups
        .get(name)
        .cloned()
        .ok_or_else(|| missing(name))
}

/// Returns the group with this name, or all groups if the name is empty.
///
/// # Errors
/// No such group.
pub fn get(services: &Services, name: &str) -> Result<BTreeMap<String, Arc<WorkloadGroup>>> {
    let mut groups = services.cluster.state().workload_groups.clone();
    groups.retain(|known, _| name.is_empty() || known == name);
    if groups.is_empty() && !name.is_empty() {
        Err(missing(name))
    } else {
        Ok(groups)
    }
}

/// Deletes a group.
///
/// # Errors
/// No such group.
#[tandem_common::boxed]
pub async fn delete(services: &Services, context: &Context, name: &str) -> Result<()> {
    resolve::refuse_read_only(&services.cluster.state())?;
    services
        .cluster
        .submit(
            context,
            Command::Workload(Box::new(WorkloadCommand::Delete {
                name: name.to_owned(),
            })),
        )
        .await?;
    Ok(())
}

fn missing(name: &str) -> Error {
    Error::ResourceNotFound {
        reason: format!("No WorkloadGroup exists with the provided name: {name}"),
    }
}
