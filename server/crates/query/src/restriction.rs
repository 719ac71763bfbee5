//! Document- and field-level security: turns a user's rules into the searcher that shows only what
//! they allow.

use super::filter::{Filter, Order, SegmentContext};
use super::query::join::level;
use super::query::{Query, QueryContext, without_nested};
use super::resolved::Resolved;
use super::source::SearchSource;
use crate::term_lookups::TermLookups;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;
use tandem_common::env::clock;
use tandem_common::security::{DlsQuery, Restrictions};
use tandem_common::{Error, Result, Settings, log};
use tandem_index::columns::BLOCK;
use tandem_index::searcher::{FieldRules, ShardSearcher, Shown};
use tantivy::{DocId, TERMINATED};

/// The cache key of a restricted searcher.
#[derive(PartialEq, Eq, Hash)]
struct RestrictedKey {
    rules: String,
    aliases: Arc<[String]>,
    /// As JSON. A rule may name a derived field, whose definition changes without a refresh.
    derived_fields: String,
}

/// The restrictions of a user's roles on one index, with the documents and scripts that their
/// queries refer to. Sent with each shard request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Restriction {
    /// The rules.
    pub rules: Arc<Restrictions>,
    /// The documents and stored scripts that the queries name.
    pub resolved: Arc<Resolved>,
}

impl Restriction {
    /// Returns a search for the documents that the rules make visible.
    ///
    /// # Errors
    /// A query cannot be parsed.
    pub fn search_of(rules: &Restrictions) -> Result<SearchSource> {
        let query = match rules.dls.as_slice() {
            [] => Query::match_all(),
            [only] => Query::parse(&only.json)?,
            several => Query::parse(&json!({"bool": {"should": several}}))?,
        };
        Ok(SearchSource {
            query: Some(query),
            ..SearchSource::default()
        })
    }

    /// Returns a search that refers to the same documents and stored scripts as the rules. Most
    /// refer to none, and are not parsed again.
    ///
    /// # Errors
    /// A query cannot be parsed.
    pub fn references_of(rules: &Restrictions) -> Result<SearchSource> {
        if rules.dls.iter().all(|query| is_self_contained(query)) {
            Ok(SearchSource::default())
        } else {
            Self::search_of(rules)
        }
    }

    /// Returns the error for rules that cannot be applied. The cause is only logged, because it may
    /// quote a rule or a hidden value.
    pub fn failed(cause: Error) -> Error {
        if cause.is_retryable() {
            return cause;
        }
        log::warn!(%cause, "cannot apply the document or field rules of a role");
        Error::named(
            "security_exception",
            500,
            "Error while evaluating DLS/FLS privileges",
        )
    }

    /// Returns the compiled field rules, if there are any.
    ///
    /// # Errors
    /// The field rules are invalid.
    pub fn field_rules(&self) -> Result<Option<FieldRules>> {
        FieldRules::of(&self.rules).map_err(Self::failed)
    }

    /// Returns a cache key that is equal for equivalent restrictions.
    pub fn key(&self) -> String {
        let Restrictions {
            dls,
            fls,
            masked_fields,
            salt,
        } = &*self.rules;
        let mut key = json!([dls.len(), fls, masked_fields, salt, self.resolved]).to_string();
        key.extend(dls.iter().map(|query| query.text.as_str()));
        key
    }

    /// Returns a searcher on `shard` that exposes only what the rules allow. Blocking.
    ///
    /// # Errors
    /// A rule is invalid, or does not fit the mapping.
    pub fn apply(&self, shard: &ShardSearcher, settings: &Settings) -> Result<ShardSearcher> {
        let now_millis = clock::wall_millis();
        let key = RestrictedKey {
            rules: self.key(),
            aliases: Arc::clone(&shard.aliases),
            derived_fields: json!(shard.derived).to_string(),
        };
        let second = self
            .rules
            .dls
            .iter()
            .any(|query| query.mentions_now)
            .then_some(now_millis / 1_000);
        shard
            .restrict(key, second, &|| self.shown(shard, settings, now_millis))
            .map_err(Self::failed)
    }

