//! Creates, changes and deletes workload groups. The submitter has checked each value; the sums
//! over all groups are checked here.

use super::Facts;
use crate::ClusterState;
use crate::workload::WorkloadGroup;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Error, Result};

/// The limit on the number of groups.
const GROUPS_MAX: usize = 100;

/// The tolerance for floating-point error: decimal shares that add up to 1 may slightly exceed it
/// as `f64`.
const ROUNDING: f64 = 1e-9;

/// Changes workload groups.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum WorkloadCommand {
    /// Adds a group.
    Create {
        /// Its name.
        name: String,
        /// The group.
        group: WorkloadGroup,
    },
    /// Changes a group.
    Update {
        /// Its name.
        name: String,
        /// Its new mode, if that changes.
        resiliency_mode: Option<String>,
        /// The limits that change.
        resource_limits: BTreeMap<String, f64>,
    },
    /// Removes a group.
    Delete {
        /// Its name.
        name: String,
    },
}

impl WorkloadCommand {
    /// The source of the command in `_cluster/pending_tasks`.
    pub(super) fn source(&self) -> String {
        "workload-group-persistence-service".into()
    }

    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let missing = |name: &str| Error::ResourceNotFound {
            reason: format!("No WorkloadGroup exists with the provided name: {name}"),
        };
        match self {
            WorkloadCommand::Create { name, group } => {
                if state.workload_groups.contains_key(name) {
                    return Err(Error::illegal_argument(format!(
                        "WorkloadGroup with name {name} already exists. Not creating a new one."
                    )));
                }
                if state.workload_groups.len() >= GROUPS_MAX {
                    return Err(Error::illegal_argument(format!(
                        "Can't create more than {GROUPS_MAX} WorkloadGroups in the system."
                    )));
                }
                put(
                    state,
                    name,
                    WorkloadGroup {
                        updated_at: facts.at_millis,
                        ..group.clone()
                    },
                )
            }
            WorkloadCommand::Update {
                name,
                resiliency_mode,
                resource_limits,
            } => {
                let mut group = WorkloadGroup::clone(
                    state
                        .workload_groups
                        .get(name)
                        .ok_or_else(|| missing(name))?,
                );
                if let Some(mode) = resiliency_mode {
                    group.resiliency_mode.clone_from(mode);
                }
                group.resource_limits.extend(resource_limits.clone());
                group.updated_at = facts.at_millis;
                put(state, name, group)
            }
            WorkloadCommand::Delete { name } => {
                state
                    .workload_groups
                    .remove(name)
                    .ok_or_else(|| missing(name))?;
                Ok(())
            }
        }
    }
}

/// Stores a group, unless the shares of a resource would then add up to more than 1.
fn put(state: &mut ClusterState, name: &str, group: WorkloadGroup) -> Result<()> {
    for (resource, share) in &group.resource_limits {
        let others = state
            .workload_groups
            .iter()
            .filter(|(other, _)| *other != name);
        let taken: f64 = others
            .filter_map(|(_, other)| other.resource_limits.get(resource))
            .sum();
        if taken + share > 1.0 + ROUNDING {
            return Err(Error::illegal_argument(format!(
                "Total resource allocation for {resource} will go above the max limit of 1.0."
            )));
        }
    }
    state
        .workload_groups
        .insert(name.to_owned(), Arc::new(group));
    Ok(())
}
