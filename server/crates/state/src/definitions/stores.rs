//! Where the cluster state holds each kind of definition.

use super::{Change, Texts};
use crate::security::SecurityDocument;
use crate::standby::{Member, OWN_ADMINISTRATOR, is_carried_setting};
use crate::{ClusterState, differing_keys};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::feature_level::{self, NOTIFICATIONS, SNAPSHOT_MANAGEMENT};
use tandem_common::{Error, Result};

/// How to get at the definitions of one kind. Commands use all three functions, so their results
/// for a kind never change.
pub(super) struct Store {
    /// Returns them; `None` if the cluster does not have the kind.
    pub(super) read: fn(&ClusterState) -> Option<Texts>,
    /// Stores or deletes one.
    pub(super) write: fn(&mut ClusterState, &Change) -> Result<()>,
    /// Whether `read` may give other values for two states. It is cheap.
    pub(super) may_differ: fn(&ClusterState, &ClusterState) -> bool,
}

/// The store for a map in the cluster state.
macro_rules! map {
    ($field:ident) => {
        Store {
            read: |state| Some(texts(&state.$field)),
            write: |state, change| set(&mut state.$field, change),
            may_differ: |one, other| differing_keys(&one.$field, &other.$field).next().is_some(),
        }
    };
}

/// The store for a map in a part that states share until it changes.
macro_rules! shared {
    ($part:ident.$field:ident) => {
        Store {
            read: |state| Some(texts(&state.$part.$field)),
            write: |state, change| set(&mut Arc::make_mut(&mut state.$part).$field, change),
            may_differ: |one, other| !Arc::ptr_eq(&one.$part, &other.$part),
        }
    };
}

/// The store for a map in the security document.
macro_rules! secured {
    ($field:ident) => {
        Store {
            read: |state| Some(texts(&state.security.as_ref()?.$field)),
            write: |state, change| set(&mut security(state)?.$field, change),
            may_differ: |one, other| {
                one.security.as_ref().map(Arc::as_ptr) != other.security.as_ref().map(Arc::as_ptr)
            },
        }
    };
}

/// The store for one value in the security document. Its name is `config`.
macro_rules! single {
    ($field:ident) => {
        Store {
            read: |state| Some(texts([("config", &state.security.as_ref()?.$field)])),
            write: |state, change| {
                security(state)?.$field = change.read()?.unwrap_or_default();
                Ok(())
            },
            ..stores::USERS
        }
    };
}

pub(super) use {map, secured, shared, single};

pub(super) const USERS: Store = Store {
    read: |state| {
        Some(texts(
            state
                .security
                .as_ref()?
                .users
                .iter()
                .filter(|(name, _)| *name != OWN_ADMINISTRATOR),
        ))
    },
    ..secured!(users)
};

pub(super) const FORMER_USERS: Store = Store {
    read: |state| {
        let carried = state
            .security
            .as_ref()?
            .former_users
            .iter()
            .filter(|(name, _)| *name != OWN_ADMINISTRATOR);
        (state.feature_level >= feature_level::FORMER_USERS).then(|| texts(carried))
    },
    write: |state, change| set(&mut security(state)?.former_users, change),
    may_differ: |one, other| {
        crosses(feature_level::FORMER_USERS, one, other) || (USERS.may_differ)(one, other)
    },
};

pub(super) const SCRIPTS: Store = Store {
    read: |state| Some(texts(state.scripts.iter())),
    write: |state, change| set(Arc::make_mut(&mut state.scripts), change),
    may_differ: |one, other| !Arc::ptr_eq(&one.scripts, &other.scripts),
};

pub(super) const AWAITED_PIPELINES: Store = Store {
    read: |state| Some(texts(state.awaited_pipelines.iter().map(|id| (id, true)))),
    write: |state, change| {
        state.awaited_pipelines.remove(&change.name);
        if change.text.is_some() {
            state.awaited_pipelines.insert(change.name.clone());
        }
        Ok(())
    },
    may_differ: |one, other| one.awaited_pipelines != other.awaited_pipelines,
};

pub(super) const POLICIES: Store = Store {
    write: |state, change| {
        let lifecycle = Arc::make_mut(&mut state.lifecycle);
        set(&mut lifecycle.policies, change)?;
        let seq_no = lifecycle
            .policies
            .get(&change.name)
            .map(|policy| policy.seq_no);
        lifecycle.count_on_from(seq_no);
        Ok(())
    },
    ..shared!(lifecycle.policies)
};

/// Which indices are members depends on the group, so [`super::Definitions::of`] reads them.
pub(super) const MEMBERS: Store = Store {
    read: |_| None,
    write: Member::write,
    may_differ: |_, _| false,
};

