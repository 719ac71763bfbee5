//! Reads, replays and discards lost writes for a user.

use super::entry::{Entry, Mark};
use super::files::SetMarks;
use super::nodes::{NodeFailure, Nodes};
use super::parts::lost_fields;
use super::pending::recount;
use super::walk::{Cursor, ENTRIES_MAX, Walk};
use super::{DELETE, INDEX, READ, files_of, leader, readable_files, require};
use crate::group;
use crate::peers::replay::{Batch, ForkPoint, LostWrite, Mode, Outcome, Overwrite, Verdict};
use std::time::Duration;
use tandem_action::write::replay::visible_source;
use tandem_common::env::clock;
use tandem_common::{Context, Error, IndexUuid, Result, log};
use tandem_following::CcrServices;
use tandem_security::access;
use tandem_state::command::groups::{GroupCommand, LossCommand};
use tandem_state::retired::Retired;
use tandem_state::{ClusterState, index_names};

/// A request begins no further page after this time, and returns a cursor instead.
const WORK_LIMIT: Duration = Duration::from_secs(10);
/// The most conflicts and failures that a report shows, and the size after which it shows no more.
const SHOWN_MAX: usize = 100;
const SHOWN_BYTES: usize = 4 << 20;

/// Which lost writes a request is about.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// Only those of these documents, unless it is empty.
    pub ids: Vec<String>,
    /// Only those after the ones of an earlier response.
    pub after: Option<Cursor>,
}

/// A lost write as a user sees it.
#[derive(Clone, Debug)]
pub struct Item {
    /// The index that it was made in.
    pub index: String,
    /// The write. Its source lacks what the mapping hides.
    pub write: LostWrite,
    /// How many operations on the document were saved. The write is the last of them.
    pub operations: u32,
    /// When it was saved, in epoch milliseconds.
    pub saved_at_millis: i64,
    /// What has been done about it.
    pub mark: Mark,
    /// What the leader makes of it; `None` if it is settled.
    pub outcome: Option<Outcome>,
}

/// Some lost writes of an index.
#[derive(Clone, Debug)]
pub struct Page {
    /// The writes, by id.
    pub items: Vec<Item>,
    /// Where further ones may follow.
    pub next: Option<Cursor>,
    /// The nodes whose files are not covered.
    pub failures: Vec<NodeFailure>,
}

/// A request to replay.
#[derive(Clone, Debug, Default)]
pub struct ReplayRequest {
    /// The index; `None` for all that the user may read.
    pub index: Option<String>,
    /// Its writes.
    pub selection: Selection,
    /// Whether discarded writes are replayed too.
    pub includes_discarded: bool,
    /// The index or data stream that gets the writes, instead of their own index.
    pub target: Option<String>,
    /// Which conflicts the lost write wins.
    pub overwrite: Overwrite,
    /// Whether the writes that remain in conflict are discarded.
    pub discards_conflicts: bool,
    /// Whether nothing is written or marked.
    pub is_dry_run: bool,
}

/// What a replay has done, or would do.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// The writes that were applied.
    pub written: u64,
    /// Those that the leader had already.
    pub present: u64,
    /// Those that were discarded.
    pub discarded: u64,
    /// Those that are still in conflict.
    pub conflicts: u64,
    /// Those that failed.
    pub failed: u64,
    /// The first conflicts and failures.
    pub items: Vec<Item>,
    /// The indices that could not be replayed to their end.
    pub errors: Vec<(String, Error)>,
    /// Where a further request goes on.
    pub next: Option<Cursor>,
    /// The nodes whose files are not covered, or not marked.
    pub failures: Vec<NodeFailure>,
}

/// Returns up to `size` writes whose mark is at most `highest`. The leader compares those that are
/// pending.
///
/// # Errors
/// A permission is missing; the index has no lost writes.
#[tandem_common::boxed]
pub async fn read(
    services: &CcrServices,
    context: &Context,
    index: &str,
    selection: Selection,
    size: usize,
    highest: Mark,
) -> Result<Page> {
    require(services, context, index, &READ)?;
    tandem_security::audit::index_read(&services.cluster.state(), context, context.action.0, index);
    if !(1..=ENTRIES_MAX).contains(&size) {
        return Err(Error::illegal_argument(format!(
            "[size] must be between 1 and {ENTRIES_MAX}"
        )));
    }
    let mut nodes = Nodes::of(services, context);
    files_of(&mut nodes, index).await?;
    let mut walk = Walk::new(index, &selection.ids, selection.after.as_ref());
    let page = walk.writes(&mut nodes, size, highest).await;
    let state = services.cluster.state();
    let pending = page.iter().filter(|(entry, _)| entry.mark == Mark::Pending);
    let writes: Vec<LostWrite> = pending
        .map(|(entry, write)| as_sent(&state, (index, index), entry, write))
        .collect();
    let count = writes.len();
    let mut outcomes = Vec::new();
    if count > 0 {
        // The files can be read while the leader is away.
        let batch = Batch {
            index: index.to_owned(),
            writes,
            lost_fields: lost_fields(&state, index),
            ..Batch::default()
        };
        let compared = leader::submit(services, context, batch).await;
        outcomes =
            compared.unwrap_or_else(|error| vec![Outcome::from(Verdict::Failed(error)); count]);
    }
    let mut outcomes = outcomes.into_iter();
    let mut items = Vec::new();
    for (entry, write) in page {
        let outcome = if entry.mark == Mark::Pending {
            outcomes.next()
        } else {
            None
        };
        items.push(item(&state, (index, index), &entry, write, outcome));
    }
    Ok(Page {
        items,
        next: walk.cursor(),
        failures: nodes.failures,
    })
}

