//! The API of OpenSearch's replication plugin, in which each index follows its leader separately.

pub(super) mod autofollow;
pub(super) mod bulk;
pub(super) mod control;
pub(super) mod followers;
pub(super) mod sections;
pub(crate) mod state;
pub(super) mod stats;
pub(super) mod status;
