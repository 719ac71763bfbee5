//! What the audit log will say about a request. The code that resolves its names adds to it,
//! wherever the request's context goes.

use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The details of one audited request, shared by the clones of its context. The default is that of
/// an unaudited one, and keeps nothing.
#[derive(Clone, Debug, Default)]
pub struct AuditTrail(Option<Arc<Mutex<AuditDetails>>>);

/// What is known about an audited request. It holds names, and never a value from a body.
#[derive(Clone, Debug, Default)]
pub struct AuditDetails {
    /// The same in all lines of the request on this node.
    pub request_id: u64,
    /// The method and the path, unless a policy acts.
    pub request_line: Option<(String, String)>,
    /// The index expression of the path.
    pub expression: Vec<String>,
    /// The indices and data streams that it changes.
    pub indices: BTreeSet<String>,
    /// What else it is about, each as `kind:name`.
    pub subjects: BTreeSet<String>,
    /// Whether it only says what it would do.
    pub is_dry_run: bool,
    /// Whether its work goes on after the response.
    pub is_background: bool,
    /// Whether a part of its work has failed, whatever the status of the response.
    pub has_failed: bool,
    /// Set if it has passed between the clusters of a pair.
    pub forwarding: Option<Forwarding>,
    /// The indices whose reading has been recorded.
    pub read_indices: BTreeSet<String>,
}

/// The side of a forwarded request that this cluster is on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Forwarding {
    /// The other cluster has run it.
    Sent,
    /// The other cluster has signed its user in.
    Received,
}

impl AuditTrail {
    /// Begins the trail of an audited request.
    pub fn new(details: AuditDetails) -> Self {
        Self(Some(Arc::new(Mutex::new(details))))
    }

    /// Reads or changes the details; `None` if the request is not audited.
    pub fn with<T>(&self, visit: impl FnOnce(&mut AuditDetails) -> T) -> Option<T> {
        self.0.as_ref().map(|details| visit(&mut details.lock()))
    }

    /// Adds indices that the request changes.
    pub fn add_indices(&self, names: impl IntoIterator<Item = impl Into<String>>) {
        self.with(|details| details.indices.extend(names.into_iter().map(Into::into)));
    }

    /// Adds something else that it is about, such as a snapshot.
    pub fn add_subject(&self, kind: &str, name: &str) {
        self.with(|details| details.subjects.insert(format!("{kind}:{name}")));
    }

    /// Says that it changes nothing.
    pub fn mark_dry_run(&self) {
        self.with(|details| details.is_dry_run = true);
    }

    /// Says that a part of its work has failed.
    pub fn mark_failed(&self) {
        self.with(|details| details.has_failed = true);
    }

    /// Says that its work goes on after the response.
    pub fn mark_background(&self) {
        self.with(|details| details.is_background = true);
    }
}
