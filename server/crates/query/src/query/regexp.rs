//! `regexp`: terms that match a regular expression in Lucene's syntax.

use super::automaton::{RegexpFlags, RegexpOptions};
use super::pattern::{PatternKind, PatternQuery, read_value};
use super::rewrite::Rewrite;
use super::{Built, Common, Query, QueryBuilder, QueryContext, flag, single_field, text, whole};
use tandem_common::json::Node;
use tandem_common::settings::catalogue::MAX_REGEX_LENGTH;
use tandem_common::{Error, Result};

#[derive(Debug)]
pub(super) struct RegexpQuery(pub(super) PatternQuery);

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    let (field, body) = single_field("regexp", body, &mut common)?
        .ok_or_else(|| Error::illegal_argument("field name is null or empty"))?;
    let mut options = RegexpOptions::default();
    let mut rewrite = None;
    let value = read_value("regexp", body, &["value"], &mut |key, value| {
        match key {
            "flags" => {
                options.flags = RegexpFlags::parse(&if value.is_null() {
                    String::new()
                } else {
                    text(value)?
                })?
            }
            "flags_value" => options.flags = RegexpFlags(whole(value)?),
            "case_insensitive" => options.case_insensitive = flag(value)?,
            "max_determinized_states" => {
                options.states_max = usize::try_from(whole(value)?).unwrap_or(0)
            }
            "rewrite" => rewrite = Rewrite::read(value)?,
            _ => return common.take(key, value),
        }
        Ok(true)
    })?;
    let value = value.ok_or_else(|| Error::illegal_argument("value cannot be null"))?;
    common.query(
        "regexp",
        RegexpQuery(PatternQuery {
            rewrite,
            ..PatternQuery::new(field, value, PatternKind::Regexp(options))
        }),
    )
}

impl QueryBuilder for RegexpQuery {
    fn field(&self) -> Option<&str> {
        Some(&self.0.field)
    }

    fn build(&self, context: &QueryContext<'_>) -> Result<Built> {
        check_regexp_length(context, &self.0.value, "Regexp Query request")?;
        context.count_leaves(1)?;
        self.0.build(context)
    }
}

/// Enforces `index.max_regex_length`. `user` names the query in the error.
pub(super) fn check_regexp_length(
    context: &QueryContext<'_>,
    pattern: &str,
    user: &str,
) -> Result<()> {
    let length = pattern.encode_utf16().count();
    let limit = MAX_REGEX_LENGTH.get(context.settings);
    if length <= limit {
        return Ok(());
    }
    Err(Error::illegal_argument(format!(
        "The length of regex [{length}] used in the {user} has exceeded the allowed maximum of [{limit}]. This maximum can be set by \
         changing the [index.max_regex_length] index level setting."
    )))
}
