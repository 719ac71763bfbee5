//! Certificates as `openssl` and cert-manager make them, and their neighbours that must stay
//! refused.

use super::{LIMIT, refuses};
use crate::NODE;
use rustls::sign::SingleCertAndKey;
use rustls::{ClientConnection, ServerConfig, ServerConnection};
use std::process::Command;
use std::sync::Arc;
use tandem_cluster_tests::process::{TestNode, eventually};
use tandem_tls::http::tls_config;
use tandem_tls::{Issued, certified, provider};
use tempfile::TempDir;

const NEW_KEY: &str = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes";
const LEAF: &str = "-addext basicConstraints=CA:FALSE";

/// A folder with the authority `ca`.
struct Pki(TempDir);

impl Pki {
    fn new() -> Self {
        let pki = Self(tempfile::tempdir().unwrap());
        pki.self_signed("ca", "-subj /CN=root");
        pki
    }

    fn openssl(&self, arguments: &str) {
        let output = Command::new("openssl")
            .args(arguments.split_whitespace())
            .current_dir(self.0.path())
            .output()
            .expect("openssl runs");
        assert!(
            output.status.success(),
            "{arguments}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
    }

    /// It has CA:TRUE, unless `options` say otherwise.
    fn self_signed(&self, name: &str, options: &str) {
        self.openssl(&format!(
            "req -x509 {NEW_KEY} -keyout {name}.key -out {name}.pem {options}"
        ));
    }

    fn issue(&self, name: &str, issuer: &str, options: &str) {
        self.self_signed(
            name,
            &format!("-CA {issuer}.pem -CAkey {issuer}.key {options}"),
        );
    }

    /// OpenSearch's recipe for the admin, which gives version 1.
    fn admin(&self, name: &str, issuer: &str, key: &str) {
        self.openssl(&format!(
            "req -new {key} -subj /CN=admin -keyout {name}.key -out {name}.csr"
        ));
        self.openssl(&format!("x509 -req -in {name}.csr -CA {issuer}.pem -CAkey {issuer}.key -CAcreateserial -sha256 -out {name}.pem"));
    }

    /// Signs the key of `name` anew for a year long past, by `-cert FILE -keyfile FILE` or
    /// `-selfsign -keyfile FILE`.
    fn expire(&self, name: &str, signer: &str) {
        let config = "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\ndefault_md=sha256\npolicy=any\n\
                      copy_extensions=copy\n[any]\ncommonName=supplied\n";
        std::fs::write(self.path("ca.conf"), config).unwrap();
        std::fs::write(self.path("index"), "").unwrap();
        let dates = "-startdate 20200101000000Z -enddate 20210101000000Z";
        self.openssl(&format!(
            "ca -batch -notext -config ca.conf {signer} {dates} -in {name}.csr -out {name}.pem"
        ));
    }

    fn path(&self, file: &str) -> String {
        self.0.path().join(file).display().to_string()
    }

    fn read(&self, file: &str) -> String {
        std::fs::read_to_string(self.path(file)).unwrap()
    }

    /// The certificates of these names, with the key of the first.
    fn chain(&self, names: &[&str]) -> Issued {
        Issued {
            certificate: names
                .iter()
                .map(|name| self.read(&format!("{name}.pem")))
                .collect(),
            key: self.read(&format!("{}.key", names[0])),
        }
    }

    /// Shakes hands, in memory, as the client of S3, LDAP, OpenID and reindex does.
    fn call(&self, server: &str, trusted: &str, host: &'static str) -> Result<(), String> {
        let own = SingleCertAndKey::from(certified(&self.chain(&[server])).unwrap());
        let config = ServerConfig::builder_with_provider(provider())
            .with_safe_default_protocol_versions()
            .unwrap();
        let mut server = ServerConnection::new(Arc::new(
            config
                .with_no_client_auth()
                .with_cert_resolver(Arc::new(own)),
        ))
        .unwrap();
        let config = tls_config(Some(self.read(&format!("{trusted}.pem")).as_bytes())).unwrap();
        let mut client = ClientConnection::new(Arc::new(config), host.try_into().unwrap()).unwrap();
        while client.is_handshaking() {
            let mut there = Vec::new();
            let mut back = Vec::new();
            while client.wants_write() {
                client.write_tls(&mut there).unwrap();
            }
            server.read_tls(&mut there.as_slice()).unwrap();
            server.process_new_packets().unwrap();
            while server.wants_write() {
                server.write_tls(&mut back).unwrap();
            }
            assert!(!back.is_empty(), "the handshake is stuck");
            client.read_tls(&mut back.as_slice()).unwrap();
            client
                .process_new_packets()
                .map_err(|error| error.to_string())?;
        }
        Ok(())
    }

    /// A node with these files on its transport port, and plain HTTP.
    fn node(&self, name: &str, trusted: &str, more: &[String]) -> TestNode {
        let files = [
            ("cert", format!("{name}.pem")),
            ("key", format!("{name}.key")),
            ("trustedcas", format!("{trusted}.pem")),
        ];
        let files = files.map(|(key, file)| {
            format!(
                "plugins.security.ssl.transport.pem{key}_filepath={}",
                self.path(&file)
            )
        });
        TestNode::new(
            NODE,
            "openssl",
            name,
            [
                &files[..],
                more,
                &["plugins.security.ssl_only=true".to_owned()][..],
            ]
            .concat(),
        )
    }
}

// Needs OpenSSL 3.
#[test]
fn ci_a_server_is_trusted_by_its_own_certificate_or_by_a_wildcard_and_no_further() {
    let pki = Pki::new();
    let host = "-subj /CN=store -addext subjectAltName=DNS:store.test";
    pki.self_signed("own", host);
    pki.self_signed("twin", host);
    pki.self_signed("nameless", "-subj /CN=store.test");
    pki.self_signed(
        "for-clients",
        &format!("{host} -addext extendedKeyUsage=clientAuth"),
    );
    pki.issue("authority", "ca", host);
    pki.issue(
        "wild",
        "ca",
        &format!("-subj / {LEAF} -addext subjectAltName=critical,DNS:*.search.test"),
    );
    pki.openssl(&format!(
        "req -new {NEW_KEY} -keyout old.key -out old.csr {host} -addext basicConstraints=CA:TRUE"
    ));
    pki.expire("old", "-selfsign -keyfile old.key");
    assert_eq!(
        [
            pki.call("own", "own", "store.test"),
            pki.call("wild", "ca", "a.search.test")
        ],
        [Ok(()), Ok(())]
    );
    for (server, trusted, host, reason) in [
        ("own", "own", "other.test", "subjectAltName=DNS:other.test"),
        ("twin", "own", "store.test", "CA:TRUE"),
        ("authority", "ca", "store.test", "CA:TRUE"),
        ("authority", "authority", "store.test", "CA:TRUE"),
        (
            "nameless",
            "nameless",
            "store.test",
            "has no subjectAltName",
        ),
        (
            "for-clients",
            "for-clients",
            "store.test",
            "extendedKeyUsage",
        ),
        ("old", "old", "store.test", "is valid only from 2020"),
        ("wild", "ca", "a.b.search.test", "not for [a.b.search.test]"),
        ("wild", "ca", "search.test", "not for [search.test]"),
        ("wild", "own", "a.search.test", "which is not trusted"),
    ] {
        let refusal = pki.call(server, trusted, host).expect_err(server);
        assert!(refusal.contains(reason), "{server}: {refusal}");
    }
}

// Needs OpenSSL 3.
#[test]
fn ci_an_admin_of_version_1_signs_in_only_from_a_trusted_authority() {
    let pki = Pki::new();
    pki.self_signed("namesake", "-subj /CN=root");
    pki.issue("middle", "ca", "-subj /CN=middle");
    pki.issue("server", "ca", &format!("-subj /CN=server {LEAF}"));
    pki.issue(
        "last",
        "ca",
        "-subj /CN=last -addext basicConstraints=CA:TRUE,pathlen:0",
    );
    pki.issue("beyond", "last", "-subj /CN=beyond");
    pki.admin("rsa", "ca", "-newkey rsa:2048 -nodes");
    let issuers = [
        ("ec", "ca"),
        ("old", "ca"),
        ("deep", "middle"),
        ("forged", "namesake"),
        ("by-leaf", "server"),
        ("by-v1", "ec"),
        ("far", "beyond"),
    ];
    for (name, issuer) in issuers {
        pki.admin(name, issuer, NEW_KEY);
    }
    pki.expire("old", "-cert ca.pem -keyfile ca.key");
    for version in ["TLSv1.3", "TLSv1.2"] {
        let trusted = format!(
            "plugins.security.ssl.http.pemtrustedcas_filepath={}",
            pki.path("ca.pem")
        );
        let protocol = format!("plugins.security.ssl.http.enabled_protocols={version}");
        let mut node = TestNode::new(NODE, "version-1", "version-1", Vec::new());
        node.secure();
        node.configure([
            trusted,
            protocol,
            "plugins.security.authcz.admin_dn=CN=admin".to_owned(),
        ]);
        node.restart();
        let signs_in = |names: &[&str]| {
            let answer = node.anonymous().with_certificate(&pki.chain(names)).json(
                "GET",
                "/_plugins/_security/authinfo",
                None,
            );
            answer.is_ok_and(|(_, user)| user["user_name"] == "CN=admin")
        };
        for chain in [&["rsa"][..], &["ec"], &["deep", "middle"]] {
            assert!(signs_in(chain), "{chain:?} over {version}");
        }
        for chain in [
            &["old"][..],
            &["deep"],
            &["forged", "namesake"],
            &["by-leaf", "server"],
            &["by-v1", "ec"],
            &["far", "beyond", "last"],
        ] {
            assert!(!signs_in(chain), "{chain:?} over {version}");
        }
    }
}

// Needs OpenSSL 3.
#[test]
fn ci_nodes_without_a_subject_are_known_by_their_dns_names() {
    let pki = Pki::new();
    // Names that are numbers resolve without a name server.
    let many: String = (2..12)
        .map(|number| format!("DNS:127.0.0.{number},"))
        .collect();
    for (name, hosts) in [
        ("a", "DNS:search,"),
        ("b", "DNS:search,"),
        ("listed", "DNS:search-3,"),
        ("shop", "DNS:shop,"),
    ] {
        pki.issue(
            name,
            "ca",
            &format!(
                "-subj / {LEAF} -addext subjectAltName=critical,{hosts}DNS:localhost,IP:127.0.0.1"
            ),
        );
    }
    pki.issue(
        "many",
        "ca",
        &format!("-subj /CN=search-4 {LEAF} -addext subjectAltName={many}DNS:localhost"),
    );
    let mut settings = vec!["plugins.security.nodes_dn=CN=search-*".to_owned()];
    let mut first = pki.node("a", "ca", &settings);
    first.restart();
    settings.push(format!("discovery.seed_hosts={}", first.seed()));
    let mut second = pki.node("b", "ca", &settings);
    second.spawn();
    settings[0].push_str(";CN=search");
    let mut others = ["listed", "many"].map(|name| pki.node(name, "ca", &settings));
    for node in &mut others {
        node.spawn();
    }
    refuses(
        &mut pki.node("shop", "ca", &settings),
        "[CN=shop] is not that of a node: it has no subject",
    );
    // The cluster manager has to call each node for this.
    eventually(LIMIT, "all nodes answer", || {
        first.must(200, "GET", "/_nodes/stats/fs", None)["_nodes"]["successful"] == 4
    });

    pki.issue(
        "astray",
        "ca",
        &format!("-subj /CN=search-5 {LEAF} -addext subjectAltName=IP:127.0.0.9"),
    );
    let mut astray = pki.node("astray", "ca", &settings);
    astray.spawn();
    eventually(LIMIT, "the wrong host is explained", || {
        first
            .log()
            .contains("is for [127.0.0.9], not for [127.0.0.1]; `openssl req")
    });
}

// Needs OpenSSL 3.
#[test]
fn ci_nodes_share_a_self_signed_certificate_and_a_bad_one_is_explained() {
    let pki = Pki::new();
    let host = "-subj /CN=search -addext subjectAltName=IP:127.0.0.1";
    pki.self_signed("shared", host);
    let mut first = pki.node("shared", "shared", &[]);
    first.restart();
    let mut second = pki.node(
        "shared",
        "shared",
        &[
            format!("discovery.seed_hosts={}", first.seed()),
            "node.name=second".to_owned(),
        ],
    );
    second.spawn();
    first.must(200, "GET", "/_cluster/health?wait_for_nodes=2", None);

    pki.issue(
        "p521",
        "ca",
        &format!("{host} {LEAF} -pkeyopt ec_paramgen_curve:P-521"),
    );
    refuses(
        &mut pki.node("p521", "ca", &[]),
        "(P-521 is not supported); `openssl genpkey",
    );
    pki.issue(
        "half",
        "ca",
        &format!("{host} {LEAF} -addext extendedKeyUsage=serverAuth"),
    );
    refuses(
        &mut pki.node("half", "ca", &[]),
        "a node needs both; `openssl req",
    );
}
