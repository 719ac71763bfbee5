//! The script contexts, with the variables and the result type of each.

use super::value::Type;

/// A context in which scripts run.
#[derive(Debug)]
pub struct ScriptContext {
    /// OpenSearch's name.
    pub name: &'static str,
    /// The variables that the caller sets, besides `params`.
    pub variables: &'static [&'static str],
    pub(crate) returns: Type,
    pub(crate) access: Access,
}

/// What a script sees of the current document. Each level includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Access {
    Nothing,
    /// `doc` and `params._source`.
    Fields,
    /// `_score`.
    Score,
    /// `explanation` and the score functions.
    Scoring,
}

macro_rules! contexts {
    ($($constant:ident: $name:literal, $variables:expr, $access:ident, $returns:ident;)*) => {
        $(
            #[doc = concat!("The context `", $name, "`.")]
            pub static $constant: ScriptContext =
                ScriptContext { name: $name, variables: &$variables, returns: Type::$returns, access: Access::$access };
        )*
        /// Every context, sorted by name.
        pub static ALL: &[&ScriptContext] = &[$(&$constant),*];
    };
}

contexts! {
    AGGREGATION_SELECTOR: "aggregation_selector", [], Nothing, BOOLEAN;
    AGGS: "aggs", ["_value"], Score, Def;
    AGGS_COMBINE: "aggs_combine", ["state"], Nothing, Def;
    AGGS_INIT: "aggs_init", ["state"], Nothing, Void;
    AGGS_MAP: "aggs_map", ["state"], Score, Void;
    AGGS_REDUCE: "aggs_reduce", ["states"], Nothing, Def;
    ANALYSIS: "analysis", ["token"], Nothing, BOOLEAN;
    BUCKET_AGGREGATION: "bucket_aggregation", [], Nothing, NUMBER;
    DERIVED_FIELD: "derived_field", [], Fields, Void;
    FIELD: "field", [], Fields, Def;
    FILTER: "filter", [], Fields, BOOLEAN;
    INGEST: "ingest", ["ctx"], Nothing, Void;
    INTERVAL: "interval", ["interval"], Nothing, BOOLEAN;
    MOVING_FUNCTION: "moving-function", ["values"], Nothing, DOUBLE;
    NUMBER_SORT: "number_sort", [], Score, DOUBLE;
    PAINLESS_TEST: "painless_test", [], Nothing, Def;
    PROCESSOR_CONDITIONAL: "processor_conditional", ["ctx"], Nothing, BOOLEAN;
    SCORE: "score", [], Scoring, DOUBLE;
    SCRIPT_HEURISTIC: "script_heuristic", [], Nothing, DOUBLE;
    SEARCH: "search", ["ctx"], Nothing, Void;
    SIMILARITY: "similarity", ["query", "field", "term", "weight", "doc"], Nothing, DOUBLE;
    SIMILARITY_WEIGHT: "similarity_weight", ["query", "field", "term"], Nothing, DOUBLE;
    STRING_SORT: "string_sort", [], Score, STRING;
    TERMS_SET: "terms_set", [], Fields, NUMBER;
    UPDATE: "update", ["ctx"], Nothing, Void;
}

/// The context with this name.
pub fn named(name: &str) -> Option<&'static ScriptContext> {
    ALL.iter().copied().find(|context| context.name == name)
}
