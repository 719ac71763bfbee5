//! Parses the `span_*` queries.

use super::relation::Relation;
use super::span_multi::field_of_multi_term;
use super::spans::{SpanKind, SpanQuery};
use crate::query::{Common, Query, flag, parsing_at, single_field, text, unsupported, whole};
use std::collections::HashMap;
use tandem_common::json::Node;
use tandem_common::{Error, Result};

pub(in crate::query) fn parse(name: &'static str, body: &Node<'_>, depth: usize) -> Result<Query> {
    let mut parser = Parser {
        name,
        body,
        depth,
        common: Common::new(),
        options: HashMap::new(),
        clauses: Vec::new(),
    };
    let kind = match name {
        "span_term" => parser.term()?,
        "span_gap" => parser.gap()?,
        "span_near" => parser.near()?,
        "span_or" => parser
            .read(&["clauses"])?
            .clause_list()
            .map(|()| SpanKind::Or)?,
        "span_not" => parser.exclusion()?,
        "span_first" => parser.first()?,
        "span_multi" => parser.multi()?,
        "span_containing" => parser.containment(Relation::Containing)?,
        "span_within" => parser.containment(Relation::ContainedBy)?,
        _ => parser.mask()?,
    };
    parser.common.query(
        name,
        SpanQuery {
            kind,
            clauses: parser.clauses,
        },
    )
}

struct Parser<'b> {
    name: &'static str,
    body: &'b Node<'b>,
    depth: usize,
    common: Common,
    options: HashMap<&'b str, &'b Node<'b>>,
    clauses: Vec<Query>,
}

impl Parser<'_> {
    /// Reads the options of the body, and refuses unknown ones.
    fn read(&mut self, known: &[&str]) -> Result<&mut Self> {
        for field in self.body.fields() {
            let (key, value) = field?;
            if known.contains(&key) && value.is_array() == (key == "clauses") {
                self.options.insert(key, value);
            } else if !self.common.take(key, value)? {
                return Err(unsupported(self.name, key, value));
            }
        }
        Ok(self)
    }

    fn error(&self, what: &str) -> Error {
        parsing_at(self.body.close, format!("{} {what}", self.name))
    }

    fn number(&self, key: &str) -> Result<Option<i64>> {
        self.options
            .get(key)
            .map(|value| integer(value))
            .transpose()
    }

    fn add_clause(&mut self, key: &str, value: &Node<'_>) -> Result<()> {
        let name = self.name;
        let clause = Query::parse_at(value, self.depth + 1)?;
        if clause.downcast::<SpanQuery>().is_none() {
            let subject = if key == "query" {
                format!("[{name}] query")
            } else {
                format!("{name} [{key}]")
            };
            return Err(parsing_at(
                value.close,
                format!("{subject} must be of type span query"),
            ));
        }
        if clause.boost != 1.0 {
            let reason = format!(
                "{name} [{key}] as a nested span clause can't have non-default boost value [{:?}]",
                clause.boost
            );
            return Err(parsing_at(value.close, reason));
        }
        self.clauses.push(clause);
        Ok(())
    }

    fn clause(&mut self, key: &str) -> Result<()> {
        let value = *self.options.get(key).ok_or_else(|| match self.name {
            "span_containing" => {
                Error::illegal_argument(format!("inner clause [{key}] cannot be null."))
            }
            "span_within" => self.error(&format!("must include [{key}]")),
            _ => self.error(&format!("must have [{key}] span query clause")),
        })?;
        self.add_clause(key, value)
    }

    fn clause_list(&mut self) -> Result<()> {
        if let Some(list) = self.options.remove("clauses") {
            list.items()
                .try_for_each(|item| self.add_clause("clauses", item?))?;
        }
        if self.clauses.is_empty() {
            Err(self.error("must include [clauses]"))
        } else {
            Ok(())
        }
    }

    fn term(&mut self) -> Result<SpanKind> {
        let Some((field, body)) = single_field(self.name, self.body, &mut self.common)? else {
            return Err(Error::illegal_argument("field name is null or empty"));
        };
        self.body = body;
        self.read(&["value", "term"])?;
        let value = self.options.values().next().copied().unwrap_or(body);
        if value.is_null() || value.is_object() || value.is_array() {
            return Err(Error::illegal_argument("value cannot be null"));
        }
        Ok(SpanKind::Term {
            field: field.to_owned(),
            value: text(value)?,
        })
    }

    fn gap(&mut self) -> Result<SpanKind> {
        match single_field(self.name, self.body, &mut self.common)? {
            Some((_, width)) if width.is_null() => Ok(SpanKind::Gap { width: 0 }),
            Some((_, width)) => Ok(SpanKind::Gap {
                width: integer(width)?.max(0),
            }),
            None => Err(Error::illegal_argument(
                "[span_gap] field name is null or empty",
            )),
        }
    }

    fn near(&mut self) -> Result<SpanKind> {
        self.read(&["clauses", "slop", "in_order"])?.clause_list()?;
        let in_order = self
            .options
            .get("in_order")
            .map_or(Ok(true), |value| flag(value))?;
        Ok(SpanKind::Near {
            slop: self.number("slop")?.unwrap_or(0),
            in_order,
        })
    }

    fn exclusion(&mut self) -> Result<SpanKind> {
        self.read(&["include", "exclude", "pre", "post", "dist"])?
            .clause("include")?;
        self.clause("exclude")?;
        let pre = self.number("pre")?;
        let post = self.number("post")?;
        let both = self.number("dist")?;
        if both.is_some() && pre.or(post).is_some() {
            return Err(self.error("can either use [dist] or [pre] & [post] (or none)"));
        }
        let [pre, post] = [pre, post].map(|margin| margin.or(both).unwrap_or(0).max(0));
        Ok(SpanKind::Related(Relation::Apart { pre, post }))
    }

    fn first(&mut self) -> Result<SpanKind> {
        self.read(&["match", "end"])?.clause("match")?;
        match self.number("end")? {
            None => Err(self.error("must have [end] set for it")),
            Some(..0) => Err(Error::illegal_argument(
                "parameter [end] needs to be positive.",
            )),
            Some(end) => Ok(SpanKind::First { end }),
        }
    }

    fn containment(&mut self, relation: Relation) -> Result<SpanKind> {
        self.read(&["big", "little"])?.clause("big")?;
        self.clause("little")?;
        Ok(SpanKind::Related(relation))
    }

    fn multi(&mut self) -> Result<SpanKind> {
        let Some(value) = self.read(&["match"])?.options.remove("match") else {
            return Err(parsing_at(
                self.body.close,
                "[span_multi] must have [match] multi term query clause",
            ));
        };
        let query = Query::parse_at(value, self.depth + 1)?;
        let field = field_of_multi_term(&query).ok_or_else(|| {
            parsing_at(
                value.close,
                "[span_multi] [match] must be of type multi term query",
            )
        })?;
        Ok(SpanKind::Multi {
            field: field.to_owned(),
            query: Box::new(query),
        })
    }

    fn mask(&mut self) -> Result<SpanKind> {
        self.read(&["query", "field"])?.clause("query")?;
        let field = self
            .options
            .get("field")
            .ok_or_else(|| self.error("must have [field] set for it"))?;
        Ok(SpanKind::Mask {
            field: text(field)?,
        })
    }
}

/// Reads a number that is small enough for sums of positions not to overflow.
fn integer(value: &Node<'_>) -> Result<i64> {
    Ok(whole(value)?.clamp(i32::MIN.into(), i32::MAX.into()))
}
