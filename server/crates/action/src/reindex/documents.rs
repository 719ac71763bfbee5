//! Turns the documents of a page into writes, and runs the script on each.

use super::source::Found;
use super::{ByScrollRequest, Operation, Routing};
use crate::write::versioning::{VersionType, Versioning};
use crate::write::{DocumentAction, DocumentWrite};
use bytes::Bytes;
use tandem_common::script::StoredScripts;
use tandem_common::tasks::CancellationToken;
use tandem_common::{Error, Result, budget, json};
use tandem_script::{NoDocument, Runner, Value, contexts};
use tandem_state::ClusterState;

/// The maximum size of one page after the script has run.
const SCRIPTED_BYTES_MAX: usize = 512 << 20;

/// How often a write's metadata may be copied on its way, and into an error that quotes it.
const METADATA_COPIES: usize = 8;

/// The value of `ctx._version` when versions were not read.
const NO_VERSION: i64 = -1;

/// The keys of `ctx`.
const KEYS: [&str; 6] = ["_index", "_id", "_version", "_routing", "_source", "op"];

/// Returns a write for each document, or `None` where the script chose `noop`. It ends early if the
/// task is cancelled.
pub(super) fn writes(
    request: &ByScrollRequest,
    stored: &StoredScripts,
    documents: &[Found],
    cancelled: &CancellationToken,
) -> Result<Vec<Option<DocumentWrite>>> {
    let mut runner = request
        .script
        .as_ref()
        .map(|script| script.compile(&contexts::UPDATE, stored))
        .transpose()?
        .map(|script| script.runner());
    let mut writes = Vec::with_capacity(documents.len());
    let mut bytes = 0;
    for found in documents.iter().take_while(|_| !cancelled.is_cancelled()) {
        let write = plain_write(&request.operation, found)?;
        let write = match &mut runner {
            Some(runner) => scripted(runner, &request.operation, found, write)?,
            None => Some(write),
        };
        budget::reserve(write.as_ref().map_or(0, DocumentWrite::metadata_bytes) * METADATA_COPIES);
        bytes += write.as_ref().map_or(0, source_bytes);
        if runner.is_some() && bytes > SCRIPTED_BYTES_MAX {
            return Err(Error::illegal_argument(format!(
                "the script made more than [{SCRIPTED_BYTES_MAX}] bytes of one batch"
            )));
        }
        writes.push(write);
    }
    Ok(writes)
}

/// Keeps a script from sending documents into or out of the branch of a drill.
pub(super) fn confine(
    state: &ClusterState,
    request: &ByScrollRequest,
    writes: &mut [Option<DocumentWrite>],
) -> Result<()> {
    let Operation::Reindex(to) = &request.operation else {
        // These writes name the indices behind an alias, which need not have its prefix.
        return request
            .search
            .indices
            .names
            .iter()
            .try_for_each(|name| state.refuse_former_branch(name));
    };
    let Some(destination) = &to.index else {
        return Ok(());
    };
    for write in writes
        .iter_mut()
        .flatten()
        .filter(|write| write.index != *destination)
    {
        write.index = state.confine_write(destination, std::mem::take(&mut write.index))?;
    }
    Ok(())
}

pub(super) fn source_bytes(write: &DocumentWrite) -> usize {
    if let DocumentAction::Index { source } | DocumentAction::Create { source } = &write.action {
        source.len()
    } else {
        0
    }
}

fn source_of(found: &Found) -> Result<Bytes> {
    found.source.clone().ok_or_else(|| {
        Error::illegal_argument(format!(
            "[{}][{}] didn't store _source",
            found.index, found.id
        ))
    })
}

