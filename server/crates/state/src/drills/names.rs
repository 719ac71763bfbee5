//! The names of a branch. A prefix belongs to one drill, and no real index, alias or data stream
//! has a name under it.
//!
//! A prefix stays *reserved* while a report or a schedule has it. A test application may outlive
//! its branch, and its next write would otherwise create a real index, here or on the leader.

use super::{Drill, Ending, Phase};
use crate::groups::Group;
use crate::streams::{BACKING_PREFIX, backing_index_name, split_backing_name};
use crate::{ClusterState, Layers, index_names};
use std::sync::Arc;
use tandem_common::{Error, Result};

/// Whether a name, or a wildcard, begins with a prefix. A backing index counts by its data stream.
pub fn is_under(prefix: &str, name: &str) -> bool {
    name.strip_prefix(BACKING_PREFIX)
        .unwrap_or(name)
        .starts_with(prefix)
}

/// Returns the name that an index, an alias or a data stream has in a branch.
pub fn prefixed(prefix: &str, name: &str) -> String {
    match split_backing_name(name) {
        Some((stream, generation)) => backing_index_name(&format!("{prefix}{stream}"), generation),
        None => format!("{prefix}{name}"),
    }
}

/// The inverse of [`prefixed`]. A name without the prefix stays as it is.
pub fn unprefixed(prefix: &str, name: &str) -> String {
    match name
        .strip_prefix(BACKING_PREFIX)
        .and_then(|rest| rest.strip_prefix(prefix))
    {
        Some(rest) => format!("{BACKING_PREFIX}{rest}"),
        None => name.strip_prefix(prefix).unwrap_or(name).to_owned(),
    }
}

impl ClusterState {
    /// Returns the running drill whose prefix a name or a wildcard has.
    pub fn drill_over(&self, name: &str) -> Option<&Drill> {
        self.drills
            .running()
            .map(|one| &**one)
            .find(|one| is_under(&one.terms.prefix, name))
    }

    /// Whether a new index of this name would be a branch or be refused, so that no group or lead
    /// is concerned with it.
    pub fn is_drill_name(&self, name: &str) -> bool {
        self.drill_over(name).is_some() || self.reserved_prefix(name).is_some()
    }

    /// Returns a real index, alias or data stream under a prefix.
    pub fn real_name_under(&self, prefix: &str) -> Option<&String> {
        let real = self.indices.values().filter(|index| !index.is_branch());
        real.flat_map(|index| std::iter::once(&index.name).chain(index.aliases.keys()))
            .find(|name| is_under(prefix, name))
    }

    /// Once real names use a prefix, it reserves only the names that a branch would have.
    fn reserved_prefix(&self, name: &str) -> Option<&str> {
        let ended = self
            .drills
            .all
            .iter()
            .filter(|one| !one.is_running())
            .map(|one| &one.terms);
        let terms = ended.chain(
            self.drills
                .schedules
                .values()
                .map(|schedule| &schedule.terms),
        );
        let reserves = |prefix: &&str| {
            name.strip_prefix(*prefix).is_some_and(|real| {
                index_names::exists(self, real) || self.real_name_under(prefix).is_none()
            })
        };
        terms.map(|terms| terms.prefix.as_str()).find(reserves)
    }

    /// Returns the prefix that a name or a wildcard has, of any drill, report or schedule, here or
    /// in a leader. Nothing under it is forwarded to a leader.
    pub fn drilled_prefix(&self, name: &str) -> Option<&str> {
        self.drills
            .prefixes()
            .find(|prefix| is_under(prefix, name))
            .or_else(|| self.leaders_prefix(name))
    }

    /// Returns the prefix under which a leader that this cluster forwards to has a name in a
    /// branch, or reserves it. A name that exists here is real, since no branch is replicated.
    fn leaders_prefix(&self, name: &str) -> Option<&str> {
        let forwards = |group: &str| {
            self.groups
                .get(group)
                .is_some_and(|group| group.is_followed() && group.options.forward_writes)
        };
        let prefixes = self
            .drills
            .of_leaders
            .iter()
            .filter(|(group, _)| forwards(group))
            .flat_map(|(_, prefixes)| prefixes);
        prefixes.map(String::as_str).find(|prefix| {
            is_under(prefix, name)
                && !index_names::exists(self, name)
                && (index_names::exists(self, &unprefixed(prefix, name))
                    || self.real_name_under(prefix).is_none())
        })
    }