    /// Computes the visible documents and fields. The rules' queries see every field, so that a
    /// rule can depend on a hidden field.
    fn shown(&self, shard: &ShardSearcher, settings: &Settings, now_millis: i64) -> Result<Shown> {
        let fields = FieldRules::of(&self.rules)?;
        let mut hidden_paths = Vec::new();
        if let Some(rules) = &fields {
            hidden_paths = shard.schema.mapping().nested_paths();
            if !hidden_paths.is_empty() {
                let narrowed = rules.narrow(shard.schema.mapping());
                hidden_paths.retain(|path| !narrowed.is_nested(path));
            }
        }
        // Rules refer to an index by its local name, not by `cluster:index`.
        let mut whole = shard.clone();
        whole.shard.index = shard
            .shard
            .index
            .rsplit(':')
            .next()
            .unwrap_or_default()
            .to_owned();
        let _lookups = TermLookups::begin(&whole);
        let search = SearchSource {
            resolved: Arc::clone(&self.resolved),
            ..Self::search_of(&self.rules)?
        };
        let context = QueryContext::of(&whole, settings, now_millis, &search);
        let query = search
            .query
            .as_ref()
            .unwrap_or(&Query::match_all())
            .build_on_shard(&context)?;
        let filter = Filter::of(&whole, &*without_nested(&context, query))?.cacheable();
        let live = SegmentContext::all(&whole)
            .map(|leaf| live_documents(&filter, leaf, &hidden_paths))
            .collect::<Result<_>>()?;
        context.failure.check()?;
        let Restrictions {
            dls,
            fls,
            masked_fields,
            salt,
        } = &*self.rules;
        Ok(Shown {
            live,
            hides_documents: !dls.is_empty() || !hidden_paths.is_empty(),
            fields: fields.map(|rules| (rules, json!([fls, masked_fields, salt]).to_string())),
        })
    }
}

fn is_self_contained(query: &DlsQuery) -> bool {
    if let Some(known) = query.is_self_contained.get() {
        return *known;
    }
    let has_no_lookups = |parsed| {
        let mut has_none = true;
        SearchSource {
            query: Some(parsed),
            ..SearchSource::default()
        }
        .visit_queries(&mut |query| has_none &= query.lookups().is_empty());
        has_none
    };
    let may_run_scripts = query.text.contains("script")
        || Query::HIDING_OTHERS
            .iter()
            .any(|name| query.text.contains(name));
    let found = !may_run_scripts && Query::parse(&query.json).is_ok_and(has_no_lookups);
    *query.is_self_contained.get_or_init(|| found)
}

/// Returns a bit for each root document that matches, and for its nested documents outside
/// `hidden_paths`.
fn live_documents(
    filter: &Filter,
    leaf: SegmentContext<'_>,
    hidden_paths: &[String],
) -> Result<Vec<u64>> {
    let documents = leaf.segment.max_doc() as usize;
    let mut matches = filter.open(leaf, Order::Ascending)?;
    let mut words = Vec::with_capacity(documents.div_ceil(64));
    for block in 0..documents.div_ceil(BLOCK) {
        words.extend(matches.block(block)?);
    }
    words.truncate(documents.div_ceil(64));
    if leaf.shard.schema.nested().is_none() {
        return Ok(words);
    }
    let bit = |doc: DocId| (doc as usize / 64, 1_u64 << (doc % 64));
    let roots = level(leaf.shard, leaf.segment, None)?;
    let hidden = hidden_paths
        .iter()
        .map(|path| level(leaf.shard, leaf.segment, Some(path)))
        .collect::<Result<Vec<_>>>()?;
    // Nested documents precede their root.
    let mut first = 0;
    let mut root = roots.next(0);
    while root != TERMINATED {
        let (at, mask) = bit(root);
        if words[at] & mask != 0 {
            for (at, mask) in (first..root)
                .filter(|doc| !hidden.iter().any(|level| level.has(*doc)))
                .map(bit)
            {
                words[at] |= mask;
            }
        }
        (first, root) = (root + 1, roots.next(root + 1));
    }
    Ok(words)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::Value;

    fn rules(queries: &[Value]) -> Restrictions {
        Restrictions {
            dls: queries
                .iter()
                .map(|query| Arc::new(query.clone().into()))
                .collect(),
            ..Restrictions::default()
        }
    }

    #[test]
    fn only_rules_that_refer_to_something_are_parsed_for_each_read() {
        let plain = json!({"terms": {"k": ["a"]}});
        let lookup =
            json!({"bool": {"must_not": {"terms": {"k": {"index": "i", "id": "1", "path": "k"}}}}});
        let is_parsed = |queries: &[Value]| {
            Restriction::references_of(&rules(queries))
                .unwrap()
                .query
                .is_some()
        };
        assert!(!is_parsed(std::slice::from_ref(&plain)));
        assert!(is_parsed(&[plain, lookup]));
        assert!(is_parsed(&[json!({"script": {"script": {"id": "s"}}})]));
        assert!(Restriction::references_of(&rules(&[json!({"unknown": {}})])).is_err());
    }

    #[test]
    fn rules_travel_as_plain_queries_and_keep_their_key() {
        let restriction = |value: &str| Restriction {
            rules: Arc::new(rules(&[json!({"term": {"k": value}})])),
            resolved: Arc::default(),
        };
        let sent = json!(restriction("a"));
        assert_eq!(sent["rules"]["dls"], json!([{"term": {"k": "a"}}]));
        assert_eq!(
            serde_json::from_value::<Restriction>(sent).unwrap().key(),
            restriction("a").key()
        );
        assert_ne!(restriction("a").key(), restriction("b").key());
    }
}