fn plain_write(operation: &Operation, found: &Found) -> Result<DocumentWrite> {
    let (if_seq_no, if_primary_term) = found
        .position
        .map(|(seq_no, primary_term)| (seq_no, primary_term.cast_signed()))
        .unzip();
    let in_place = DocumentWrite {
        index: found.index.clone(),
        id: Some(found.id.clone()),
        action: DocumentAction::Delete,
        routing: found.routing.clone(),
        versioning: Versioning {
            if_seq_no,
            if_primary_term,
            ..Versioning::default()
        },
        require_alias: false,
        pipeline: None,
    };
    Ok(match operation {
        Operation::Delete => in_place,
        Operation::Update(pipeline) => DocumentWrite {
            action: DocumentAction::Index {
                source: source_of(found)?,
            },
            pipeline: pipeline.clone(),
            ..in_place
        },
        Operation::Reindex(to) => {
            let source = source_of(found)?;
            let version = if to.version_type == VersionType::Internal {
                None
            } else {
                found.version
            };
            DocumentWrite {
                index: to.index.clone().unwrap_or_default(),
                action: if to.creates {
                    DocumentAction::Create { source }
                } else {
                    DocumentAction::Index { source }
                },
                routing: match &to.routing {
                    Routing::Keep => in_place.routing,
                    Routing::Set(routing) => Some(routing.clone()),
                    Routing::Discard | Routing::Invalid => None,
                },
                versioning: Versioning {
                    version,
                    version_type: to.version_type,
                    ..Versioning::default()
                },
                require_alias: to.require_alias,
                pipeline: to.pipeline.clone(),
                id: in_place.id,
            }
        }
    })
}

/// Runs the script. `ctx` holds the metadata of the original, and only the fields that the script
/// changes override the request.
fn scripted(
    runner: &mut Runner,
    operation: &Operation,
    found: &Found,
    mut write: DocumentWrite,
) -> Result<Option<DocumentWrite>> {
    let source = source_of(found)?;
    let original = json::parse_tree(&source)?;
    let version = found.version.unwrap_or(NO_VERSION);
    let values: [Value; 6] = [
        found.index.as_str().into(),
        found.id.as_str().into(),
        version.into(),
        found.routing.as_deref().into(),
        Value::from_node(&original),
        "index".into(),
    ];
    let ctx = Value::object(KEYS.into_iter().zip(values))?;
    runner.set(0, ctx.clone());
    runner.run(&mut NoDocument)?;

    let text = |key: &str| {
        ctx.get(key)
            .filter(|value| !value.is_null())
            .map(|value| value.to_text())
            .transpose()
    };
    let op = text("op")?.ok_or_else(|| Error::illegal_argument("Script cleared operation type"))?;
    let before = [
        Some(found.index.clone()),
        Some(found.id.clone()),
        Some(version.to_string()),
        found.routing.clone(),
    ];
    for (key, before) in KEYS.into_iter().zip(before) {
        let after = text(key)?;
        if after != before {
            if !matches!(operation, Operation::Reindex(_)) {
                return Err(Error::illegal_argument(format!(
                    "Modifying [{key}] not allowed"
                )));
            }
            set_metadata(&mut write, key, after)?;
        }
    }
    match op.to_lowercase().as_str() {
        "noop" => return Ok(None),
        "delete" => (write.action, write.pipeline) = (DocumentAction::Delete, None),
        "index" => {
            let changed = ctx
                .get("_source")
                .filter(Value::is_map)
                .ok_or_else(|| Error::illegal_argument("[ctx._source] must be a map"))?;
            if let DocumentAction::Index { source } | DocumentAction::Create { source } =
                &mut write.action
            {
                *source = changed.to_source(Some(&original))?.into();
            }
        }
        _ => {
            return Err(Error::illegal_argument(format!(
                "Operation type [{op}] not allowed, only [noop, index, delete] are allowed"
            )));
        }
    }
    let added: Vec<String> = ctx
        .keys()
        .into_iter()
        .filter(|key| !KEYS.contains(&key.as_str()))
        .collect();
    if !added.is_empty() {
        return Err(Error::illegal_argument(format!(
            "Invalid fields added to context [{}]",
            added.join(",")
        )));
    }
    Ok(Some(write))
}

fn set_metadata(write: &mut DocumentWrite, key: &str, value: Option<String>) -> Result<()> {
    match (key, value) {
        ("_index", index) => {
            write.index = index.ok_or_else(|| {
                Error::illegal_argument("Can't reindex without a destination index!")
            })?
        }
        ("_id", id) => write.id = id,
        ("_routing", routing) => write.routing = routing,
        (_, None) => write.versioning = Versioning::default(),
        (_, Some(version)) => {
            let not_whole = |_| {
                Error::illegal_argument(format!(
                    "_version may only be set to an int or a long but was [{version}]"
                ))
            };
            write.versioning.version = Some(version.parse().map_err(not_whole)?);
        }
    }
    Ok(())
}
