//! `icu_collation_keyword`: a keyword whose normalizer makes a sort key. The name of that
//! normalizer holds the options of the field.

use super::parameters::COLLATION_OPTIONS;
use serde_json::{Map, Value};

/// The name of the type.
pub const COLLATION_TYPE: &str = "icu_collation_keyword";

/// No normalizer of an index has a dot in its name.
const NORMALIZER_PREFIX: &str = "icu_collation.";

/// Whether these are the parameters of such a field. They alone hold the name of their type.
pub(crate) fn is_collated(parameters: &Map<String, Value>) -> bool {
    parameters.contains_key("type")
}

/// Returns the name of the normalizer of such a field.
pub(crate) fn collation_normalizer(parameters: &Map<String, Value>) -> Option<String> {
    let options = COLLATION_OPTIONS
        .iter()
        .filter_map(|name| Some(((*name).to_owned(), parameters.get(*name)?.clone())));
    is_collated(parameters)
        .then(|| format!("{NORMALIZER_PREFIX}{}", Value::Object(options.collect())))
}

/// Returns the options in the name of such a normalizer.
pub fn collation_options(normalizer: &str) -> Option<Value> {
    serde_json::from_str(normalizer.strip_prefix(NORMALIZER_PREFIX)?).ok()
}
