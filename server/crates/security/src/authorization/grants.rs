//! The effective permissions of one user.

use super::pattern::Patterns;
use super::tenants::Tenants;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::security::{DlsQuery, Restrictions};
use tandem_common::settings::catalogue::RULES_OF;
use tandem_common::{Error, Result, log, pattern};
use tandem_state::drills::{DEFAULT_PREFIX, is_under, unprefixed};
use tandem_state::index_names::write_index;
use tandem_state::security::{CopySource, IndexPermission};
use tandem_state::standby::SAVED_OBJECTS_INDEX;
use tandem_state::streams::split_backing_name;
use tandem_state::{ClusterState, IndexMetadata};

/// The index in which OpenSearch keeps its password hashes. It may have been copied to this
/// cluster, so no role grants access to it.
const SECURITY_INDEX: &str = ".opendistro_security";
/// The permission to access a system index. Wildcards do not grant it.
const SYSTEM_INDEX: &str = "system:admin/system_index";

/// The prefixes of the actions that read, write or copy documents.
const DOCUMENT_ACTIONS: [&str; 2] = ["indices:data/", "indices:admin/resize"];

/// A placeholder action for checks that any index permission satisfies. It is worded for use in
/// error messages.
pub const ANY_ACTION: &str = "any index permission";

/// The permissions of one user under one version of the security document.
pub struct Grants {
    /// The description of the user in error messages.
    pub(super) holder: String,
    pub(super) roles: BTreeSet<String>,
    pub(super) cluster: Vec<Arc<Patterns>>,
    pub(super) entries: Vec<Grant>,
    pub(super) tenants: Option<Tenants>,
    pub(super) options: Arc<Options>,
}

/// One entry of `index_permissions`, with the user's attributes filled in.
pub(super) struct Grant {
    pub(super) actions: Arc<Patterns>,
    pub(super) indices: Patterns,
    /// An attribute that an index pattern names and the user lacks.
    pub(super) lacking: Option<String>,
    /// The query of document-level security, or why it could not be made.
    pub(super) dls: Option<Result<Arc<DlsQuery>, String>>,
    pub(super) source: Arc<IndexPermission>,
}

/// The node settings that affect evaluation.
pub(super) struct Options {
    pub(super) system_indices: Patterns,
    pub(super) has_system_permission: bool,
    pub(super) empty_overrides_all: bool,
    pub(super) blocks_writes: bool,
    pub(super) mask_algorithm: String,
    pub(super) salt: String,
}

impl Grant {
    fn permits(&self, action: &str) -> bool {
        if action == ANY_ACTION {
            !self.actions.0.is_empty()
        } else {
            self.actions.matches(action)
        }
    }

    fn restricts(&self) -> bool {
        self.dls.is_some() || !self.source.fls.is_empty() || !self.source.masked_fields.is_empty()
    }

    /// Whether a pattern matches a name, or the data stream that an index of this name backs.
    fn names(&self, name: &str) -> bool {
        self.indices.matches(name)
            || split_backing_name(name).is_some_and(|(stream, _)| self.indices.matches(stream))
    }

    fn reaches(&self, index: &IndexMetadata) -> bool {
        self.names(&index.name)
            || index
                .aliases
                .keys()
                .any(|alias| self.indices.matches(alias))
    }

    /// Whether it reaches an index of a branch by a pattern that spells out the prefix, and so not
    /// by chance.
    fn means_branch(&self, prefix: &str, index: &IndexMetadata) -> bool {
        let stream = split_backing_name(&index.name).map(|(stream, _)| stream);
        let mut names = std::iter::once(&index.name)
            .chain(index.aliases.keys())
            .map(String::as_str)
            .chain(stream);
        names.any(|name| self.indices.matches_under(prefix, name))
    }

    /// Whether it reaches the index that an index of a branch is a copy of, which need not exist.
    fn reaches_source(&self, state: &ClusterState, prefix: &str, index: &IndexMetadata) -> bool {
        let source = unprefixed(prefix, &index.name);
        self.names(&source)
            || index
                .aliases
                .keys()
                .any(|alias| self.indices.matches(&unprefixed(prefix, alias)))
            || state
                .indices
                .get(&source)
                .is_some_and(|real| self.reaches(real))
    }

