//! The definitions of a standby: it takes its leader's, and refuses to change them itself.

mod carried;
mod deleted;
mod take;
mod undone;

pub use deleted::RestoreDefinition;
pub(super) use deleted::{
    alias_removals, definitions_before, keep_deleted, keep_given_up, keep_replaced,
    note_removed_aliases, note_superseded, purge,
};
pub(super) use take::{free_own_administrator, take};
pub(super) use undone::{keep_lost_deletion, keep_notes, notes_of};

#[cfg(test)]
mod tests;
