//! Every call of the proto files, by every kind of caller.

use crate::NODE;
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::transport::{CLUSTER_UUID_KEY, MEMBER_KEY};
use tandem_cluster_tests::client::tls_config;
use tandem_cluster_tests::process::{TestNode, crate_path, pair};
use tandem_common::env::clock::wall_millis;
use tandem_tls::{Authority, Issued};
use tokio_rustls::TlsConnector;
use tonic::Code;
use tonic::transport::{Channel, Endpoint};
use tower::ServiceExt as _;

const HOUR: Duration = Duration::from_secs(3_600);

/// Each rank may also make the calls of all lower ranks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Plain,
    Stranger,
    Remote,
    Node,
}

/// The lowest rank that may make each call.
const ROWS: [(&str, Rank, &str); 6] = [
    (
        "tandem.cluster.Cluster",
        Rank::Node,
        "Discover Join Submit Raft Lease Watch",
    ),
    (
        "tandem.cluster.Enrolment",
        Rank::Stranger,
        "Enrol Invite Pair",
    ),
    (
        "tandem.shard.Shard",
        Rank::Node,
        "Write Match Replicate PlanRecovery Refresh Get Query Fetch AskReplication Ask Read AskContexts",
    ),
    ("tandem.shard.RemoteSearch", Rank::Remote, "Ask"),
    (
        "tandem.history.History",
        Rank::Remote,
        "DescribeCluster DescribeIndex Begin ReadFile Finish ReadOperations RenewLease RemoveLease WatchIndices PinSearcher \
         ReleaseSearcher DigestRange CompareHistory BeginDelta ReadDelta EndDelta FollowOperations ChangeSynchronous",
    ),
    (
        "tandem.region.Region",
        Rank::Remote,
        "TakeMoment WatchGroup Renew Take Forward Operate Relay",
    ),
];

/// The path of every call in the proto files, with the rank that it needs.
fn calls() -> Vec<(String, Rank)> {
    let mut calls = Vec::new();
    for file in std::fs::read_dir(crate_path("../proto/proto")).unwrap() {
        let mut package = String::new();
        let mut service = String::new();
        for line in std::fs::read_to_string(file.unwrap().path())
            .unwrap()
            .lines()
        {
            let mut words = line.trim().split([' ', ';', '(']);
            match (words.next(), words.next()) {
                (Some("package"), Some(name)) => package = name.to_owned(),
                (Some("service"), Some(name)) => service = format!("{package}.{name}"),
                (Some("rpc"), Some(name)) => {
                    let row = ROWS.iter().find(|(known, _, names)| {
                        *known == service && names.split(' ').any(|known| known == name)
                    });
                    calls.push((
                        format!("/{service}/{name}"),
                        row.unwrap_or_else(|| panic!("{service}/{name} has no row"))
                            .1,
                    ));
                }
                _ => {}
            }
        }
    }
    calls
}

async fn connect(node: &TestNode, rank: Rank, own: Option<&Issued>) -> Channel {
    if rank == Rank::Plain {
        return Endpoint::from_shared(format!("http://{}", node.seed()))
            .unwrap()
            .connect()
            .await
            .unwrap();
    }
    dial(node, own).await
}

/// Connects to a node's transport port over TLS, with this client certificate.
pub(crate) async fn dial(node: &TestNode, own: Option<&Issued>) -> Channel {
    let address = node.seed();
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    let connector = TlsConnector::from(Arc::new(
        tls_config(&node.authority().own().certificate, own).unwrap(),
    ));
    let dial = tower::service_fn(move |_: http::Uri| {
        let connector = connector.clone();
        let address = address.clone();
        async move {
            let socket = tokio::net::TcpStream::connect(address).await?;
            socket.set_nodelay(true)?;
            connector
                .connect(ServerName::try_from("localhost").unwrap(), socket)
                .await
                .map(TokioIo::new)
        }
    });
    endpoint.connect_with_connector(dial).await.unwrap()
}

/// The request has no message, so an authorized call fails on that and changes nothing.
async fn is_authorized(channel: &Channel, path: &str, uuid: &str) -> bool {
    let request = http::Request::post(path)
        .header("content-type", "application/grpc")
        .header(CLUSTER_UUID_KEY, uuid)
        .header(MEMBER_KEY, "1");
    let response = channel
        .clone()
        .oneshot(request.body(tonic::body::Body::empty()).unwrap())
        .await
        .unwrap();
    // An authorized stream opens, and reports its status in the trailers.
    let Some(status) = tonic::Status::from_header_map(response.headers()) else {
        return true;
    };
    assert!(
        matches!(status.code(), Code::PermissionDenied | Code::Internal),
        "{path}: {status}"
    );
    status.code() == Code::Internal
}

