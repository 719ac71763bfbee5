//! The writes that a cluster gave up in order to follow another.

use crate::Nullable;
use crate::error::ErrorJson;
use crate::state_words::state_words;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;
use tandem_macros::response;

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostListJson {
    pub indices: Vec<LostIndexJson>,
    pub retired: Vec<LostRetiredJson>,
    pub definitions: Vec<LostDefinitionJson>,
    pub failures: Vec<LostNodeJson>,
}

/// An index that was retired whole. No replay covers its writes; `advice` says how to get them
/// back.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostRetiredJson {
    pub id: String,
    pub index: String,
    pub reason: String,
    pub retired_at: String,
    pub advice: String,
    /// Whether a lossy failover has led to it, and nobody has discarded its writes.
    #[serde(default)]
    pub pending: bool,
}

/// The documents of an index that have a lost write. Copies on several nodes count once.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostIndexJson {
    pub index: String,
    pub pending: u64,
    pub replayed: u64,
    pub discarded: u64,
    pub unreadable_lines: u64,
    pub rolled_back: bool,
    pub saved_at: String,
    pub files: Vec<LostFileJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostFileJson {
    pub node: String,
    pub name: String,
    pub size_in_bytes: u64,
}

/// A definition that was given up. `lost` and `current` are left out if they may hold a secret.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostDefinitionJson {
    pub id: String,
    pub r#type: String,
    pub name: String,
    pub saved_at: String,
    /// Whether what was lost is its deletion, which a restore repeats.
    pub deletion: bool,
    pub conflict: bool,
    /// For `if_digest` of a restore.
    pub current_digest: Option<String>,
    pub differs: Vec<String>,
    pub lost: Option<Value>,
    pub current: Option<Value>,
}

/// A node that may have lost writes which the response does not cover.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostNodeJson {
    pub node: String,
    pub error: ErrorJson,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostPageJson {
    pub writes: Vec<LostWriteJson>,
    #[serde(deserialize_with = "Option::deserialize")]
    pub next: Nullable<String>,
    pub failures: Vec<LostNodeJson>,
}

/// The last lost operation on a document. `lost` is `null` for a deletion.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostWriteJson {
    pub _index: String,
    pub _id: String,
    pub _routing: Option<String>,
    pub operation: String,
    pub operations: u32,
    pub saved_at: String,
    pub status: LostWriteState,
    pub conflict: Option<ConflictKind>,
    pub error: Option<ErrorJson>,
    #[serde(deserialize_with = "Option::deserialize")]
    pub lost: Nullable<LostVersionJson>,
    pub current: Option<LostVersionJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostVersionJson {
    pub _version: i64,
    pub _seq_no: i64,
    pub _primary_term: u64,
    pub _source: Option<Box<RawValue>>,
}

/// What a replay has done. `writes` has the first conflicts and failures.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostReplayJson {
    pub dry_run: bool,
    pub written: u64,
    pub present: u64,
    pub discarded: u64,
    pub conflicts: u64,
    pub failed: u64,
    pub writes: Vec<LostWriteJson>,
    pub errors: Vec<LostIndexErrorJson>,
    #[serde(deserialize_with = "Option::deserialize")]
    pub next: Nullable<String>,
    pub failures: Vec<LostNodeJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostIndexErrorJson {
    pub index: String,
    pub error: ErrorJson,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostDiscardJson {
    pub discarded: u64,
    #[serde(deserialize_with = "Option::deserialize")]
    pub next: Nullable<String>,
    pub failures: Vec<LostNodeJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LostPurgeJson {
    pub acknowledged: bool,
    pub failures: Vec<LostNodeJson>,
}

state_words! {
    /// What a replay did, or would do, with a lost write.
    LostWriteState {
        Ready = "ready",
        Present = "present",
        Conflict = "conflict",
        Failed = "failed",
        Replayed = "replayed",
        Discarded = "discarded",
    }
}

state_words! {
    /// Why a lost write is in conflict.
    ConflictKind {
        Changed = "changed",
        Deleted = "deleted",
        Unknown = "unknown",
        IndexMissing = "index_missing",
        FieldType = "field_type",
    }
}
