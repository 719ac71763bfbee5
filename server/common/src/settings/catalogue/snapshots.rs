//! Settings of snapshots and their repositories.

use super::int;
use crate::settings::SettingKind::{Bool, List, OneOf, Text};

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[NODE, CLUSTER];

settings! {
    NODE in Node;
    /// The folders that may contain fs repositories.
    REPOSITORY_PATHS: Vec<String> = "path.repo", "", List;
    /// The http and https URLs that url repositories may read, with * as a wildcard.
    REPOSITORY_URLS: Vec<String> = "repositories.url.allowed_urls", "", List;
    /// Whether users other than administrators may restore snapshots, if their roles allow it.
    USERS_MAY_RESTORE: bool = "plugins.security.enable_snapshot_restore_privilege", "true", Bool;
    /// Whether a restore needs the permissions to create and write each of its indices.
    RESTORE_CHECKS_TARGETS: bool = "plugins.security.check_snapshot_restore_write_privileges", "true", Bool;
    /// The host or URL of an S3-compatible store. Default: the variable AWS_ENDPOINT_URL, or else Amazon S3.
    S3_ENDPOINT: String = "s3.client.*.endpoint", "", Text;
    /// The default protocol of the endpoint.
    S3_PROTOCOL: String = "s3.client.*.protocol", "https", OneOf(&["http", "https"]);
    /// The region. Default: the variable AWS_REGION, or else us-east-1.
    S3_REGION: String = "s3.client.*.region", "", Text;
    /// Puts the bucket in the path, not in the host name. For Amazon S3 the default is false.
    S3_PATH_STYLE: bool = "s3.client.*.path_style_access", "true", Bool;
    /// A file in the format of ~/.aws/credentials. Default: the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
    S3_CREDENTIALS_FILE: String = "s3.client.*.credentials_file", "", Text;
    /// A PEM file with the certificate authorities of the endpoint. Default: those of the operating system.
    S3_CA_FILE: String = "s3.client.*.ca_file", "", Text;
}

settings! {
    CLUSTER in ClusterDynamic;
    /// The maximum number of snapshots, clones and deletions in progress.
    MAX_SNAPSHOT_OPERATIONS: usize = "snapshot.max_concurrent_operations", "1000", int(1);
    /// The maximum number of shards in one response of the snapshot status API.
    MAX_SNAPSHOT_STATUS_SHARDS: usize = "snapshot.max_shards_allowed_in_status_api", "200000", int(1);
}
