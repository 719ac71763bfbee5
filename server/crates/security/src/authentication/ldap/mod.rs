//! LDAP as a backend for passwords: finds the user's entry, then binds as it.

mod connection;
mod roles;
mod session;

pub(super) use roles::{DirectoryRoles, RoleSource};

use super::config::Section;
use connection::Server;
use ldap3::{SearchEntry, ldap_escape};
use session::Session;
use std::collections::BTreeMap;
use std::path::Path;
use tandem_common::security::User;
use tandem_common::{Result, log, pattern};

/// The library parses a filter by recursion.
const FILTER_DEPTH_MAX: usize = 100;

/// The attribute of a user from LDAP that holds the name of its entry.
const DN_ATTRIBUTE: &str = "ldap.dn";
/// The attribute that holds the name that the user typed.
const TYPED_NAME_ATTRIBUTE: &str = "ldap.original.username";

/// A directory of users.
pub(super) struct Directory {
    server: Server,
    users: Vec<Query>,
    name_attribute: Option<String>,
    /// The attributes that become `attr.ldap.*`, and the maximum length of their values in
    /// characters.
    kept: (Vec<String>, u64),
}

/// What a directory says of a name and a password.
pub(super) enum Verdict {
    Accepted(User),
    WrongPassword,
    UnknownUser,
    /// No server could be asked.
    Unavailable,
}

/// A search base and a filter.
struct Query {
    base: String,
    filter: String,
}

impl Directory {
    pub(super) fn parse(config: Section<'_>, folder: &Path) -> Result<Self, String> {
        let allowed = [
            config.list("custom_attr_allowlist"),
            config.list("custom_attr_whitelist"),
        ]
        .concat();
        let users = Query::parse_all(config, "user", "(sAMAccountName={0})")?;
        if users.iter().any(|query| !query.filter.contains("{0}")) {
            return Err("the search for users must hold {0}".into());
        }
        Ok(Self {
            server: Server::parse(config, folder)?,
            users,
            name_attribute: config.text("username_attribute").map(str::to_owned),
            kept: (
                if allowed.is_empty() {
                    vec!["*".into()]
                } else {
                    allowed
                },
                config.count("custom_attr_maxval_len", 36),
            ),
        })
    }

    /// Checks a password.
    pub(super) async fn sign_in(&self, name: &str, password: &str) -> Verdict {
        // An empty password would make it an anonymous bind, which succeeds.
        if password.is_empty() {
            return Verdict::WrongPassword;
        }
        let outcome = self
            .server
            .session(|session| Box::pin(self.bind(session, name, password)))
            .await;
        outcome
            .inspect_err(|error| log::warn!(%error, "a password could not be checked with LDAP"))
            .unwrap_or(Verdict::Unavailable)
    }

    async fn bind(&self, session: Session, name: &str, password: &str) -> Result<Verdict> {
        let entry = self.find(&session, name, &[]).await?;
        // Bind for an unknown user too, so that the response time does not reveal whether the user
        // exists.
        let dn = entry
            .as_ref()
            .map_or("cn=no such user", |entry| entry.dn.as_str());
        let is_bound = session.bind(dn, password).await?.rc == 0;
        Ok(match entry {
            Some(entry) if is_bound => Verdict::Accepted(self.user(name, &entry)),
            Some(_) => Verdict::WrongPassword,
            None => Verdict::UnknownUser,
        })
    }

    /// Finds the entry of a user, with the default attributes and the given ones. Returns nothing
    /// if several entries match.
    async fn find(
        &self,
        session: &Session,
        name: &str,
        further: &[String],
    ) -> Result<Option<SearchEntry>> {
        let attributes: Vec<String> = ["*".to_owned()]
            .into_iter()
            .chain(further.iter().cloned())
            .collect();
        for query in &self.users {
            let mut entries = session
                .search(&query.base, &query.filter(&[name]), &attributes)
                .await?;
            if let Some(entry) = entries.pop() {
                return Ok((entries.is_empty() && !entry.dn.is_empty()).then_some(entry));
            }
        }
        Ok(None)
    }

