//! Parses the `highlight` section of a search.

use crate::query::{Query, parsing_at};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use tandem_common::json::{Node, ObjectField, parse_tree};
use tandem_common::{Error, Result, budget};

/// The `highlight` section of a search. It is serialized as the JSON that it was parsed from.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(into = "Value", try_from = "Value")]
pub struct Highlight {
    /// Field names or patterns, each with its options. These override the global options.
    pub(super) fields: Vec<(String, Arc<Options>)>,
    json: Arc<Value>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BoundaryScanner {
    Chars,
    Word,
    Sentence,
}

/// The options of one field. Potentially large values are shared between fields.
#[derive(Clone, Debug)]
pub(super) struct Options {
    /// `type`
    pub(super) highlighter: String,
    pub(super) pre_tags: Arc<[String]>,
    pub(super) post_tags: Arc<[String]>,
    pub(super) encodes_html: bool,
    pub(super) orders_by_score: bool,
    pub(super) require_field_match: bool,
    pub(super) force_source: bool,
    pub(super) fragment_size: usize,
    /// 0 asks for whole values.
    pub(super) number_of_fragments: usize,
    pub(super) fragment_offset: usize,
    pub(super) fragmenter: String,
    pub(super) no_match_size: usize,
    pub(super) phrase_limit: usize,
    pub(super) boundary_scanner: Option<BoundaryScanner>,
    pub(super) boundary_chars: Arc<str>,
    pub(super) boundary_max_scan: usize,
    pub(super) max_analyzer_offset: Option<i32>,
    pub(super) matched_fields: Vec<String>,
    /// `highlight_query`
    pub(super) query: Option<Arc<Query>>,
}

impl Default for Options {
    fn default() -> Self {
        Options {
            highlighter: "unified".to_owned(),
            pre_tags: Arc::new(["<em>".to_owned()]),
            post_tags: Arc::new(["</em>".to_owned()]),
            encodes_html: false,
            orders_by_score: false,
            require_field_match: true,
            force_source: false,
            fragment_size: 100,
            number_of_fragments: 5,
            fragment_offset: 6,
            fragmenter: "span".to_owned(),
            no_match_size: 0,
            phrase_limit: 256,
            boundary_scanner: None,
            boundary_chars: ".,!? \t\n".into(),
            boundary_max_scan: 20,
            max_analyzer_offset: None,
            matched_fields: Vec::new(),
            query: None,
        }
    }
}

impl From<Highlight> for Value {
    fn from(highlight: Highlight) -> Value {
        highlight.to_json()
    }
}

impl TryFrom<Value> for Highlight {
    type Error = Error;

    fn try_from(json: Value) -> Result<Highlight> {
        Highlight::read(&parse_tree(json.to_string().as_bytes())?)
    }
}

impl Highlight {
    /// The names and patterns of the requested fields.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.fields.iter().map(|(name, _)| name.as_str())
    }

    pub(crate) fn read(node: &Node<'_>) -> Result<Highlight> {
        let mut global = Options::default();
        let mut fields = None;
        for field in ObjectField::all("highlight", node)? {
            match field.key {
                "fields" if field.node.is_object() || field.node.is_array() => fields = Some(field),
                "fields" => return Err(field.wrong_kind()),
                "encoder" => global.encodes_html = field.text()? == "html",
                "tags_schema" => global.take_tags_schema(field)?,
                _ => global.take(field)?,
            }
        }
        check_tags(node)?;
        let fields = fields
            .map(|field| read_fields(field.node, &global).map_err(|cause| field.failed(cause)))
            .transpose()?;
        Ok(Highlight {
            fields: fields.unwrap_or_default(),
            json: Arc::new(node.to_value()?),
        })
    }

    /// Returns the JSON that it was parsed from.
    pub fn to_json(&self) -> Value {
        Value::clone(&self.json)
    }

    /// Returns the `highlight_query` of each field that has one.
    pub fn queries(&self) -> impl Iterator<Item = &Query> {
        self.fields
            .iter()
            .filter_map(|(_, options)| options.query.as_deref())
    }
}

fn read_fields(node: &Node<'_>, global: &Options) -> Result<Vec<(String, Arc<Options>)>> {
    let mut named = if node.is_object() {
        ObjectField::all("fields", node)?
    } else {
        Vec::new()
    };
    for item in node.items() {
        let item = item?;
        if item.fields().count() != 1 {
            let (line, column) = item
                .fields()
                .flatten()
                .nth(1)
                .map_or(item.location, |(_, second)| second.key_location);
            let reason = format!(
                "[{line}:{column}] [fields] can be a single object with any number of fields \
                 or an array where each entry is an object with a single field"
            );
            return Err(Error::XContentParse {
                reason,
                cause: None,
            });
        }
        named.extend(ObjectField::all("fields", item)?);
    }
    let read = |field: ObjectField<'_>| match read_field(field.node, global.clone()) {
        Ok(options) => Ok((field.key.to_owned(), Arc::new(options))),
        Err(cause) => Err(field.failed(cause)),
    };
    named
        .into_iter()
        .inspect(|_| budget::tick())
        .map(read)
        .collect()
}

