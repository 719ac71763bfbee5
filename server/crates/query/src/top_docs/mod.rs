//! Finds the best matches of a shard without visiting all of them. [`collect`] chooses the way.

pub(crate) mod collect;
pub(crate) mod constant;
pub(crate) mod constant_clauses;
pub(crate) mod exhaustive;
pub(crate) mod first;
pub(crate) mod max_score;
pub(crate) mod scored;
pub(crate) mod sorted;
