//! Leaves out of a list of events what its reader may not know.

use super::events::Events;
use crate::format::{Event, EventKind};
use tandem_common::Context;
use tandem_security::access::{self, AccessControl};
use tandem_state::definitions::Kind;

impl Events {
    /// Keeps the events of the indices that the caller may read or restore. Only an administrator
    /// learns of deleted users and roles.
    pub fn retain_visible(&mut self, access: &AccessControl, context: &Context) {
        if access::is_unlimited(access, context) {
            return;
        }
        let may_know = |name: &String| access::may_read_or_restore(access, context, name);
        self.events.retain(|event| match &event.kind {
            EventKind::IndexDeleted { name, aliases, .. }
            | EventKind::DocumentsDeleted { name, aliases, .. } => {
                may_know(name) || aliases.iter().any(may_know)
            }
            EventKind::DefinitionDeleted { kind, name } => match Kind::named(kind) {
                Some(kind) => !kind.names_security_entries(),
                // A data stream.
                None => may_know(name),
            },
            EventKind::MayLackWrites { .. } | EventKind::Gap(_) => true,
        });

        if access::sees_all(access, context) {
            return;
        }
        // These can name or count other indices.
        self.omitted = 0;
        for Event { kind, .. } in &mut self.events {
            match kind {
                EventKind::DocumentsDeleted {
                    name,
                    by_query: Some(by_query),
                    ..
                } => by_query.task.target.clone_from(name),
                EventKind::Gap(gap) => "the archive was interrupted".clone_into(&mut gap.reason),
                _ => {}
            }
        }
    }
}
