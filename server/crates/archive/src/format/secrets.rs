//! The definitions that may hold secrets, and the key that seals them with ChaCha20-Poly1305.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::env::rng;
use tandem_common::json::to_bytes;
use tandem_common::{Error, IndexUuid, Result, Settings};
use tandem_repository::Cipher;
use tandem_state::archive::KeyText;
use tandem_state::definitions::{Definitions, Kind};
use tandem_state::lifecycle::ManagedIndex;
use tandem_tls::sha256;

const KEY_BYTES: usize = 32;
/// How many characters of its digest name a key.
const ID_LENGTH: usize = 16;

/// The kinds that are not sealed. Lifecycle policies are not among them, because they may hold the URL of a webhook.
const PLAIN: [Kind; 11] = [
    Kind::Setting,
    Kind::AnalysisFile,
    Kind::WorkloadGroup,
    Kind::SnapshotPolicy,
    Kind::Script,
    Kind::IngestPipeline,
    Kind::AwaitedPipeline,
    Kind::SearchPipeline,
    Kind::ComponentTemplate,
    Kind::IndexTemplate,
    Kind::LegacyTemplate,
];

/// What only the key opens.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Secrets {
    /// The definitions of the kinds that are not [plain](is_plain), without the archive's own.
    pub definitions: Definitions,
    /// The user `admin` as a definition. The others lack it, because each cluster has its own.
    pub administrator: Option<Arc<str>>,
    /// The persistent settings that are about the nodes, connections and consents of the cluster.
    pub own_settings: Settings,
    /// The managed indices whose policy names a webhook. The catalogue has the others.
    pub managed: BTreeMap<IndexUuid, Arc<ManagedIndex>>,
}

/// Sealed [`Secrets`]: the nonce, the ciphertext and the tag, in base64.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed(Arc<str>);

/// The key of an archive.
#[derive(Clone)]
pub struct Key([u8; KEY_BYTES]);

/// Whether definitions of the kind with this name are stored without a seal.
pub fn is_plain(kind: &str) -> bool {
    PLAIN.iter().any(|plain| plain.name() == kind)
}

/// Whether an index has its own copy of a policy with a `destination`, whose URL and headers are secrets.
pub fn names_webhook(managed: &ManagedIndex) -> bool {
    let mut open = vec![&managed.policy.definition];
    open.extend(managed.change.iter().map(|change| &change.policy.definition));
    while let Some(value) = open.pop() {
        match value {
            Value::Object(fields) if fields.contains_key("destination") => return true,
            Value::Object(fields) => open.extend(fields.values()),
            Value::Array(items) => open.extend(items),
            _ => {}
        }
    }
    false
}

impl Key {
    /// Makes a new one.
    pub fn random() -> Self {
        let mut bytes = [0; KEY_BYTES];
        rng::fill(&mut bytes);
        Self(bytes)
    }

    /// Parses the text of a key file.
    ///
    /// # Errors
    /// It is not 32 bytes in base64. The error does not quote it.
    pub fn parse(text: &str) -> Result<Self> {
        let bytes = STANDARD.decode(text.trim()).ok().and_then(|bytes| <[u8; KEY_BYTES]>::try_from(bytes).ok());
        bytes.map(Self).ok_or_else(|| Error::illegal_argument(format!("the key of an archive must be [{KEY_BYTES}] bytes in base64")))
    }

    /// Returns it in base64.
    pub fn text(&self) -> KeyText {
        KeyText(STANDARD.encode(self.0))
    }

    /// Returns a name that tells it from other keys, and gives nothing away.
    pub fn id(&self) -> String {
        sha256(&[b"tandem archive key ".as_slice(), &self.0].concat()).chars().take(ID_LENGTH).collect()
    }

    /// Returns the cipher for packs and the files of bases.
    pub fn data_cipher(&self) -> Cipher {
        Cipher::new(&self.0)
    }

    /// Seals secrets for a timeline.
    pub fn seal(&self, timeline: &str, secrets: &Secrets) -> Result<Sealed> {
        let (mut nonce, mut bytes) = ([0; NONCE_LEN], to_bytes(secrets)?.to_vec());
        rng::fill(&mut nonce);
        let sealed = self.cipher().seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(timeline), &mut bytes);
        sealed.map_err(|_| Error::internal("the secrets cannot be sealed"))?;
        Ok(Sealed(STANDARD.encode([nonce.as_slice(), &bytes].concat()).into()))
    }

    /// Opens the secrets of a timeline.
    ///
    /// # Errors
    /// They were sealed with another key, or for another timeline.
    pub fn open(&self, timeline: &str, sealed: &Sealed) -> Result<Secrets> {
        let opened = || -> Option<Secrets> {
            let mut bytes = STANDARD.decode(sealed.0.as_bytes()).ok()?;
            let (nonce, rest) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
            let json = self.cipher().open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::from(timeline), rest).ok()?;
            serde_json::from_slice(json).ok()
        };
        opened()
            .ok_or_else(|| Error::illegal_argument(format!("the key [{}] does not open the secrets of timeline [{timeline}]", self.id())))
    }

    fn cipher(&self) -> LessSafeKey {
        LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, &self.0).expect("the key has the length of the cipher's"))
    }
}