    /// Whether it reaches an index that another was restored or resized from.
    fn reaches_copied(&self, state: &ClusterState, source: &CopySource) -> bool {
        source.names(state).any(|name| self.indices.matches(name))
    }
}

impl Grants {
    /// The user's own roles and the mapped ones.
    pub fn roles(&self) -> &BTreeSet<String> {
        &self.roles
    }

    /// The user's tenants; `None` if tenants are off, or the user is Dashboards itself.
    pub fn tenants(&self) -> Option<&Tenants> {
        self.tenants.as_ref()
    }

    /// Returns the 403 for these missing actions.
    pub fn refusal(&self, actions: &[&str]) -> Error {
        Error::named(
            "security_exception",
            403,
            format!(
                "no permissions for [{}] and {}",
                actions.join(", "),
                self.holder
            ),
        )
    }

    /// Returns the 403 for a role of `use_roles` that the user does not have.
    pub fn unmapped(&self, role: &str) -> Error {
        Error::named(
            "security_exception",
            403,
            format!("No mapping for {} on roles [{role}]", self.holder),
        )
    }

    /// Whether the user has a cluster permission.
    pub fn allows_cluster(&self, action: &str) -> bool {
        self.cluster.iter().any(|actions| actions.matches(action))
    }

    /// Whether a role names this cluster permission without a wildcard.
    pub fn spells(&self, action: &str) -> bool {
        self.cluster.iter().any(|actions| actions.spells(action))
    }

    /// Whether the user may do everything with the cluster and with every document, as `all_access`
    /// may.
    pub fn is_unlimited(&self) -> bool {
        self.cluster.iter().any(|actions| actions.covers("*"))
            && self
                .entries
                .iter()
                .any(|entry| entry.actions.covers("*") && entry.indices.covers("*"))
            && !self.entries.iter().any(Grant::restricts)
    }

    /// Whether the user has an index permission on any pattern at all.
    pub fn allows_somewhere(&self, action: &str) -> bool {
        self.entries
            .iter()
            .any(|entry| !entry.indices.0.is_empty() && entry.permits(action))
    }

    /// Whether a single pattern with this permission matches every name that a wildcard could
    /// match. System indices are not considered.
    pub fn covers(&self, action: &str, wildcard: &str) -> bool {
        self.entries
            .iter()
            .any(|entry| entry.indices.covers(wildcard) && entry.permits(action))
    }

    /// Whether the user may give a token a permission on a wildcard. A token is under no document
    /// or field rule, and a wildcard under the prefix of a drill opens its branch to it. The
    /// default prefix always counts, since a standby takes its leader's tokens.
    pub fn may_pass_on(&self, state: &ClusterState, action: &str, wildcard: &str) -> bool {
        let has_branch = |prefix: &str| {
            let source = unprefixed(prefix, wildcard);
            let is_meant = self
                .entries
                .iter()
                .any(|entry| entry.permits(action) && entry.indices.covers_under(prefix, wildcard));
            (is_meant || self.covers(action, &source)) && !self.may_restrict(&source)
        };
        let prefixes = state.drills.prefixes().chain([DEFAULT_PREFIX]);
        let is_restricted_copy = |index: &Arc<IndexMetadata>| {
            let mut names = index
                .aliases
                .keys()
                .chain([&index.name])
                .map(String::as_str)
                .chain(index.backed_stream());
            index.settings.get(RULES_OF.key).is_some()
                && names.any(|name| pattern::matches(wildcard, name))
                && self.restricts(state, &index.name)
        };
        self.covers(action, wildcard)
            && !self.may_restrict(wildcard)
            && !state.indices.values().any(is_restricted_copy)
            && prefixes
                .filter(|prefix| is_under(prefix, wildcard))
                .all(has_branch)
    }

