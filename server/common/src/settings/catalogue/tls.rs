//! Settings of TLS.

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[];