/// Replays lost writes in the cluster that leads their index.
///
/// # Errors
/// For a request that names its index: a permission is missing, there are no lost writes, or the
/// leader is unreachable or refuses. What was replayed until then stays so.
#[tandem_common::boxed]
pub async fn replay(
    services: &CcrServices,
    context: &Context,
    request: ReplayRequest,
) -> Result<Report> {
    let mut nodes = Nodes::of(services, context);
    let mut report = Report::default();
    let Selection { ids, after } = &request.selection;
    let deadline = clock::now() + WORK_LIMIT;
    let mut indices = Vec::new();
    if let Some(index) = &request.index {
        require(services, context, index, &READ)?;
        files_of(&mut nodes, index).await?;
        indices.push(index.clone());
    } else {
        for (index, files) in readable_files(&mut nodes).await {
            let has_work = files.iter().any(|file| {
                file.counts.pending > 0 || (request.includes_discarded && file.counts.discarded > 0)
            });
            if has_work && after.as_ref().is_none_or(|after| index >= after.index) {
                indices.push(index);
            }
        }
    }
    let mut has_begun = false;
    'indices: for index in indices {
        let mut walk = Walk::new(&index, ids, after.as_ref());
        while !walk.is_done {
            if std::mem::replace(&mut has_begun, true) && clock::now() >= deadline {
                report.next = walk.cursor();
                break 'indices;
            }
            match Box::pin(replay_page(&mut nodes, &mut walk, &request, &mut report)).await {
                Ok(()) => {}
                Err(error) if request.index.is_some() => return Err(error),
                Err(error) => {
                    report.errors.push((index, error));
                    continue 'indices;
                }
            }
        }
    }
    if !request.is_dry_run && report.written + report.discarded > 0 {
        log::info!(
            written = report.written,
            discarded = report.discarded,
            conflicts = report.conflicts,
            "lost writes are replayed"
        );
    }
    if !request.is_dry_run && report.next.is_none() {
        recount(services).await;
    }
    Ok(Report {
        failures: nodes.failures,
        ..report
    })
}

/// Marks pending writes as not wanted. Their files stay. Without ids, that includes the writes in the
/// retired indices of this name, which stay too.
///
/// # Errors
/// A permission is missing; the index has no lost writes.
#[tandem_common::boxed]
pub async fn discard(
    services: &CcrServices,
    context: &Context,
    index: &str,
    selection: Selection,
) -> Result<Report> {
    require(services, context, index, &[READ[0], READ[1], INDEX])?;
    let mut nodes = Nodes::of(services, context);
    let mut discarded = 0u64;
    let has_retired = selection.ids.is_empty() && discard_retired(services, context, index).await?;
    if !has_retired {
        files_of(&mut nodes, index).await?;
    }
    let mut walk = Walk::new(index, &selection.ids, selection.after.as_ref());
    let deadline = clock::now() + WORK_LIMIT;
    while !walk.is_done && clock::now() < deadline {
        let entries = walk.entries(&mut nodes, ENTRIES_MAX, Mark::Pending).await;
        discarded += entries.len() as u64;
        let marks = entries
            .into_iter()
            .map(|entry| (entry.key, entry.rank, Mark::Discarded))
            .collect();
        nodes.ask_all(SetMarks(index.to_owned(), marks)).await;
    }
    log::info!(index, discarded, "lost writes are discarded");
    if walk.is_done {
        recount(services).await;
    }
    Ok(Report {
        discarded,
        next: walk.cursor(),
        failures: nodes.failures,
        ..Report::default()
    })
}

/// Settles the retired indices of a name. Returns whether there are any.
async fn discard_retired(services: &CcrServices, context: &Context, index: &str) -> Result<bool> {
    let state = services.cluster.state();
    let pending: Vec<IndexUuid> = state
        .retired_with_lost_writes()
        .filter(|(_, retired)| retired.index == index)
        .map(|(uuid, _)| uuid.clone())
        .collect();
    if !pending.is_empty() {
        group::publish(
            services,
            context,
            GroupCommand::Loss(LossCommand::DiscardRetired(pending)),
        )
        .await?;
        log::info!(index, "the lost writes in a retired index are discarded");
    }
    let is_meant = |retired: &Retired| retired.index == index && retired.leader.is_none();
    Ok(state
        .retired_indices()
        .any(|(_, retired)| is_meant(retired)))
}

