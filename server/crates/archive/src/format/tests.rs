//! The format. The files in `sample` are of formats 1 and 2: every release must read them, so they
//! never change.

use super::pack::{PackWriter, read_span};
use super::{Catalogue, Key, Mark, MarkId, Pack, PackIndex, Secrets, Timeline, keys, record};
use bytes::Bytes;
use tandem_common::{IndexUuid, PrimaryTerm, Result, SeqNo};
use tandem_shard::{LoggedKind, LoggedOperation};
use tandem_state::archive::Succession;
use tandem_state::definitions::Kind;

const MARK: &[u8] = include_bytes!("sample/mark.bin");
const MARK_KEY: &str = "tandem/archive/t/marks/2026-12-30T18/000000000002-1798653601000-000000ab";
const KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

fn operations() -> Vec<LoggedOperation> {
    let written = LoggedOperation {
        seq_no: SeqNo(5),
        op_term: PrimaryTerm(1),
        mapping_version: 2,
        operation_id: 700,
        version: 1,
        id: "a".into(),
        routing: Some("r".into()),
        fresh: true,
        kind: LoggedKind::Index {
            source: Bytes::from_static(br#"{"n":1}"#),
        },
    };
    let seq_no = SeqNo(6);
    let op_term = PrimaryTerm(3);
    let kind = LoggedKind::Delete;
    let deleted = LoggedOperation {
        seq_no,
        op_term,
        operation_id: 701,
        version: 2,
        fresh: false,
        kind,
        ..written.clone()
    };
    vec![written, deleted]
}

/// Returns the operations of each span of a pack with one index.
fn decode(pack: &Pack, bytes: &[u8], key: Option<&Key>) -> Result<Vec<Vec<LoggedOperation>>> {
    let mut index = PackIndex::default();
    index.add(1, std::slice::from_ref(pack));
    let mut decoded = Vec::new();
    for span in index.spans.values().flatten() {
        let block = &index.blocks[span.block as usize];
        let contents = block.decode(
            &bytes[block.offset as usize..][..block.length as usize],
            key.map(Key::data_cipher).as_ref(),
        )?;
        decoded.push(read_span(&contents, span.skip, span.first, span.count).unwrap());
    }
    Ok(decoded)
}

#[test]
fn the_sample_of_format_1_is_read() {
    let key = Key::parse(KEY).unwrap();
    let uuid = IndexUuid("u".into());
    let timeline: Timeline =
        record::decode(&keys::timeline("t"), include_bytes!("sample/timeline.bin")).unwrap();
    assert_eq!(
        (timeline.key_id, timeline.parent.unwrap().cause),
        (key.id(), Succession::Failover)
    );
    let mark: Mark = record::decode(MARK_KEY, MARK).unwrap();
    let mut catalogue = Catalogue::default();
    assert_eq!(MarkId::of_key("t", MARK_KEY), Some(mark.id));
    catalogue.apply(&mark);
    assert_eq!(
        (
            catalogue.logs[&uuid][0].base.checkpoint(),
            catalogue.positions[&uuid].shards[0].seq_no
        ),
        (Some(SeqNo(4)), SeqNo(6))
    );
    assert!(
        key.open::<Secrets>("t", &catalogue.secrets.unwrap())
            .unwrap()
            .definitions
            .get(Kind::User, "kim")
            .is_some()
    );
    let pack = &mark.packs[0];
    let bytes = include_bytes!("sample/pack.bin");
    assert_eq!(decode(pack, bytes, None), Ok(vec![operations()]));
}

#[test]
fn the_sample_of_format_2_is_read() {
    let timeline: Timeline = record::decode(
        &keys::timeline("t"),
        include_bytes!("sample/timeline-2.bin"),
    )
    .unwrap();
    assert!(timeline.is_encrypted && timeline.continues_parent());
    let id = MarkId {
        is_full: true,
        ..MarkId::of_key("t", MARK_KEY).unwrap()
    };
    let mark: Mark = record::decode(&id.key("t"), include_bytes!("sample/mark-2.bin")).unwrap();
    assert_eq!(mark.timeline.as_deref(), Some(&timeline));
    let mut catalogue = Catalogue::default();
    catalogue.apply(&mark);
    let log = &catalogue.logs[&IndexUuid("u".into())][0];
    assert_eq!(
        (
            log.base_history().as_str(),
            log.inherited[0].index.as_str(),
            log.inherited[0].last
        ),
        ("former", "v", SeqNo(4))
    );
    let mut index = PackIndex::new(mark.previous);
    index.add(id.number, &mark.packs);
    assert_eq!(
        record::decode::<PackIndex>(
            &keys::pack_index("t", id),
            include_bytes!("sample/index-2.bin")
        ),
        Ok(index)
    );
    assert_eq!(
        decode(
            &mark.packs[0],
            include_bytes!("sample/pack-2.bin"),
            Some(&Key::parse(KEY).unwrap())
        ),
        Ok(vec![operations()])
    );
}

#[test]
fn an_encrypted_pack_opens_only_with_its_key_and_in_its_place() {
    let key = Key::random();
    let mut writer = PackWriter::new(Some(key.clone()));
    writer
        .add(&IndexUuid("u".into()), 0, &operations())
        .unwrap();
    let (pack, bytes) = writer.finish("p".into()).unwrap();
    assert_eq!(decode(&pack, &bytes, Some(&key)), Ok(vec![operations()]));
    assert!(
        decode(&pack, &bytes, None).is_err()
            && decode(&pack, &bytes, Some(&Key::random())).is_err()
    );
    assert!(
        decode(
            &Pack {
                key: "q".into(),
                ..pack
            },
            &bytes,
            Some(&key)
        )
        .is_err()
    );
}

#[test]
fn a_record_that_is_changed_cut_or_moved_is_refused_by_its_key() {
    let is_named = |key: &str, bytes: &[u8]| {
        record::decode::<Mark>(key, bytes).is_err_and(|error| error.to_string().contains(key))
    };
    for at in 0..MARK.len() {
        let mut changed = MARK.to_vec();
        changed[at] ^= 1;
        assert!(
            is_named(MARK_KEY, &changed) && is_named(MARK_KEY, &MARK[..at]),
            "{at}"
        );
    }
    assert!(is_named(&MARK_KEY.replace("/t/", "/s/"), MARK));
}

#[test]
fn small_shards_share_a_block_that_gives_their_operations_back_or_is_refused() {
    let mut writer = PackWriter::default();
    (0..100).for_each(|shard| {
        writer
            .add(&IndexUuid("u".into()), shard, &operations())
            .unwrap()
    });
    let (pack, bytes) = writer.finish("p".into()).unwrap();
    let [block] = &pack.blocks[..] else {
        panic!("{pack:?}")
    };
    let mut bytes = bytes.to_vec();
    assert_eq!(decode(&pack, &bytes, None), Ok(vec![operations(); 100]));
    bytes[block.offset as usize] ^= 1;
    assert!(
        decode(&pack, &bytes, None)
            .unwrap_err()
            .to_string()
            .contains("[p]")
    );
}

#[test]
fn secrets_open_only_with_their_key_and_in_their_timeline() {
    let key = Key::random();
    let secrets = Secrets {
        administrator: Some("hash".into()),
        ..Secrets::default()
    };
    let sealed = key.seal("t", &secrets).unwrap();
    assert!(
        Key::parse(&key.text().0)
            .unwrap()
            .open::<Secrets>("t", &sealed)
            .unwrap()
            == secrets
    );
    assert!(
        Key::random().open::<Secrets>("t", &sealed).is_err()
            && key.open::<Secrets>("s", &sealed).is_err()
    );
    assert!(
        ["", "c2hvcnQ=", "not base64"]
            .iter()
            .all(|text| Key::parse(text).is_err())
    );
}
