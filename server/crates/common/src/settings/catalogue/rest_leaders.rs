//! Settings of connections in `rest` mode. They belong to the node, so that no request can choose
//! where credentials are sent.

use crate::settings::SettingKind::{List, OneOf, Text, TimeWithin};
use std::time::Duration;

settings! {
    ALL in Node;
    /// The URLs of a remote cluster in rest mode. The next one is used when one fails.
    REST_URLS: Vec<String> = "cluster.remote.*.url", "", List;
    /// The user for basic authentication at a remote cluster in rest mode.
    REST_USERNAME: String = "cluster.remote.*.username", "", Text;
    /// A file with the password of that user.
    REST_PASSWORD_FILE: String = "cluster.remote.*.password_file", "", Text;
    /// A file with a token for a remote cluster in rest mode.
    REST_TOKEN_FILE: String = "cluster.remote.*.token_file", "", Text;
    /// The scheme under which that token is sent.
    REST_TOKEN_TYPE: String = "cluster.remote.*.token_type", "Bearer", OneOf(&["Bearer", "ApiKey"]);
    /// PEM files with the CAs of a remote cluster in rest mode. Default: those of the operating
    /// system.
    REST_AUTHORITIES: Vec<String> = "cluster.remote.*.ssl.certificate_authorities", "", List;
    /// A PEM file with the client certificate for a remote cluster in rest mode.
    REST_CERTIFICATE: String = "cluster.remote.*.ssl.certificate", "", Text;
    /// A PEM file with the unencrypted key of that certificate.
    REST_KEY: String = "cluster.remote.*.ssl.key", "", Text;
    /// The region of a domain of Amazon OpenSearch Service. With it, requests are signed.
    REST_AWS_REGION: String = "cluster.remote.*.aws.region", "", Text;
    /// The client of s3.client.* whose credentials sign those requests.
    REST_AWS_CLIENT: String = "cluster.remote.*.aws.client", "default", Text;
    /// How long a remote cluster in rest mode may be silent during a request.
    REST_SOCKET_TIMEOUT: Option<Duration> = "cluster.remote.*.socket_timeout", "30s", TimeWithin("1s", "1h");
    /// How often a remote cluster in rest mode is asked for changes.
    REST_POLL_INTERVAL: Option<Duration> = "cluster.remote.*.poll_interval", "1s", TimeWithin("10ms", "10m");
}
