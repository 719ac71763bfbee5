//! Parses and checks the document of a write, before any lock is taken.

use crate::IndexShard;
use crate::operation::{ParsedOperation, WriteKind, WriteOperation};
use crate::translog::RECORD_BYTES_MAX;
use std::sync::atomic::Ordering;
use tandem_common::{Error, Result};
use tandem_index::derived_source::round_vectors;
use tandem_mapping::{ParseMode, ParsedDocument};

impl IndexShard {
    /// Parses the document of a write with the current mapping. Does no I/O.
    ///
    /// # Errors
    /// The document does not fit the mapping, or is too large for the translog or for the budget of
    /// its request.
    pub fn parse(&self, mut operation: WriteOperation) -> Result<ParsedOperation> {
        let mapping = self.inner.mapping.load();
        let document = match &mut operation.kind {
            WriteKind::Index { source }
            | WriteKind::Create { source }
            | WriteKind::IndexNew { source } => {
                // Before the translog, so that every copy and the archive get the same bytes.
                if mapping.compact_vectors()
                    && self.inner.settings.load().rounds_vectors
                    && let Some(rounded) = round_vectors(&mapping, source)
                {
                    *source = rounded;
                }

                check_size(source.len() + operation.id.len() + 1024)?;
                let limits = self.inner.settings.load().document_limits;
                let parse_and_check = || -> Result<ParsedDocument> {
                    let parsed = mapping.parse_document_within(
                        &operation.id,
                        source,
                        ParseMode::Strict,
                        limits,
                    )?;
                    parsed.check_routing(operation.routing.as_deref())?;
                    self.inner.analysis.check_cost(&mapping, &parsed)?;
                    self.inner.analysis.check_frequencies(&mapping, &parsed)?;
                    Ok(parsed)
                };

                let parsed = parse_and_check();
                if parsed.is_err() {
                    self.inner
                        .counters
                        .rejected_documents
                        .fetch_add(1, Ordering::Relaxed);
                }
                Some(parsed?)
            }
            WriteKind::Delete => None,
        };
        Ok(ParsedOperation {
            operation,
            document,
            mapping_version: mapping.version,
            expected_version: None,
        })
    }
}

/// Refuses an operation that does not fit into a record of the translog.
pub(crate) fn check_size(bytes: usize) -> Result<()> {
    if bytes >= RECORD_BYTES_MAX {
        return Err(Error::illegal_argument(format!(
            "an operation of [{bytes}] bytes is larger than the log takes: [{RECORD_BYTES_MAX}]"
        )));
    }
    Ok(())
}