    /// Whether the user has a permission on an index, alias or data stream, which need not exist.
    pub fn allows(&self, state: &ClusterState, action: &str, name: &str) -> bool {
        let is_blocked = self.options.blocks_writes
            && action.starts_with("indices:data/write/")
            && self.restricts(
                state,
                write_index(state, name).map_or(name, |index| index.name.as_str()),
            );
        let is_granted = || {
            self.tenants
                .as_ref()
                .is_some_and(|tenants| tenants.grant(action, name))
                && self.is_own_tenant(state, name)
        };
        !is_blocked
            && !self.is_private(state, action, name)
            && (is_granted() || self.holds(state, name, &|entry| entry.permits(action)))
    }

    /// Whether a name of the selected tenant leads only to indices of that tenant, and to no system
    /// index.
    fn is_own_tenant(&self, state: &ClusterState, name: &str) -> bool {
        let is_own = |name: &str| {
            !self.is_closed(name)
                && self
                    .tenants
                    .as_ref()
                    .is_some_and(|tenants| tenants.is_selected(name))
        };
        is_own(name)
            && (state.indices.contains_key(name)
                || state.alias(name).iter().all(|index| is_own(&index.name)))
    }

    /// Whether an action on an index or alias would show or change the saved objects of others,
    /// which requires unlimited permissions. Other actions treat those indices as ordinary ones, so
    /// that a role that monitors or maintains `*` keeps working.
    pub fn is_private(&self, state: &ClusterState, action: &str, name: &str) -> bool {
        let is_alias = |index: &Arc<IndexMetadata>| {
            index.aliases.contains_key(name) && self.forbids(action, &index.name)
        };
        (self.forbids(action, name)
            || (!state.indices.contains_key(name) && self.with_saved_objects(state).any(is_alias)))
            && !self.is_unlimited()
    }

