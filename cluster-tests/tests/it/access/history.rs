//! A paired cluster calls the `History` service for indices and leases that it may not access.

use super::{LIMIT, put};
use crate::NODE;
use crate::tls::calls::dial;
use serde_json::json;
use tandem_cluster::transport::CLUSTER_UUID_KEY;
use tandem_cluster_tests::process::{TestNode, pair, set_remote_roles};
use tandem_common::env::clock::wall_millis;
use tandem_proto::history::HistoryClient;
use tandem_proto::history::*;
use tonic::{Code, Request};

#[tokio::test]
async fn a_follower_cluster_gets_only_its_indices_and_touches_only_its_leases() {
    let leader = TestNode::start_secured(NODE, "asked", &[]);
    let follower = TestNode::start_secured(NODE, "asking", &[]);
    pair(&leader, &follower);
    let [open, closed] = ["open", "closed"].map(|index| {
        leader.must(201, "PUT", &format!("/{index}/_doc/1"), Some(&json!({})));
        let settings = leader.must(200, "GET", &format!("/{index}/_settings"), None);
        let index_uuid = settings[index]["settings"]["index"]["uuid"]
            .as_str()
            .unwrap()
            .to_owned();
        // The caller can claim any index name and role. Authorization must use the UUID and the
        // connection.
        Some(ShardRef {
            index: "open".into(),
            index_uuid,
            shard: 0,
            role: "all_access".into(),
        })
    });
    put(
        &leader,
        "roles/open",
        &json!({"index_permissions": [{"index_patterns": ["open"], "allowed_actions": ["*/plugins/replication/*"]}]}),
    );
    set_remote_roles(&leader, &follower, &["open"]);
    let uuid = follower.must(200, "GET", "/", None)["cluster_uuid"]
        .as_str()
        .unwrap()
        .to_owned();
    let certificate = follower
        .authority()
        .issue_node("asking", &[], wall_millis(), LIMIT * 10)
        .unwrap();
    let mut client = HistoryClient::new(dial(&leader, Some(&certificate)).await);
    macro_rules! ask {
        ($call:ident, $message:expr) => {{
            let mut request = Request::new($message);
            request
                .metadata_mut()
                .insert(CLUSTER_UUID_KEY, uuid.parse().unwrap());
            client
                .$call(request)
                .await
                .map(|answer| answer.into_inner())
                .map_err(|status| status.code())
        }};
    }
    macro_rules! denied {
        ($call:ident, $message:expr) => {
            assert_eq!(
                ask!($call, $message).err(),
                Some(Code::PermissionDenied),
                "{}",
                stringify!($call)
            )
        };
    }
    let own = format!("replication:asking:{uuid}:[copy/u][0]");
    let listed = ask!(watch_indices, WatchIndicesRequest::default())
        .unwrap()
        .indices;
    assert_eq!(
        Vec::from_iter(listed.iter().map(|index| index.name.as_str())),
        ["open"]
    );
    let feature_level = tandem_state::FEATURE_LEVEL;
    let first_copy = BeginRequest {
        shard: open.clone(),
        lease_id: own.clone(),
        feature_level,
        ..Default::default()
    };
    let begun = ask!(begin, first_copy.clone()).unwrap();
    assert_eq!(&begun.leases[..], b"[]");
    let pin_id = ask!(
        pin_searcher,
        PinSearcherRequest {
            shard: open.clone()
        }
    )
    .unwrap()
    .pin_id;

    denied!(
        watch_indices,
        WatchIndicesRequest {
            with_templates: true,
            ..Default::default()
        }
    );
    denied!(
        watch_indices,
        WatchIndicesRequest {
            with_definitions: true,
            ..Default::default()
        }
    );
    for index in ["closed", "missing"] {
        denied!(
            describe_index,
            DescribeIndexRequest {
                index: index.into(),
                ..Default::default()
            }
        );
    }
    denied!(
        begin,
        BeginRequest {
            shard: closed.clone(),
            ..first_copy.clone()
        }
    );
    denied!(
        read_file,
        ReadFileRequest {
            shard: closed.clone(),
            commit_id: begun.commit_id,
            ..Default::default()
        }
    );
    denied!(
        read_operations,
        ReadOperationsRequest {
            shard: closed.clone(),
            relayed: true,
            ..Default::default()
        }
    );
    denied!(
        renew_lease,
        RenewLeaseRequest {
            shard: closed.clone(),
            lease_id: own.clone(),
            ..Default::default()
        }
    );
    denied!(
        pin_searcher,
        PinSearcherRequest {
            shard: closed.clone()
        }
    );
    denied!(
        digest_range,
        DigestRangeRequest {
            shard: closed.clone(),
            pin_id,
            ..Default::default()
        }
    );
    denied!(
        compare_history,
        CompareHistoryRequest {
            shard: closed.clone(),
            ..Default::default()
        }
    );
    denied!(
        begin_delta,
        BeginDeltaRequest {
            shard: closed.clone(),
            lease_id: own.clone(),
            ..Default::default()
        }
    );
    denied!(
        read_delta,
        ReadDeltaRequest {
            shard: closed.clone(),
            ..Default::default()
        }
    );
    let begin = Some(ReadOperationsRequest {
        shard: closed.clone(),
        relayed: true,
        ..Default::default()
    });
    let first = tonic::codegen::tokio_stream::once(FollowRequest {
        begin,
        ..Default::default()
    });
    let refusal = ask!(follow_operations, first)
        .unwrap()
        .message()
        .await
        .unwrap_err();
    assert_eq!(refusal.code(), Code::PermissionDenied, "{refusal}");
    denied!(change_synchronous, {
        let rule = FollowerRule {
            name: "r".into(),
            pattern: "closed".into(),
            ..Default::default()
        };
        let change = Some(change_synchronous_request::Change::PutRule(rule));
        ChangeSynchronousRequest {
            index: closed.clone(),
            change,
            ..Default::default()
        }
    });
    for other in ["peer_recovery/x", "replication:third:its-uuid:[copy/u][0]"] {
        denied!(
            begin,
            BeginRequest {
                lease_id: other.into(),
                ..first_copy.clone()
            }
        );
        denied!(
            begin_delta,
            BeginDeltaRequest {
                shard: open.clone(),
                lease_id: other.into(),
                ..Default::default()
            }
        );
        denied!(
            renew_lease,
            RenewLeaseRequest {
                shard: open.clone(),
                lease_id: other.into(),
                ..Default::default()
            }
        );
        denied!(
            remove_lease,
            RemoveLeaseRequest {
                shard: open.clone(),
                lease_id: other.into()
            }
        );
    }

    // A pin becomes unusable once the permission on its index is revoked, whichever shard the call
    // names.
    put(
        &leader,
        "roles/open",
        &json!({"index_permissions": [{"index_patterns": ["closed"], "allowed_actions": ["*"]}]}),
    );
    for shard in [None, closed] {
        let part = ReadFileRequest {
            shard: shard.clone(),
            commit_id: begun.commit_id,
            name: begun.files[0].name.clone(),
            offset: 0,
            length: 1,
        };
        assert_eq!(ask!(read_file, part).err(), Some(Code::InvalidArgument));
        assert_eq!(
            ask!(
                digest_range,
                DigestRangeRequest {
                    shard,
                    pin_id,
                    ..Default::default()
                }
            )
            .err(),
            Some(Code::InvalidArgument)
        );
    }
    ask!(
        remove_lease,
        RemoveLeaseRequest {
            shard: open,
            lease_id: own
        }
    )
    .unwrap();
}
