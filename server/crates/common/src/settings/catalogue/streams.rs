//! Settings of resized indices.

use crate::settings::SettingKind::Text;

settings! {
    PRIVATE in IndexPrivate;
    /// The index that this one was shrunk, split or cloned from.
    RESIZE_SOURCE_NAME: String = "index.resize.source.name", "", Text;
    /// The UUID of that index.
    RESIZE_SOURCE_UUID: String = "index.resize.source.uuid", "", Text;
}

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[PRIVATE];
