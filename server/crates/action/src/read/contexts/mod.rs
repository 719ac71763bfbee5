//! Reader contexts: searchers that stay open under an id, so that several requests see the same
//! documents.
//!
//! A plain search keeps a context only on other nodes, between its two phases. Every other search
//! first opens one context per shard and then searches those: a scroll, a point in time,
//! `dfs_query_then_fetch`, and a search of other clusters. All state is in the contexts and in the
//! id that the client holds, so any node can coordinate the next request.

mod cursor;
mod open;
mod owner;
mod reader;
mod registry;
pub(crate) mod remote;
mod requests;
mod steps;

pub use reader::is_foreign;
pub use registry::{PitInfo, ReaderContexts, start};
pub use remote::{Clusters, answer_remote};
pub use requests::ContextRequest;

pub(super) use open::{OpenRequest, open};
pub(super) use reader::{Reader, by_node, decode_id, encode_id, free};
pub(super) use registry::{Kind, ReaderContext};
pub(super) use remote::names_remote;
pub(super) use requests::{ContextResponse, ask_all};
pub(super) use steps::{Queried, Step};
