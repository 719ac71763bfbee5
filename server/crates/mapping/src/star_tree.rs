//! The `composite` section of a mapping, which defines star trees. They would only speed up
//! aggregations, so none is built.

use super::Mapping;
use serde_json::Value;
use tandem_common::error::{Error, Result};

/// The key in the root of a mapping.
pub(crate) const KEY: &str = "composite";

impl Mapping {
    /// Checks that each entry is a star tree over fields that are mapped.
    pub(crate) fn check_star_trees(&self, composite: &Value) -> Result<()> {
        let refuse = |reason: String| Err(Error::illegal_argument(reason));
        let Some(trees) = composite.as_object() else {
            return refuse(format!("[{KEY}] must be an object"));
        };
        for (name, tree) in trees {
            if tree["type"] != "star_tree" {
                return refuse(format!(
                    "the type of the composite field [{name}] must be [star_tree]"
                ));
            }
            let config = &tree["config"];
            let mut entries: Vec<_> = config
                .get("date_dimension")
                .map(|entry| ("date dimension", entry))
                .into_iter()
                .collect();
            for (kind, key, title) in [
                ("dimension", "ordered_dimensions", "ordered_dimensions"),
                ("metric", "metrics", "metrics section"),
            ] {
                let Some(listed) = config[key].as_array() else {
                    return refuse(format!("{title} is required for star tree field [{name}]"));
                };
                entries.extend(listed.iter().map(|entry| (kind, entry)));
            }
            for (kind, entry) in entries {
                let field = entry["name"].as_str().unwrap_or_default();
                if field != "_doc_count" && self.field(field).is_none() {
                    return refuse(format!("unknown {kind} field [{field}]"));
                }
            }
        }
        Ok(())
    }
}
