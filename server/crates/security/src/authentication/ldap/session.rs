//! The requests on one connection to an LDAP server. Clones share the connection, and their
//! requests are in flight together.

use ldap3::adapters::PagedResults;
use ldap3::{
    Ldap, LdapError, LdapResult, ResultEntry, Scope, SearchEntry, SearchResult, ldap_escape,
};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result};
use tokio::sync::{Mutex, Semaphore};

/// The most entries that a search may find, and the most groups of a user.
pub(super) const FOUND_MAX: usize = 2_000;
/// The most requests in flight. OpenLDAP closes an anonymous connection at 100.
const REQUESTS_MAX: usize = 32;
const PAGE_ENTRIES: i32 = 500;

/// Result codes of RFC 4511.
const SIZE_LIMIT_EXCEEDED: u32 = 4;
const NO_SUCH_OBJECT: u32 = 32;
const BUSY: u32 = 51;
const UNAVAILABLE: u32 = 52;

#[derive(Clone)]
pub(super) struct Session {
    ldap: Ldap,
    /// The limit of each request.
    timeout: Duration,
    requests: Arc<Semaphore>,
    /// OpenLDAP keeps the state of one paged search per connection.
    paging: Arc<Mutex<()>>,
}

impl Session {
    pub(super) fn new(ldap: Ldap, timeout: Duration) -> Self {
        Self {
            ldap,
            timeout,
            requests: Arc::new(Semaphore::new(REQUESTS_MAX)),
            paging: Arc::default(),
        }
    }

    /// Returns the server's verdict on a password. It is an error if the server cannot give one.
    pub(super) async fn bind(&self, dn: &str, password: &str) -> Result<LdapResult> {
        let mut ldap = self.ldap.clone();
        let result = self
            .request(Box::pin(ldap.simple_bind(dn, password)))
            .await?;
        if [BUSY, UNAVAILABLE].contains(&result.rc) {
            Err(Error::unreachable(result.to_string()))
        } else {
            Ok(result)
        }
    }

    /// Reads one entry with these attributes. `None` if there is none, or if it is on another
    /// server.
    pub(super) async fn read(
        &self,
        dn: &str,
        attributes: &[String],
    ) -> Result<Option<SearchEntry>> {
        Ok(self
            .at_once(dn, Scope::Base, "(objectClass=*)", attributes)
            .await?
            .entries
            .pop())
    }

    /// Returns all entries below `base` that match, with these attributes. Referrals are not
    /// followed.
    pub(super) async fn search(
        &self,
        base: &str,
        filter: &str,
        attributes: &[String],
    ) -> Result<Vec<SearchEntry>> {
        let mut found = self
            .at_once(base, Scope::Subtree, filter, attributes)
            .await?;
        // Active Directory limits only the size of a page.
        if found.is_cut {
            let _paging = self.paging.lock().await;
            let paged = Found::of(
                self.request(Box::pin(self.in_pages(base, filter, attributes)))
                    .await?,
            );
            // A server may forbid paging.
            found = paged
                .ok()
                .filter(|paged| paged.entries.len() >= found.entries.len())
                .unwrap_or(found);
        }
        // OpenLDAP limits the sum of all pages, so ask for what has not been seen yet.
        while found.is_cut && found.entries.len() <= FOUND_MAX {
            let seen: String = found
                .entries
                .iter()
                .map(|entry| format!("(entryDN={})", ldap_escape(&entry.dn)))
                .collect();
            let whole = if filter.starts_with('(') {
                filter.to_owned()
            } else {
                format!("({filter})")
            };
            let more = self
                .at_once(
                    base,
                    Scope::Subtree,
                    &format!("(&{whole}(!(|{seen})))"),
                    attributes,
                )
                .await?;
            if more.entries.is_empty() {
                return Err(Error::illegal_argument(format!(
                    "the LDAP server ends a search after {} entries",
                    found.entries.len()
                )));
            }
            found.entries.extend(more.entries);
            found.is_cut = more.is_cut;
        }
        if found.entries.len() > FOUND_MAX {
            return Err(Error::illegal_argument(format!(
                "a search finds more than {FOUND_MAX} entries"
            )));
        }
        Ok(found.entries)
    }

    async fn at_once(
        &self,
        base: &str,
        scope: Scope,
        filter: &str,
        attributes: &[String],
    ) -> Result<Found> {
        let mut ldap = self.ldap.clone();
        Found::of(
            self.request(Box::pin(ldap.search(
                base,
                scope,
                filter,
                attributes.to_vec(),
            )))
            .await?,
        )
    }

    async fn in_pages(
        &self,
        base: &str,
        filter: &str,
        attributes: &[String],
    ) -> Result<SearchResult, LdapError> {
        let mut ldap = self.ldap.clone();
        let pages = PagedResults::<String, Vec<String>>::new(PAGE_ENTRIES);
        let mut stream = ldap
            .streaming_search_with(pages, base, Scope::Subtree, filter, attributes.to_vec())
            .await?;
        let mut entries = Vec::new();
        while entries.len() <= 2 * FOUND_MAX {
            let Some(entry) = stream.next().await? else {
                break;
            };
            entries.push(entry);
        }
        Ok(SearchResult(entries, stream.finish().await))
    }

    async fn request<T>(&self, request: impl Future<Output = Result<T, LdapError>>) -> Result<T> {
        let _turn = self.requests.acquire().await;
        clock::timeout(self.timeout, request)
            .await
            .ok_or_else(late)?
            .map_err(|error| Error::unreachable(error.to_string()))
    }
}

struct Found {
    entries: Vec<SearchEntry>,
    /// Whether the server has more entries than its size limit lets it send.
    is_cut: bool,
}

impl Found {
    fn of(SearchResult(entries, result): SearchResult) -> Result<Self> {
        let is_cut = result.rc == SIZE_LIMIT_EXCEEDED;
        match result.rc {
            SIZE_LIMIT_EXCEEDED | NO_SUCH_OBJECT => {}
            BUSY | UNAVAILABLE => return Err(Error::unreachable(result.to_string())),
            _ => drop(
                result
                    .non_error()
                    .map_err(|error| Error::illegal_argument(error.to_string()))?,
            ),
        }
        let is_entry = |entry: &ResultEntry| !entry.is_ref() && !entry.is_intermediate();
        Ok(Self {
            entries: entries
                .into_iter()
                .filter(is_entry)
                .map(SearchEntry::construct)
                .collect(),
            is_cut,
        })
    }
}

pub(super) fn late() -> Error {
    Error::Timeout {
        reason: "the LDAP server did not answer in time".into(),
    }
}
