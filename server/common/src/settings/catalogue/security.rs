//! Settings of users and roles.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
