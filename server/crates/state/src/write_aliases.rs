//! Decides which promoted index becomes the write index of an alias. An alias has at most one, and
//! keeps the one that it has.
//!
//! The command that promotes a group applies the decision itself. For other indices it is committed
//! once they are open.

use crate::{AliasMetadata, IndexMetadata};
use std::collections::BTreeSet;
use std::sync::Arc;

/// An alias that gets a write index.
#[derive(Debug)]
pub struct Handover {
    /// The name of that index.
    pub index: String,
    /// The alias.
    pub alias: String,
    /// The alias as the index has it afterwards.
    pub metadata: AliasMetadata,
}

/// Returns the aliases that name an index as their write index.
pub fn of(index: &IndexMetadata) -> Vec<String> {
    index
        .aliases
        .iter()
        .filter(|(_, alias)| alias.is_write_index == Some(true))
        .map(|(name, _)| name.clone())
        .collect()
}

/// Gives each alias to the first index that claims it and has it, unless one of `holders` is its
/// write index.
pub fn decide<'a>(
    holders: impl IntoIterator<Item = &'a Arc<IndexMetadata>>,
    claims: impl IntoIterator<Item = (&'a Arc<IndexMetadata>, &'a String)>,
) -> Vec<Handover> {
    let mut claims = claims.into_iter().peekable();
    if claims.peek().is_none() {
        return Vec::new();
    }
    let mut taken: BTreeSet<String> = holders.into_iter().flat_map(|index| of(index)).collect();
    let granted = claims.filter_map(|(index, alias)| {
        let metadata = AliasMetadata {
            is_write_index: Some(true),
            writes_when_promoted: false,
            ..index.aliases.get(alias)?.clone()
        };
        taken.insert(alias.clone()).then(|| Handover {
            index: index.name.clone(),
            alias: alias.clone(),
            metadata,
        })
    });
    granted.collect()
}
