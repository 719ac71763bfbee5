//! The stored format of a repository: the keys of its objects and the records in them.
//!
//! ```text
//! tandem/catalog/<uuid>.running            Marker: the snapshot is being written
//! tandem/catalog/<uuid>.manifest           Manifest: the snapshot exists
//! tandem/catalog/<uuid>.deleted-<millis>   empty: the snapshot does not exist, whatever else says so
//! tandem/catalog.list                      the keys above, for readers that cannot list
//! tandem/data/<uuid>/keys                  every key in data/ that the snapshot needs
//! tandem/data/<uuid>/global                GlobalState, sealed in an encrypted snapshot
//! tandem/data/<uuid>/index-<n>             IndexRecord
//! tandem/data/<uuid>/shard-<id>            ShardRecord
//! tandem/data/<uuid>/file-<id>             the bytes of one file of a shard, encrypted if the header names a key
//! tandem/damaged/<uuid>.<name>             empty: that object of data/ is damaged and must not be reused
//! tandem/probes/<millis>-<id>              a verification in progress
//! tandem/archive/                          the archive, which has a format of its own and which no sweep looks at
//! ```
//!
//! A record is JSON with its format number, followed by a checksum line. Within a format, a new
//! field needs a default.

use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use tandem_common::json::to_bytes;
use tandem_common::{Error, IndexUuid, NodeId, PrimaryTerm, Result, SeqNo, Settings, checked_file};
use tandem_mapping::Mapping;
use tandem_shard::Lineage;
use tandem_state::AliasMetadata;
use tandem_state::snapshots::{ShardOutcome, SnapshotHeader};
use tandem_state::streams::RolloverInfo;

/// The format that this build writes, and the highest that it reads.
const FORMAT: u32 = 1;

/// The folder that holds all objects.
pub(crate) const ROOT: &str = "tandem/";
/// The folder of the archive.
pub const ARCHIVE: &str = "tandem/archive/";
pub(crate) const CATALOG: &str = "tandem/catalog/";
pub(crate) const CATALOG_LIST: &str = "tandem/catalog.list";
pub(crate) const DAMAGED: &str = "tandem/damaged/";
pub(crate) const DATA: &str = "tandem/data/";
pub(crate) const PROBES: &str = "tandem/probes/";

/// Marks a snapshot as being written. It protects the objects that the snapshot writes or reuses
/// from a sweep.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Marker {
    /// The name of the snapshot.
    pub name: String,
    /// The cluster that writes it.
    pub cluster_uuid: String,
    /// The UUIDs of the snapshots whose files it may reuse. They never change.
    pub bases: BTreeSet<String>,
    /// When the writer last renewed the marker, in epoch milliseconds.
    pub renewed_millis: i64,
}

/// Describes a finished snapshot.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Manifest {
    /// The parameters that it was requested with.
    pub header: SnapshotHeader,
    /// The cluster that wrote it.
    pub cluster_uuid: String,
    /// The feature level of that cluster. A cluster at a lower level cannot restore it.
    pub feature_level: u32,
    /// When it ended, in epoch milliseconds.
    pub end_millis: i64,
    /// Its indices, by name.
    pub indices: BTreeMap<String, ListedIndex>,
    /// The shards that a partial snapshot lacks.
    pub failures: Vec<MissingShard>,
}

/// An index in a manifest.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ListedIndex {
    /// Its UUID at the time.
    pub uuid: IndexUuid,
    /// The number of its shards.
    pub shards: u32,
    /// The key of its record.
    pub record: String,
}

/// A shard that is not in a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MissingShard {
    /// The name of the index.
    pub index: String,
    /// The shard.
    pub shard: u32,
    /// The node that tried, if any.
    pub node: Option<NodeId>,
    /// Why it is missing.
    pub reason: String,
}

/// The metadata of an index, read after its shards were copied, so that the mapping covers all
/// their documents.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct IndexRecord {
    /// When the index was created, in milliseconds since the epoch.
    pub creation_date: i64,
    /// Its settings.
    pub settings: Settings,
    /// Its mapping.
    pub mapping: Mapping,
    /// Its aliases, by name.
    pub aliases: BTreeMap<String, AliasMetadata>,
    /// Its rollovers, by alias.
    pub rollover_info: BTreeMap<String, RolloverInfo>,
    /// The outcome of each shard, by number.
    pub shards: Vec<ShardOutcome>,
}

