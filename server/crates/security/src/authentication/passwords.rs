//! Password hashes, and the rules for new passwords. Hashing blocks for tens of milliseconds.

use argon2::{Argon2, Params, PasswordHash, PasswordHasher as _, PasswordVerifier};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::env::rng;
use tandem_common::settings::catalogue::{
    RESTAPI_PASSWORD_MESSAGE, RESTAPI_PASSWORD_MIN_LENGTH, RESTAPI_PASSWORD_REGEX,
};
use tandem_common::{Error, Result, Settings};

/// The file, in the data directory, with the new hash of `admin`. The node removes it when the
/// cluster has that hash.
pub const RESET_FILE: &str = "security/reset-admin";
const SALT_BYTES: usize = 16;
/// OpenSearch's limit.
const CHARS_MAX: usize = 100;
/// From this length on, a password needs no mix of letters, digits and symbols.
const CHARS_WITHOUT_MIX: usize = 12;
/// Hashes that cost more than this are refused, because every failed sign-in pays for them.
const BCRYPT_COST_MAX: u32 = 14;
const ARGON2_KIB_MAX: u32 = 256 << 10;
const ARGON2_KIB_PASSES_MAX: u64 = 1 << 20;
/// bcrypt ignores the rest of a longer password.
const BCRYPT_BYTES_MAX: usize = 72;
/// The most hashes that a failed sign-in computes besides the user's own.
const DECOYS_MAX: usize = 4;
/// Commonly guessed words. They are rejected with or without surrounding digits and symbols.
const COMMON: &str = "admin administrator root user test guest default password passwort pass secret changeme changeit letmein welcome \
    login master qwerty qwertz azerty qwertyuiop asdf asdfgh asdfghjkl zxcvbnm qazwsx abc abcd iloveyou monkey dragon football baseball \
    sunshine princess superman trustno opensearch elastic elasticsearch kibana kibanaserver logstash tandem";

/// Hashes a password with argon2id and a new salt.
///
/// # Errors
/// There is no memory for it.
pub fn hash(password: &str) -> Result<String> {
    let mut salt = [0; SALT_BYTES];
    rng::fill(&mut salt);
    hash_with_salt(password, &salt)
}

/// Returns the argon2id hash that replaces the bcrypt hash `old` of the same password. Its salt is
/// derived from `old`, which has a random one itself, so that [`is_same_password`] can tell this
/// from a change of the password.
pub(super) fn rehash(password: &str, old: &str) -> Result<String> {
    hash_with_salt(password, &salt_after(old))
}

/// Whether two hashes are equal, or one has replaced the other at a sign-in. An import of the same
/// file brings the replaced one back.
pub fn is_same_password(one: &str, other: &str) -> bool {
    // The form is `$argon2id$version$parameters$salt$hash`.
    let replaces = |new: &str, old: &str| {
        new.split('$').nth(4) == Some(STANDARD_NO_PAD.encode(salt_after(old)).as_str())
    };
    one == other || replaces(one, other) || replaces(other, one)
}

/// Returns `stored` if it is a hash of all of this password, and else a new hash. So saving a user
/// again is no change of its password.
///
/// # Errors
/// As [`hash`].
pub fn hash_unless_stored(password: &str, stored: &str) -> Result<String> {
    let is_truncated = is_bcrypt(stored) && password.len() >= BCRYPT_BYTES_MAX;
    if !is_truncated && verify(password, stored) {
        return Ok(stored.to_owned());
    }
    hash(password)
}

fn salt_after(hash: &str) -> Vec<u8> {
    ring::digest::digest(&ring::digest::SHA256, hash.as_bytes()).as_ref()[..SALT_BYTES].to_vec()
}

fn hash_with_salt(password: &str, salt: &[u8]) -> Result<String> {
    let hashed = Argon2::default().hash_password_with_salt(password.as_bytes(), salt);
    hashed
        .map(|hash: PasswordHash| hash.to_string())
        .map_err(|error| Error::internal(format!("a password cannot be hashed: {error}")))
}

/// Returns a random password of 144 bits that needs no quotes in a shell or a URL.
pub fn generate() -> String {
    loop {
        let password = random_text(18);
        if password
            .chars()
            .all(|letter| letter.is_ascii_alphanumeric())
        {
            return password;
        }
    }
}

/// Returns the given number of random bytes, in base64.
pub fn random_text(bytes: usize) -> String {
    let mut random = vec![0; bytes];
    rng::fill(&mut random);
    URL_SAFE_NO_PAD.encode(random)
}

