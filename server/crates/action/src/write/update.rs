//! `indices:data/write/update`: reads a document, changes it, and writes it back if it has not
//! changed since the read.

use super::partial_document::merge;
use super::shard_bulk::ShardItem;
use super::update_body::Update;
use super::update_script::{Decision, UpdateScripts};
use crate::read::get::FoundDocument;
use bytes::Bytes;
use tandem_common::json::{self, Fields, Node, NodeValue};
use tandem_common::{Error, PrimaryTerm, Result, SeqNo};
use tandem_index::stored_document::GetResult;
use tandem_query::SourceFilter;
use tandem_shard::{Condition, WriteKind};
use tandem_state::IndexMetadata;

/// What a noop reports if there is no document.
const ABSENT: FoundDocument = FoundDocument {
    version: -1,
    seq_no: SeqNo::UNASSIGNED,
    primary_term: PrimaryTerm(0),
    routing: None,
    source: None,
};

/// What the `get` section of the response to an update is made of.
pub(super) struct ShownSource {
    pub(super) filter: SourceFilter,
    /// The new source of the document, not yet filtered.
    pub(super) source: Bytes,
}

/// The plan for an update.
pub(super) enum Planned {
    /// The update changes nothing.
    Noop {
        /// The current document.
        found: FoundDocument,
        /// The filtered source for the response, if requested.
        shown: Option<Bytes>,
    },
    /// The update needs a write.
    Write {
        /// The index, create or delete operation.
        kind: WriteKind,
        /// The document must not have changed since it was read.
        condition: Condition,
        /// The routing value.
        routing: Option<String>,
        /// The filter and new source for the response, if requested.
        shown: Option<ShownSource>,
    },
}

/// Plans the update of one document.
pub(super) struct Planner<'a> {
    pub(super) index: &'a IndexMetadata,
    pub(super) shard: u32,
    pub(super) item: &'a ShardItem,
    pub(super) scripts: &'a UpdateScripts,
}

impl Planner<'_> {
    /// Plans the write, given the current document. Blocks if the update has a script.
    pub(super) fn plan(&self, update: Update<'_>, found: Option<GetResult>) -> Result<Planned> {
        match found {
            Some(found) => self.change(update, found),
            None => self.create(update),
        }
    }

    fn create(&self, update: Update<'_>) -> Result<Planned> {
        let Self {
            index,
            shard,
            item,
            scripts,
        } = *self;
        let document = if update.doc_as_upsert {
            Some(update.doc)
        } else {
            update.upsert
        };
        let missing = || Error::DocumentMissing {
            id: item.id.clone(),
            index: index.name.clone(),
            uuid: index.uuid.clone(),
            shard,
        };
        let mut source = source_of(document.ok_or_else(missing)?)?;

        if update.scripted_upsert
            && let Some(script) = update.script
        {
            source = match scripts.upsert(&script, &source)? {
                Decision::Write(source) => source,
                Decision::Delete | Decision::Noop => {
                    return Ok(Planned::Noop {
                        found: ABSENT,
                        shown: None,
                    });
                }
            };
        }

        let shown = update.source_filter.map(|filter| ShownSource {
            filter,
            source: source.clone(),
        });
        Ok(Planned::Write {
            kind: WriteKind::Create { source },
            condition: Condition::None,
            routing: item.routing.clone(),
            shown,
        })
    }

    fn change(&self, update: Update<'_>, found: GetResult) -> Result<Planned> {
        self.check(update.condition.unwrap_or(self.item.condition), &found)?;
        let decision = match update.script {
            Some(script) => {
                self.scripts
                    .update(&script, &self.index.name, &self.item.id, &found)?
            }
            None => merged(&found.source, update.doc, update.detect_noop)?,
        };

        let GetResult {
            version,
            seq_no,
            op_term: primary_term,
            routing,
            source,
            ..
        } = found;
        let (kind, source) = match decision {
            Decision::Write(source) => (
                WriteKind::Index {
                    source: source.clone(),
                },
                source,
            ),
            Decision::Delete => (WriteKind::Delete, source),
            Decision::Noop => {
                let shown = update
                    .source_filter
                    .map(|filter| filter.apply(&source))
                    .transpose()?;
                return Ok(Planned::Noop {
                    found: FoundDocument {
                        version,
                        seq_no,
                        primary_term,
                        routing,
                        source: None,
                    },
                    shown,
                });
            }
        };

        let shown = update
            .source_filter
            .map(|filter| ShownSource { filter, source });
        Ok(Planned::Write {
            kind,
            condition: Condition::IfSeqNo {
                seq_no,
                primary_term,
            },
            routing: self.item.routing.clone().or(routing),
            shown,
        })
    }

    /// Checks that the document meets the request's condition and has a source to change.
    fn check(&self, condition: Condition, found: &GetResult) -> Result<()> {
        let Self {
            index, shard, item, ..
        } = *self;
        if let Condition::IfSeqNo {
            seq_no,
            primary_term,
        } = condition
            && (seq_no, primary_term) != (found.seq_no, found.op_term)
        {
            let detail = format!(
                "required seqNo [{seq_no}], primary term [{primary_term}]. current document has seqNo [{}] and primary term [{}]",
                found.seq_no, found.op_term
            );
            return Err(Error::VersionConflict {
                id: item.id.clone(),
                detail,
                index: index.name.clone(),
                uuid: index.uuid.clone(),
                shard,
            });
        }

        if !index.mapping.source_enabled() {
            return Err(Error::DocumentSourceMissing {
                id: item.id.clone(),
                index: index.name.clone(),
                uuid: index.uuid.clone(),
                shard,
            });
        }
        Ok(())
    }
}

fn merged<'a>(source: &'a [u8], changes: Fields<'a>, detect_noop: bool) -> Result<Decision> {
    let NodeValue::Object(mut document) = json::parse_tree(source)?.value else {
        return Err(Error::internal("a stored document is no object"));
    };
    Ok(if merge(&mut document, changes) || !detect_noop {
        Decision::Write(source_of(document)?)
    } else {
        Decision::Noop
    })
}

fn source_of(document: Fields<'_>) -> Result<Bytes> {
    Node::from(NodeValue::Object(document)).to_bytes()
}