/// One commit of a shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ShardRecord {
    /// The files of the commit.
    pub files: Vec<StoredFile>,
    /// The commit holds every operation up to this sequence number, and none above.
    pub checkpoint: SeqNo,
    /// The op term of the last operation in the commit.
    pub op_term: PrimaryTerm,
    /// The histories that the shard has passed through.
    pub lineage: Lineage,
}

/// A file of a commit, and the object that holds its bytes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFile {
    /// Its name in the shard.
    pub name: String,
    /// Its length in bytes.
    pub length: u64,
    /// The checksum of its contents.
    pub crc32: u32,
    /// The key of its object in the repository.
    pub key: String,
}

pub(crate) fn marker_key(uuid: &str) -> String {
    format!("{CATALOG}{uuid}.running")
}

pub(crate) fn manifest_key(uuid: &str) -> String {
    format!("{CATALOG}{uuid}.manifest")
}

pub(crate) fn tombstone_key(uuid: &str, millis: i64) -> String {
    format!("{CATALOG}{uuid}.deleted-{millis}")
}

/// Returns the key of an object in the folder of a snapshot.
pub fn data_key(uuid: &str, name: &str) -> String {
    format!("{DATA}{uuid}/{name}")
}

/// Returns the key of the record that lists all keys that a snapshot needs.
pub fn keys_key(uuid: &str) -> String {
    data_key(uuid, "keys")
}

/// Returns the key of the global state of a snapshot.
pub fn global_key(uuid: &str) -> String {
    data_key(uuid, "global")
}

/// Returns the key of the mark that says that an object is damaged.
pub(crate) fn damage_key(key: &str) -> String {
    format!(
        "{DAMAGED}{}",
        key.trim_start_matches(DATA).replace('/', ".")
    )
}

/// Returns the UUID of the snapshot whose folder contains an object.
pub fn owner_of(key: &str) -> Option<&str> {
    Some(key.strip_prefix(DATA)?.split_once('/')?.0)
}

/// Rejects a key that could escape the repository. Keys are read from records, which anybody with
/// access to the store can write.
pub(crate) fn check_key(key: &str) -> Result<()> {
    let plain = |part: &str| {
        !part.is_empty()
            && !part.starts_with('.')
            && part
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
    };
    if key.starts_with(ROOT) && key.split('/').all(plain) {
        return Ok(());
    }
    Err(Error::Corrupt {
        reason: format!("[{key}] is not the key of an object in a repository"),
    })
}

#[derive(Serialize, Deserialize)]
struct Envelope<T> {
    format: u32,
    record: T,
}

/// Encodes a record.
pub fn encode<T: Serialize>(record: &T) -> Result<Bytes> {
    Ok(checked_file::seal(&to_bytes(&Envelope {
        format: FORMAT,
        record,
    })?)
    .into())
}

/// Decodes the record that was read from `key`.
pub(crate) fn decode<T: DeserializeOwned>(key: &str, bytes: &[u8]) -> Result<T> {
    let body = unsealed(key, bytes)?;
    let envelope: Envelope<T> =
        serde_json::from_slice(&body).map_err(|error| unreadable(key, &error))?;
    Ok(envelope.record)
}

/// Checks the checksum and the format of a record.
fn unsealed(key: &str, bytes: &[u8]) -> Result<Vec<u8>> {
    #[derive(Deserialize)]
    struct Format {
        format: u32,
    }
    let body = checked_file::unseal(Path::new(key), bytes)?;
    let Format { format } =
        serde_json::from_slice(&body).map_err(|error| unreadable(key, &error))?;
    if format > FORMAT {
        return Err(Error::Corrupt {
            reason: format!(
                "[{key}] has format [{format}] of a later release; this one reads up to [{FORMAT}]"
            ),
        });
    }
    Ok(body)
}

fn unreadable(key: &str, error: &serde_json::Error) -> Error {
    Error::Corrupt {
        reason: format!("[{key}] cannot be read: {error}"),
    }
}
