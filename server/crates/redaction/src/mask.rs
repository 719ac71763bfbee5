//! Field masking: replaces a string with its hash, or rewrites it with regular expressions.

use blake2::digest::{CustomizedInit as _, Digest as _};
use ring::digest;
use std::fmt::Write as _;
use tandem_common::{Error, Result};
use tandem_script::java_regex::JavaRegex;

/// The number of salt bytes that are used, as in OpenSearch.
const SALT_BYTES: usize = 16;

/// The part of a `masked_fields` entry after the field pattern.
pub enum Mask {
    /// BLAKE2b-256. The salt is passed as the personalization parameter, as in OpenSearch, so that
    /// both produce the same hashes.
    Salted(Vec<u8>),
    /// A hash of the SHA family.
    Sha(&'static digest::Algorithm),
    /// MD5.
    Md5,
    /// Regular expressions and their replacements, applied in turn.
    Replace(Vec<(JavaRegex, String)>),
}

impl Mask {
    /// Parses `field`, `field::algorithm` or `field::/regex/::replacement…` into the field pattern
    /// and its mask.
    pub(super) fn parse<'e>(entry: &'e str, salt: &str) -> Result<(&'e str, Mask)> {
        let invalid =
            |why: &str| Error::illegal_argument(format!("invalid masked field [{entry}]: {why}"));
        let mut parts = entry.split("::");
        let field = parts.next().unwrap_or_default();
        let mask = match parts.collect::<Vec<_>>().as_slice() {
            [] => Mask::Salted(salt.bytes().take(SALT_BYTES).collect()),
            [algorithm] => match algorithm.to_ascii_uppercase().replace('-', "").as_str() {
                "MD5" => Mask::Md5,
                "SHA1" => Mask::Sha(&digest::SHA1_FOR_LEGACY_USE_ONLY),
                "SHA256" => Mask::Sha(&digest::SHA256),
                "SHA384" => Mask::Sha(&digest::SHA384),
                "SHA512" => Mask::Sha(&digest::SHA512),
                "SHA512/256" => Mask::Sha(&digest::SHA512_256),
                _ => {
                    return Err(invalid(
                        "the algorithm is not one of MD5, SHA-1, SHA-256, SHA-384, SHA-512 and SHA-512/256",
                    ));
                }
            },
            pairs => {
                let step = |pair: &[&str]| {
                    let [regex, replacement] = pair else {
                        return Err(invalid("a regular expression has no replacement"));
                    };
                    let regex = between_slashes(regex).ok_or_else(|| {
                        invalid("a regular expression must stand between slashes")
                    })?;
                    Ok((JavaRegex::new(regex, "")?, (*replacement).to_owned()))
                };
                Mask::Replace(pairs.chunks(2).map(step).collect::<Result<_>>()?)
            }
        };
        Ok((field, mask))
    }

    /// Returns the masked text.
    pub fn apply(&self, text: &str) -> String {
        match self {
            Mask::Salted(salt) => hex(&blake2::Blake2b256::new_customized(salt)
                .chain_update(text)
                .finalize()),
            Mask::Sha(algorithm) => hex(digest::digest(algorithm, text.as_bytes()).as_ref()),
            Mask::Md5 => hex(&md5::Md5::digest(text)),
            // If a regular expression exceeds its backtracking limit, the unmasked text must not be
            // returned.
            Mask::Replace(steps) => steps
                .iter()
                .try_fold(text.to_owned(), |text, (regex, by)| {
                    replace_all(regex, by, &text)
                })
                .unwrap_or_default(),
        }
    }
}

/// Returns `a` of `/a/`.
pub(super) fn between_slashes(text: &str) -> Option<&str> {
    text.strip_prefix('/')?.strip_suffix('/')
}

fn hex(bytes: &[u8]) -> String {
    bytes
        .iter()
        .fold(String::with_capacity(2 * bytes.len()), |mut text, byte| {
            let _ = write!(text, "{byte:02x}");
            text
        })
}

/// Java's `replaceAll`; `None` if the expression backtracks too much.
fn replace_all(regex: &JavaRegex, replacement: &str, text: &str) -> Option<String> {
    let mut replaced = String::new();
    let mut copied = 0;
    let mut at = 0;
    while let Some(groups) = regex.try_groups_at(text, at)? {
        let (start, end) = groups.get(0)?;
        replaced.push_str(text.get(copied..start)?);
        regex.expand(replacement, text, &groups, &mut replaced);
        (copied, at) = (end, JavaRegex::after(text, (start, end)));
    }
    replaced.push_str(text.get(copied..)?);
    Some(replaced)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_mask_replaces_a_text() {
        for (entry, expected) in [
            (
                "f",
                "854058c753a56eff4ce35a0dc713b6337325d9a37806404a3732947d5d720f58",
            ),
            ("f::MD5", "190dafab69706a67221c1226360de7dc"),
            (
                "f::SHA-256",
                "f5047344122f0dee9974ba6761e61c6b8649e1f3968d13a635ebbf7be53a3a0d",
            ),
            ("f::/[0-9]{1,3}$/::XXX::/^[0-9]{1,3}/::***", "***.0.0.XXX"),
            (r"f::/(\d+)\..*/::$1", "10"),
        ] {
            let (field, mask) = Mask::parse(entry, "e1ukloTsQlOgPquJ and more").unwrap();
            assert_eq!((field, mask.apply("10.0.0.1").as_str()), ("f", expected));
        }
        assert!(
            ["f::ROT13", "f::a::b", "f::/a/::b::/c/", "f::/(/::b"]
                .iter()
                .all(|entry| Mask::parse(entry, "").is_err())
        );
    }
}
