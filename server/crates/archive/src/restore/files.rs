//! Gives restored indices the analysis files that this cluster lacks. A file that it has stays,
//! because other indices may use it.

use super::definitions::{Changes, DefinitionAction};
use super::indices::Restored;
use super::selection::Selection;
use crate::read::refusal;
use crate::write::files::copies;
use std::collections::BTreeMap;
use tandem_analysis::{AnalyzerRegistry, has_word_file, read_copies};
use tandem_common::settings::analysis::required_paths;
use tandem_common::settings::catalogue::INDEX_ANALYSIS;
use tandem_common::{Result, Settings, blocking};
use tandem_state::definitions::{Change, Kind};

/// The largest file that is compared with its archived copy.
const COMPARED_BYTES_MAX: u64 = 16 << 20;

impl Selection<'_> {
    /// Adds the missing files to `changes`, and checks the analyzers of indices whose settings the
    /// request changes.
    #[tandem_common::boxed]
    pub(super) async fn add_analysis_files(
        &mut self,
        restored: &[Restored],
        changes: &mut Changes,
    ) -> Result<()> {
        let changes_settings = !self.request.index_settings.is_empty()
            || !self.request.ignore_index_settings.is_empty();
        let mut is_present = BTreeMap::<String, bool>::new();
        for one in restored {
            let mut has_all = true;
            for path in required_paths(&one.index.settings) {
                let found = match is_present.get(&path) {
                    Some(found) => *found,
                    None => self.add_file(one, &path, changes).await?,
                };
                has_all &= found;
                is_present.insert(path, found);
            }
            // Analyzers cannot be built before their files are here, and unchanged ones have worked
            // in the original.
            if changes_settings
                && (has_all
                    || analysis_settings(&one.index.settings)
                        != analysis_settings(&one.archived.settings))
            {
                AnalyzerRegistry::new(&one.index.settings)?;
            }
        }
        Ok(())
    }

    /// Returns whether this node has the file already.
    #[tandem_common::boxed]
    async fn add_file(
        &mut self,
        restored: &Restored,
        path: &str,
        changes: &mut Changes,
    ) -> Result<bool> {
        let name = &restored.index.name;
        let catalogue = self.catalogue(restored.mark).await?;
        let archived = copies(&catalogue.definitions, path);
        let owned = path.to_owned();
        let (is_present, present) = blocking::run(move || {
            Ok((
                has_word_file(&owned),
                read_copies(&owned, COMPARED_BYTES_MAX).ok(),
            ))
        })
        .await?;
        if is_present {
            if !archived.is_empty() && present.as_ref() != Some(&archived) {
                self.warnings.push(format!("[{name}] uses this cluster's analysis file [{path}], which differs from the archived one"));
            }
            return Ok(true);
        }
        if archived.is_empty() {
            // Data nodes may have it, and the other indices of a cluster must not wait for it.
            self.warnings.push(format!(
                "[{name}] needs the analysis file [{path}], which neither the archive nor this node has; its shards fail on a node without it"
            ));
            return Ok(false);
        }
        let kind = Kind::AnalysisFile.name();
        for (file, text) in archived {
            if changes
                .changes
                .iter()
                .any(|change| change.kind == kind && change.name == file)
            {
                continue;
            }
            if self.state.followed_standby_group().is_some() {
                return Err(refusal(format!(
                    "[{name}] needs the analysis file [{path}], which cannot be restored on a standby. Put it on every node"
                )));
            }
            changes.push(
                Change {
                    kind: kind.to_owned(),
                    name: file,
                    text: Some(text),
                },
                DefinitionAction::Create,
            );
        }
        Ok(false)
    }
}

fn analysis_settings(settings: &Settings) -> Settings {
    settings
        .iter()
        .filter(|(key, _)| key.starts_with(INDEX_ANALYSIS.prefix()))
        .map(|(key, value)| (key.to_owned(), value.clone()))
        .collect()
}
