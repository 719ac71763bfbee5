//! Finds the best matches of a shard without visiting all of them. [`collect`] chooses the way.

pub(crate) mod block_maxima;
pub(crate) mod collect;
pub(crate) mod constant;
pub(crate) mod constant_clauses;
pub(crate) mod exhaustive;
pub(crate) mod first;
pub(crate) mod scored;
pub(crate) mod sorted;
pub(crate) mod ties;
pub(crate) mod words;
