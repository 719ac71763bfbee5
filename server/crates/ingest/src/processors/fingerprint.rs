//! `fingerprint`: a hash of fields, equal to the one that OpenSearch computes.

use super::{Change, change, fail};
use crate::config::Config;
use crate::document::METADATA;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use md5::{Digest as _, Md5};
use sha3::Sha3_256;
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::Result;
use tandem_common::json::Options;

pub(super) fn build(config: &mut Config<'_>) -> Result<Change> {
    let fields = names(config, "fields")?;
    let excluded = names(config, "exclude_fields")?;
    if !fields.is_empty() && !excluded.is_empty() {
        return Err(config.refuse("fields", "either fields or exclude_fields can be set"));
    }
    let target = config.text_or("target_field", "fingerprint")?;
    let method = config.text_or("hash_method", "SHA-1@2.16.0")?;
    let hash: fn(&[u8]) -> Vec<u8> =
        match method.to_uppercase().as_str() {
            "MD5@2.16.0" => |bytes| Md5::digest(bytes).to_vec(),
            "SHA-1@2.16.0" => |bytes| sha1_smol::Sha1::from(bytes).digest().bytes().to_vec(),
            "SHA-256@2.16.0" => |bytes| {
                ring::digest::digest(&ring::digest::SHA256, bytes)
                    .as_ref()
                    .to_vec()
            },
            "SHA3-256@2.16.0" => |bytes| Sha3_256::digest(bytes).to_vec(),
            _ => return Err(config.refuse(
                "hash_method",
                "hash method must be MD5@2.16.0, SHA-1@2.16.0, SHA-256@2.16.0 or SHA3-256@2.16.0",
            )),
        };
    let ignore_missing = config.flag("ignore_missing")?;
    change(move |document| {
        let names = if fields.is_empty() {
            &BTreeSet::from_iter(document.fields.keys()) - &excluded
        } else {
            fields.clone()
        };
        let mut text = String::new();
        for name in names
            .into_iter()
            .filter(|name| !METADATA.contains(&name.as_str()))
        {
            let top_level = if fields.is_empty() {
                document.fields.get(&name)
            } else {
                None
            };
            let value = match top_level.or_else(|| document.find(&name)) {
                Some(value) => value,
                None if ignore_missing => continue,
                None => return fail(format!("field [{name}] doesn't exist")),
            };
            let mut pending = vec![(name, value)];
            let mut leaves = BTreeMap::new();
            while let Some((path, value)) = pending.pop() {
                if !value.is_map() {
                    let shown = value.to_hashed_text()?;
                    document.charge(shown.len())?;
                    leaves.insert(path, shown);
                    continue;
                }
                for key in value.keys() {
                    document.charge(path.len() + key.len())?;
                    pending.push((format!("{path}.{key}"), value.get(&key).unwrap_or_default()));
                }
            }
            text.extend(
                leaves.into_iter().map(|(path, shown)| {
                    format!("|{path}|{}:{shown}", shown.encode_utf16().count())
                }),
            );
        }
        if text.is_empty() {
            return Ok(());
        }
        text.push('|');
        document.set(
            &target,
            format!("{method}:{}", BASE64_STANDARD.encode(hash(text.as_bytes()))).into(),
        )
    })
}

fn names(config: &mut Config<'_>, option: &'static str) -> Result<BTreeSet<String>> {
    let names = config.optional_texts(option)?.unwrap_or_default();
    if names.iter().any(String::is_empty) {
        return Err(config.refuse(option, "field name cannot be null nor empty"));
    }
    Ok(names.into_iter().collect())
}