/// Whether `hash` is a hash of `password`.
pub fn verify(password: &str, hash: &str) -> bool {
    if is_bcrypt(hash) {
        return bcrypt::verify(password, hash).unwrap_or(false);
    }
    let Ok(parsed) = PasswordHash::new(hash) else {
        return false;
    };
    PasswordVerifier::<PasswordHash>::verify_password(
        &Argon2::default(),
        password.as_bytes(),
        &parsed,
    )
    .is_ok()
}

/// Whether a hash that `password` matched should be replaced. Not if bcrypt truncated the password,
/// because the rest may be mistyped.
pub(super) fn needs_rehash(password: &str, hash: &str) -> bool {
    is_bcrypt(hash) && password.len() < BCRYPT_BYTES_MAX
}

/// Checks that an imported hash can be verified, and at an acceptable cost.
pub fn check_hash(hash: &str) -> Result<(), &'static str> {
    const UNKNOWN: &str = "The hash is neither bcrypt nor argon2";
    let bearable = if is_bcrypt(hash) {
        (4..=BCRYPT_COST_MAX).contains(
            &hash
                .parse::<bcrypt::HashParts>()
                .map_err(|_| UNKNOWN)?
                .get_cost(),
        )
    } else {
        let parsed = PasswordHash::new(hash)
            .ok()
            .filter(|parsed| hash.starts_with("$argon2") && parsed.hash.is_some())
            .ok_or(UNKNOWN)?;
        let params = Params::try_from(&parsed).map_err(|_| UNKNOWN)?;
        params.m_cost() <= ARGON2_KIB_MAX
            && u64::from(params.m_cost()) * u64::from(params.t_cost()) <= ARGON2_KIB_PASSES_MAX
    };
    if bearable {
        Ok(())
    } else {
        Err("The cost of the hash is out of range")
    }
}

fn is_bcrypt(hash: &str) -> bool {
    hash.starts_with("$2")
}

/// Returns the part of a hash that determines its cost.
fn cost(hash: &str) -> &str {
    if is_bcrypt(hash) {
        hash.get(4..6)
    } else {
        hash.split('$').nth(3)
    }
    .unwrap_or_default()
}

/// Picks one hash of each cost, the most used costs first.
pub(super) fn decoys<'a>(hashes: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut costs: BTreeMap<&str, (usize, &str)> = BTreeMap::new();
    hashes.for_each(|hash| costs.entry(cost(hash)).or_insert((0, hash)).0 += 1);
    let mut found: Vec<(usize, &str)> = costs.into_values().collect();
    found.sort_unstable();
    found
        .into_iter()
        .rev()
        .take(DECOYS_MAX)
        .map(|(_, hash)| hash.to_owned())
        .collect()
}

/// Like [`verify`], but a failure always computes one hash of each cost, so its duration reveals
/// nothing about the user.
pub(super) fn verify_at_constant_cost(
    password: &str,
    hash: Option<&str>,
    decoys: &[String],
) -> bool {
    check_at_constant_cost(hash, decoys, |hash| verify(password, hash))
}

fn check_at_constant_cost(
    hash: Option<&str>,
    decoys: &[String],
    mut matches: impl FnMut(&str) -> bool,
) -> bool {
    if hash.is_some_and(&mut matches) {
        return true;
    }
    for decoy in decoys
        .iter()
        .filter(|decoy| hash.is_none_or(|hash| cost(hash) != cost(decoy)))
    {
        std::hint::black_box(matches(decoy));
    }
    false
}

/// Checks a new password. The error is OpenSearch's message.
pub fn check_new(settings: &Settings, user: &str, password: &str) -> Result<(), String> {
    let length = password.chars().count();
    if length < RESTAPI_PASSWORD_MIN_LENGTH.get(settings) {
        return Err("Password is too short".into());
    }
    if length > CHARS_MAX {
        return Err("Password is too long".into());
    }
    if let Some(rule) = rule(settings).map_err(|error| error.to_string())?
        && !rule.is_match(password).unwrap_or(false)
    {
        return Err(RESTAPI_PASSWORD_MESSAGE
            .explicit(settings)
            .unwrap_or_else(|| "Password does not match minimum criteria".into()));
    }
    let lower = password.to_lowercase();
    let user = user.to_lowercase();
    if user.chars().count() >= 4
        && lower.contains(&user)
        && lower.replace(&user, "").chars().count() < 8
    {
        return Err("Password is similar to user name".into());
    }
    if is_weak(password) {
        Err("Weak password".into())
    } else {
        Ok(())
    }
}

/// Compiles the operator's rule for passwords, if there is one.
pub fn rule(settings: &Settings) -> Result<Option<fancy_regex::Regex>> {
    let text = RESTAPI_PASSWORD_REGEX.get(settings);
    let compiled = (!text.is_empty())
        .then(|| fancy_regex::Regex::new(&format!("^(?:{text})$")))
        .transpose();
    compiled.map_err(|error| Error::Settings {
        reason: format!("[{RESTAPI_PASSWORD_REGEX}] is not a regular expression: {error}"),
    })
}

