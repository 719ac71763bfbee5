//! What replication has deleted and can still restore.

use crate::Nullable;
use crate::section::{self, Section};
use serde::Deserialize;
use tandem_macros::response;

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct DeletedListJson {
    pub deleted: Vec<DeletedJson>,
}

/// A deleted index, with `aliases` and `size_in_bytes`, or a deleted definition, with `replaced`.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct DeletedJson {
    pub id: String,
    pub r#type: String,
    pub name: String,
    pub deleted_at: String,
    #[serde(deserialize_with = "Option::deserialize")]
    pub expires_at: Nullable<String>,
    #[serde(flatten, deserialize_with = "section::optional")]
    pub index: Option<DeletedIndexJson>,
    pub replaced: Option<bool>,
    /// Present if this is a lost deletion, which a restore repeats.
    pub deletion: Option<bool>,
    /// Why an index that an alter has left behind lacks documents.
    pub warning: Option<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct DeletedIndexJson {
    pub aliases: Vec<String>,
    #[serde(deserialize_with = "Option::deserialize")]
    pub size_in_bytes: Nullable<u64>,
}

impl Section for DeletedIndexJson {
    const KEYS: &'static [&'static str] = &["aliases", "size_in_bytes"];
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct UndeletedJson {
    pub acknowledged: bool,
    pub r#type: String,
    pub name: String,
}
