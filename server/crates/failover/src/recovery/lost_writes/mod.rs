//! Lost writes: what a cluster gave up in a delta resync or a rollback. Its nodes have saved them
//! in files.
//!
//! Each node reads its own files (`table`, `files`), and the node that gets a request merges their
//! answers (`nodes`, `walk`), so that copies count once. Only the cluster that leads an index
//! compares a lost write with its document and writes it (`leader`, `verdict`): a follower may lag.
//! A write is marked as settled after the leader has it. An interrupted replay therefore finds it
//! present, and writes nothing twice.

mod entry;
mod files;
mod leader;
mod nodes;
mod parts;
mod pending;
mod replay;
mod table;
mod verdict;
mod walk;

pub use crate::peers::replay::{
    Conflict, Current, ForkPoint, LostWrite, Outcome, Overwrite, Verdict,
};
pub use entry::{Counts, Mark};
pub(crate) use files::HANDLERS;
pub(crate) use leader::answer;
pub use nodes::NodeFailure;
pub(crate) use parts::restore_part;
pub(crate) use pending::start;
pub use replay::{Item, Page, ReplayRequest, Report, Selection, discard, read, replay};
pub use walk::Cursor;

use entry::{Branch, FileSummary};
use files::{ListFiles, RemoveFiles};
use nodes::Nodes;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Context, Error, IndexUuid, Result, log};
use tandem_following::CcrServices;
use tandem_security::access::{self, Caller};
use tandem_state::index_names;
use tandem_state::retired::Retired;
use walk::Walk;

/// Whoever reads lost writes sees documents without knowing their ids, and the documents that have
/// those ids now.
const READ: [&str; 2] = ["indices:data/read/search", "indices:data/read/get"];
const INDEX: &str = "indices:data/write/index";
const DELETE: &str = "indices:data/write/delete";

/// The lost writes of a cluster.
#[derive(Clone, Debug, Default)]
pub struct Listing {
    /// By the name of their index.
    pub indices: BTreeMap<String, LostIndex>,
    /// The indices that this cluster led, and has retired whole in order to follow. Their lost
    /// writes are in no file.
    pub retired: Vec<(IndexUuid, Arc<Retired>)>,
    /// The nodes whose files are missing from it.
    pub failures: Vec<NodeFailure>,
}

/// The lost writes of one index.
#[derive(Clone, Debug, Default)]
pub struct LostIndex {
    /// Its documents with a lost write.
    pub counts: Counts,
    /// The lines of its files that are damaged.
    pub unreadable_lines: u64,
    /// Whether a delayed follower has given some up, which a promotion to an earlier consistent
    /// point does on purpose.
    pub is_rolled_back: bool,
    /// When the newest file was written, in epoch milliseconds.
    pub saved_at_millis: i64,
    /// The name of the node, the name of the file and its size, for each file.
    pub files: Vec<(String, String, u64)>,
}

/// Lists the lost writes of the indices that the caller may read without restriction.
#[tandem_common::boxed]
pub async fn list(services: &CcrServices, context: &Context) -> Listing {
    let mut nodes = Nodes::of(services, context);
    let mut indices = BTreeMap::new();
    for (index, files) in readable_files(&mut nodes).await {
        let summary = summarize(&mut nodes, &index, &files).await;
        indices.insert(index, summary);
    }
    let state = services.cluster.state();
    let is_listed = |one: &Retired| {
        one.leader.is_none() && access::allows_index(&services.access, context, &READ, &one.index)
    };
    let retired = state
        .retired_indices()
        .filter(|(_, one)| is_listed(one))
        .map(|(uuid, one)| (uuid.clone(), Arc::clone(one)))
        .collect();
    Listing {
        indices,
        retired,
        failures: nodes.failures,
    }
}

