//! The files of lost writes on this node, and the requests with which other nodes reach them.
//!
//! A saved file never changes. Its marks are in a file beside it, one byte for each line, so a
//! crash cannot tear one.

use super::entry::{Counts, Entry, FileSummary, Key, Mark, Place, Rank, merge};
use super::leader;
use super::table::{Line, Reason, Row, Table};
use crate::peers::replay::{LostWrite, Outcome};
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_common::blocking::{self, Lane};
use tandem_common::cache::Cache;
use tandem_common::env::fs::{self, File};
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tokio::sync::Mutex;

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// The files of one index, or of all.
    ListFiles(index: Option<String>) -> Vec<FileSummary>, "Lost/List" => "Lost/Files" {
        in_turn(services, move |services| summaries(services, index)).await
    }
    /// The first entries of an index after a key. Ids, if there are any, narrow them.
    ListEntries(index: String, ids: Vec<String>, after: Option<Key>, size: usize) -> Vec<Entry>, "Lost/Select" => "Lost/Entries" {
        in_turn(services, move |services| entries(services, &index, &ids, after.as_ref(), size)).await
    }
    /// The writes of entries that this node has listed, in their order.
    ReadWrites(index: String, wanted: Vec<Entry>) -> Vec<LostWrite>, "Lost/Read" => "Lost/Writes" {
        in_turn(services, move |services| wanted.into_iter().map(|entry| read_write(&folder_of(services, &index), entry)).collect()).await
    }
    /// Durably marks the operations of each key, up to a rank.
    SetMarks(index: String, marks: Vec<(Key, Rank, Mark)>) -> (), "Lost/Mark" => "Lost/Done" {
        in_turn(services, move |services| open_all(services, &index)?.iter().try_for_each(|file| file.set_marks(&marks))).await
    }
    /// Removes the files of these names, with their marks.
    RemoveFiles(index: String, names: Vec<String>) -> (), "Lost/Remove" => "Lost/Done" {
        in_turn(services, move |services| remove(&folder_of(services, &index), &names)).await
    }
    /// Compares writes with the documents of a primary on this node.
    CompareWrites(shard: ShardKey, writes: Vec<LostWrite>) -> Vec<Outcome>, "Lost/Compare" => "Lost/Outcomes" {
        leader::compare_here(services, context, &shard, &writes).await
    }
}

/// What a node keeps between requests.
#[derive(Default)]
struct Memory {
    /// The table of each file, by its path.
    tables: Cache,
    turn: Arc<Mutex<()>>,
}

/// Runs one job on the files at a time. A job outlives its request, so the table of a large file is
/// there for the next one.
async fn in_turn<T: Send + 'static>(
    services: &CcrServices,
    work: impl FnOnce(&CcrServices) -> Result<T> + Send + 'static,
) -> Result<T> {
    let turn = Arc::clone(&services.memory::<Memory>().turn)
        .lock_owned()
        .await;
    let services = services.clone();
    blocking::run_in(Lane::Express, move || {
        let _turn = turn;
        work(&services)
    })
    .await
}

/// A saved file with its marks.
struct Saved {
    path: PathBuf,
    name: String,
    shard: u32,
    bytes: u64,
    saved_at_millis: i64,
    table: Arc<Table>,
    marks: Vec<u8>,
}

impl Saved {
    fn open(services: &CcrServices, folder: &Path, name: String) -> Result<Saved> {
        let path = folder.join(&name);
        let bytes = fs::file_len(&path)?;
        let saved_at_millis = fs::modified_millis(&path)?;
        let read = || -> Result<Table> { Ok(Table::of(&fs::contents(&path)?)) };
        let table = services.memory::<Memory>().tables.get_version(
            path.clone(),
            (bytes, saved_at_millis),
            Table::bytes,
            read,
        )?;
        let marks = fs::read_if_exists(&marks_of(&path))?.unwrap_or_default();
        let shard = name
            .split(['-', '.'])
            .nth(1)
            .and_then(|number| number.parse().ok())
            .unwrap_or(0);
        Ok(Saved {
            path,
            name,
            shard,
            bytes,
            saved_at_millis,
            table,
            marks,
        })
    }

    /// The file of a delta resync is named after a time and a hexadecimal number, that of a
    /// rollback after a history.
    fn is_rolled_back(&self) -> bool {
        !self
            .name
            .trim_start_matches("shard")
            .trim_end_matches(".ndjson")
            .chars()
            .all(|letter| letter.is_ascii_hexdigit() || letter == '-')
    }

    fn mark_of(&self, row: &Row) -> Mark {
        let stored = self.marks.get(row.line).copied();
        [Mark::Discarded, Mark::Replayed]
            .into_iter()
            .find(|mark| stored == Some(*mark as u8))
            .unwrap_or(Mark::Pending)
    }

