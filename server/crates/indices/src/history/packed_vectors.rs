//! Sends the vectors of documents as floats, to a caller that accepts that.
//!
//! Sources are packed last and unpacked first, so flow control, statistics and checksums all count
//! the documents as they were written.

use bytes::Bytes;
use std::sync::Arc;
use tandem_common::{Result, blocking};
use tandem_index::derived_source::{is_packed, pack_inline, unpack_inline};
use tandem_proto::history as wire;
use tandem_state::ClusterState;

/// Up to this size, the work costs less than handing it to the blocking pool.
const INLINE_BYTES_MAX: usize = 32 << 10;

/// Returns the sources of a response.
pub fn operation_sources(response: &mut wire::ReadOperationsResponse) -> Vec<&mut Bytes> {
    response
        .operations
        .iter_mut()
        .filter_map(|operation| operation.source.as_mut())
        .collect()
}

pub(super) fn document_sources(part: &mut wire::DeltaPart) -> Vec<&mut Bytes> {
    part.documents
        .iter_mut()
        .map(|document| &mut document.source)
        .collect()
}

/// Packs the sources of documents of `shard`.
pub(super) async fn pack(
    state: &ClusterState,
    shard: Option<&wire::ShardRef>,
    sources: Vec<&mut Bytes>,
) -> Result<()> {
    let Some(index) = state.index_by_uuid(&super::shard_key(shard).0) else {
        return Ok(());
    };
    if !index.mapping.has_vectors() && !sources.iter().any(|source| is_packed(source)) {
        return Ok(());
    }
    let mapping = Arc::clone(&index.mapping);
    replace(
        sources,
        Box::new(move |source| Ok(pack_inline(&mapping, &source).unwrap_or(source))),
    )
    .await
}

/// Restores the sources that are packed.
///
/// # Errors
/// One of them is damaged.
pub async fn unpack(mut sources: Vec<&mut Bytes>) -> Result<()> {
    sources.retain(|source| is_packed(source));
    replace(sources, Box::new(|source| unpack_inline(&source))).await
}

type Conversion = Box<dyn Fn(Bytes) -> Result<Bytes> + Send>;

async fn replace(sources: Vec<&mut Bytes>, convert: Conversion) -> Result<()> {
    let inputs: Vec<Bytes> = sources.iter().map(|source| Bytes::clone(source)).collect();
    let is_small = inputs.iter().map(Bytes::len).sum::<usize>() <= INLINE_BYTES_MAX;
    let convert_all = move || {
        inputs
            .into_iter()
            .map(convert)
            .collect::<Result<Vec<Bytes>>>()
    };
    let outputs = if is_small {
        convert_all()?
    } else {
        blocking::run(convert_all).await?
    };
    for (source, output) in sources.into_iter().zip(outputs) {
        *source = output;
    }
    Ok(())
}
