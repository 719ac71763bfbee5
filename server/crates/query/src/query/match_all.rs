//! `match_all` and `match_none`.

use super::{
    Built, Common, Query, QueryBuilder, QueryContext, everything, nothing, parsing_of,
    unknown_field, unsupported,
};
use tandem_common::Result;
use tandem_common::json::Node;

#[derive(Debug)]
pub(super) struct MatchAllQuery;

#[derive(Debug)]
pub(super) struct MatchNoneQuery;

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    for field in body.fields() {
        let (key, value) = field?;
        if !common
            .take_strictly("match_all", key, value)
            .map_err(|cause| parsing_of(value, cause))?
        {
            return Err(parsing_of(
                value,
                unknown_field("match_all", key, value, &["boost", "_name"]),
            ));
        }
    }
    common.query("match_all", MatchAllQuery)
}

pub(super) fn parse_none(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    for field in body.fields() {
        let (key, value) = field?;
        if !common.take(key, value)? {
            return Err(unsupported("match_none", key, value));
        }
    }
    common.query("match_none", MatchNoneQuery)
}

impl QueryBuilder for MatchAllQuery {
    fn build(&self, _: &QueryContext<'_>) -> Result<Built> {
        Ok(everything())
    }

    fn leaves(&self, _: &QueryContext<'_>) -> usize {
        1
    }
}

impl QueryBuilder for MatchNoneQuery {
    fn build(&self, _: &QueryContext<'_>) -> Result<Built> {
        Ok(nothing())
    }
}
