//! Authentication: decides who the caller is, for REST and for gRPC.
//!
//! Both listeners call [`authenticate`] before they route a request or read its body. There are no credentials yet, so a caller is taken
//! at its word. That is why a node listens beyond loopback only with `--insecure`.

use http::HeaderMap;
use tandem_cluster::is_another_cluster;
use tandem_cluster::transport::{CLUSTER_NAME_KEY, CLUSTER_UUID_KEY, MEMBER_KEY};
use tandem_common::Subject;

/// The listener that received a request.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Listener<'a> {
    Rest,
    Transport {
        /// The UUID of this node's cluster; empty before the node has joined one.
        cluster_uuid: &'a str,
    },
}

/// Returns the subject that sent these headers.
pub(crate) fn authenticate(listener: Listener<'_>, headers: &HeaderMap) -> Subject {
    let Listener::Transport { cluster_uuid } = listener else { return Subject::Everyone };
    let text = |key: &str| headers.get(key).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let uuid = text(CLUSTER_UUID_KEY);
    if headers.contains_key(MEMBER_KEY) && !is_another_cluster(uuid, cluster_uuid) {
        return Subject::Node;
    }
    Subject::RemoteCluster { uuid: uuid.to_owned(), name: text(CLUSTER_NAME_KEY).to_owned() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_member_header_counts_only_on_the_transport_port_and_within_one_cluster() {
        let transport = Listener::Transport { cluster_uuid: "ours" };
        let remote = |uuid: &str| Subject::RemoteCluster { uuid: uuid.to_owned(), name: String::new() };
        for (listener, member, uuid, expected) in [
            (transport, true, "ours", Subject::Node),
            (transport, true, "", Subject::Node),
            (transport, true, "theirs", remote("theirs")),
            (transport, false, "ours", remote("ours")),
            (Listener::Rest, true, "ours", Subject::Everyone),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(CLUSTER_UUID_KEY, uuid.parse().unwrap());
            if member {
                headers.insert(MEMBER_KEY, 1.into());
            }
            assert_eq!(authenticate(listener, &headers), expected, "{listener:?} {headers:?}");
        }
    }
}
