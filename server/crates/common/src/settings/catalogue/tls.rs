//! Settings of TLS.

use crate::settings::SettingKind::{Bool, List, Text, TimeWithin};
use std::time::Duration;

pub(super) const LISTS: &[&[crate::settings::Definition]] = &[
    OF_NODE,
    OF_CLUSTER,
    refused::ALL,
    warned::ALL,
    no_effect::ALL,
];

settings! {
    OF_NODE in Node;
    /// TLS on both ports, but no users: every client may do everything.
    SSL_ONLY: bool = "plugins.security.ssl_only", "false", Bool;
    /// Whether the REST port of a secured node uses TLS. Default: yes, unless only the transport
    /// port has PEM files.
    HTTP_TLS: bool = "plugins.security.ssl.http.enabled", "", Bool;
    /// The certificate of the REST port and its issuers, relative to the configuration folder.
    /// Default: as the transport port.
    HTTP_CERTIFICATE: String = "plugins.security.ssl.http.pemcert_filepath", "", Text;
    /// The key of that certificate, not encrypted.
    HTTP_KEY: String = "plugins.security.ssl.http.pemkey_filepath", "", Text;
    /// The CAs of client certificates. Default: the one that the cluster has generated, if any.
    HTTP_TRUSTED: String = "plugins.security.ssl.http.pemtrustedcas_filepath", "", Text;
    /// Whether REST clients show a certificate: NONE, OPTIONAL or REQUIRE.
    HTTP_CLIENT_AUTH: String = "plugins.security.ssl.http.clientauth_mode", "OPTIONAL", Text;
    /// The versions of TLS on the REST port.
    HTTP_PROTOCOLS: Vec<String> = "plugins.security.ssl.http.enabled_protocols", "TLSv1.3,TLSv1.2", List;
    /// The certificate of the transport port and its issuers, relative to the configuration folder.
    /// Default: a generated one.
    TRANSPORT_CERTIFICATE: String = "plugins.security.ssl.transport.pemcert_filepath", "", Text;
    /// The key of that certificate, not encrypted.
    TRANSPORT_KEY: String = "plugins.security.ssl.transport.pemkey_filepath", "", Text;
    /// The CAs of the certificates of nodes.
    TRANSPORT_TRUSTED: String = "plugins.security.ssl.transport.pemtrustedcas_filepath", "", Text;
    /// Must include TLSv1.3, the only version on the transport port.
    TRANSPORT_PROTOCOLS: Vec<String> = "plugins.security.ssl.transport.enabled_protocols", "TLSv1.3", List;
    /// Whether a certificate from a file must name the host that was called.
    VERIFY_HOSTNAME: bool = "transport.ssl.enforce_hostname_verification", "true", Bool;
    /// The old name of transport.ssl.enforce_hostname_verification.
    OLD_VERIFY_HOSTNAME: bool = "plugins.security.ssl.transport.enforce_hostname_verification", "true", Bool;
    /// Whether the host names in a certificate are looked up when a node was called by its address.
    RESOLVE_HOSTNAME: bool = "transport.ssl.resolve_hostname", "true", Bool;
    /// The old name of transport.ssl.resolve_hostname.
    OLD_RESOLVE_HOSTNAME: bool = "plugins.security.ssl.transport.resolve_hostname", "true", Bool;
    /// The subjects of the certificates of this cluster's nodes: names, with wildcards or as
    /// /regular expressions/.
    NODES_DN: Vec<String> = "plugins.security.nodes_dn", "", List;
    /// A certificate with this registered id among its alternative names is that of a node, too.
    NODE_OID: String = "plugins.security.cert.oid", "1.2.3.4.5.5", Text;
    /// Whether PEM files are loaded again when they change.
    HOT_RELOAD: bool = "plugins.security.ssl.certificates_hot_reload.enabled", "true", Bool;
    /// Whether a node starts with the demo certificates of OpenSearch, whose keys are public.
    ALLOW_DEMO_CERTIFICATES: bool = "plugins.security.allow_unsafe_democertificates", "false", Bool;
    /// More host names and addresses for generated certificates, such as that of a load balancer.
    GENERATED_HOSTS: Vec<String> = "plugins.security.ssl.generated.hosts", "", List;
    /// How long a generated certificate is valid. It is renewed when a third of that is left.
    GENERATED_LIFETIME: Option<Duration> = "plugins.security.ssl.generated.lifetime", "90d", TimeWithin("6s", "3650d");
}

settings! {
    OF_CLUSTER in ClusterDynamic;
    /// Whether the transport port also accepts anybody without TLS. It is on automatically while
    /// security is enabled node by node.
    DUAL_MODE: bool = "plugins.security_config.ssl_dual_mode_enabled", "false", Bool;
    /// The SHA-256 fingerprints of the CAs of a remote cluster, or of its nodes' certificates.
    REMOTE_FINGERPRINTS: Vec<String> = "cluster.remote.*.tls.fingerprints", "", List;
    /// The CAs of a remote cluster, as PEM text.
    REMOTE_TRUSTED: String = "cluster.remote.*.tls.pemtrustedcas_content", "", Text;
    /// With false a secured cluster connects to an open one, without TLS.
    REMOTE_TLS: bool = "cluster.remote.*.tls.enabled", "true", Bool;
}

mod refused {
    use crate::settings::SettingKind::{Bool, Text};

    not_obeyed! {
        Refused;
        "JKS and PKCS#12 stores are not read: convert them to PEM files, as with `openssl pkcs12 -nodes`." {
            Node: "plugins.security.ssl.*.keystore_filepath", "", Text;
            Node: "plugins.security.ssl.*.keystore_type", "", Text;
            Node: "plugins.security.ssl.*.keystore_alias", "", Text;
            Node: "plugins.security.ssl.*.keystore_password", "", Text;
            Node: "plugins.security.ssl.*.keystore_keypassword", "", Text;
            Node: "plugins.security.ssl.*.truststore_filepath", "", Text;
            Node: "plugins.security.ssl.*.truststore_type", "", Text;
            Node: "plugins.security.ssl.*.truststore_alias", "", Text;
            Node: "plugins.security.ssl.*.truststore_password", "", Text;
        }
        "An encrypted key is not read: `openssl pkcs8 -topk8 -nocrypt` writes it without a password." {
            Node: "plugins.security.ssl.*.pemkey_password", "", Text;
        }
        "A secured node always uses TLS on its transport port, with one certificate as client and as server." {
            Node: "plugins.security.ssl.transport.enabled", "true", Bool;
            Node: "plugins.security.ssl.transport.extended_key_usage_enabled", "false", Bool;
        }
        "Revocation lists are not read." {
            Node: "plugins.security.ssl.http.crl.validate", "false", Bool;
            Node: "plugins.security.ssl.http.crl.file_path", "", Text;
        }
    }
}

mod warned {
    use crate::settings::SettingKind::List;

    not_obeyed! {
        Warned;
        "The ciphers are fixed: AES-GCM and ChaCha20-Poly1305, with forward secrecy." {
            Node: "plugins.security.ssl.*.enabled_ciphers", "", List;
        }
    }
}

mod no_effect {
    use crate::settings::SettingKind::Bool;

    not_obeyed! {
        NoEffect;
        "Certificates can always be reloaded, whatever their subjects." {
            Node: "plugins.security.ssl_cert_reload_enabled", "false", Bool;
            Node: "plugins.security.ssl.*.enforce_cert_reload_dn_verification", "true", Bool;
        }
        "There is one implementation of TLS." {
            Node: "plugins.security.ssl.*.enable_openssl_if_available", "true", Bool;
        }
    }
}