    fn set_marks(&self, marks: &[(Key, Rank, Mark)]) -> Result<()> {
        let mut changes = Vec::new();
        for (key, rank, mark) in marks {
            let row = self
                .table
                .find(&key.id)
                .filter(|row| self.table.key(row, self.shard) == *key);
            let row = row.filter(|row| row.rank <= *rank && self.mark_of(row) < *mark);
            changes.extend(row.map(|row| (row.line as u64, *mark as u8)));
        }
        if changes.is_empty() {
            return Ok(());
        }
        let path = marks_of(&self.path);
        let file = if fs::exists(&path) {
            File::open(&path)?
        } else {
            File::create_new(&path)?
        };
        changes
            .into_iter()
            .try_for_each(|(line, mark)| file.write_all_at(&[mark], line))?;
        file.sync_all()?;
        Ok(path.parent().map_or(Ok(()), fs::sync_folder)?)
    }
}

fn marks_of(file: &Path) -> PathBuf {
    file.with_extension("marks")
}

fn folder_of(services: &CcrServices, index: &str) -> PathBuf {
    services.indices.lost_writes_folder().join(index)
}

/// Lists a folder. A file that somebody has put in the place of one holds no lost writes.
fn names_in(folder: &Path) -> Result<Vec<String>> {
    match fs::list(folder) {
        Err(error) if error.kind() == ErrorKind::NotADirectory => Ok(Vec::new()),
        listed => Ok(listed?),
    }
}

fn open_all(services: &CcrServices, index: &str) -> Result<Vec<Saved>> {
    let folder = folder_of(services, index);
    names_in(&folder)?
        .into_iter()
        .filter(|name| name.ends_with(".ndjson"))
        .map(|name| Saved::open(services, &folder, name))
        .collect()
}

fn summaries(services: &CcrServices, index: Option<String>) -> Result<Vec<FileSummary>> {
    let indices = match index {
        Some(index) => vec![index],
        None => names_in(&services.indices.lost_writes_folder())?,
    };
    let mut found = Vec::new();
    for index in indices {
        for file in open_all(services, &index)? {
            let mut counts = Counts::default();
            let mut hasher = DefaultHasher::new();
            for row in &file.table.rows {
                let mark = file.mark_of(row);
                counts.count(mark);
                (row.digest, mark).hash(&mut hasher);
            }
            found.push(FileSummary {
                node: services.cluster.local_node().name.clone(),
                index: index.clone(),
                shard: file.shard,
                branch: file.table.branch,
                digest: hasher.finish(),
                counts,
                unreadable_lines: file.table.unreadable_lines,
                is_rolled_back: file.is_rolled_back(),
                bytes: file.bytes,
                saved_at_millis: file.saved_at_millis,
                name: file.name,
            });
        }
    }
    Ok(found)
}

/// `ids` are sorted.
fn entries(
    services: &CcrServices,
    index: &str,
    ids: &[String],
    after: Option<&Key>,
    size: usize,
) -> Result<Vec<Entry>> {
    let mut found: Vec<Entry> = Vec::new();
    for file in open_all(services, index)? {
        let table = &*file.table;
        let is_before = |row: &Row| after.is_some_and(|key| table.key(row, file.shard) <= *key);
        let rows: Vec<&Row> = if ids.is_empty() {
            table.rows[table.rows.partition_point(is_before)..]
                .iter()
                .take(size)
                .collect()
        } else {
            ids.iter()
                .filter_map(|id| table.find(id))
                .filter(|row| !is_before(row))
                .take(size)
                .collect()
        };
        found.extend(rows.into_iter().map(|row| Entry {
            key: table.key(row, file.shard),
            rank: row.rank,
            mark: file.mark_of(row),
            operations: row.operations,
            is_new: row.is_new,
            fork: table.fork.clone(),
            saved_at_millis: file.saved_at_millis,
            node: services.cluster.local_node().id.clone(),
            place: Place {
                file: file.name.clone(),
                offset: row.offset,
                length: row.length,
            },
        }));
        found = merge(found, size);
    }
    Ok(found)
}

fn read_write(folder: &Path, entry: Entry) -> Result<LostWrite> {
    let path = folder.join(&entry.place.file);
    let mut bytes = vec![0; entry.place.length];
    File::open_read(&path)?.read_exact_at(&mut bytes, entry.place.offset)?;
    let line = Line::parse(&bytes).filter(|line| line.id == entry.key.id);
    let line = line.ok_or_else(|| Error::Corrupt {
        reason: format!("the file of lost writes [{}] has changed", entry.place.file),
    })?;
    let is_deletion = line.reason != Reason::Dropped;
    Ok(LostWrite {
        id: line.id,
        routing: line.routing,
        seq_no: line.seq_no,
        primary_term: line.op_term,
        version: line.version,
        is_deletion,
        source: if is_deletion {
            None
        } else {
            line.source.map(|source| source.get().to_owned())
        },
        is_new: entry.is_new,
        fork: entry.fork,
    })
}

fn remove(folder: &Path, names: &[String]) -> Result<()> {
    for name in names_in(folder)?.iter().filter(|name| names.contains(name)) {
        // A file that outlived its marks would be pending again.
        fs::remove_file_if_exists(&folder.join(name))?;
        fs::sync_folder(folder)?;
        fs::remove_file_if_exists(&marks_of(&folder.join(name)))?;
    }
    Ok(())
}