    /// Iterates over the indices of which [`Self::is_private`] holds.
    pub fn private_indices<'a>(
        &'a self,
        state: &'a ClusterState,
        action: &'a str,
    ) -> impl Iterator<Item = &'a Arc<IndexMetadata>> {
        self.with_saved_objects(state)
            .filter(move |index| self.forbids(action, &index.name) && !self.is_unlimited())
    }

    fn forbids(&self, action: &str, name: &str) -> bool {
        (name == SAVED_OBJECTS_INDEX
            && DOCUMENT_ACTIONS
                .iter()
                .any(|prefix| action.starts_with(prefix)))
            || self
                .tenants
                .as_ref()
                .is_some_and(|tenants| tenants.forbid(action, name))
    }

    /// Iterates over the index of the console and those that may belong to tenants.
    fn with_saved_objects<'a>(
        &'a self,
        state: &'a ClusterState,
    ) -> impl Iterator<Item = &'a Arc<IndexMetadata>> {
        let of_tenants = self
            .tenants
            .iter()
            .map(Tenants::index)
            .flat_map(move |prefix| {
                let from_prefix = state.indices.iter_from::<str>(prefix);
                from_prefix
                    .take_while(move |(name, _)| name.starts_with(prefix))
                    .map(|(_, index)| index)
            });
        state
            .indices
            .get(SAVED_OBJECTS_INDEX)
            .into_iter()
            .chain(of_tenants)
    }

    /// Whether the user has some permission on every index, and no rule hides documents or fields
    /// from it.
    pub fn sees_all(&self) -> bool {
        self.covers(ANY_ACTION, "*") && !self.entries.iter().any(Grant::restricts)
    }

    /// Whether an entry of the wanted kind applies to a name. An alias or data stream needs an
    /// entry for its own name, or for each of its indices. A pattern that matches a branch by
    /// chance, as `re*` does `rehearsal-`, counts only beside an entry for the source.
    fn holds(&self, state: &ClusterState, name: &str, wanted: &dyn Fn(&Grant) -> bool) -> bool {
        let is_closed = |index: &IndexMetadata| {
            self.is_closed(&index.name)
                || index
                    .branch_prefix()
                    .is_some_and(|prefix| self.is_closed(&unprefixed(prefix, &index.name)))
        };
        let is_meant = |index: &IndexMetadata| {
            index.branch_prefix().is_none_or(|prefix| {
                self.entries.iter().any(|entry| {
                    wanted(entry)
                        && (entry.means_branch(prefix, index)
                            || entry.reaches_source(state, prefix, index))
                })
            })
        };
        let is_held = |index: &IndexMetadata| {
            !is_closed(index)
                && is_meant(index)
                && self
                    .entries
                    .iter()
                    .any(|entry| entry.reaches(index) && wanted(entry))
        };
        if let Some(index) = state.indices.get(name) {
            return is_held(index);
        }
        if self.is_closed(name) {
            return false;
        }
        let is_named = self
            .entries
            .iter()
            .any(|entry| entry.names(name) && wanted(entry));
        if is_named && !self.has_closed_indices(state) && state.drill_over(name).is_none() {
            return true;
        }
        let members: Vec<&Arc<IndexMetadata>> = match state.data_streams.get(name) {
            Some(stream) => stream
                .indices
                .iter()
                .filter_map(|index| state.indices.get(index))
                .collect(),
            None => state.alias(name),
        };
        (is_named || !members.is_empty()) && members.into_iter().all(|index| is_held(index))
    }

    /// Whether a name is a system index that the user may not access.
    fn is_closed(&self, name: &str) -> bool {
        let opens =
            |entry: &Grant| entry.actions.spells(SYSTEM_INDEX) && entry.indices.matches(name);
        name == SECURITY_INDEX
            || (self.options.system_indices.matches(name)
                && !(self.options.has_system_permission && self.entries.iter().any(opens)))
    }

    /// Whether a system index exists that the user may not access, so that even the pattern `*`
    /// does not cover all indices.
    pub fn has_closed_indices(&self, state: &ClusterState) -> bool {
        state.indices.contains_key(SECURITY_INDEX)
            || (!self.options.system_indices.0.is_empty()
                && state.indices.keys().any(|name| self.is_closed(name)))
    }

    /// Whether a document or field rule may apply to a name or wildcard. For indices that do not
    /// exist yet, or are in another cluster.
    pub fn may_restrict(&self, wildcard: &str) -> bool {
        let applies = |entry: &Grant| {
            entry.lacking.is_some() || entry.indices.overlaps(wildcard) || entry.names(wildcard)
        };
        let lifts = |entry: &Grant| {
            self.options.empty_overrides_all && !entry.restricts() && entry.indices.covers(wildcard)
        };
        self.entries
            .iter()
            .any(|entry| entry.restricts() && applies(entry))
            && !self.entries.iter().any(lifts)
    }

    /// Whether a document or field rule applies to an index, which need not exist.
    pub fn restricts(&self, state: &ClusterState, name: &str) -> bool {
        match state.indices.get(name) {
            Some(index) => !matches!(self.restrictions(state, index), Ok(None)),
            None => {
                self.may_restrict(name)
                    && !self
                        .tenants
                        .as_ref()
                        .is_some_and(|tenants| tenants.is_selected(name))
            }
        }
    }

    /// Merges the document and field rules of all roles that match an index, regardless of their
    /// actions. `None` if there are none.
    ///
    /// A branch or another copy is under the rules of its source, which no role on its own names
    /// widens or lifts.
    ///
    /// # Errors
    /// A rule names an attribute that the user lacks. A copy and its source have different rules,
    /// which cannot be intersected.
    pub fn restrictions(
        &self,
        state: &ClusterState,
        index: &IndexMetadata,
    ) -> Result<Option<Restrictions>> {
        if !self.entries.iter().any(Grant::restricts)
            || self
                .tenants
                .as_ref()
                .is_some_and(|tenants| tenants.is_selected(&index.name))
        {
            return Ok(None);
        }
        // If a rule's index pattern cannot be resolved, it is unknown which indices the rule
        // applies to.
        if let Some(name) = self
            .entries
            .iter()
            .filter(|entry| entry.restricts())
            .find_map(|entry| entry.lacking.as_ref())
        {
            return Err(self.unevaluated(&format!("unknown attribute [{name}]")));
        }
        let reaches_index = |entry: &Grant| entry.reaches(index);
        let mut rules = self.merge(&reaches_index)?;
        let mut applied: Vec<&Grant> = self
            .entries
            .iter()
            .filter(|entry| entry.restricts() && reaches_index(entry))
            .collect();

        // Returns false if the rules of a source contradict those that were found so far.
        let mut inherit = |reaches_source: &dyn Fn(&Grant) -> bool| -> Result<bool> {
            let Some(inherited) = self.merge(reaches_source)? else {
                return Ok(true);
            };
            let has_other_rule = applied.iter().any(|entry| !reaches_source(entry));
            if has_other_rule && rules.as_ref().is_some_and(|rules| *rules != inherited) {
                return Ok(false);
            }
            applied.extend(
                self.entries
                    .iter()
                    .filter(|entry| entry.restricts() && reaches_source(entry)),
            );
            rules = Some(inherited);
            Ok(true)
        };
        let conflict = |kind: &str, advice: &str| {
            let reason = format!(
                "the {kind} [{}] has other document or field rules than its source for {}{advice}",
                index.name, self.holder
            );
            Error::named("security_exception", 403, reason)
        };
        if let Some(prefix) = index.branch_prefix()
            && !inherit(&|entry| entry.reaches_source(state, prefix, index))?
        {
            return Err(conflict("branch", ""));
        }
        for source in index.copy_sources() {
            if !inherit(&|entry| entry.reaches_copied(state, &source))? {
                return Err(conflict(
                    "copy",
                    &format!(
                        "; an administrator lifts those of the source by resetting [{RULES_OF}]"
                    ),
                ));
            }
        }
        Ok(rules)
    }

    /// Merges the rules of the entries that apply.
    fn merge(&self, applies: &dyn Fn(&Grant) -> bool) -> Result<Option<Restrictions>> {
        let reaching: Vec<&Grant> = self.entries.iter().filter(|entry| applies(entry)).collect();
        let is_lifted = |lacks: &dyn Fn(&Grant) -> bool| {
            self.options.empty_overrides_all && reaching.iter().any(|entry| lacks(entry))
        };
        let merged = |list: fn(&IndexPermission) -> &Vec<String>| -> Vec<String> {
            if is_lifted(&|entry| list(&entry.source).is_empty()) {
                return Vec::new();
            }
            let mut seen = BTreeSet::new();
            reaching
                .iter()
                .flat_map(|entry| list(&entry.source))
                .filter(|rule| seen.insert(*rule))
                .cloned()
                .collect()
        };
        let mut dls = Vec::new();
        if !is_lifted(&|entry| entry.dls.is_none()) {
            for query in reaching.iter().filter_map(|entry| entry.dls.as_ref()) {
                dls.push(query.clone().map_err(|why| self.unevaluated(&why))?);
            }
        }
        let mut fls = merged(|source| &source.fls);
        let mut masked_fields = merged(|source| &source.masked_fields);
        let algorithm = &self.options.mask_algorithm;
        for mask in masked_fields
            .iter_mut()
            .filter(|mask| !algorithm.is_empty() && !mask.contains("::"))
        {
            *mask = format!("{mask}::{algorithm}");
        }
        let drops = |rule: &String| rule.starts_with(['~', '!']);
        if fls.iter().any(drops) {
            fls.retain(drops);
        }
        if dls.is_empty() && fls.is_empty() && masked_fields.is_empty() {
            return Ok(None);
        }
        Ok(Some(Restrictions {
            dls,
            fls,
            masked_fields,
            salt: self.options.salt.clone(),
        }))
    }

    /// The reason is only logged: it quotes the role, which the user may not read.
    fn unevaluated(&self, why: &str) -> Error {
        log::warn!(holder = %self.holder, why, "a document or field rule cannot be evaluated");
        Error::named(
            "security_exception",
            500,
            "Error while evaluating DLS/FLS privileges",
        )
    }
}
