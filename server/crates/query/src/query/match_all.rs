//! `match_all` and `match_none`.

use super::{Common, Kind, Query, parsing_of, unknown_field, unsupported};
use tandem_common::Result;
use tandem_common::json::Node;

pub(super) fn parse(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    for field in body.fields() {
        let (key, value) = field?;
        if !common.take_strictly("match_all", key, value).map_err(|cause| parsing_of(value, cause))? {
            return Err(parsing_of(value, unknown_field("match_all", key, value, &["boost", "_name"])));
        }
    }
    common.query(Kind::MatchAll)
}

pub(super) fn parse_none(body: &Node<'_>) -> Result<Query> {
    let mut common = Common::new();
    for field in body.fields() {
        let (key, value) = field?;
        if !common.take(key, value)? {
            return Err(unsupported("match_none", key, value));
        }
    }
    common.query(Kind::MatchNone)
}
