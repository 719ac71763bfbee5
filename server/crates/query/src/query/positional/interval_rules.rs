//! Parses the rules of an `intervals` query.

use super::interval_sources::Mode;
use super::intervals::IntervalsQuery;
use crate::query::automaton::{RegexpFlags, RegexpOptions};
use crate::query::fuzzy::{Fuzziness, FuzzyOptions};
use crate::query::{
    Common, DEPTH_MAX, Query, failed_at, flag, parsing_at, single_field, text, unknown_field,
    whole, wrong_kind,
};
use tandem_common::json::Node;
use tandem_common::{Error, Result};
use tandem_script::Script;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum RuleKind {
    #[default]
    Match,
    AnyOf,
    AllOf,
    Prefix,
    Wildcard,
    Regexp,
    Fuzzy,
}

/// The rules and their options. The first option of each rule is required.
const RULES: [(&str, RuleKind, &[&str]); 7] = [
    (
        "match",
        RuleKind::Match,
        &[
            "query",
            "max_gaps",
            "ordered",
            "mode",
            "analyzer",
            "filter",
            "use_field",
        ],
    ),
    ("any_of", RuleKind::AnyOf, &["intervals", "filter"]),
    (
        "all_of",
        RuleKind::AllOf,
        &["intervals", "max_gaps", "ordered", "mode", "filter"],
    ),
    (
        "prefix",
        RuleKind::Prefix,
        &["prefix", "analyzer", "use_field"],
    ),
    (
        "wildcard",
        RuleKind::Wildcard,
        &["pattern", "analyzer", "use_field", "max_expansions"],
    ),
    (
        "regexp",
        RuleKind::Regexp,
        &[
            "pattern",
            "flags",
            "flags_value",
            "use_field",
            "max_expansions",
            "case_insensitive",
        ],
    ),
    (
        "fuzzy",
        RuleKind::Fuzzy,
        &[
            "term",
            "prefix_length",
            "transpositions",
            "fuzziness",
            "analyzer",
            "use_field",
        ],
    ),
];

#[derive(Debug, Default)]
pub(super) struct Rule {
    pub(super) kind: RuleKind,
    /// The query text, prefix, pattern or term.
    pub(super) text: String,
    pub(super) intervals: Vec<Rule>,
    pub(super) mode: Mode,
    pub(super) gaps_max: Option<i64>,
    pub(super) analyzer: Option<String>,
    pub(super) use_field: Option<String>,
    pub(super) filter: Option<Box<Filter>>,
    pub(super) expansions_max: Option<usize>,
    pub(super) regexp: RegexpOptions,
    pub(super) fuzzy: FuzzyOptions,
}

#[derive(Debug)]
pub(super) enum Filter {
    /// The name of a relation, and the rule for the other intervals.
    Related(String, Rule),
    Script(Script),
}

pub(in crate::query) fn parse(body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut common = Common::new();
    let (field, options) = single_field("intervals", body, &mut common)?
        .ok_or_else(|| expected(body, "FIELD_NAME", "END_OBJECT"))?;
    if !options.is_object() {
        return Err(expected(options, "START_OBJECT", options.kind_name()));
    }
    let mut found = None;
    for option in options.fields() {
        let (key, value) = option?;
        if common.take(key, value)? {
            continue;
        }
        if let Some((first, _)) = found {
            return Err(parsing_at(
                value.key_location,
                format!("Only one interval rule can be specified, found [{first}] and [{key}]"),
            ));
        }
        found = Some((key, Rule::parse((key, value), depth)?));
    }
    let (_, rule) = found.ok_or_else(|| {
        parsing_at(
            body.close,
            "Missing intervals from interval query definition",
        )
    })?;
    common.query(
        "intervals",
        IntervalsQuery {
            field: field.to_owned(),
            rule,
        },
    )
}

fn expected(node: &Node<'_>, wanted: &str, found: &str) -> Error {
    parsing_at(node.close, format!("Expected [{wanted}] but got [{found}]"))
}

