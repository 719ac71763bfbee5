//! `significant_text`: tokens that are unusually frequent in the texts of a bucket, compared with
//! the whole index.
//!
//! Text fields have no doc values, so the `_source` of each document is analyzed again.

use super::background::Background;
use super::include::Include;
use super::significant_terms::{Found, Significance};
use crate::aggregations::answer::Body;
use crate::aggregations::buckets::{BucketTable, Counts};
use crate::aggregations::collector::{Batch, Collector, CollectorContext};
use crate::aggregations::duplicate_text::Repeats;
use crate::aggregations::format::Format;
use crate::aggregations::memory::Memory;
use crate::aggregations::partial::{Bucket, Key, Partial};
use crate::aggregations::tree::{Aggregation, Reducing, Tree};
use crate::aggregations::values::{ValuesField, ValuesKind};
use crate::filter::SegmentContext;
use crate::query::{Query, QueryContext, normalized_by};
use foldhash::fast::RandomState;
use serde_json::Value;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use tandem_analysis::AnalyzerRegistry;
use tandem_common::json::{self, Params, text_of};
use tandem_common::{Error, Result};
use tandem_mapping::{FieldType, LeafField};
use tantivy::DocAddress;

/// `significant_text` with its parameters.
#[derive(Debug)]
pub(in crate::aggregations) struct SignificantTextAggregation {
    field: String,
    /// The paths of the texts in `_source`.
    source_fields: Vec<String>,
    without_repeats: bool,
    significance: Significance,
}

impl SignificantTextAggregation {
    /// # Errors
    /// Invalid parameters.
    pub(in crate::aggregations) fn read(name: &str, params: Params<'_>) -> Result<Self> {
        let significance =
            Significance::read(name, &params, &["source_fields", "filter_duplicate_text"])?;
        let field = params.text("field")?;
        let field = field.ok_or_else(|| {
            Error::illegal_argument("Required one of fields [field], but none were specified. ")
        })?;
        let source_fields = match params.list("source_fields")? {
            Some(names) => names.into_iter().map(text_of).collect::<Result<_>>()?,
            None => vec![field.clone()],
        };
        let without_repeats = params.flag("filter_duplicate_text")?.unwrap_or(false);
        Ok(SignificantTextAggregation {
            field,
            source_fields,
            without_repeats,
            significance,
        })
    }
}

impl Aggregation for SignificantTextAggregation {
    fn queries(&self) -> Vec<&Query> {
        self.significance.background.iter().collect()
    }

    fn collector<'s>(
        &'s self,
        _subs: &'s Tree,
        building: &CollectorContext<'s>,
    ) -> Result<Box<dyn Collector + 's>> {
        let context = &building.query;
        let Some((_, leaf)) = context.shard.schema.mapping().field(&self.field) else {
            return Err(Error::illegal_argument(format!(
                "Field [{}] is not mapped, but significant_text needs an analyzer",
                self.field
            )));
        };
        let texts = ValuesField::of(ValuesKind::Text, Format::Text);
        Ok(Box::new(SignificantTextCollector {
            asked: self,
            leaf,
            include: self.significance.include.resolve(&texts, building)?,
            background: Background::new(
                &self.field,
                self.significance.background.as_ref(),
                context,
            )?,
            context: context.clone(),
            segment: 0,
            words: Vec::new(),
            numbers: HashMap::default(),
            repeats: Vec::new(),
            table: BucketTable::new(&building.memory),
            counts: Counts::default(),
            memory: Arc::clone(&building.memory),
        }))
    }

    fn finish(&self, partial: Partial, subs: &Tree, reducing: &Reducing) -> Result<Body> {
        self.significance.finish(partial, subs, reducing)
    }

    fn takes_subs(&self) -> bool {
        false
    }

    fn has_buckets(&self) -> bool {
        true
    }
}

struct SignificantTextCollector<'s> {
    asked: &'s SignificantTextAggregation,
    leaf: &'s LeafField,
    include: Option<Include>,
    background: Background<'s>,
    context: QueryContext<'s>,
    /// The ordinal of the current segment.
    segment: u32,
    /// The tokens seen so far, indexed by code.
    words: Vec<String>,
    numbers: HashMap<String, u32, RandomState>,
    /// The `filter_duplicate_text` state of each owning bucket.
    repeats: Vec<Repeats>,
    table: BucketTable,
    /// How many documents each owning bucket has.
    counts: Counts,
    memory: Arc<Memory>,
}

/// Appends the values at `path` to `texts`, as strings.
fn texts_at(value: &Value, path: &str, texts: &mut Vec<String>) {
    match value {
        Value::Array(items) => items.iter().for_each(|item| texts_at(item, path, texts)),
        Value::Object(fields) if !path.is_empty() => {
            if let Some(found) = fields.get(path) {
                texts_at(found, "", texts);
            }
            for (at, _) in path.match_indices('.') {
                if let Some(inner) = fields.get(&path[..at]) {
                    texts_at(inner, &path[at + 1..], texts);
                }
            }
        }
        Value::String(text) if path.is_empty() => texts.push(text.clone()),
        Value::Number(_) | Value::Bool(_) if path.is_empty() => texts.push(value.to_string()),
        _ => {}
    }
}

