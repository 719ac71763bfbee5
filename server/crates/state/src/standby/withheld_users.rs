//! Keeps users from a standby whose release would treat them wrongly.

use crate::ClusterState;
use crate::definitions::{Definitions, Kind};
use tandem_common::feature_level;

impl ClusterState {
    /// Leaves out of the definitions for a standby of feature level `level` what it does not know
    /// about users. It would let a disabled person sign in, so it does not get that user. A refusal
    /// would also keep every later revocation from it.
    pub fn withhold_users_from_standby(&self, sent: &mut Definitions, level: u32) {
        if level >= feature_level::FORMER_USERS {
            return;
        }

        sent.retain_kinds(&|kind| kind != Kind::FormerUser.name());
        for (name, user) in self.security.iter().flat_map(|document| &document.users) {
            if user.is_disabled_person() && self.feature_level >= feature_level::FORMER_USERS {
                sent.remove(Kind::User, name);
            }
        }
    }
}
