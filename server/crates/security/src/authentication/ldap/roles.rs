//! LDAP as a source of backend roles: the groups of a user, and the groups of those groups.

use super::session::{FOUND_MAX, Session};
use super::{DN_ATTRIBUTE, Directory, Query, TYPED_NAME_ATTRIBUTE, values};
use crate::authentication::config::Section;
use crate::authentication::{ENTRIES_MAX, dn};
use crate::authorization::pattern::Patterns;
use futures::future::try_join_all;
use ldap3::SearchEntry;
use lru::LruCache;
use parking_lot::Mutex;
use std::collections::{BTreeSet, HashMap};
use std::path::Path;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::security::User;
use tandem_common::{Error, Result, log};

/// After a failure, the directory is not asked about the same user for this long.
const RETRY_PAUSE: Duration = Duration::from_secs(10);

/// A user's name and, if the user is from LDAP, the name of its entry.
type Key = (String, Option<String>);

/// One `authz` domain.
pub(in crate::authentication) struct RoleSource {
    directory: Directory,
    groups: Vec<Query>,
    /// The attribute of a group that holds the name of the role, or `dn`.
    name_attribute: String,
    /// The attributes of an entry that list its groups.
    member_of: Vec<String>,
    /// The attribute of a user that stands for `{2}` in a search for groups.
    search_attribute: Option<String>,
    /// How many levels of groups are followed beyond the first.
    depth: u64,
    skipped_users: Patterns,
    not_nested: Patterns,
    excluded_roles: Patterns,
    /// The last answer about each user, and its expiry time.
    cache: Mutex<LruCache<Key, (DirectoryRoles, Instant)>>,
}

/// What a directory says of a user's backend roles.
#[derive(Clone)]
pub(in crate::authentication) enum DirectoryRoles {
    Known(BTreeSet<String>),
    /// The directory is down. These are the roles that it has named last, if it has.
    Unknown(Option<BTreeSet<String>>),
}

impl RoleSource {
    pub(in crate::authentication) fn parse(
        config: Section<'_>,
        folder: &Path,
    ) -> Result<Self, String> {
        let searches = config.flag("rolesearch_enabled", true);
        let member_of = if config.text("userrolename").is_some() {
            config.split_list("userrolename")
        } else {
            vec!["memberOf".into()]
        };
        Ok(Self {
            directory: Directory::parse(config, folder)?,
            groups: if searches {
                Query::parse_all(config, "role", "(member={0})")?
            } else {
                Vec::new()
            },
            name_attribute: config.text("rolename").unwrap_or("name").to_owned(),
            member_of: member_of
                .into_iter()
                .filter(|attribute| attribute != "disabled")
                .collect(),
            search_attribute: config.text("userroleattribute").map(str::to_owned),
            depth: if config.flag("resolve_nested_roles", false) {
                config.count("max_nested_depth", 30)
            } else {
                0
            },
            skipped_users: config.patterns("skip_users")?,
            not_nested: config.patterns("nested_role_filter")?,
            excluded_roles: config.patterns("exclude_roles")?,
            cache: Mutex::new(LruCache::sparse(ENTRIES_MAX)),
        })
    }

    /// Returns the user's backend roles.
    pub(in crate::authentication) async fn roles(
        &self,
        user: &User,
        cache_time: Duration,
    ) -> DirectoryRoles {
        let key = (
            user.name.clone(),
            user.attributes.get(DN_ATTRIBUTE).cloned(),
        );
        if self.skipped_users.matches(&key.0)
            || key
                .1
                .as_ref()
                .is_some_and(|dn| self.skipped_users.matches(dn))
        {
            return DirectoryRoles::Known(BTreeSet::new());
        }
        let cached = self.cache.lock().get(&key).cloned();
        let last = match cached {
            Some((roles, until)) if clock::now() < until => return roles,
            Some((DirectoryRoles::Known(roles), _)) => Some(roles),
            Some((DirectoryRoles::Unknown(last), _)) => last,
            None => None,
        };

        let (roles, time) = match self
            .directory
            .server
            .session(|session| Box::pin(self.look_up(session, user)))
            .await
        {
            Ok(roles) => (DirectoryRoles::Known(roles), cache_time),
            Err(error) => {
                log::warn!(%error, user = %user.name, "roles could not be read from LDAP");
                (DirectoryRoles::Unknown(last), RETRY_PAUSE)
            }
        };
        self.cache
            .lock()
            .put(key, (roles.clone(), clock::now() + time));
        roles
    }

