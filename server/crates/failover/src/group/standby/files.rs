//! The analysis files of a standby group: the leader reads them from its node, and the standby's
//! nodes find them in the cluster state.

use crate::group::metadata::loading::{FILE_BYTES_MAX, build, incoming_file};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_analysis::{FileCopy, has_word_file, read_word_file, set_file_copies};
use tandem_cluster::ClusterService;
use tandem_common::{Error, Result, Settings, blocking, log};
use tandem_state::ClusterState;
use tandem_state::definitions::{Definitions, Kind};
use tandem_state::groups::Group;
use tandem_state::standby::analysis_files_of;

/// The limit on all files together. They are part of the standby's cluster state.
const TOTAL_BYTES_MAX: u64 = 16 << 20;

/// Lets the analyzers of this process read the copies in the cluster state.
pub fn offer_file_copies(cluster: &ClusterService) {
    let states = cluster.watch();
    set_file_copies(Box::new(move |path| {
        if let Some(text) = incoming_file(path) {
            return Some(FileCopy {
                text,
                outdated_after_millis: i64::MAX,
            });
        }
        let state = states.borrow();
        let files = &state.analysis_files;
        let text = Arc::clone(files.copies.get(path)?);
        let outdated_after_millis = if state.followed_standby_group().is_some() {
            i64::MAX
        } else {
            files.standby_until_millis
        };
        Some(FileCopy {
            text,
            outdated_after_millis,
        })
    }));
}

/// Builds the analyzers of `settings` with the leader's files, which come in the same command as
/// the index. Every node will have those. Returns `false`, and checks nothing, if the settings also
/// name a file that each node needs for itself.
///
/// # Errors
/// An analyzer is invalid, or names a file that neither the leader has sent nor this node has.
pub(crate) async fn check_with_copies(settings: Settings, there: &Definitions) -> Result<bool> {
    let mut incoming = BTreeMap::new();
    for path in analysis_files_of(&settings) {
        match there.get(Kind::AnalysisFile, path) {
            Some(text) => {
                incoming.insert(path.to_owned(), Arc::clone(text));
            }
            None if has_word_file(path) => return Ok(false),
            None => {
                return Err(Error::illegal_argument(format!(
                    "the analysis file [{path}] is missing: the leader cannot load it, or it is too large to be carried"
                )));
            }
        }
    }

    blocking::run(move || build(&settings, incoming).map(|()| true)).await
}

/// Reads the files that the members and the templates name. Blocks. A file that is too large or
/// cannot be read is left out; the standby then names it as the reason why it does not follow an
/// index.
pub(super) fn read(state: &ClusterState, group: &Group) -> BTreeMap<String, Arc<str>> {
    let members = state.indices.values().filter(|index| group.covers(index));
    read_files(state.analysis_files_named(members.map(|index| &*index.settings)))
}

/// Reads the analysis files at these paths, except those that are too large or cannot be read.
/// Blocks.
pub fn read_files(paths: BTreeSet<String>) -> BTreeMap<String, Arc<str>> {
    let mut files = BTreeMap::new();
    let mut room = TOTAL_BYTES_MAX;
    for path in paths {
        match read_word_file(&path, room.min(FILE_BYTES_MAX)) {
            Ok(text) => {
                room = room.saturating_sub(text.len() as u64);
                files.insert(path, text);
            }
            Err(error) => {
                log::debug!(path, error = %error.cause().unwrap_or(&error), "an analysis file is not carried")
            }
        }
    }
    files
}
