//! `collate`: checks with a query template that a suggested phrase finds a document on the shard.

use super::Correction;
use super::request::unsupported;
use crate::index_error;
use crate::query::{Query, QueryContext};
use serde_json::{Map, Value};
use std::rc::Rc;
use tandem_common::json::{Node, ObjectField, parse_tree};
use tandem_common::{Result, budget};
use tandem_script::Script;
use tandem_script::mustache::Template;
use tantivy::TERMINATED;
use tantivy::query::EnableScoring;

#[derive(Clone, Debug)]
pub(super) struct Collate {
    query: Script,
    params: Map<String, Value>,
    /// Whether phrases without a hit are kept and flagged, instead of dropped.
    prune: bool,
}

impl Collate {
    /// Returns `None` if there is no query.
    pub(super) fn read(node: &Node<'_>) -> Result<Option<Self>> {
        let mut query = None;
        let mut params = Map::new();
        let mut prune = false;
        for field in ObjectField::all("collate", node)? {
            match field.key {
                "query" => query = Some(Script::parse(field.node)?),
                "params" if field.node.is_null() => {}
                "params" => {
                    params = field
                        .node
                        .to_value()?
                        .as_object()
                        .cloned()
                        .ok_or_else(|| field.wrong_kind())?
                }
                "prune" => prune = field.flag()?,
                _ => return Err(unsupported("[phrase][collate]", field)),
            }
        }
        Ok(query.map(|query| Collate {
            query,
            params,
            prune,
        }))
    }

    pub(super) fn apply(
        &self,
        context: &QueryContext<'_>,
        options: &mut Vec<Correction>,
    ) -> Result<()> {
        let template = Template::of_script(&self.query, &context.resolved.scripts)?;
        let mut params = self.params.clone();
        for option in options.iter_mut() {
            budget::checkpoint();
            params.insert("suggestion".to_owned(), option.text.as_str().into());
            let query = Query::read(&parse_tree(template.render(&params)?.as_bytes())?)?;
            option.collate_match = Some(has_hit(
                &QueryContext {
                    leaves: Rc::default(),
                    ..context.clone()
                },
                &query,
            )?);
        }
        if !self.prune {
            options.retain_mut(|option| option.collate_match.take() == Some(true));
        }
        context.failure.check()
    }
}

fn has_hit(context: &QueryContext<'_>, query: &Query) -> Result<bool> {
    let searcher = &context.shard.searcher;
    let weight = query
        .build_on_shard(context)?
        .weight(EnableScoring::disabled_from_searcher(searcher))
        .map_err(index_error)?;
    for segment in searcher.segment_readers() {
        let mut scorer = weight.scorer(segment, 1.0).map_err(index_error)?;
        while scorer.doc() != TERMINATED {
            if !segment.is_deleted(scorer.doc()) {
                return Ok(true);
            }
            budget::tick();
            scorer.advance();
        }
    }
    Ok(false)
}