pub(super) const REPOSITORIES: Store = Store {
    read: |state| Some(texts(&state.snapshots.repositories)),
    write: |state, change| {
        // An operation may have begun since the changes were planned.
        if !state.snapshots.is_in_use(&change.name) {
            let snapshots = Arc::make_mut(&mut state.snapshots);
            set(&mut snapshots.repositories, change)?;
            if change.text.is_none() {
                snapshots.forget_folder(&change.name);
            }
        }
        Ok(())
    },
    may_differ: |one, other| {
        differing_keys(&one.snapshots.repositories, &other.snapshots.repositories)
            .next()
            .is_some()
    },
};

pub(super) const SNAPSHOT_POLICIES: Store = Store {
    read: |state| {
        (state.feature_level >= SNAPSHOT_MANAGEMENT).then(|| texts(&state.snapshots.policies))
    },
    write: |state, change| {
        let snapshots = Arc::make_mut(&mut state.snapshots);
        snapshots.executions.remove(&change.name);
        set(&mut snapshots.policies, change)
    },
    may_differ: |one, other| {
        crosses(SNAPSHOT_MANAGEMENT, one, other)
            || differing_keys(&one.snapshots.policies, &other.snapshots.policies)
                .next()
                .is_some()
    },
};

pub(super) const ARCHIVE: Store = Store {
    read: |state| {
        (state.feature_level >= feature_level::ARCHIVE)
            .then(|| texts(state.archive.config.iter().map(|config| ("config", config))))
    },
    write: |state, change| {
        Arc::make_mut(&mut state.archive).config = change.read()?;
        Ok(())
    },
    may_differ: |one, other| {
        crosses(feature_level::ARCHIVE, one, other) || one.archive.config != other.archive.config
    },
};

pub(super) const CHANNELS: Store = Store {
    read: |state| {
        (state.feature_level >= NOTIFICATIONS).then(|| texts(&state.notification_channels))
    },
    write: |state, change| set(&mut state.notification_channels, change),
    may_differ: |one, other| {
        crosses(NOTIFICATIONS, one, other)
            || differing_keys(&one.notification_channels, &other.notification_channels)
                .next()
                .is_some()
    },
};

pub(super) const SETTINGS: Store = Store {
    read: |state| {
        Some(texts(
            state
                .persistent
                .iter()
                .filter(|(key, _)| is_carried_setting(key)),
        ))
    },
    write: |state, change| {
        match change.read()? {
            Some(value) => state.persistent.insert(&change.name, value),
            None => {
                state.persistent.remove(&change.name);
            }
        }
        Ok(())
    },
    may_differ: |one, other| one.persistent != other.persistent,
};

pub(super) const ANALYSIS_FILES: Store = Store {
    read: |state| Some(state.analysis_files.copies.clone()),
    write: |state, change| {
        if let Some(text) = &change.text {
            Arc::make_mut(&mut state.analysis_files)
                .copies
                .insert(change.name.clone(), Arc::clone(text));
        } else if !state.names_analysis_file(&change.name) {
            Arc::make_mut(&mut state.analysis_files)
                .copies
                .remove(&change.name);
        }
        Ok(())
    },
    may_differ: |one, other| !Arc::ptr_eq(&one.analysis_files, &other.analysis_files),
};

/// Whether only one of two states has a feature level.
fn crosses(level: u32, one: &ClusterState, other: &ClusterState) -> bool {
    (one.feature_level >= level) != (other.feature_level >= level)
}

pub(super) fn text(entry: &impl Serialize) -> Arc<str> {
    serde_json::to_string(entry)
        .expect("the cluster state is stored as JSON")
        .into()
}

pub(super) fn texts(
    entries: impl IntoIterator<Item = (impl Into<String>, impl Serialize)>,
) -> Texts {
    entries
        .into_iter()
        .map(|(name, entry)| (name.into(), text(&entry)))
        .collect()
}

pub(super) fn set<T: DeserializeOwned>(
    entries: &mut BTreeMap<String, T>,
    change: &Change,
) -> Result<()> {
    match change.read()? {
        Some(entry) => entries.insert(change.name.clone(), entry),
        None => entries.remove(&change.name),
    };
    Ok(())
}

/// Returns the security document for a change.
pub(super) fn security(state: &mut ClusterState) -> Result<&mut SecurityDocument> {
    let open = || {
        Error::illegal_argument("a cluster without security cannot take the users of its leader")
    };
    let document = Arc::make_mut(state.security.as_mut().ok_or_else(open)?);
    document.version += 1;
    Ok(document)
}
