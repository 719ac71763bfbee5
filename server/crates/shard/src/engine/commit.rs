//! The user data of a commit.

use crate::seqno::Lineage;
use serde::{Deserialize, Serialize};
use tandem_common::{Error, PrimaryTerm, Result, SeqNo};

/// The payload stored with every commit, durable or not.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CommitPayload {
    /// The index contains every operation up to this sequence number, and none above it.
    pub(crate) checkpoint: SeqNo,
    /// The term under which that operation was sequenced.
    pub(crate) op_term: PrimaryTerm,
    /// The version of the mapping that the schema was derived from.
    pub(crate) mapping_version: u64,
    /// The lineage of the translog up to the checkpoint.
    pub(crate) lineage: Lineage,
    /// The highest operation id up to the checkpoint.
    #[serde(default)]
    pub(crate) operation_id_max: u64,
}

impl CommitPayload {
    pub(crate) fn new(checkpoint: SeqNo, mapping_version: u64, mut lineage: Lineage) -> Self {
        lineage.truncate(checkpoint);
        let op_term = lineage.op_term_at(checkpoint).unwrap_or(PrimaryTerm(0));
        Self {
            checkpoint,
            op_term,
            mapping_version,
            lineage,
            operation_id_max: 0,
        }
    }

    pub(crate) fn to_text(&self) -> Result<String> {
        serde_json::to_string(self)
            .map_err(|error| Error::internal(format!("cannot write a commit payload: {error}")))
    }

    /// The payload of a commit, from its `meta.json`.
    pub(crate) fn of_meta(meta: &[u8]) -> Result<Self> {
        #[derive(Deserialize)]
        struct Meta {
            payload: String,
        }
        serde_json::from_slice::<Meta>(meta)
            .and_then(|meta| serde_json::from_str(&meta.payload))
            .map_err(|error| Error::Corrupt {
                reason: format!("the index commit cannot be read: {error}"),
            })
    }
}
