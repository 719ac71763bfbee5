//! The write path of a primary: check conditions, assign sequence numbers, append to the translog,
//! sync.

pub(crate) mod async_durability;
pub(crate) mod attempts;
mod conditions;
mod group_commit;
mod id_filters;
mod lookups;
pub(crate) mod operation_ids;
pub(crate) mod parse;
pub(crate) mod sequencer;
mod throttle;
