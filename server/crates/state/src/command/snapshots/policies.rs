//! Changes the policies of snapshot management. The submitter has already validated them.

use crate::command::lifecycle::Expected;
use crate::snapshot_policies::{Execution, SnapshotPolicy, Workflow};
use crate::snapshots::Snapshots;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Error, Result};

/// A change of one policy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum PolicyCommand {
    /// Stores the policy, and gives it its version and sequence number.
    Put(Box<SnapshotPolicy>, Expected),
    /// Deletes the policy. Its snapshots stay.
    Delete,
    /// Records an execution, if the workflow's latest is still the one with this start. A deposed
    /// cluster manager starts no second one.
    Record(Workflow, Option<i64>, Execution),
}

impl PolicyCommand {
    /// `state_version` is that of the cluster state. It keeps a sequence number from recurring
    /// after a deletion.
    pub(super) fn apply(
        &self,
        snapshots: &mut Snapshots,
        name: &str,
        state_version: u64,
    ) -> Result<()> {
        match self {
            Self::Put(policy, expected) => {
                let present = snapshots.policies.get(name);
                expected.check(
                    &format!("{name}-sm-policy"),
                    present.map(|present| (present.version, present.seq_no)),
                )?;
                let (version, seq_no) =
                    present.map_or((1, 0), |present| (present.version + 1, present.seq_no + 1));
                let stored = SnapshotPolicy {
                    version,
                    seq_no: seq_no.max(state_version),
                    ..SnapshotPolicy::clone(policy)
                };
                snapshots.policies.insert(name.to_owned(), Arc::new(stored));
            }
            Self::Delete => {
                snapshots.policy(name)?;
                snapshots.policies.remove(name);
                snapshots.executions.remove(name);
            }
            Self::Record(workflow, latest, execution) => {
                snapshots.policy(name)?;
                if snapshots
                    .execution(name, *workflow)
                    .map(|found| found.start_millis)
                    != *latest
                {
                    return Err(Error::IllegalState {
                        reason: format!("policy [{name}] has another execution"),
                    });
                }
                snapshots
                    .executions
                    .entry(name.to_owned())
                    .or_default()
                    .insert(*workflow, execution.clone());
            }
        }
        Ok(())
    }
}