fn self_signed_like_a_node() -> Issued {
    let mut params = rcgen::CertificateParams::new(Vec::new()).unwrap();
    params.distinguished_name = rcgen::DistinguishedName::new();
    params
        .distinguished_name
        .push(rcgen::DnType::OrganizationName, "Tandem");
    params
        .distinguished_name
        .push(rcgen::DnType::OrganizationalUnitName, "node");
    params
        .distinguished_name
        .push(rcgen::DnType::CommonName, "called-1");
    let key = rcgen::KeyPair::generate().unwrap();
    Issued {
        certificate: params.self_signed(&key).unwrap().pem(),
        key: key.serialize_pem(),
    }
}

#[tokio::test]
async fn ci_each_call_is_open_only_to_its_intended_callers() {
    let node = TestNode::start_secured(NODE, "called", &[]);
    let paired = TestNode::start_secured(NODE, "paired", &[]);
    pair(&node, &paired);
    let [own, theirs] = [&node, &paired].map(|node| {
        node.must(200, "GET", "/", None)["cluster_uuid"]
            .as_str()
            .unwrap()
            .to_owned()
    });
    let of = |authority: &Authority, from: i64| {
        Some(authority.issue_node("called-1", &[], from, HOUR).unwrap())
    };
    let now = wall_millis();
    let earlier = wall_millis() - 7_200_000;
    let unpaired = Authority::generate().unwrap();
    let callers = [
        ("no TLS", Rank::Plain, None, &own),
        ("no certificate", Rank::Stranger, None, &own),
        (
            "self-signed",
            Rank::Stranger,
            Some(self_signed_like_a_node()),
            &own,
        ),
        (
            "expired",
            Rank::Stranger,
            of(&node.authority(), earlier),
            &own,
        ),
        (
            "a REST client's",
            Rank::Stranger,
            Some(node.client_certificate("called-1")),
            &own,
        ),
        (
            "another cluster's node",
            Rank::Stranger,
            of(&unpaired, now),
            &own,
        ),
        (
            "another cluster's node, as the paired one",
            Rank::Stranger,
            of(&unpaired, now),
            &theirs,
        ),
        (
            "a REST client of the paired cluster",
            Rank::Stranger,
            Some(paired.client_certificate("x")),
            &theirs,
        ),
        (
            "paired, but expired",
            Rank::Stranger,
            of(&paired.authority(), earlier),
            &theirs,
        ),
        (
            "paired, as a member",
            Rank::Stranger,
            of(&paired.authority(), now),
            &own,
        ),
        (
            "paired",
            Rank::Remote,
            of(&paired.authority(), now),
            &theirs,
        ),
        ("a node", Rank::Node, of(&node.authority(), now), &own),
    ];
    let calls = calls();
    assert!(calls.len() > 30);
    for (who, rank, certificate, uuid) in callers {
        let channel = connect(&node, rank, certificate.as_ref()).await;
        for (path, needed) in &calls {
            // A connection allows only two of the calls that are open to strangers.
            let channel = if *needed == Rank::Stranger {
                connect(&node, rank, certificate.as_ref()).await
            } else {
                channel.clone()
            };
            assert_eq!(
                is_authorized(&channel, path, uuid).await,
                rank >= *needed,
                "{path} by: {who}"
            );
        }
    }

    let channel = connect(&node, Rank::Remote, of(&paired.authority(), now).as_ref()).await;
    assert!(is_authorized(&channel, "/tandem.history.History/ReadOperations", &theirs).await);
    node.must(
        200,
        "DELETE",
        "/_plugins/_security/api/remote_clusters/paired",
        None,
    );
    assert!(
        !is_authorized(&channel, "/tandem.history.History/ReadOperations", &theirs).await,
        "an open connection loses the trust too"
    );
}

#[test]
fn ci_a_caller_without_a_certificate_may_send_only_a_little() {
    use std::io::Write as _;
    const PREFACE_AND_SETTINGS: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0";
    /// Far more than the buffers of both sockets hold.
    const SENT_BYTES: usize = 32 << 20;

    let node = TestNode::start_secured(NODE, "stranger", &[]);
    let config = Arc::new(tls_config(&node.authority().own().certificate, None).unwrap());
    let connection =
        rustls::ClientConnection::new(config, ServerName::try_from("localhost").unwrap()).unwrap();
    let mut stream = rustls::StreamOwned::new(
        connection,
        std::net::TcpStream::connect(node.seed()).unwrap(),
    );
    stream.write_all(PREFACE_AND_SETTINGS).unwrap();

    // A frame of an unknown type, which HTTP/2 skips.
    let frame = [&[0, 0x40, 0, 0xee, 0, 0, 0, 0, 0][..], &[0; 0x4000]].concat();
    let sent = (0..SENT_BYTES / frame.len()).try_for_each(|_| stream.write_all(&frame));
    assert!(sent.is_err(), "the node has read it all");
}
