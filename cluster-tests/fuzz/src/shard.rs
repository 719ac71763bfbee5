//! The target for translog records. It decodes payloads, since no mutation of a frame would pass
//! its checksum.

#[path = "../../../server/crates/shard/src/translog/record.rs"]
#[allow(dead_code, reason = "no file is read")]
mod record;

use bytes::Bytes;
use record::{Entry, FRAME_HEADER, FileHeader, SyncMark};
use tandem_common::{PrimaryTerm, SeqNo};
use tandem_shard::{LoggedKind, LoggedOperation};

const GENERATION: u64 = 1;

fn payload(entry: &Entry) -> Vec<u8> {
    let mut frame = Vec::new();
    match entry {
        Entry::Operation(operation) => record::encode_operation(&mut frame, 0, operation),
        Entry::Mark(mark) => record::encode_mark(&mut frame, 0, GENERATION, *mark),
    };
    frame.split_off(FRAME_HEADER)
}

pub(crate) fn parse(input: &[u8]) {
    if let Some(entry) = record::decode(GENERATION, Bytes::copy_from_slice(input)) {
        assert!(
            input.starts_with(&payload(&entry)),
            "a record has one encoding"
        );
    }
    if let Some((header, chain)) = FileHeader::decode(input) {
        assert_eq!((header.encode().as_slice(), header.chain()), (input, chain));
    }
    record::find_marks(GENERATION, input).for_each(drop);
}

pub(crate) fn seeds() -> Vec<Vec<u8>> {
    let operation = |kind, routing| {
        let seq_no = SeqNo(7);
        let op_term = PrimaryTerm(2);
        let id = "é1".to_owned();
        Entry::Operation(LoggedOperation {
            seq_no,
            op_term,
            mapping_version: 3,
            operation_id: 4,
            version: 5,
            id,
            routing,
            fresh: true,
            kind,
        })
    };
    vec![
        payload(&operation(
            LoggedKind::Index {
                source: "{}".into(),
            },
            Some("r".to_owned()),
        )),
        payload(&operation(LoggedKind::Delete, None)),
        payload(&Entry::Mark(SyncMark {
            synced_length: 77,
            global_checkpoint: SeqNo(5),
        })),
        FileHeader {
            generation: GENERATION,
            first_seq_no: SeqNo(0),
            previous_chain: 9,
        }
        .encode(),
    ]
}
