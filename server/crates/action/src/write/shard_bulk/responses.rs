//! Builds the responses to the items of a shard bulk.

use super::{ShardItem, Writer};
use crate::ShardsHeader;
use crate::read::get::{FoundDocument, GetResponse};
use crate::write::update::ShownSource;
use crate::write::{WriteResponse, WriteResult};
use tandem_common::Result;
use tandem_shard::WriteOutcome;

impl Writer<'_> {
    pub(super) fn response_of_write(
        &self,
        id: String,
        result: tandem_shard::WriteResult,
        shown: Option<ShownSource>,
    ) -> Result<WriteResponse> {
        let found = FoundDocument {
            version: result.version,
            seq_no: result.seq_no,
            primary_term: result.op_term,
            routing: None,
            source: None,
        };
        let get = match shown {
            Some(_) if result.outcome == WriteOutcome::Deleted => {
                Some(self.get_response(&id, &found, None))
            }
            Some(ShownSource { filter, source }) => {
                Some(self.get_response(&id, &found, Some(filter.apply(&source)?)))
            }
            None => None,
        };

        Ok(WriteResponse {
            index: self.index.name.clone(),
            id,
            version: result.version,
            result: match result.outcome {
                WriteOutcome::Created => WriteResult::Created,
                WriteOutcome::Updated => WriteResult::Updated,
                WriteOutcome::Deleted => WriteResult::Deleted,
                WriteOutcome::NotFound => WriteResult::NotFound,
            },
            forced_refresh: false,
            shards: self.shards_header(),
            seq_no: result.seq_no,
            primary_term: result.op_term,
            get,
            history: None,
        })
    }

    pub(super) fn response_of_noop(
        &self,
        item: &ShardItem,
        found: FoundDocument,
        shown: Option<bytes::Bytes>,
    ) -> WriteResponse {
        self.shard.count_noop_update();
        let get = shown.map(|source| self.get_response(&item.id, &found, Some(source)));

        WriteResponse {
            index: self.index.name.clone(),
            id: item.id.clone(),
            version: found.version,
            result: WriteResult::Noop,
            forced_refresh: false,
            shards: self.shards_header(),
            seq_no: found.seq_no,
            primary_term: found.primary_term,
            get,
            history: None,
        }
    }

    fn shards_header(&self) -> ShardsHeader {
        ShardsHeader {
            total: self.total_copies,
            successful: 1 + self.shard.copies_in_sync().len() as u32,
            ..ShardsHeader::default()
        }
    }

    fn get_response(
        &self,
        id: &str,
        found: &FoundDocument,
        source: Option<bytes::Bytes>,
    ) -> Box<GetResponse> {
        let found = FoundDocument {
            source,
            ..found.clone()
        };
        Box::new(GetResponse {
            index: self.index.name.clone(),
            id: id.to_owned(),
            found: Some(found),
            fields: serde_json::Map::new(),
            ignored: Vec::new(),
        })
    }
}
