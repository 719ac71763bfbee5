//! Checks that every data node has the dictionaries of an index before it gets them to open. Its
//! copies would fail on one that lacks them.

use crate::Services;
use crate::ask::ask;
use serde_json::Value;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::settings::analysis::dictionary_probes;
use tandem_common::settings::token_rule::TokenRule;
use tandem_common::{Context, Error, Result, Settings, blocking};
use tandem_mapping::plugin_analyzers;

/// Makes the data nodes load the dictionaries that these settings and the JSON of this mapping need
/// under this rule.
///
/// # Errors
/// A node lacks one, or its file hangs. The error names both.
#[tandem_common::boxed]
pub async fn check(
    services: &Services,
    context: &Context,
    settings: &Settings,
    mapping: &Value,
    rule: TokenRule,
) -> Result<()> {
    let state = services.cluster.state();
    let mut probes = dictionary_probes(settings, &plugin_analyzers(mapping));
    if probes.is_empty() {
        return Ok(());
    }
    rule.mark(&mut probes);
    let asked = state
        .nodes
        .values()
        .filter(|node| node.is_data())
        .map(async |node| {
            let built = ask(
                services,
                context,
                &node.id,
                BuildAnalyzers(probes.clone()),
                context.remaining(),
            )
            .await;
            verdict(&node.name, built)
        });
    tandem_common::join_all(asked).await.into_iter().collect()
}

/// Judges the response of a node that was asked to build analyzers.
///
/// # Errors
/// The node cannot build them. The error names it, and is retryable if a file hangs.
pub fn verdict(node: &str, built: Result<()>) -> Result<()> {
    match built {
        Err(Error::FileHangs { reason }) => Err(Error::FileHangs {
            reason: format!("node [{node}]: {reason}"),
        }),
        Err(error) if !error.is_retryable() => {
            Err(Error::illegal_argument(format!("node [{node}]: {error}")))
        }
        // A node that does not answer is about to leave.
        _ => Ok(()),
    }
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Builds the analyzers of these index settings, to see whether the node can.
    BuildAnalyzers(settings: Settings) -> (), "BuildAnalyzers" => "Done" {
        blocking::run(move || {
            AnalyzerRegistry::new(&settings)?;
            Ok(())
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_hangs_is_neither_passed_over_nor_a_fault_of_the_request() {
        let reason = String::new;
        let errors = [
            Error::FileHangs { reason: reason() },
            Error::Io { reason: reason() },
            Error::Timeout { reason: reason() },
        ];
        assert_eq!(
            errors.map(|error| verdict("a", Err(error)).map_err(|error| error.status())),
            [Err(503), Err(400), Ok(())]
        );
    }
}