fn read_field(node: &Node<'_>, mut options: Options) -> Result<Options> {
    for field in ObjectField::all("highlight_field", node)? {
        match field.key {
            "fragment_offset" => {
                options.fragment_offset = field.size()?.unwrap_or(options.fragment_offset)
            }
            "matched_fields" => options.matched_fields = field.texts()?,
            _ => options.take(field)?,
        }
    }
    check_tags(node)?;
    Ok(options)
}

fn check_tags(node: &Node<'_>) -> Result<()> {
    if node.get("pre_tags").is_some()
        && node.get("post_tags").is_none()
        && node.get("tags_schema").is_none()
    {
        return Err(parsing_at(
            node.close,
            "pre_tags are set but post_tags are not set",
        ));
    }
    Ok(())
}

impl Options {
    /// Reads an option that is allowed both globally and for a field. A negative size counts as not
    /// set.
    fn take(&mut self, field: ObjectField<'_>) -> Result<()> {
        match field.key {
            "type" => self.highlighter = field.text()?.to_owned(),
            "pre_tags" => self.pre_tags = read_tags(field)?,
            "post_tags" => self.post_tags = read_tags(field)?,
            "order" => self.orders_by_score = field.text()?.eq_ignore_ascii_case("score"),
            "require_field_match" => self.require_field_match = field.flag()?,
            "force_source" => self.force_source = field.flag()?,
            "fragment_size" => self.fragment_size = field.size()?.unwrap_or(self.fragment_size),
            "number_of_fragments" => {
                self.number_of_fragments = field.size()?.unwrap_or(self.number_of_fragments)
            }
            "fragmenter" => self.fragmenter = field.text()?.to_owned(),
            "no_match_size" => self.no_match_size = field.size()?.unwrap_or(self.no_match_size),
            "phrase_limit" => self.phrase_limit = field.size()?.unwrap_or(self.phrase_limit),
            "boundary_scanner" => self.boundary_scanner = Some(read_scanner(field)?),
            "boundary_chars" => self.boundary_chars = field.text()?.into(),
            "boundary_max_scan" => {
                self.boundary_max_scan = field.size()?.unwrap_or(self.boundary_max_scan)
            }
            // The second is Elasticsearch's name, which Nextcloud sends.
            "max_analyzer_offset" | "max_analyzed_offset" => {
                self.max_analyzer_offset = Some(field.integer()?)
            }
            "highlight_query" => self.query = Some(Arc::new(field.object(Query::read)?)),
            // Java has one set of boundary rules for all locales but Thai.
            "boundary_scanner_locale" => _ = field.text()?,
            // No highlighter of OpenSearch reads these two.
            "highlight_filter" => _ = field.flag()?,
            "options" => field.object(|_| Ok(()))?,
            _ => return Err(field.unknown()),
        }
        Ok(())
    }

    fn take_tags_schema(&mut self, field: ObjectField<'_>) -> Result<()> {
        let defaults = Options::default();
        self.pre_tags = match field.text()? {
            "default" => defaults.pre_tags,
            "styled" => (1..=10)
                .map(|number| format!("<em class=\"hlt{number}\">"))
                .collect(),
            other => return Err(field.invalid(format!("Unknown tag schema [{other}]"))),
        };
        self.post_tags = defaults.post_tags;
        Ok(())
    }

    /// How many fragments a field may have.
    pub(super) fn fragments_max(&self) -> usize {
        if self.number_of_fragments == 0 {
            usize::MAX
        } else {
            self.number_of_fragments
        }
    }
}

/// The longest tag. Tags are repeated for each match, so they multiply the size of the response.
const TAG_BYTES_MAX: usize = 1_024;

fn read_tags(field: ObjectField<'_>) -> Result<Arc<[String]>> {
    let tags = field.texts()?;
    if tags.is_empty() || tags.iter().any(|tag| tag.len() > TAG_BYTES_MAX) {
        return Err(field.invalid(format!(
            "[{}] needs at least one tag, of at most [{TAG_BYTES_MAX}] bytes",
            field.key
        )));
    }
    Ok(tags.into())
}

fn read_scanner(field: ObjectField<'_>) -> Result<BoundaryScanner> {
    match field.text()?.to_uppercase().as_str() {
        "CHARS" => Ok(BoundaryScanner::Chars),
        "WORD" => Ok(BoundaryScanner::Word),
        "SENTENCE" => Ok(BoundaryScanner::Sentence),
        other => Err(field.invalid(format!(
            "No enum constant org.opensearch.search.fetch.subphase.highlight.HighlightBuilder.BoundaryScannerType.{other}"
        ))),
    }
}
