//! The analysis files of a mark, which the cluster manager reads from its configuration folder.

use super::consistent_point::archived_or_deleted;
use crate::format::Catalogue;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_analysis::read_copies;
use tandem_common::log;
use tandem_common::settings::analysis::{is_part_of, required_paths};
use tandem_failover::group::standby::read_files;
use tandem_state::ClusterState;
use tandem_state::definitions::{Definitions, Kind};

/// The limit on all files together. A restore puts them into the cluster state.
const TOTAL_BYTES_MAX: u64 = 16 << 20;

/// Returns the paths that the archived indices and the templates need.
pub(super) fn paths(state: &ClusterState) -> BTreeSet<String> {
    archived_or_deleted(state)
        .map(|index| &*index.settings)
        .chain(state.template_settings())
        .flat_map(required_paths)
        .collect()
}

/// Reads the files, except those that cannot be read or do not fit. Blocking.
pub(super) fn read(state: &ClusterState) -> BTreeMap<String, Arc<str>> {
    // Word lists go first, so that no large dictionary displaces them.
    let mut files = read_files(
        state.analysis_files_named(archived_or_deleted(state).map(|index| &*index.settings)),
    );
    for path in paths(state) {
        if files.contains_key(&path) {
            continue;
        }
        let used: u64 = files.values().map(|text| text.len() as u64).sum();
        match read_copies(&path, TOTAL_BYTES_MAX.saturating_sub(used)) {
            Ok(copies) => files.extend(copies),
            Err(error) => log::debug!(path, %error, "an analysis file is not archived"),
        }
    }
    files
}

/// Returns the archived copies for one of the paths that settings need.
pub(crate) fn copies(definitions: &Definitions, path: &str) -> BTreeMap<String, Arc<str>> {
    let names = definitions
        .names()
        .filter(|(kind, name)| *kind == Kind::AnalysisFile && is_part_of(name, path));
    names
        .filter_map(|(kind, name)| Some((name.clone(), Arc::clone(definitions.get(kind, name)?))))
        .collect()
}

/// Names a file that an index needs and the catalogue lacks.
pub(crate) fn problem(catalogue: &Catalogue) -> Option<String> {
    catalogue.indices.values().find_map(|index| {
        let path = required_paths(&index.settings).into_iter().find(|path| catalogue.definitions.get(Kind::AnalysisFile, path).is_none())?;
        Some(format!(
            "the archive lacks the analysis file [{path}] of index [{}]: the cluster manager cannot read it, or the files exceed [{}mb] together",
            index.name,
            TOTAL_BYTES_MAX >> 20
        ))
    })
}
