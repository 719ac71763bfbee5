//! `indices:admin/analyze`: runs text through an analyzer.

use crate::Services;
use tandem_analysis::{AnalyzeOutcome, AnalyzeRequest, AnalyzerRegistry, FieldAnalysis};
use tandem_cluster::ClusterService;
use tandem_common::blocking::{self, Lane};
use tandem_common::settings::catalogue::MAX_TOKEN_COUNT;
use tandem_common::{Context, Error, Result};
use tandem_mapping::FieldType;
use tandem_state::IndexMetadata;
use tandem_state::resolve::{self, IndexNames, IndicesOptions, Purpose};

/// An `_analyze` request.
#[derive(Clone, Debug, Default)]
pub struct AnalyzeTextRequest {
    /// The index whose analyzers to use.
    pub index: Option<String>,
    /// The field whose analyzer to use.
    pub field: Option<String>,
    /// The texts and analysis options.
    pub analyze: AnalyzeRequest,
}

/// Analyzes the texts and returns their tokens.
///
/// # Errors
/// The request has conflicting options, names an unknown index or component, or produces too many
/// tokens.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    _context: &Context,
    request: AnalyzeTextRequest,
) -> Result<AnalyzeOutcome> {
    validate(&request)?;
    let AnalyzeTextRequest {
        index,
        field,
        mut analyze,
    } = request;
    analyze.token_count_max = MAX_TOKEN_COUNT.default_value();
    let Some(name) = index else {
        let describes_itself = analyze.analyzer.is_some()
            || analyze.tokenizer.is_some()
            || !analyze.filters.is_empty()
            || !analyze.char_filters.is_empty();
        if field.is_some() && !describes_itself {
            return Err(Error::illegal_argument(
                "analysis based on a specific field requires an index",
            ));
        }
        return blocking::run_in(Lane::Requests, move || {
            AnalyzerRegistry::default().answer(&analyze)
        })
        .await;
    };
    let index = index_named(&services.cluster, name)?;
    analyze.token_count_max = MAX_TOKEN_COUNT.get(&index.settings);
    analyze.of_index = true;
    if analyze.analyzer.is_none() && analyze.normalizer.is_none() {
        analyze.field = field
            .map(|field| analysis_of(&index, &field))
            .transpose()?
            .flatten();
    }
    let indices = std::sync::Arc::clone(&services.indices);
    blocking::run_in(Lane::Requests, move || {
        indices.analyzers_to_show(&index)?.answer(&analyze)
    })
    .await
}

/// Resolves an index name or alias to exactly one index. Wildcards are not expanded.
fn index_named(cluster: &ClusterService, name: String) -> Result<std::sync::Arc<IndexMetadata>> {
    if name == "_all" {
        return Err(Error::IndexNotFoundForWrite { index: name });
    }
    let options = IndicesOptions {
        expand_open: false,
        allow_no_indices: false,
        ..IndicesOptions::default()
    };
    let names = IndexNames {
        names: vec![name.clone()],
        options,
    };
    let found =
        resolve::indices(&cluster.state(), &names, Purpose::Open).map_err(|error| match error {
            Error::IndexNotFound { index } => Error::IndexNotFoundForWrite { index },
            other => other,
        })?;
    match found.as_slice() {
        [index] => Ok(std::sync::Arc::clone(index)),
        [] => Err(Error::IndexNotFoundForWrite { index: name }),
        several => {
            let names: Vec<&str> = several.iter().map(|index| index.name.as_str()).collect();
            Err(Error::illegal_argument(format!(
                "alias [{name}] has more than one index associated with it [{}], can't execute a single index op",
                names.join(", ")
            )))
        }
    }
}

/// Returns how a field is analyzed, or `None` if it is unmapped.
fn analysis_of(index: &IndexMetadata, field: &str) -> Result<Option<FieldAnalysis>> {
    let Some((_, leaf)) = index.mapping.field(field) else {
        return Ok(None);
    };
    let options = leaf.options();
    match (leaf.field_type, &options.normalizer) {
        (FieldType::Text, _) => Ok(Some(FieldAnalysis::Analyzer(
            options.analyzer.clone(),
            options.position_increment_gap,
        ))),
        (FieldType::Keyword, Some(name)) => Ok(Some(FieldAnalysis::Normalizer(name.clone()))),
        (FieldType::Keyword, None) => Ok(Some(FieldAnalysis::Keyword)),
        _ => Err(Error::illegal_argument(format!(
            "Can't process field [{field}], Analysis requests are only supported on tokenized fields"
        ))),
    }
}

fn validate(request: &AnalyzeTextRequest) -> Result<()> {
    let AnalyzeTextRequest {
        index,
        field,
        analyze,
    } = request;
    let has_parts = analyze.tokenizer.is_some()
        || !analyze.filters.is_empty()
        || !analyze.char_filters.is_empty();
    let mut reasons = Vec::new();
    let mut add = |wrong: bool, reason: &str| {
        if wrong {
            reasons.push(reason.to_owned());
        }
    };
    add(analyze.texts.is_empty(), "text is missing");
    let has_normalizer = analyze.normalizer.is_some();
    add(
        index.is_none() && has_normalizer,
        "index is required if normalizer is specified",
    );
    add(
        has_normalizer && (analyze.tokenizer.is_some() || analyze.analyzer.is_some()),
        "tokenizer/analyze should be null if normalizer is specified",
    );
    add(
        analyze.analyzer.is_some() && has_parts,
        "cannot define extra components on a named analyzer",
    );
    add(
        has_normalizer && has_parts,
        "cannot define extra components on a named normalizer",
    );
    add(
        field.is_some() && has_parts,
        "cannot define extra components on a field-specific analyzer",
    );
    if reasons.is_empty() {
        Ok(())
    } else {
        Err(Error::ActionRequestValidation { reasons })
    }
}