fn is_weak(password: &str) -> bool {
    let letters: Vec<char> = password.chars().collect();
    let kinds: BTreeSet<_> = letters
        .iter()
        .map(|letter| {
            (
                letter.is_lowercase(),
                letter.is_uppercase(),
                letter.is_numeric(),
            )
        })
        .collect();
    let steps = letters
        .windows(2)
        .filter(|pair| u32::from(pair[0]).abs_diff(u32::from(pair[1])) > 1)
        .count();
    let lower = password.to_lowercase();
    let core = lower.trim_matches(|letter: char| !letter.is_alphabetic());
    let word = core
        .replace('0', "o")
        .replace(['@', '4'], "a")
        .replace('3', "e")
        .replace(['$', '5'], "s")
        .replace(['1', '!'], "i");
    let is_common = COMMON
        .split(' ')
        .any(|common| !word.is_empty() && word.replace(common, "").is_empty());
    (letters.len() < CHARS_WITHOUT_MIX && kinds.len() < 3)
        || letters.iter().collect::<BTreeSet<_>>().len() < 5
        || steps < 4
        || (is_common && lower.len() - core.len() < 10)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_kinds_of_hash_are_verified() {
        let old = bcrypt::hash("pässword:1", 4).unwrap();
        let hashes = [
            hash("pässword:1").unwrap(),
            old.replacen("$2b$", "$2y$", 1),
            old.replacen("$2b$", "$2a$", 1),
        ];
        let decoys = decoys(hashes.iter().map(String::as_str));
        assert_eq!(decoys.len(), 2);
        for hash in &hashes {
            assert_eq!(check_hash(hash), Ok(()));
            assert!(
                verify_at_constant_cost("pässword:1", Some(hash), &decoys)
                    && !verify("other", hash)
            );
        }
        assert!(
            !verify_at_constant_cost("pässword:1", None, &decoys),
            "a decoy lets nobody in"
        );
        for broken in [
            "",
            "plain",
            "$2y$12$short",
            "$2é",
            old.replacen("$04$", "$31$", 1).as_str(),
            hashes[0].replace("t=2", "t=9999").as_str(),
        ] {
            assert!(check_hash(broken).is_err(), "{broken}");
        }
    }

    #[test]
    fn a_rehash_and_its_undoing_by_an_import_are_no_change_of_the_password() {
        let imported = bcrypt::hash("first", 4).unwrap();
        let rehashed = rehash("first", &imported).unwrap();
        assert!(is_same_password(&imported, &rehashed));
        assert!(is_same_password(&rehashed, &imported));
        assert!(!is_same_password(&rehashed, &hash("second").unwrap()));
    }

    #[test]
    fn an_unknown_user_and_a_wrong_password_cost_the_same_hashes() {
        let hashes = [
            hash("a").unwrap(),
            hash("b").unwrap(),
            bcrypt::hash("c", 4).unwrap(),
            bcrypt::hash("d", 5).unwrap(),
        ];
        let decoys = decoys(hashes.iter().map(String::as_str));
        let costs_paid = |hash: Option<&str>| {
            let mut costs = Vec::new();
            check_at_constant_cost(hash, &decoys, |hash| {
                costs.push(cost(hash).to_owned());
                false
            });
            costs.sort();
            costs
        };
        assert_eq!(costs_paid(None).len(), 3);
        for hash in &hashes {
            assert_eq!(costs_paid(Some(hash)), costs_paid(None), "{hash}");
        }
    }

    #[test]
    fn common_passwords_are_rejected() {
        let check = |password: &str| {
            check_new(&Settings::new(), "admin", password)
                .err()
                .unwrap_or_default()
        };
        for good in [
            "myStrongPassword123!",
            "ccr-integ-test@123",
            "correct horse battery",
            "Xk7#pq2m",
            generate().as_str(),
        ] {
            assert_eq!(check(good), "", "{good}");
        }
        for weak in [
            "password",
            "P@ssw0rd123!",
            "123456789012",
            "aaaaaaaaaaaaaaaa",
            "passwordpassword",
            "abcdefghijklmnop",
            "kdhfueow",
        ] {
            assert_eq!(check(weak), "Weak password", "{weak}");
        }
        assert_eq!(check("admin"), "Password is too short");
        assert_eq!(check("Admin@1234"), "Password is similar to user name");
        assert_eq!(check(&"Xk7#pq2m".repeat(13)), "Password is too long");
    }
}
