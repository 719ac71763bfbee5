//! Checks that this cluster can build the analyzers of a leader index, before it takes settings under which its copies could not open.

use super::CcrServices;
use crate::requests::CheckAnalysis;
use tandem_action::admin::dictionaries;
use tandem_action::ask::{STATS_TIMEOUT, ask};
use tandem_analysis::{AnalyzerRegistry, has_word_file};
use tandem_common::settings::Settings;
use tandem_common::settings::analysis::files;
use tandem_common::{Context, Error, Result, blocking, feature_level};
use tandem_state::IndexMetadata;

/// Checks the settings that a follower of `leader` would have. Word lists are files of each node, so all data nodes are asked for them.
///
/// # Errors
/// An analyzer is invalid here, or a node lacks a file. The error names it.
#[tandem_common::boxed]
pub(crate) async fn check_follower(services: &CcrServices, context: &Context, leader: &IndexMetadata, overrides: &Settings) -> Result<()> {
    let mut settings = leader.replicated_settings();
    settings.apply(overrides);
    dictionaries::check(services, context, &settings, &leader.mapping.to_json()).await?;
    let state = services.cluster.state();
    if files(&settings).next().is_none() || state.feature_level < feature_level::ANALYSIS_FILES {
        return check_here(settings).await;
    }
    for node in state.nodes.values().filter(|node| node.is_data()) {
        match ask(services, context, &node.id, CheckAnalysis(settings.clone()), STATS_TIMEOUT).await {
            // A node that does not answer is about to leave.
            Err(error) if !error.is_retryable() => return Err(Error::illegal_argument(format!("node [{}]: {error}", node.name))),
            _ => {}
        }
    }
    Ok(())
}

/// Builds the analyzers on this node.
pub(crate) async fn check_here(settings: Settings) -> Result<()> {
    // The error of an analyzer names only the setting, as in OpenSearch.
    let with_file = |error: Error, settings: &Settings| match missing_file(settings) {
        Some((key, path)) => Error::illegal_argument(format!("{error}: [{path}] of [{key}] is missing")),
        None => error,
    };
    blocking::run(move || AnalyzerRegistry::new(&settings).map(drop).map_err(|error| with_file(error, &settings))).await
}

/// Returns the first setting that names a file which this node lacks, and that file.
pub(crate) fn missing_file(settings: &Settings) -> Option<(&str, &str)> {
    files(settings).map(|file| (file.key, file.path)).find(|(_, path)| !has_word_file(path))
}