    fn user(&self, typed: &str, entry: &SearchEntry) -> User {
        let name = self
            .name_attribute
            .as_ref()
            .and_then(|attribute| values(entry, attribute).first())
            .unwrap_or(&entry.dn);
        let (allowed, chars_max) = &self.kept;
        let mut attributes = BTreeMap::from([
            (DN_ATTRIBUTE.to_owned(), entry.dn.clone()),
            (TYPED_NAME_ATTRIBUTE.to_owned(), typed.to_owned()),
        ]);
        for (key, values) in &entry.attrs {
            let is_kept = !key.to_ascii_lowercase().contains("password")
                && allowed.iter().any(|allowed| pattern::matches(allowed, key));
            if let Some(value) = values
                .first()
                .filter(|value| is_kept && value.chars().count() as u64 <= *chars_max)
            {
                attributes.insert(format!("attr.ldap.{key}"), value.clone());
            }
        }
        User {
            name: name.clone(),
            attributes,
            ..User::default()
        }
    }
}

impl Query {
    /// Reads `<kind>base` and `<kind>search`, or the named pairs of `base` and `search` under
    /// `<kind>s`.
    fn parse_all(
        config: Section<'_>,
        kind: &str,
        default_filter: &str,
    ) -> Result<Vec<Self>, String> {
        let query = |base: Option<&str>, filter: Option<&str>| Self {
            base: base.unwrap_or_default().to_owned(),
            filter: filter.unwrap_or(default_filter).to_owned(),
        };
        let named = config.get(&format!("{kind}s")).entries();
        let mut queries: Vec<Self> = named
            .map(|(_, one)| query(one.text("base"), one.text("search")))
            .collect();
        if queries.is_empty() {
            queries.push(query(
                config.text(&format!("{kind}base")),
                config.text(&format!("{kind}search")),
            ));
        }
        if queries.iter().any(|query| query.depth() > FILTER_DEPTH_MAX) {
            return Err(format!(
                "an LDAP filter may be nested at most {FILTER_DEPTH_MAX} times"
            ));
        }
        match queries
            .iter()
            .find(|query| ldap3::parse_filter(query.filter(&["a", "b", "c"])).is_err())
        {
            Some(broken) => Err(format!("[{}] is not an LDAP filter", broken.filter)),
            None => Ok(queries),
        }
    }

    /// The nesting of the filter. Parentheses in its values are always escaped.
    fn depth(&self) -> usize {
        let mut open = 0_usize;
        let depths = self.filter.bytes().map(|byte| {
            open = (open + usize::from(byte == b'(')).saturating_sub(usize::from(byte == b')'));
            open
        });
        depths.max().unwrap_or(0)
    }

    /// Fills in `{0}`, `{1}` and so on, escaped and in one pass, so that no value is read as a
    /// filter or as a placeholder.
    fn filter(&self, values: &[&str]) -> String {
        let mut parts = self.filter.split('{');
        let mut filter = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            match part.split_once('}').and_then(|(number, rest)| {
                Some((*values.get(number.parse::<usize>().ok()?)?, rest))
            }) {
                Some((value, rest)) => filter.extend([&*ldap_escape(value), rest]),
                None => filter.extend(["{", part]),
            }
        }
        filter
    }
}

/// Returns the values of an attribute. Its name is case-insensitive.
fn values<'a>(entry: &'a SearchEntry, attribute: &str) -> &'a [String] {
    entry
        .attrs
        .iter()
        .find(|(name, _)| name.eq_ignore_ascii_case(attribute))
        .map(|(_, values)| values.as_slice())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_name_is_escaped_in_a_filter() {
        let query = Query {
            base: String::new(),
            filter: "(|(a={0})(b={1})(c={x}))".into(),
        };
        assert_eq!(
            query.filter(&["*)(uid={1}", "\\"]),
            r"(|(a=\2a\29\28uid={1})(b=\5c)(c={x}))"
        );
    }
}
