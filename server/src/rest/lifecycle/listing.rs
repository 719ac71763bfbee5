//! Searches, sorts and pages the lists of policies and managed indices.

use crate::rest::Call;
use tandem_common::{Error, Result, pattern};

pub(in crate::rest) const PARAMS: &[&str] = &["from", "size", "sortField", "sortOrder", "queryString"];

/// The list parameters of a request.
pub(in crate::rest) struct Listing {
    from: usize,
    size: usize,
    is_descending: bool,
    sort_field: Option<String>,
    /// A name must match all of them.
    patterns: Vec<String>,
}

impl Listing {
    pub(in crate::rest) fn of(call: &Call) -> Result<Self> {
        let count = |name, default| {
            let given = call.params.int(name)?.unwrap_or(default);
            usize::try_from(given).map_err(|_| Error::illegal_argument(format!("[{name}] parameter cannot be negative, found [{given}]")))
        };
        let is_descending = match call.params.text("sortOrder").map(str::to_lowercase).as_deref() {
            None | Some("asc") => false,
            Some("desc") => true,
            Some(other) => return Err(Error::illegal_argument(format!("Unknown SortOrder [{other}]"))),
        };
        let query = call.params.text("queryString").unwrap_or_default();
        if query.contains([':', '(', '"']) || query.contains(" OR ") {
            return Err(Error::illegal_argument("[queryString] supports only names with wildcards"));
        }
        let patterns = query.split_whitespace().map(|word| word.replace('\\', "")).collect();
        let sort_field = call.params.text("sortField").map(|field| field.trim_end_matches(".keyword").to_owned());
        Ok(Self { from: count("from", 0)?, size: count("size", 20)?, is_descending, sort_field, patterns })
    }

    pub(in crate::rest) fn matches(&self, name: &str) -> bool {
        self.patterns.iter().all(|wanted| pattern::matches(wanted, name))
    }

    /// Sorts by the requested field, which defaults to the first of `fields`, and returns the requested page.
    pub(in crate::rest) fn page<T>(&self, mut items: Vec<T>, fields: &[SortField<T>]) -> Result<Vec<T>> {
        let wanted = self.sort_field.as_deref();
        let (_, key) = fields
            .iter()
            .find(|(name, _)| wanted.is_none_or(|wanted| wanted == *name))
            .ok_or_else(|| Error::illegal_argument(format!("No mapping found for [{}] in order to sort on", wanted.unwrap_or_default())))?;
        items.sort_by_cached_key(key);
        if self.is_descending {
            items.reverse();
        }
        Ok(items.into_iter().skip(self.from).take(self.size).collect())
    }
}

/// A value of `sortField`, and the sort key that it means.
pub(in crate::rest) type SortField<T> = (&'static str, fn(&T) -> String);
