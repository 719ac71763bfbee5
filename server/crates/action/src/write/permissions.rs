//! Checks the permissions for the items of a write request. Each distinct check runs once per
//! request.

use super::DocumentAction;
use super::bulk::Batch;
use crate::Services;
use std::collections::BTreeMap;
use tandem_common::{Context, Error, Result, Subject};
use tandem_security::{access, audit};
use tandem_state::IndexMetadata;

const PUT_MAPPING: &str = "indices:admin/mapping/put";

/// Checks items, and caches the results.
pub(super) struct Permissions<'a> {
    services: &'a Services,
    context: &'a Context,
    /// By action, then by name.
    required: BTreeMap<&'static str, BTreeMap<String, Result<()>>>,
    may_add_fields: BTreeMap<String, bool>,
    may_update: BTreeMap<String, Result<()>>,
}

impl<'a> Permissions<'a> {
    pub(super) fn new(services: &'a Services, context: &'a Context) -> Self {
        Self {
            services,
            context,
            required: BTreeMap::new(),
            may_add_fields: BTreeMap::new(),
            may_update: BTreeMap::new(),
        }
    }

    /// Fails the items that the client may not write. The error replaces any other outcome, which
    /// could leak information about the index.
    pub(super) fn check(&mut self, batch: &mut Batch) {
        if self.is_unchecked() {
            return;
        }
        for (position, write) in batch.writes.iter().enumerate() {
            if let Err(error) = self.require_write(&write.action, &write.index) {
                batch.settled.insert(position, Err(error));
            }
        }
    }

    /// Requires the permission for one write to `name`.
    pub(super) fn require_write(&mut self, action: &DocumentAction, name: &str) -> Result<()> {
        let action = match action {
            DocumentAction::Index { .. } | DocumentAction::Create { .. } => {
                "indices:data/write/index"
            }
            DocumentAction::Update(_) => "indices:data/write/update",
            DocumentAction::Delete => "indices:data/write/delete",
        };
        self.require(action, name)
    }

    /// Rejects an update by a user under document-level or field-level security, because its
    /// outcome would reveal hidden data.
    pub(super) fn check_restrictions(
        &mut self,
        index: &IndexMetadata,
        action: &DocumentAction,
    ) -> Result<()> {
        if self.is_unchecked() || !matches!(action, DocumentAction::Update(_)) {
            return Ok(());
        }

        let services = self.services;
        let context = self.context;
        remembered(
            &mut self.may_update,
            &index.name,
            || match access::restrictions(&services.access, context, index)? {
                Some(_) => Err(Error::named(
                    "security_exception",
                    500,
                    "Update is not supported when FLS or DLS or Fieldmasking is activated",
                )),
                None => {
                    // An update can return the document.
                    audit::index_read(
                        &services.cluster.state(),
                        context,
                        "indices:data/write/update",
                        &index.name,
                    );
                    Ok(())
                }
            },
        )
    }

    /// Whether the documents that are written to `name` may add fields to its mapping.
    pub(super) fn may_add_fields(&mut self, name: &str) -> bool {
        let services = self.services;
        let context = self.context;
        self.is_unchecked()
            || remembered(&mut self.may_add_fields, name, || {
                access::allows_index(&services.access, context, &[PUT_MAPPING], name)
            })
    }

    /// Replaces a primary's [`mapping_refusal`] with an error that names the user and is audited.
    pub(super) fn explain(&mut self, index: &str, error: Error) -> Error {
        if error.status() == 403 && error == mapping_refusal() {
            self.require(PUT_MAPPING, index).err().unwrap_or(error)
        } else {
            error
        }
    }

    fn require(&mut self, action: &'static str, name: &str) -> Result<()> {
        let services = self.services;
        let context = self.context;
        remembered(self.required.entry(action).or_default(), name, || {
            access::require_index(&services.access, context, &[action], name)
        })
    }

    fn is_unchecked(&self) -> bool {
        matches!(self.context.subject, Subject::Everyone | Subject::Node)
    }
}

/// The error that a primary returns for a document with new fields that the user may not add. The
/// primary does not know the user's name.
pub(super) fn mapping_refusal() -> Error {
    Error::named(
        "security_exception",
        403,
        format!("no permissions for [{PUT_MAPPING}]"),
    )
}

fn remembered<T: Clone>(
    answers: &mut BTreeMap<String, T>,
    name: &str,
    ask: impl FnOnce() -> T,
) -> T {
    if let Some(known) = answers.get(name) {
        return known.clone();
    }
    answers.entry(name.to_owned()).or_insert_with(ask).clone()
}
