//! Searches, sorts and pages the lists of policies and managed indices.

use crate::Call;
use tandem_common::{Error, Result, pattern};

pub(crate) const PARAMS: &[&str] = &["from", "size", "sortField", "sortOrder", "queryString"];

/// The list parameters of a request.
pub(crate) struct Listing {
    from: usize,
    size: usize,
    is_descending: bool,
    sort_field: Option<String>,
    /// A name must satisfy all terms of one of them.
    alternatives: Vec<Vec<Term>>,
}

/// A term of `queryString`.
struct Term {
    is_excluded: bool,
    /// One of them must match. Dashboards separates them with commas, which no index name has.
    patterns: Vec<String>,
}

/// Parses the part of the query-string syntax that is about names: wildcards, `+`, `-`, `AND`, `OR`
/// and `NOT`.
fn parse_query(query: &str) -> Result<Vec<Vec<Term>>> {
    if query.replace("\\:", "").contains([':', '(']) {
        return Err(Error::illegal_argument(
            "[queryString] supports only names with wildcards, and the operators +, -, AND, OR and NOT",
        ));
    }
    let mut alternatives = Vec::new();
    let mut terms = Vec::new();
    let mut is_negated = false;
    for word in query.split_whitespace() {
        match word {
            "AND" | "&&" => {}
            "OR" | "||" => alternatives.push(std::mem::take(&mut terms)),
            "NOT" => is_negated = true,
            _ => {
                let is_excluded = std::mem::take(&mut is_negated) || word.starts_with(['-', '!']);
                let plain = word
                    .strip_prefix(['-', '!', '+'])
                    .unwrap_or(word)
                    .replace(['\\', '"'], "");
                terms.push(Term {
                    is_excluded,
                    patterns: plain
                        .split(',')
                        .chain([plain.as_str()])
                        .map(str::to_owned)
                        .collect(),
                });
            }
        }
    }
    alternatives.push(terms);
    Ok(alternatives)
}

impl Listing {
    pub(crate) fn of(call: &Call) -> Result<Self> {
        let count = |name, default| {
            let given = call.params.int(name)?.unwrap_or(default);
            usize::try_from(given).map_err(|_| {
                Error::illegal_argument(format!(
                    "[{name}] parameter cannot be negative, found [{given}]"
                ))
            })
        };
        let is_descending = match call
            .params
            .text("sortOrder")
            .map(str::to_lowercase)
            .as_deref()
        {
            None | Some("asc") => false,
            Some("desc") => true,
            Some(other) => {
                return Err(Error::illegal_argument(format!(
                    "Unknown SortOrder [{other}]"
                )));
            }
        };
        let alternatives = parse_query(call.params.text("queryString").unwrap_or_default())?;
        let sort_field = call
            .params
            .text("sortField")
            .map(|field| field.trim_end_matches(".keyword").to_owned());
        Ok(Self {
            from: count("from", 0)?,
            size: count("size", 20)?,
            is_descending,
            sort_field,
            alternatives,
        })
    }

    pub(crate) fn matches(&self, name: &str) -> bool {
        let holds = |term: &Term| {
            term.patterns
                .iter()
                .any(|wanted| pattern::matches(wanted, name))
                != term.is_excluded
        };
        self.alternatives
            .iter()
            .any(|terms| terms.iter().all(holds))
    }

    /// Sorts by the requested field, which defaults to the first of `fields`, and returns the
    /// requested page.
    pub(crate) fn page<T>(&self, mut items: Vec<T>, fields: &[SortField<T>]) -> Result<Vec<T>> {
        let wanted = self.sort_field.as_deref();
        let (_, key) = fields
            .iter()
            .find(|(name, _)| wanted.is_none_or(|wanted| wanted == *name))
            .ok_or_else(|| {
                Error::illegal_argument(format!(
                    "No mapping found for [{}] in order to sort on",
                    wanted.unwrap_or_default()
                ))
            })?;
        items.sort_by_cached_key(key);
        if self.is_descending {
            items.reverse();
        }
        Ok(items.into_iter().skip(self.from).take(self.size).collect())
    }
}

/// A value of `sortField`, and the sort key that it means.
pub(crate) type SortField<T> = (&'static str, fn(&T) -> String);
