//! The joining queries between parent and child documents, and the code that all joining queries
//! share.

mod inner_hits;
mod levels;
mod parent_child;
mod parent_id;
mod relation;
mod score_mode;
mod weight;

pub(crate) use super::nested::BlockJoinQuery;
pub(crate) use inner_hits::{InnerHitsQuery, Relation, inner_hits_of};
pub(crate) use levels::{Bits, around, bits_of, is_below, level};
pub(super) use parent_child::{parse_has_child, parse_has_parent};
pub(super) use parent_id::parse as parse_parent_id;
pub(crate) use relation::Join;
pub(super) use score_mode::{ScoreMode, Scores};
pub(crate) use weight::JoinQuery;

pub(super) const TOO_EXPENSIVE: &str =
    "[joining] queries cannot be executed when 'search.allow_expensive_queries' is set to false.";