    pub(in crate::authentication) fn flush(&self, name: Option<&str>) {
        let mut cache = self.cache.lock();
        let keys: Vec<Key> = cache
            .iter()
            .map(|(key, _)| key)
            .filter(|key| name.is_none_or(|name| key.0 == name))
            .cloned()
            .collect();
        for key in keys {
            cache.pop(&key);
        }
    }

    async fn look_up(&self, session: Session, user: &User) -> Result<BTreeSet<String>> {
        let entry = match user.attributes.get(DN_ATTRIBUTE) {
            Some(dn) => session.read(dn, &self.attributes("*")).await?,
            None => {
                self.directory
                    .find(&session, &user.name, &self.member_of)
                    .await?
            }
        };
        let Some(entry) = entry else {
            return Ok(BTreeSet::new());
        };
        let name = user
            .attributes
            .get(TYPED_NAME_ATTRIBUTE)
            .unwrap_or(&user.name);
        // A value that is not a distinguished name is used directly as a role.
        let mut roles: BTreeSet<String> = self
            .listed_groups(&entry)
            .into_iter()
            .filter(|value| !value.contains('='))
            .collect();
        let mut seen = BTreeSet::new();
        let mut level = self.groups_of(&session, &entry, name).await?;
        for depth in 0..=self.depth {
            level.retain(|group| seen.insert(group.dn.to_lowercase()));
            if level.is_empty() {
                break;
            }
            if seen.len() > FOUND_MAX {
                return Err(Error::illegal_argument(format!(
                    "the user is in more than {FOUND_MAX} groups"
                )));
            }
            roles.extend(level.iter().filter_map(|group| self.role_name(group)));
            level.retain(|group| depth < self.depth && !self.not_nested.matches(&group.dn));
            let lookups: Vec<_> = level
                .iter()
                .map(|group| self.groups_of(&session, group, &group.dn))
                .collect();
            let above = try_join_all(lookups).await?;
            level = above.into_iter().flatten().collect();
        }
        roles.retain(|role| !self.excluded_roles.matches(role));
        Ok(roles)
    }

    /// Returns the groups that a user or a group is a direct member of.
    async fn groups_of(
        &self,
        session: &Session,
        member: &SearchEntry,
        name: &str,
    ) -> Result<Vec<SearchEntry>> {
        let attributes = self.attributes(&self.name_attribute);
        let listed: Vec<String> = self
            .listed_groups(member)
            .into_iter()
            .filter(|value| value.contains('='))
            .collect();
        let reads: Vec<_> = listed
            .iter()
            .map(|dn| session.read(dn, &attributes))
            .collect();
        let read = try_join_all(reads).await?;
        let mut groups = Vec::new();
        for (dn, entry) in listed.into_iter().zip(read) {
            // A group of another domain cannot be read here. It counts only by its whole name: its
            // `cn` could be that of one of ours.
            let foreign = || {
                self.names_by_dn().then(|| SearchEntry {
                    dn,
                    attrs: HashMap::new(),
                    bin_attrs: HashMap::new(),
                })
            };
            groups.extend(entry.or_else(foreign));
        }
        let third = self
            .search_attribute
            .as_ref()
            .and_then(|attribute| values(member, attribute).first())
            .cloned()
            .unwrap_or_default();
        for query in &self.groups {
            let filter = query.filter(&[member.dn.as_str(), name, third.as_str()]);
            groups.extend(session.search(&query.base, &filter, &attributes).await?);
        }
        Ok(groups)
    }

    fn names_by_dn(&self) -> bool {
        self.name_attribute.eq_ignore_ascii_case("dn")
    }

    fn attributes(&self, first: &str) -> Vec<String> {
        [first.to_owned()]
            .into_iter()
            .chain(self.member_of.iter().cloned())
            .collect()
    }

    fn listed_groups(&self, entry: &SearchEntry) -> Vec<String> {
        self.member_of
            .iter()
            .flat_map(|attribute| values(entry, attribute))
            .cloned()
            .collect()
    }

    fn role_name(&self, group: &SearchEntry) -> Option<String> {
        if self.names_by_dn() {
            return Some(group.dn.clone());
        }
        values(group, &self.name_attribute)
            .first()
            .cloned()
            .or_else(|| {
                dn::values(&group.dn, &self.name_attribute)
                    .into_iter()
                    .next()
            })
    }
}
