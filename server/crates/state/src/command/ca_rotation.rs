//! Takes a step in the replacement of the generated CA.

use crate::ClusterState;
use crate::ca_rotation::{CaRotation, RotationStep};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Error, Result};

/// Stores a rotation, if it is one step ahead of the stored one.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RotateCa(pub Arc<CaRotation>);

impl RotateCa {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let next = &self.0;
        let is_start = next.step == RotationStep::Start;
        let continues = |stored: &Arc<CaRotation>| {
            stored.step.successor() == next.step && (is_start || stored.new == next.new)
        };
        if !state.ca_rotation.as_ref().map_or(is_start, continues) {
            return Err(Error::named(
                "version_conflict_engine_exception",
                409,
                "another request has advanced the CA rotation",
            ));
        }
        state.ca_rotation = Some(Arc::clone(next));
        Ok(())
    }
}
