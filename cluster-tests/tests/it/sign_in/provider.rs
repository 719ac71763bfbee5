//! An imitation of an OpenID provider, and the keys that sign its tokens.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _};
use serde_json::{Value, json};
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

/// An OpenID provider that publishes one key.
#[derive(Clone)]
pub(super) struct Provider {
    pub(super) url: String,
    pub(super) published: Arc<Mutex<Value>>,
    pub(super) fetches: Arc<AtomicU64>,
    /// While this is set, it closes each connection without an answer.
    pub(super) is_down: Arc<AtomicBool>,
}

impl Provider {
    pub(super) fn start(key: &Key) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let provider = Self {
            url,
            published: Arc::new(Mutex::new(key.public())),
            fetches: Arc::default(),
            is_down: Arc::default(),
        };
        let served = provider.clone();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().map_while(Result::ok) {
                let head: Vec<String> = BufReader::new(&stream)
                    .lines()
                    .map_while(Result::ok)
                    .take_while(|line| !line.is_empty())
                    .collect();
                if !served.is_down.load(Ordering::Relaxed) {
                    let body = served
                        .document(head.first().map_or("", String::as_str))
                        .to_string();
                    let _ = write!(
                        stream,
                        "HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: {}\r\n\r\n{body}",
                        body.len()
                    );
                }
            }
        });
        provider
    }

    pub(super) fn discovery_url(&self) -> String {
        format!("{}/.well-known/openid-configuration", self.url)
    }

    fn document(&self, request_line: &str) -> Value {
        if request_line.starts_with("GET /keys ") {
            self.fetches.fetch_add(1, Ordering::Relaxed);
            return json!({"keys": [{"kty": "unknown"}, self.published.lock().unwrap().clone()]});
        }
        let at = |path: &str| format!("{}/{path}", self.url);
        json!({"issuer": self.url, "jwks_uri": at("keys"), "authorization_endpoint": at("auth"), "token_endpoint": at("token")})
    }
}

pub(super) struct Key(&'static str, EcdsaKeyPair);

impl Key {
    pub(super) fn new(id: &'static str) -> Self {
        let algorithm = &ECDSA_P256_SHA256_FIXED_SIGNING;
        let random = SystemRandom::new();
        let generated = EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
        Self(
            id,
            EcdsaKeyPair::from_pkcs8(algorithm, generated.as_ref(), &random).unwrap(),
        )
    }

    pub(super) fn public(&self) -> Value {
        let (x, y) = self.1.public_key().as_ref()[1..].split_at(32);
        json!({"kty": "EC", "crv": "P-256", "kid": self.0, "x": URL_SAFE_NO_PAD.encode(x), "y": URL_SAFE_NO_PAD.encode(y)})
    }

    pub(super) fn token(&self, claims: &Value) -> String {
        let [header, claims] = [&json!({"alg": "ES256", "kid": self.0}), claims]
            .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
        let signature = self
            .1
            .sign(
                &SystemRandom::new(),
                format!("{header}.{claims}").as_bytes(),
            )
            .unwrap();
        format!("{header}.{claims}.{}", URL_SAFE_NO_PAD.encode(signature))
    }
}
