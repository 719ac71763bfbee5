//! Resolves index expressions to indices, and checks blocks.

use crate::index_names::{self, NameOptions};
use crate::{ClusterState, DISK_BLOCK, IndexMetadata};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::error::BlockReason;
use tandem_common::{Error, Result};

/// Which indices an expression may name (`ignore_unavailable`, `allow_no_indices`,
/// `expand_wildcards`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndicesOptions {
    /// A missing or closed concrete name is left out instead of being an error.
    pub ignore_unavailable: bool,
    /// A wildcard that matches nothing is fine.
    pub allow_no_indices: bool,
    /// Wildcards match open indices.
    pub expand_open: bool,
    /// Wildcards match closed indices.
    pub expand_closed: bool,
    /// Wildcards match hidden indices.
    pub expand_hidden: bool,
}

impl Default for IndicesOptions {
    fn default() -> Self {
        Self {
            ignore_unavailable: false,
            allow_no_indices: true,
            expand_open: true,
            expand_closed: false,
            expand_hidden: false,
        }
    }
}

/// An index expression: names, wildcards, exclusions; empty for all.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct IndexNames {
    /// The comma-separated parts of the expression.
    pub names: Vec<String>,
    /// Which indices the names may match.
    pub options: IndicesOptions,
}

pub use crate::document_routing::shard_of;

/// Whether an expression may name aliases, data streams and closed indices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Reads and maintenance: aliases match, and closed indices are an error.
    Open,
    /// Metadata requests: aliases and closed indices match.
    Metadata,
    /// Closing or blocking: like `Metadata`, but data streams do not match.
    WithoutStreams,
    /// Deleting: names of indices only.
    Delete,
}

/// The concrete indices of an expression.
pub fn indices(
    state: &ClusterState,
    names: &IndexNames,
    purpose: Purpose,
) -> Result<Vec<Arc<IndexMetadata>>> {
    let options = NameOptions {
        ignore_unavailable: names.options.ignore_unavailable,
        allow_no_indices: names.options.allow_no_indices,
        expand_open: names.options.expand_open,
        expand_closed: names.options.expand_closed,
        expand_hidden: names.options.expand_hidden,
        resolve_aliases: purpose != Purpose::Delete,
        forbid_closed: purpose == Purpose::Open,
    };
    match purpose {
        Purpose::WithoutStreams => {
            index_names::resolve_without_streams(state, &names.names, options)
        }
        Purpose::Open | Purpose::Metadata | Purpose::Delete => {
            index_names::resolve(state, &names.names, options)
        }
    }
}

/// Fails if the cluster is read-only.
pub fn refuse_read_only(state: &ClusterState) -> Result<()> {
    let blocks = state.global_blocks();
    if blocks.is_empty() {
        Ok(())
    } else {
        Err(Error::ClusterBlock {
            index: None,
            blocks,
            status: 403,
        })
    }
}

/// Fails if any block applies.
pub fn refuse_blocked(index: &str, blocks: Vec<BlockReason>) -> Result<()> {
    if blocks.is_empty() {
        return Ok(());
    }
    // A block for a full disk is temporary, but one that an operator has set is not.
    let status = if blocks.iter().all(|block| block.id == DISK_BLOCK) {
        429
    } else {
        403
    };
    Err(Error::ClusterBlock {
        index: Some(index.to_owned()),
        blocks,
        status,
    })
}
