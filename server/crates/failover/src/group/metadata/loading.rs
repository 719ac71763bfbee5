//! Finds the analysis files with which analyzers cannot be built, so that a standby keeps its last
//! copy that loaded.
//!
//! A file is valid only for the settings that name it, and only beside their other files: a new
//! stop word can break a synonym rule. So files are judged by building the analyzers with and
//! without them. The standby decides, because only it knows which copies it would be left with. The
//! leader explains, because only it has the refused text when the status is asked for.

use crate::group::standby::read_files;
use parking_lot::Mutex;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use tandem_analysis::{AnalyzerRegistry, read_word_file};
use tandem_common::settings::catalogue::{INDEX_ANALYSIS, MAX_NGRAM_DIFF, MAX_SHINGLE_DIFF};
use tandem_common::{Error, Result, Settings, blocking};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::definitions::{Definitions, Kind};
use tandem_state::groups::Group;
use tandem_state::standby::analysis_files_of;

/// The largest file that is carried.
pub(in crate::group) const FILE_BYTES_MAX: u64 = 8 << 20;
/// How many outcomes of builds a node remembers.
const OUTCOMES_MAX: usize = 1_024;

/// The contents of files, by path.
type Files = BTreeMap<String, Arc<str>>;

thread_local! {
    /// The copies that a command is about to store, while this thread checks an index with them.
    static INCOMING: RefCell<Files> = const { RefCell::new(BTreeMap::new()) };
}

/// Returns the contents that this thread is trying out for a file.
pub(in crate::group) fn incoming_file(path: &str) -> Option<Arc<str>> {
    INCOMING.with_borrow(|incoming| incoming.get(path).cloned())
}

/// Builds the analyzers with the `incoming` files. Blocks.
pub(in crate::group) fn build(settings: &Settings, incoming: Files) -> Result<()> {
    INCOMING.set(incoming);
    let built = AnalyzerRegistry::new(settings);
    INCOMING.take();
    built?;
    Ok(())
}

/// Whether analyzers could be built, by a hash of their settings and files. A broken file is
/// offered again and again.
#[derive(Default)]
struct Outcomes(Mutex<BTreeMap<u64, Option<Error>>>);

impl Outcomes {
    /// Returns why the analyzers cannot be built. A file that `files` lacks counts as empty. Blocks.
    ///
    /// # Errors
    /// Another file hangs, which says nothing about these.
    fn failure(&self, settings: &Settings, files: &Files) -> Result<Option<Error>> {
        let mut named = Files::new();
        for path in analysis_files_of(settings) {
            let text = files.get(path).cloned().unwrap_or_default();
            named.insert(path.to_owned(), text);
        }
        let mut hasher = std::hash::DefaultHasher::new();
        format!("{settings:?}").hash(&mut hasher);
        named.hash(&mut hasher);
        let key = hasher.finish();
        if let Some(known) = self.0.lock().get(&key) {
            return Ok(known.clone());
        }

        let failure = match build(settings, named) {
            Err(error) if error.is_retryable() => return Err(error),
            built => built.err(),
        };
        let mut known = self.0.lock();
        if known.len() >= OUTCOMES_MAX {
            known.clear();
        }
        known.insert(key, failure.clone());
        Ok(failure)
    }

    /// Returns the files that keep the analyzers of `settings` from being built, and would not as
    /// they are in `fallback`. Blocks.
    fn culprits(
        &self,
        settings: &Settings,
        offered: &Files,
        fallback: &Files,
    ) -> Result<BTreeSet<String>> {
        let changed: BTreeSet<String> = analysis_files_of(settings)
            .filter(|path| offered.contains_key(*path) && offered.get(*path) != fallback.get(*path))
            .map(str::to_owned)
            .collect();
        if changed.is_empty() || self.failure(settings, offered)?.is_none() {
            return Ok(BTreeSet::new());
        }

        // The good changes of other files are taken if one file alone is to blame.
        let singles = changed.iter().map(|path| BTreeSet::from([path.clone()]));
        for suspects in singles.chain([changed.clone()]) {
            let mut without = offered.clone();
            revert(&mut without, &suspects, fallback);
            if self.failure(settings, &without)?.is_none() {
                return Ok(suspects);
            }
        }
        Ok(BTreeSet::new())
    }

    /// Puts the `own` copies in the place of the offered files that do not load, and returns their
    /// paths. Blocks.
    fn sift(
        &self,
        users: &[Settings],
        offered: &mut Files,
        own: &Files,
    ) -> Result<BTreeSet<String>> {
        let mut refused = BTreeSet::new();
        // An old copy may not fit the new files of another index. Each pass but the last refuses a
        // file, so this ends.
        loop {
            let count = refused.len();
            for settings in users {
                let culprits = self.culprits(settings, offered, own)?;
                revert(offered, &culprits, own);
                refused.extend(culprits);
            }
            if refused.len() == count {
                return Ok(refused);
            }
        }
    }

    /// Returns the number of a line of the file at `path` that fails by itself. Blocks.
    fn invalid_line(
        &self,
        settings: &Settings,
        files: &Files,
        path: &str,
    ) -> Result<Option<usize>> {
        let text = files.get(path).cloned().unwrap_or_default();
        let lines: Vec<&str> = text.lines().collect();
        let fails = |part: &[&str]| {
            let mut files = files.clone();
            files.insert(path.to_owned(), part.join("\n").into());
            self.failure(settings, &files)
                .map(|failure| failure.is_some())
        };

        // Halves, not beginnings, so that all builds together read the file about once.
        let mut suspects = 0..lines.len();
        while suspects.len() > 1 {
            let middle = suspects.start + suspects.len() / 2;
            if fails(&lines[suspects.start..middle])? {
                suspects.end = middle;
            } else {
                suspects.start = middle;
            }
        }
        let number = suspects.end;
        Ok(fails(&lines[suspects])?.then_some(number))
    }