/// Deletes the files of an index on all nodes. Returns the nodes that may still have some.
///
/// # Errors
/// A permission is missing. Unless `force` is set: a write is pending, a line is damaged, or a node
/// does not answer.
#[tandem_common::boxed]
pub async fn purge(
    services: &CcrServices,
    context: &Context,
    index: &str,
    force: bool,
) -> Result<Vec<NodeFailure>> {
    require(services, context, index, &["indices:admin/delete"])?;
    context.audit.add_indices([index]);
    let mut nodes = Nodes::of(services, context);
    let files = files_of(&mut nodes, index).await?;
    let summary = summarize(&mut nodes, index, &files).await;
    let obstacle = match nodes.failures.first() {
        Some(failure) => Some(format!("node [{}] does not answer", failure.node)),
        None if summary.counts.pending > 0 => Some(format!(
            "[{}] are neither replayed nor discarded",
            summary.counts.pending
        )),
        None => (summary.unreadable_lines > 0)
            .then(|| format!("[{}] lines cannot be read", summary.unreadable_lines)),
    };
    if !force && let Some(obstacle) = obstacle {
        return Err(Error::illegal_argument(format!(
            "the lost writes of [{index}] are not purged without [force]: {obstacle}"
        )));
    }
    // A file that was saved meanwhile stays.
    nodes
        .ask_all(RemoveFiles(
            index.to_owned(),
            files.into_iter().map(|file| file.name).collect(),
        ))
        .await;
    log::info!(
        index,
        pending = summary.counts.pending,
        "the files of lost writes are purged"
    );
    pending::recount(services).await;
    Ok(nodes.failures)
}

/// Requires permissions on an index that may be gone. A saved document is whole, so no document or
/// field rule may apply.
fn require(services: &CcrServices, context: &Context, index: &str, actions: &[&str]) -> Result<()> {
    Caller::of(&services.access, context)
        .map_or(Ok(()), |caller| caller.require_whole(actions, index))?;
    // The name becomes part of a path.
    index_names::validate(index)
}

/// Returns the files of each index that the caller may read.
async fn readable_files(nodes: &mut Nodes<'_>) -> BTreeMap<String, Vec<FileSummary>> {
    let mut found: BTreeMap<String, Vec<FileSummary>> = BTreeMap::new();
    let caller = Caller::of(&nodes.services.access, nodes.context);
    if caller
        .as_ref()
        .is_some_and(|caller| !caller.grants.allows_somewhere(READ[0]))
    {
        nodes.failures.clear();
        return found;
    }
    for file in nodes.ask_all(ListFiles(None)).await.into_iter().flatten() {
        found.entry(file.index.clone()).or_default().push(file);
    }
    if let Some(Caller { state, grants, .. }) = caller {
        found.retain(|index, _| {
            READ.iter()
                .all(|action| grants.allows(&state, action, index))
                && !grants.restricts(&state, index)
        });
    }
    found
}

/// Returns the files of one index.
///
/// # Errors
/// All nodes answer, and none has one.
async fn files_of(nodes: &mut Nodes<'_>, index: &str) -> Result<Vec<FileSummary>> {
    let files = nodes
        .ask_all(ListFiles(Some(index.to_owned())))
        .await
        .concat();
    if files.is_empty() && nodes.failures.is_empty() {
        return Err(Error::ResourceNotFound {
            reason: format!("this cluster has no lost writes of [{index}]"),
        });
    }
    Ok(files)
}

async fn summarize(nodes: &mut Nodes<'_>, index: &str, files: &[FileSummary]) -> LostIndex {
    let mut summary = LostIndex::default();
    let mut copies_differ = false;
    let mut digests: BTreeMap<(u32, Branch), u64> = BTreeMap::new();
    for file in files {
        summary
            .files
            .push((file.node.clone(), file.name.clone(), file.bytes));
        summary.saved_at_millis = summary.saved_at_millis.max(file.saved_at_millis);
        summary.is_rolled_back |= file.is_rolled_back;
        summary.unreadable_lines += file.unreadable_lines;
        match digests.insert((file.shard, file.branch), file.digest) {
            Some(other) => copies_differ |= other != file.digest,
            None => summary.counts.add(file.counts),
        }
    }
    if copies_differ {
        summary.counts = Walk::new(index, &[], None).count(nodes).await;
    }
    summary
}
