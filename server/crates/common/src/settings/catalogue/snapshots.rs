//! Settings of snapshots and their repositories.

use super::int;
use crate::settings::SettingKind::{self, Bool, List, OneOf, Text};

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[NODE, CLUSTER];

const PORT: SettingKind = SettingKind::Int {
    min: 0,
    max: 65_535,
};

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
    /// The host or URL of an S3-compatible store. Default: the variable AWS_ENDPOINT_URL, or else
    /// Amazon S3.
    S3_ENDPOINT: String = "s3.client.*.endpoint", "", Text;
    /// The default protocol of the endpoint.
    S3_PROTOCOL: String = "s3.client.*.protocol", "https", OneOf(&["http", "https"]);
    /// The region. Default: the variable AWS_REGION, or else us-east-1.
    S3_REGION: String = "s3.client.*.region", "", Text;
    /// Puts the bucket in the path, not in the host name. For Amazon S3 the default is false.
    S3_PATH_STYLE: bool = "s3.client.*.path_style_access", "true", Bool;
    /// A file in the format of ~/.aws/credentials. Default: the variables AWS_ACCESS_KEY_ID and
    /// AWS_SECRET_ACCESS_KEY.
    S3_CREDENTIALS_FILE: String = "s3.client.*.credentials_file", "", Text;
    /// A PEM file with the certificate authorities of the endpoint. Default: those of the operating
    /// system.
    S3_CA_FILE: String = "s3.client.*.ca_file", "", Text;
    /// Where the credentials come from. Every value but keys is a role.
    S3_CREDENTIALS_SOURCE: String = "s3.client.*.credentials_source", "keys", OneOf(&["keys", "web_identity", "container", "instance"]);
    /// The token of a web identity. Setting it chooses that source. Default: the variable
    /// AWS_WEB_IDENTITY_TOKEN_FILE.
    S3_IDENTITY_TOKEN_FILE: String = "s3.client.*.identity_token_file", "", Text;
    /// The role that a web identity assumes. Default: the variable AWS_ROLE_ARN.
    S3_ROLE_ARN: String = "s3.client.*.role_arn", "", Text;
    /// The name of the role's session. Default: the variable AWS_ROLE_SESSION_NAME, or else tandem.
    S3_ROLE_SESSION_NAME: String = "s3.client.*.role_session_name", "", Text;
    /// The token service of a web identity. Default: the variable AWS_ENDPOINT_URL_STS, or else
    /// that of the region.
    S3_STS_ENDPOINT: String = "s3.client.*.sts_endpoint", "", Text;
    /// The instance metadata service. Default: the variable AWS_EC2_METADATA_SERVICE_ENDPOINT, or
    /// else that of EC2.
    S3_METADATA_ENDPOINT: String = "s3.client.*.metadata_endpoint", "", Text;
    /// The host of a proxy through which the store is reached.
    S3_PROXY_HOST: String = "s3.client.*.proxy.host", "", Text;
    /// The port of the proxy.
    S3_PROXY_PORT: u32 = "s3.client.*.proxy.port", "80", PORT;
    /// The protocol of the proxy; direct turns it off.
    S3_PROXY_TYPE: String = "s3.client.*.proxy.type", "http", OneOf(&["http", "https", "direct"]);
    /// A file that holds user:password for the proxy.
    S3_PROXY_CREDENTIALS_FILE: String = "s3.client.*.proxy.credentials_file", "", Text;
    /// The URL of a store that is not Google's own.
    GCS_ENDPOINT: String = "gcs.client.*.endpoint", "", Text;
    /// The JSON key of a service account. Default: the variable GOOGLE_APPLICATION_CREDENTIALS.
    GCS_CREDENTIALS_FILE: String = "gcs.client.*.credentials_file", "", Text;
    /// Where the credentials come from: the file, or the metadata server.
    GCS_CREDENTIALS_SOURCE: String = "gcs.client.*.credentials_source", "keys", OneOf(&["keys", "instance"]);
    /// A PEM file with the certificate authorities of the endpoint. Default: those of the operating
    /// system.
    GCS_CA_FILE: String = "gcs.client.*.ca_file", "", Text;
    /// The host of a proxy through which the store is reached.
    GCS_PROXY_HOST: String = "gcs.client.*.proxy.host", "", Text;
    /// The port of the proxy.
    GCS_PROXY_PORT: u32 = "gcs.client.*.proxy.port", "80", PORT;
    /// The protocol of the proxy; direct turns it off.
    GCS_PROXY_TYPE: String = "gcs.client.*.proxy.type", "http", OneOf(&["http", "https", "direct"]);
    /// A file that holds user:password for the proxy.
    GCS_PROXY_CREDENTIALS_FILE: String = "gcs.client.*.proxy.credentials_file", "", Text;
    /// The name of the storage account.
    AZURE_ACCOUNT: String = "azure.client.*.account", "", Text;
    /// The URL of the account. Default: made of the account and endpoint_suffix.
    AZURE_ENDPOINT: String = "azure.client.*.endpoint", "", Text;
    /// The domain of the Azure cloud.
    AZURE_ENDPOINT_SUFFIX: String = "azure.client.*.endpoint_suffix", "core.windows.net", Text;
    /// A file that holds the account key or a SAS token.
    AZURE_CREDENTIALS_FILE: String = "azure.client.*.credentials_file", "", Text;
    /// Where the credentials come from: the file, a workload identity, or a managed identity.
    AZURE_CREDENTIALS_SOURCE: String = "azure.client.*.credentials_source", "keys", OneOf(&["keys", "web_identity", "instance"]);
    /// The token URL of a managed identity. Default: that of the instance metadata service.
    AZURE_METADATA_ENDPOINT: String = "azure.client.*.metadata_endpoint", "", Text;
    /// A PEM file with the certificate authorities of the endpoint. Default: those of the operating
    /// system.
    AZURE_CA_FILE: String = "azure.client.*.ca_file", "", Text;
    /// The host of a proxy through which the store is reached.
    AZURE_PROXY_HOST: String = "azure.client.*.proxy.host", "", Text;
    /// The port of the proxy.
    AZURE_PROXY_PORT: u32 = "azure.client.*.proxy.port", "80", PORT;
    /// The protocol of the proxy; direct turns it off.
    AZURE_PROXY_TYPE: String = "azure.client.*.proxy.type", "http", OneOf(&["http", "https", "direct"]);
    /// A file that holds user:password for the proxy.
    AZURE_PROXY_CREDENTIALS_FILE: String = "azure.client.*.proxy.credentials_file", "", Text;
}

settings! {
    CLUSTER in ClusterDynamic;
    /// The maximum number of snapshots, clones and deletions in progress.
    MAX_SNAPSHOT_OPERATIONS: usize = "snapshot.max_concurrent_operations", "1000", int(1);
    /// The maximum number of shards in one response of the snapshot status API.
    MAX_SNAPSHOT_STATUS_SHARDS: usize = "snapshot.max_shards_allowed_in_status_api", "200000", int(1);
}