fn only_entry<'n>(node: &'n Node<'_>) -> Result<(&'n str, &'n Node<'n>)> {
    let mut entries = node.fields();
    match (entries.next(), entries.next()) {
        _ if !node.is_object() => Err(expected(node, "START_OBJECT", node.kind_name())),
        (Some(entry), None) => entry,
        (Some(_), Some(_)) => Err(expected(node, "END_OBJECT", "FIELD_NAME")),
        (None, _) => Err(expected(node, "FIELD_NAME", "END_OBJECT")),
    }
}

impl Rule {
    fn parse((name, body): (&str, &Node<'_>), depth: usize) -> Result<Rule> {
        if depth > DEPTH_MAX {
            return Err(Error::illegal_argument(format!(
                "The nested depth of the interval rules exceeds [{}]",
                DEPTH_MAX / 2
            )));
        }
        let Some((_, kind, options)) = RULES.into_iter().find(|(known, ..)| *known == name) else {
            let reason = format!(
                "Unknown interval type [{name}], expecting one of [match, any_of, all_of, prefix, wildcard, regexp]"
            );
            return Err(parsing_at(body.key_location, reason));
        };
        let mut rule = Rule {
            kind,
            ..Rule::default()
        };
        rule.fuzzy.fuzziness = Some(Fuzziness::AUTO);
        for field in body.fields() {
            let (key, value) = field?;
            match key {
                _ if !options.contains(&key) => {
                    return Err(unknown_field(name, key, value, options));
                }
                "mode" if body.get("ordered").is_some() => continue,
                "flags" if body.get("flags_value").is_some() => continue,
                "intervals" if value.is_array() || value.is_object() => {}
                "filter" if value.is_object() => {}
                _ if value.is_object() || value.is_array() || value.is_null() => {
                    return Err(wrong_kind(name, key, value));
                }
                _ => {}
            }
            // A rule counts double, because it becomes several operators.
            rule.take(key, value, depth + 2)
                .map_err(|cause| failed_at(name, key, value.location, cause))?;
        }
        body.get(options[0])
            .map(|_| rule)
            .ok_or_else(|| Error::illegal_argument(format!("Required [{}]", options[0])))
    }

    fn take(&mut self, key: &str, value: &Node<'_>, depth: usize) -> Result<()> {
        let inner = |node: &Node<'_>| Rule::parse(only_entry(node)?, depth);
        match key {
            "intervals" if value.is_array() => {
                self.intervals = value
                    .items()
                    .map(|item| inner(item?))
                    .collect::<Result<_>>()?
            }
            "intervals" => self.intervals = vec![inner(value)?],
            "filter" => {
                self.filter = Some(Box::new(match only_entry(value)? {
                    ("script", script) => Filter::Script(Script::parse(script)?),
                    (relation, rule) => Filter::Related(relation.to_owned(), inner(rule)?),
                }));
            }
            "max_gaps" => self.gaps_max = Some(whole(value)?).filter(|gaps| *gaps != -1),
            "ordered" => {
                self.mode = if flag(value)? {
                    Mode::Ordered
                } else {
                    Mode::Unordered
                }
            }
            "mode" => self.mode = Mode::parse(&text(value)?)?,
            "analyzer" => self.analyzer = Some(text(value)?),
            "use_field" => self.use_field = Some(text(value)?),
            "max_expansions" => {
                self.expansions_max = usize::try_from(whole(value)?)
                    .ok()
                    .filter(|limit| *limit > 0)
            }
            "flags" => self.regexp.flags = RegexpFlags::parse(&text(value)?)?,
            "flags_value" => self.regexp.flags = RegexpFlags(whole(value)?),
            "case_insensitive" => self.regexp.case_insensitive = flag(value)?,
            "transpositions" => self.fuzzy.transpositions = flag(value)?,
            _ if self.fuzzy.take(key, value)? => {}
            _ => self.text = text(value)?,
        }
        Ok(())
    }
}