    /// Refuses a name that a test application may still use, although real names have come under
    /// the prefix of its branch: any name after a collision, and otherwise one that the branch
    /// would have. Nothing tells that application from the real one, so this holds on either side
    /// of a group, until a person deletes the report.
    ///
    /// # Errors
    /// `illegal_argument_exception`.
    pub fn refuse_contested(&self, name: &str) -> Result<()> {
        let contests = |one: &&Arc<Drill>| {
            let prefix = one.terms.prefix.as_str();
            is_under(prefix, name)
                && one.opened_millis.is_some()
                && self.drill_over(name).is_none()
                && (one.phase == Phase::Ended(Ending::Collision)
                    || index_names::exists(self, &unprefixed(prefix, name)))
                && self.real_name_under(prefix).is_some()
        };
        let Some(drill) = self.drills.all.iter().find(contests) else {
            return Ok(());
        };
        Err(Error::illegal_argument(format!(
            "[{name}] has the prefix [{}] of a drill, whose test application may still write to it. Stop that, and delete the \
             reports of that prefix, such as with DELETE /_plugins/_replication/_rehearsals/{}",
            drill.terms.prefix, drill.id
        )))
    }

    /// Refuses a write to a name under the prefix of a former branch, if it leads to a group that
    /// this cluster follows. The leader may have taken a name of the branch, and nothing tells its
    /// application from the test application. Also refuses a write to a branch of the leader, which
    /// no pipeline here could confine, and one to a [contested](Self::refuse_contested) name.
    ///
    /// # Errors
    /// `illegal_argument_exception`.
    pub fn refuse_former_branch(&self, name: &str) -> Result<()> {
        self.refuse_contested(name)?;
        if let Some(prefix) = self.leaders_prefix(name)
            && self.drill_over(name).is_none()
        {
            return Err(Error::illegal_argument(format!(
                "[{name}] has the prefix [{prefix}] of a drill in the cluster that leads, so a write to it is not forwarded. Send it \
                 there; GET /_plugins/_replication/_rehearsals there lists the drills"
            )));
        }
        let Some(prefix) = self.drilled_prefix(name) else {
            return Ok(());
        };
        if self.is_drill_name(name) && !index_names::exists(self, name) {
            return Ok(());
        }
        let forwards = |group: &Arc<Group>| group.is_followed() && group.options.forward_writes;
        let is_forwarded = if index_names::exists(self, name) {
            let mut indices = index_names::write_index(self, name)
                .into_iter()
                .chain(self.alias(name));
            indices.any(|index| self.group_of_follower(&index.name).is_some_and(forwards))
        } else {
            self.groups
                .values()
                .any(|group| forwards(group) && group.covers_name(name))
        };
        if !is_forwarded {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "[{name}] has the prefix [{prefix}] of a drill, so a write to it is not forwarded. Send it to the leader, or stop the \
             test application and delete the reports and the schedule of that prefix; GET /_plugins/_replication/_rehearsals lists them"
        )))
    }

    /// Refuses a new name under a reserved prefix, unless a drill runs there.
    ///
    /// # Errors
    /// `illegal_argument_exception`.
    pub fn refuse_reserved(&self, name: &str) -> Result<()> {
        match self.reserved_prefix(name) {
            None => Ok(()),
            Some(_) if self.drill_over(name).is_some() || index_names::exists(self, name) => Ok(()),
            Some(prefix) => Err(Error::illegal_argument(format!(
                "[{name}] has the prefix [{prefix}] of a drill that is not open. To use the prefix for real indices, delete its \
                 reports and its schedule; GET /_plugins/_replication/_rehearsals lists them"
            ))),
        }
    }

    /// Returns the name by which templates are chosen for a new index or data stream. In a branch,
    /// it is the name without the prefix.
    pub fn name_for_templates<'a>(&self, name: &'a str) -> &'a str {
        self.drill_over(name)
            .and_then(|drill| name.strip_prefix(drill.terms.prefix.as_str()))
            .unwrap_or(name)
    }

    /// Puts the aliases that templates give a new index of a branch under its prefix.
    pub fn confine_aliases(&self, index: &str, mut layers: Layers) -> Layers {
        if let Some(drill) = self.drill_over(index) {
            let prefix = &drill.terms.prefix;
            let real = self.name_for_templates(index);
            let aliases = std::mem::take(&mut layers.aliases).into_iter();
            layers.aliases = aliases
                .map(|(name, alias)| (prefixed(prefix, &name.replace("{index}", real)), alias))
                .collect();
        }
        layers
    }

    /// Returns where a write to `from` goes if a pipeline or a script sends it to `to`. A write to
    /// a branch stays in it.
    ///
    /// # Errors
    /// `illegal_argument_exception` if a real write would go to a branch and be lost with it, or if
    /// the branch of `from` is gone.
    pub fn confine_write(&self, from: &str, to: String) -> Result<String> {
        self.refuse_reserved(from)?;
        self.refuse_former_branch(from)?;
        match self.drill_over(from).map(|drill| &drill.terms.prefix) {
            Some(prefix) if is_under(prefix, &to) => Ok(to),
            Some(prefix) => Ok(prefixed(prefix, &to)),
            None if self.drill_over(&to).is_none() => Ok(to),
            None => Err(Error::illegal_argument(format!(
                "a write to [{from}] cannot go to [{to}], which is in the branch of a drill"
            ))),
        }
    }
}
