//! The keys that verify JSON web tokens, and `ring` as the crypto provider of `jsonwebtoken`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use jsonwebtoken::crypto::{CryptoProvider, JwtVerifier, KeyUtils};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::signature::{Error as BadSignature, Verifier};
use jsonwebtoken::{Algorithm, DecodingKey, DecodingKeyKind};
use ring::{hmac, signature};
use x509_parser::prelude::{FromDer as _, SubjectPublicKeyInfo};

/// A shorter shared secret could be brute-forced from one token.
const SECRET_BYTES_MIN: usize = 32;

static PROVIDER: CryptoProvider = CryptoProvider {
    signer_factory: |_, _| Err(ErrorKind::InvalidAlgorithm.into()),
    verifier_factory: verifier,
    key_utils: KeyUtils::new_unimplemented(),
};

/// Makes `jsonwebtoken` use `ring`. A second call changes nothing.
pub(super) fn install() {
    let _ = PROVIDER.install_default();
}

/// Parses a `signing_key`: a public key in PEM, with or without its first and last line, or a
/// shared secret in base64.
pub(super) fn parse_key(text: &str) -> Result<DecodingKey, &'static str> {
    let body = text
        .split("-----")
        .filter(|part| !part.starts_with("BEGIN ") && !part.starts_with("END "));
    let encoded: String = body
        .flat_map(str::chars)
        .filter(|letter| !letter.is_whitespace() && *letter != '=')
        .collect();
    let bytes = STANDARD_NO_PAD
        .decode(encoded)
        .map_err(|_| "[signing_key] is neither PEM nor base64")?;
    // A public key must never count as a shared secret, with which anybody could sign.
    if let Ok((_, info)) = SubjectPublicKeyInfo::from_der(&bytes) {
        let key: &[u8] = &info.subject_public_key.data;
        return match info.algorithm.algorithm.to_id_string().as_str() {
            "1.2.840.113549.1.1.1" => Ok(DecodingKey::from_rsa_der(key)),
            "1.2.840.10045.2.1" if matches!(key.len(), 65 | 97) => {
                Ok(DecodingKey::from_ec_der(key))
            }
            "1.3.101.112" => Ok(DecodingKey::from_ed_der(key)),
            _ => Err("[signing_key] must be an RSA, P-256, P-384 or Ed25519 key"),
        };
    }
    // Keys and certificates in DER start with a long sequence.
    let is_der = matches!(bytes.as_slice(), [0x30, 0x82, high, low, rest @ ..] if usize::from(u16::from_be_bytes([*high, *low])) == rest.len());
    if is_der || text.contains("-----") {
        return Err("[signing_key] must be a PUBLIC KEY in PEM");
    }
    if bytes.len() < SECRET_BYTES_MIN {
        return Err("a shared [signing_key] must have at least 32 bytes");
    }
    DecodingKey::from_secret(&bytes).map_err(|_| "[signing_key] is empty")
}

struct RingVerifier {
    algorithm: Algorithm,
    key: DecodingKey,
}

fn verifier(
    algorithm: &Algorithm,
    key: &DecodingKey,
) -> jsonwebtoken::errors::Result<Box<dyn JwtVerifier>> {
    // The token names the algorithm, so it must not decide how the key is read.
    if !key.family().algorithms().contains(algorithm) {
        return Err(ErrorKind::InvalidAlgorithm.into());
    }
    Ok(Box::new(RingVerifier {
        algorithm: *algorithm,
        key: key.clone(),
    }))
}

impl JwtVerifier for RingVerifier {
    fn algorithm(&self) -> Algorithm {
        self.algorithm
    }
}

impl Verifier<Vec<u8>> for RingVerifier {
    fn verify(&self, message: &[u8], signed: &Vec<u8>) -> Result<(), BadSignature> {
        let bytes = self.key.try_get_as_bytes().unwrap_or_default();
        let shared = |algorithm: hmac::Algorithm| {
            hmac::verify(&hmac::Key::new(algorithm, bytes), message, signed)
        };
        let public = |algorithm: &'static dyn signature::VerificationAlgorithm| {
            signature::UnparsedPublicKey::new(algorithm, bytes).verify(message, signed)
        };
        let rsa = |parameters: &'static signature::RsaParameters| match self.key.kind() {
            DecodingKeyKind::RsaModulusExponent { n, e } => {
                // Some providers write the modulus with a sign byte, which `ring` refuses.
                let n = n.strip_prefix(&[0_u8]).unwrap_or(n.as_slice());
                signature::RsaPublicKeyComponents { n, e: e.as_slice() }
                    .verify(parameters, message, signed)
            }
            DecodingKeyKind::SecretOrDer(_) => public(parameters),
        };
        let outcome = match self.algorithm {
            Algorithm::HS256 => shared(hmac::HMAC_SHA256),
            Algorithm::HS384 => shared(hmac::HMAC_SHA384),
            Algorithm::HS512 => shared(hmac::HMAC_SHA512),
            Algorithm::RS256 => rsa(&signature::RSA_PKCS1_2048_8192_SHA256),
            Algorithm::RS384 => rsa(&signature::RSA_PKCS1_2048_8192_SHA384),
            Algorithm::RS512 => rsa(&signature::RSA_PKCS1_2048_8192_SHA512),
            Algorithm::PS256 => rsa(&signature::RSA_PSS_2048_8192_SHA256),
            Algorithm::PS384 => rsa(&signature::RSA_PSS_2048_8192_SHA384),
            Algorithm::PS512 => rsa(&signature::RSA_PSS_2048_8192_SHA512),
            Algorithm::ES256 => public(&signature::ECDSA_P256_SHA256_FIXED),
            Algorithm::ES384 => public(&signature::ECDSA_P384_SHA384_FIXED),
            Algorithm::EdDSA => public(&signature::ED25519),
            _ => Err(ring::error::Unspecified),
        };
        outcome.map_err(|_| BadSignature::new())
    }
}
