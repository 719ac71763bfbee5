//! A leader survives arbitrary requests on its transport port, and answers each with a result or an
//! error.

use crate::NODE;
use serde_json::json;
use std::time::Duration;
use tandem_cluster_tests::process::{TestNode, assert_same, follow, level};
use tandem_proto::history::HistoryClient;
use tandem_proto::history::read_delta_request::Part;
use tandem_proto::history::*;

/// Valid and nonsensical sequence numbers.
const PLACES: [i64; 8] = [
    i64::MIN,
    i64::MIN + 1,
    -2,
    -1,
    0,
    40,
    i64::MAX - 1,
    i64::MAX,
];
/// The timeout of each request.
const LIMIT: Duration = Duration::from_secs(20);

/// Sends one request. An error counts as a response.
macro_rules! ask {
    ($client:expr, $call:ident, $request:expr) => {{
        let request = $request;
        let told = format!("{request:?}");
        let answer = tokio::time::timeout(LIMIT, $client.$call(tonic::Request::new(request)))
            .await
            .unwrap_or_else(|_| panic!("no answer to {told}"));
        answer.map(|answer| answer.into_inner())
    }};
}

async fn ask_everything(address: &str, uuid: &str) {
    let leader = tonic::transport::Endpoint::from_shared(format!("http://{address}")).unwrap();
    let mut client = HistoryClient::new(leader.connect().await.unwrap());
    let named = |uuid: &str, shard: u32| {
        Some(ShardRef {
            index: "h".into(),
            index_uuid: uuid.into(),
            shard,
            role: String::new(),
        })
    };
    let shard = named(uuid, 0);
    let begin = BeginRequest {
        shard: shard.clone(),
        lease_id: "stranger".into(),
        lease_source: "x".repeat(100_000),
        whole_log: true,
        feature_level: tandem_state::FEATURE_LEVEL,
    };
    let too_old = ask!(
        client,
        begin,
        BeginRequest {
            feature_level: 0,
            ..begin.clone()
        }
    )
    .unwrap_err();
    let too_old = tandem_cluster::transport::status::to_error(&too_old, address);
    assert!(
        too_old.is_retryable() && too_old.to_string().contains("to 0.13 first"),
        "{too_old}"
    );
    let begun = ask!(client, begin, begin.clone()).unwrap();
    for shard in [
        None,
        named("", 0),
        named("../..", 0),
        named(uuid, 1),
        named(uuid, u32::MAX),
    ] {
        ask!(
            client,
            begin,
            BeginRequest {
                shard: shard.clone(),
                ..begin.clone()
            }
        )
        .unwrap_err();
        ask!(
            client,
            read_operations,
            ReadOperationsRequest {
                shard: shard.clone(),
                ..Default::default()
            }
        )
        .unwrap_err();
        ask!(client, pin_searcher, PinSearcherRequest { shard }).unwrap_err();
    }
    for (name, offset) in [
        ("../../node.json", 0),
        ("/etc/passwd", 0),
        ("", 0),
        (&*begun.files[0].name, u64::MAX),
        ("meta.json", u64::MAX - 1),
    ] {
        let part = ReadFileRequest {
            commit_id: begun.commit_id,
            name: name.into(),
            offset,
            length: u32::MAX,
            shard: shard.clone(),
        };
        let read = ask!(client, read_file, part);
        assert!(
            read.is_err() || read.is_ok_and(|part| part.data.is_empty()),
            "{name} from {offset}"
        );
    }
    let pinned = ask!(
        client,
        pin_searcher,
        PinSearcherRequest {
            shard: shard.clone()
        }
    )
    .unwrap();
    let garbage = [
        b"".to_vec(),
        b"{".to_vec(),
        vec![0xff; 1_000],
        b"[[[[[[[[".to_vec(),
    ];
    for place in PLACES {
        for previous_op_term in [None, Some(0), Some(u64::MAX)] {
            let read = ReadOperationsRequest {
                shard: shard.clone(),
                from_seq_no: place,
                bytes_max: u32::MAX,
                wait_millis: 1,
                previous_op_term,
                history_id: pinned.history_id.clone(),
                ..Default::default()
            };
            let _ = ask!(client, read_operations, read);
        }
        let renewal = RenewLeaseRequest {
            shard: shard.clone(),
            lease_id: "stranger".into(),
            retaining_seq_no: place,
            ..Default::default()
        };
        let _ = ask!(client, renew_lease, renewal);
        for other in PLACES {
            let range = DigestRangeRequest {
                shard: shard.clone(),
                pin_id: pinned.pin_id,
                from_seq_no: place,
                to_seq_no: other,
                by_murmur: true,
            };
            let _ = ask!(client, digest_range, range);
        }
        for lineage in garbage.iter().cloned().chain([begun.lineage.to_vec()]) {
            let compare = CompareHistoryRequest {
                shard: shard.clone(),
                lineage: lineage.clone().into(),
                max_seq_no: place,
            };
            let _ = ask!(client, compare_history, compare);
            let delta = BeginDeltaRequest {
                shard: shard.clone(),
                lineage: lineage.into(),
                max_seq_no: place,
                lease_id: "stranger-delta".into(),
                lease_source: String::new(),
                whole_log: false,
                keeps_alive: false,
            };
            let Ok(delta) = ask!(client, begin_delta, delta) else {
                continue;
            };
            let wanted = garbage
                .iter()
                .map(|bytes| Part::Wanted(bytes.clone().into()));
            let parts = PLACES.into_iter().flat_map(|from| {
                [
                    Part::LiveFrom(from),
                    Part::DocumentsFrom(from),
                    Part::TombstonesFrom(from),
                ]
            });
            for part in parts.chain(wanted) {
                let _ = ask!(
                    client,
                    read_delta,
                    ReadDeltaRequest {
                        shard: shard.clone(),
                        pin_id: delta.pin_id,
                        part: Some(part),
                        ..Default::default()
                    }
                );
            }
            for _ in 0..2 {
                let _ = ask!(
                    client,
                    end_delta,
                    EndDeltaRequest {
                        shard: shard.clone(),
                        pin_id: delta.pin_id
                    }
                );
            }
        }
    }
    for _ in 0..2 {
        let _ = ask!(
            client,
            finish,
            FinishRequest {
                commit_id: begun.commit_id,
                shard: shard.clone()
            }
        );
        for lease_id in ["stranger", "stranger-delta", ""] {
            let _ = ask!(
                client,
                remove_lease,
                RemoveLeaseRequest {
                    shard: shard.clone(),
                    lease_id: lease_id.into()
                }
            );
        }
    }
}

#[test]
fn ci_a_leader_survives_arbitrary_transport_requests() {
    let leader = TestNode::start(NODE, "asked");
    let follower = TestNode::start(NODE, "asking");
    let mapping = json!({"properties": {"id": {"type": "keyword"}}});
    let index =
        json!({"settings": {"number_of_shards": 1, "number_of_replicas": 0}, "mappings": mapping});
    leader.must(200, "PUT", "/h", Some(&index));
    let write = |from: usize| {
        let lines: String = (from..from + 50)
            .map(|id| format!("{{\"index\":{{\"_id\":\"{id}\"}}}}\n{{\"id\":\"{id}\"}}\n"))
            .collect();
        leader.bulk("h", &lines).unwrap();
    };
    write(0);
    follow(&leader, &follower, "h", "h");
    level(&follower, "h", 49);
    let uuid = leader.must(200, "GET", "/h/_settings", None)["h"]["settings"]["index"]["uuid"]
        .as_str()
        .unwrap()
        .to_owned();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(ask_everything(&leader.seed(), &uuid));
    assert!(
        !leader.log().contains("panicked"),
        "a question made the leader panic"
    );
    write(50);
    level(&follower, "h", 99);
    assert_same(&leader.documents("h"), &follower.documents("h"));
}