async fn replay_page(
    nodes: &mut Nodes<'_>,
    walk: &mut Walk,
    request: &ReplayRequest,
    report: &mut Report,
) -> Result<()> {
    let services = nodes.services;
    let context = nodes.context;
    let index = walk.index.clone();
    let state = services.cluster.state();
    let mut target = index.clone();
    if let Some(name) = &request.target {
        access::require_index(&services.access, context, &[INDEX], name)?;
        let found = index_names::write_index(&state, name)?;
        if found.is_branch() {
            let reason = format!(
                "[{name}] is in the branch of a drill, with which the writes would be lost again"
            );
            return Err(Error::illegal_argument(reason));
        }
        target.clone_from(&found.name);
    }
    // A replay settles the writes of their own index, and shows the documents of the target.
    for name in [&index, &target] {
        require(services, context, name, &[READ[0], READ[1], INDEX])?;
    }
    let page = walk
        .writes(
            nodes,
            ENTRIES_MAX,
            if request.includes_discarded {
                Mark::Discarded
            } else {
                Mark::Pending
            },
        )
        .await;
    if page.is_empty() {
        return Ok(());
    }
    if page.iter().any(|(_, write)| write.is_deletion) {
        require(services, context, &target, &[DELETE])?;
    }
    let batch = Batch {
        index: target.clone(),
        writes: page
            .iter()
            .map(|(entry, write)| as_sent(&state, (&index, &target), entry, write))
            .collect(),
        mode: if request.is_dry_run {
            Mode::DryRun
        } else {
            Mode::Write
        },
        overwrite: request.overwrite,
        lost_fields: if target == index {
            lost_fields(&state, &index)
        } else {
            Vec::new()
        },
        may_add_fields: access::allows_index(
            &services.access,
            context,
            &["indices:admin/mapping/put"],
            &target,
        ),
        ..Batch::default()
    };
    let outcomes = leader::submit(services, context, batch).await?;
    let mut marks = Vec::new();
    for ((entry, write), outcome) in page.into_iter().zip(outcomes) {
        let (count, mark) = match outcome.verdict {
            Verdict::Written => (&mut report.written, Mark::Replayed),
            Verdict::Present => (&mut report.present, Mark::Replayed),
            Verdict::Conflict(_) if request.discards_conflicts => {
                (&mut report.discarded, Mark::Discarded)
            }
            Verdict::Conflict(_) => (&mut report.conflicts, Mark::Pending),
            Verdict::Ready | Verdict::Failed(_) => (&mut report.failed, Mark::Pending),
        };
        *count += 1;
        if mark != Mark::Pending {
            marks.push((entry.key, entry.rank, mark));
        } else if report.items.len() < SHOWN_MAX
            && report.items.iter().map(Item::bytes).sum::<usize>() < SHOWN_BYTES
        {
            report.items.push(item(
                &state,
                (&index, &target),
                &entry,
                write,
                Some(outcome),
            ));
        }
    }
    if !request.is_dry_run && !marks.is_empty() {
        nodes.ask_all(SetMarks(index, marks)).await;
    }
    Ok(())
}

/// Returns a write of `index` as the leader of `target` is to judge it.
fn as_sent(
    state: &ClusterState,
    (index, target): (&str, &str),
    entry: &Entry,
    write: &LostWrite,
) -> LostWrite {
    let mut write = write.clone();
    // Only the time shows that an index was made anew, if the file does not name its history.
    let is_younger = state
        .indices
        .get(index)
        .is_some_and(|index| index.creation_date > entry.saved_at_millis);
    if index != target || (is_younger && matches!(write.fork, ForkPoint::Before(_))) {
        write.fork = ForkPoint::Unrelated;
        // Another index has never had the document. One that was made anew may have dropped it.
        write.is_new = index != target;
    }
    write
}

fn item(
    state: &ClusterState,
    (index, target): (&str, &str),
    entry: &Entry,
    mut write: LostWrite,
    mut outcome: Option<Outcome>,
) -> Item {
    let current = outcome
        .as_mut()
        .and_then(|outcome| outcome.current.as_mut())
        .map(|current| (target, &mut current.source));
    for (name, source) in current.into_iter().chain([(index, &mut write.source)]) {
        if let Some(index) = state.indices.get(name) {
            *source = source
                .as_deref()
                .and_then(|source| visible_source(index, source));
        }
    }
    Item {
        index: index.to_owned(),
        write,
        operations: entry.operations,
        saved_at_millis: entry.saved_at_millis,
        mark: entry.mark,
        outcome,
    }
}

impl Item {
    fn bytes(&self) -> usize {
        let current = self
            .outcome
            .as_ref()
            .and_then(|outcome| outcome.current.as_ref()?.source.as_ref());
        current
            .into_iter()
            .chain(&self.write.source)
            .map(String::len)
            .sum()
    }
}