    /// Returns why the files among `suspects` do not load. No reason quotes a file. Blocks.
    fn reasons(
        &self,
        users: &[Settings],
        files: &Files,
        suspects: &BTreeSet<String>,
    ) -> Result<BTreeMap<String, String>> {
        let mut innocent = files.clone();
        innocent.retain(|path, _| !suspects.contains(path));
        let mut reasons = BTreeMap::new();
        for settings in users {
            let Some(error) = self.failure(settings, files)? else {
                continue;
            };
            let culprits = self.culprits(settings, files, &innocent)?;
            for path in &culprits {
                let mut others = culprits.clone();
                others.remove(path);
                let mut alone = files.clone();
                revert(&mut alone, &others, &Files::new());
                if self.failure(settings, &alone)?.is_none() {
                    continue;
                }
                // The error of a repeated entry has its line, which is valid by itself.
                let reason = match self.invalid_line(settings, &alone, path)? {
                    Some(number) => format!("line [{number}] is invalid"),
                    None => error.to_string(),
                };
                reasons.entry(path.clone()).or_insert(reason);
            }
        }
        Ok(reasons)
    }
}

fn revert(files: &mut Files, paths: &BTreeSet<String>, fallback: &Files) {
    for path in paths {
        match fallback.get(path) {
            Some(text) => files.insert(path.clone(), Arc::clone(text)),
            None => files.remove(path),
        };
    }
}

/// Returns the settings by which files are judged: those of `indices` that name files, and those of
/// the templates that name others. Pure.
fn users_of_files(state: &ClusterState, indices: &[Arc<Settings>]) -> Vec<Settings> {
    let mut users = Vec::new();
    let mut in_use = BTreeSet::new();
    for settings in indices {
        if analysis_files_of(settings).next().is_some() {
            in_use.extend(analysis_files_of(settings));
            add_user(&mut users, settings);
        }
    }

    // A component may have the filter, and another the analyzer.
    let templates = &state.templates;
    let composed = templates
        .composable
        .values()
        .map(|template| templates.layers_of(template).settings);
    for settings in composed.chain(state.template_settings().cloned()) {
        if analysis_files_of(&settings).any(|path| !in_use.contains(path)) {
            add_user(&mut users, &settings);
        }
    }
    users
}

/// Adds what analyzers are built from, once: many indices have the same.
fn add_user(users: &mut Vec<Settings>, settings: &Settings) {
    let mut analysis = settings.under(INDEX_ANALYSIS.prefix());
    for key in [MAX_NGRAM_DIFF.key, MAX_SHINGLE_DIFF.key] {
        if let Some(value) = settings.get(key) {
            analysis.insert(key, value.clone());
        }
    }
    if !users.contains(&analysis) {
        users.push(analysis);
    }
}

/// On the standby: replaces the files in the leader's definitions that do not load by this
/// cluster's copies. `indices` has the settings of the leader's indices. Returns whether there are
/// such files.
///
/// # Errors
/// A file of this node hangs.
#[tandem_common::boxed]
pub(super) async fn keep_loadable_files(
    services: &CcrServices,
    state: &ClusterState,
    indices: &[Arc<Settings>],
    there: &mut Definitions,
) -> Result<bool> {
    let own = state.analysis_files.copies.clone();
    let mut offered = Files::new();
    for (kind, path) in there.names() {
        if kind == Kind::AnalysisFile
            && let Some(text) = there.get(kind, path)
        {
            offered.insert(path.clone(), Arc::clone(text));
        }
    }
    if offered
        .iter()
        .all(|(path, text)| own.get(path) == Some(text))
    {
        return Ok(false);
    }

    let users = users_of_files(state, indices);
    let services = services.clone();
    let (taken, refused) = blocking::run(move || {
        // The copy of a file that the leader has left out stays in use.
        let mut files = own.clone();
        files.extend(offered.clone());
        let refused = services
            .memory::<Outcomes>()
            .sift(&users, &mut files, &own)?;
        revert(&mut offered, &refused, &own);
        Ok((offered, refused))
    })
    .await?;
    there.set_files(taken);
    Ok(!refused.is_empty())
}

/// On the leader: returns why this node cannot load those analysis files of a group that are
/// `differing` on the standby, by path.
///
/// # Errors
/// A file hangs.
#[tandem_common::boxed]
pub(crate) async fn unloadable_files(
    services: &CcrServices,
    state: &Arc<ClusterState>,
    group: &Group,
    differing: BTreeSet<String>,
) -> Result<BTreeMap<String, String>> {
    let members = state.indices.values().filter(|index| group.covers(index));
    let members: Vec<Arc<Settings>> = members.map(|index| Arc::clone(&index.settings)).collect();
    let paths = state.analysis_files_named(members.iter().map(|settings| &**settings));
    let users = users_of_files(state, &members);
    let services = services.clone();
    blocking::run(move || {
        let files = read_files(paths.clone());
        let mut reasons = services
            .memory::<Outcomes>()
            .reasons(&users, &files, &differing)?;
        for path in paths.intersection(&differing) {
            if !files.contains_key(path)
                && let Err(error) = read_word_file(path, FILE_BYTES_MAX)
            {
                reasons.insert(path.clone(), error.cause().unwrap_or(&error).to_string());
            }
        }
        Ok(reasons)
    })
    .await
}
