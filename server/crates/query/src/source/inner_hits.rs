//! The `inner_hits` option of joining queries and of `collapse`.

use super::parse::{integer, read_object, string};
use super::{Collapse, SearchSource};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tandem_common::json::Node;
use tandem_common::settings::catalogue::MAX_INNER_RESULT_WINDOW;
use tandem_common::{Error, Result, Settings};

const SIZE_DEFAULT: usize = 3;

const KEYS: [&str; 16] = [
    "name",
    "ignore_unmapped",
    "from",
    "size",
    "explain",
    "version",
    "seq_no_primary_term",
    "track_scores",
    "stored_fields",
    "docvalue_fields",
    "fields",
    "script_fields",
    "sort",
    "_source",
    "highlight",
    "collapse",
];

/// Which inner hits to return, and what to show of them.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct InnerHitsRequest {
    pub(crate) name: Option<String>,
    /// The options that inner hits share with a search. It has no query.
    pub(crate) source: SearchSource,
}

impl InnerHitsRequest {
    /// Parses the option of a joining query. As in OpenSearch, `collapse` has no effect there.
    pub(crate) fn read(node: &Node<'_>) -> Result<Self> {
        let mut request = Self::read_for_collapse(node)?;
        request.source.collapse = None;
        Ok(request)
    }

    pub(super) fn read_for_collapse(node: &Node<'_>) -> Result<Self> {
        let mut name = None;
        let mut source = SearchSource {
            size: Some(SIZE_DEFAULT),
            ..SearchSource::default()
        };
        read_object("inner_hits", node, &KEYS, &mut |key, value| {
            match key {
                "name" => name = Some(string(value)?),
                // As in OpenSearch, this is ignored in favour of the query's own `ignore_unmapped`.
                "ignore_unmapped" => {
                    value.flag()?;
                }
                "from" | "size" if integer(value)? < 0 => {
                    return Err(Error::illegal_argument(format!(
                        "illegal {key} value, at least 0 or higher"
                    )));
                }
                "collapse" => source.collapse = Some(Collapse::read_second_level(value)?),
                _ => source.take(key, value, &mut None)?,
            }
            Ok(())
        })?;
        Ok(InnerHitsRequest { name, source })
    }

    pub(crate) fn check_window(&self, settings: &Settings) -> Result<()> {
        let asked = self.source.from() + self.source.size();
        let window = MAX_INNER_RESULT_WINDOW.get(settings);
        if asked <= window {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "Inner result window is too large, the inner hit definition's [{}]'s from + size must be less than or equal to: [{window}] \
             but was [{asked}]. This limit can be set by changing the [index.max_inner_result_window] index level setting.",
            self.name.as_deref().unwrap_or("null")
        )))
    }

    pub(super) fn to_json(&self) -> Value {
        let mut json = self.source.to_json();
        if let (Some(options), Some(name)) = (json.as_object_mut(), &self.name) {
            options.insert("name".to_owned(), name.as_str().into());
        }
        json
    }
}