impl SignificantTextCollector<'_> {
    /// Returns the tokens of a document, in order.
    fn words_of(&self, doc: u32) -> Result<Vec<String>> {
        let shard = self.context.shard;
        let source = shard
            .stored(DocAddress::new(self.segment, doc))?
            .into_bytes(shard.schema.source());
        let mut texts = Vec::new();
        let mut words = Vec::new();
        if let Ok(source) = json::parse(&source) {
            self.asked
                .source_fields
                .iter()
                .for_each(|path| texts_at(&source, path, &mut texts));
        }
        let tokenizers = shard.searcher.index().tokenizers();
        if self.leaf.field_type == FieldType::Keyword {
            return Ok(texts
                .iter()
                .map(|text| normalized_by(tokenizers, self.leaf, text))
                .collect());
        }
        if !self.leaf.field_type.is_text() {
            return Ok(words);
        }
        let Some(mut tokenizer) = tokenizers.get(&AnalyzerRegistry::tokenizer_name(
            &self.leaf.options().analyzer,
        )) else {
            return Ok(words);
        };
        for text in &texts {
            let mut stream = tokenizer.token_stream(text);
            while stream.advance() {
                words.push(stream.token().text.clone());
            }
        }
        Ok(words)
    }

    /// Removes the tokens that are duplicate text in the owning bucket.
    fn leave_repeats_out(&mut self, owning: u32, words: &mut Vec<String>) -> Result<()> {
        let at = owning as usize;
        if self.repeats.len() <= at {
            self.repeats.resize_with(at + 1, Repeats::default);
        }
        let Some(repeats) = self.repeats.get_mut(at) else {
            return Ok(());
        };
        let known = repeats.len();
        repeats.keep_new(words);
        self.memory.take((repeats.len() - known) * 16)
    }

    /// Returns the code of a token, assigning one if the token is new.
    fn number(&mut self, word: String) -> Result<u64> {
        if let Some(number) = self.numbers.get(&word) {
            return Ok(u64::from(*number));
        }
        self.memory
            .take(2 * (size_of::<String>() + word.len()) + 8)?;
        let number = u32::try_from(self.words.len())
            .map_err(|_| Error::internal("too many different words"))?;
        self.words.push(word.clone());
        self.numbers.insert(word, number);
        Ok(u64::from(number))
    }
}

impl Collector for SignificantTextCollector<'_> {
    fn open(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        self.segment = leaf.ord;
        Ok(())
    }

    fn collect(&mut self, batch: &Batch<'_>) -> Result<()> {
        for (at, doc) in batch.docs.iter().enumerate() {
            let owning = batch.owning.of(at);
            self.counts.add(owning, batch.weight(at));
            let mut words = self.words_of(*doc)?;
            if self.asked.without_repeats {
                self.leave_repeats_out(owning, &mut words)?;
            }
            let different: HashSet<String, RandomState> = words.into_iter().collect();
            for word in different {
                let key = Key::Text(word);
                if self
                    .include
                    .as_ref()
                    .is_some_and(|include| !include.has(&key))
                {
                    continue;
                }
                let Key::Text(word) = key else { continue };
                let number = self.number(word)?;
                self.table.count_key(owning, number, batch.weight(at))?;
            }
        }
        Ok(())
    }

    fn take(&mut self, owning: u32) -> Result<Partial> {
        let mut found = Vec::new();
        for (code, ordinal, doc_count) in self.table.take(owning) {
            found.push(Found {
                code,
                ordinal,
                doc_count,
                background: self.background.count_word(code, &self.words)?,
            });
        }
        let word = |code: u64| self.words.get(code as usize);
        found.sort_by(|a, b| word(a.code).cmp(&word(b.code)));
        let sizes = (self.counts.of(owning), self.background.size());
        let list = self
            .asked
            .significance
            .first(found, sizes, &self.context.resolved.scripts)?
            .into_iter()
            .map(|value| Bucket {
                key: word(value.code).map_or(Key::Null, |word| Key::Text(word.clone())),
                doc_count: value.doc_count,
                known_error: value.background,
                subs: Vec::new(),
            });
        Ok(Significance::partial(list.collect(), Format::Text, sizes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn texts_are_found_under_dotted_and_nested_paths() {
        let document = json!({"a": [{"b": "one"}, {"b": ["two", null]}], "a.b": "three", "a.b.c": 5, "d": {"e": true}});
        let texts = |path: &str| {
            let mut texts = Vec::new();
            texts_at(&document, path, &mut texts);
            texts
        };
        assert_eq!(texts("a.b"), ["three", "one", "two"]);
        assert_eq!(
            (texts("a.b.c"), texts("d.e"), texts("d")),
            (vec!["5".to_owned()], vec!["true".to_owned()], vec![])
        );
    }
}
