//! `user_agent`: the browser, operating system and device that a `User-Agent` header names.
//!
//! The rules in `regexes.yaml.gz` are `regexes.yaml` of uap-core (Copyright 2009 Google Inc.,
//! Apache License 2.0), unchanged, as the crate `ua-parser` 0.2.2 has it. They are compiled when
//! the first document needs them.

use super::{Change, Field, change};
use crate::config::Config;
use serde_json::{Value as Json, json};
use std::io::Read as _;
use std::sync::{Arc, LazyLock};
use tandem_common::cache::Cache;
use tandem_common::json::Options;
use tandem_common::{Error, Result};
use tandem_script::Value;
use ua_parser::{Extractor, Regexes};

/// The valid properties. As in OpenSearch, those after the fifth are accepted but have no effect.
const PROPERTIES: [&str; 12] = [
    "NAME", "OS", "DEVICE", "ORIGINAL", "VERSION", "MAJOR", "MINOR", "PATCH", "OS_NAME",
    "OS_MAJOR", "OS_MINOR", "BUILD",
];
/// Only this many characters of a header are parsed.
const HEADER_CHARACTERS_MAX: usize = 2_048;
/// About how much memory the details of a header take.
const DETAILS_BYTES: usize = 2_048;

static RULES: LazyLock<Result<Extractor<'static>>> = LazyLock::new(rules);
/// A cache of parsed headers. A few distinct headers account for most requests in a log.
static CACHE: LazyLock<Cache> = LazyLock::new(Cache::default);

pub(super) fn build(config: &mut Config<'_>) -> Result<Change> {
    let field = Field::read(config)?;
    let target = config.text_or("target_field", "user_agent")?;
    if let Some(file) = config
        .optional_text("regex_file")?
        .filter(|file| *file != "_default_")
    {
        return Err(config.refuse(
            "regex_file",
            &format!("regex file [{file}] doesn't exist (only the built-in rules are supported)"),
        ));
    }
    if config.optional_flag("ecs")? == Some(false) {
        return Err(config.refuse(
            "ecs",
            "only the format of the Elastic Common Schema is supported",
        ));
    }
    let wanted = config.optional_texts("properties")?;
    if let Some(unknown) = wanted
        .iter()
        .flatten()
        .find(|name| !PROPERTIES.contains(&name.to_uppercase().as_str()))
    {
        let valid = "NAME, MAJOR, MINOR, PATCH, OS, OS_NAME, OS_MAJOR, OS_MINOR, DEVICE, BUILD, ORIGINAL, VERSION";
        return Err(config.refuse(
            "properties",
            &format!("illegal property value [{unknown}]. valid values are [{valid}]"),
        ));
    }
    change(move |document| {
        let Some(header) = field.text(document, "parse user-agent")? else {
            return Ok(());
        };
        let start: String = header.chars().take(HEADER_CHARACTERS_MAX).collect();
        let mut details = Arc::unwrap_or_clone(CACHE.get(
            start.clone(),
            |_| DETAILS_BYTES,
            || details(&start),
        )?);
        details["original"] = Json::from(&*header);
        let is_wanted = |key: &str| {
            wanted
                .as_ref()
                .is_none_or(|names| names.iter().any(|name| name.eq_ignore_ascii_case(key)))
        };
        if let Some(fields) = details.as_object_mut() {
            fields.retain(|key, value| !value.is_null() && is_wanted(key));
        }
        document.set(&target, Value::from_json(&details))
    })
}

fn details(header: &str) -> Result<Json> {
    let rules = RULES.as_ref().map_err(Error::clone)?;
    let mut details = json!({"name": "Other", "original": null, "os": null, "device": {"name": "Other"}, "version": null});
    if let Some(agent) = rules.ua.extract(header) {
        details["name"] = json!(agent.family);
        details["version"] = json!(version([
            agent.major,
            agent.minor,
            agent.patch,
            agent.patch_minor
        ]));
    }
    if let Some(os) = rules.os.extract(header) {
        details["os"] = match version([
            os.major.as_deref(),
            os.minor.as_deref(),
            os.patch.as_deref(),
            os.patch_minor.as_deref(),
        ]) {
            Some(version) => {
                json!({"name": os.os, "version": version, "full": format!("{} {version}", os.os)})
            }
            None => json!({"name": os.os}),
        };
    }
    if let Some(device) = rules.dev.extract(header) {
        details["device"]["name"] = json!(device.device);
    }
    Ok(details)
}

fn version(parts: [Option<&str>; 4]) -> Option<String> {
    let known: Vec<&str> = parts.into_iter().map_while(|part| part).collect();
    (!known.is_empty()).then(|| known.join("."))
}

fn rules() -> Result<Extractor<'static>> {
    let broken = |reason: String| {
        Error::internal(format!(
            "the rules for user agents cannot be read: {reason}"
        ))
    };
    let mut text = String::new();
    flate2::read::GzDecoder::new(include_bytes!("regexes.yaml.gz").as_slice())
        .read_to_string(&mut text)?;
    let regexes: Regexes<'static> =
        serde_norway::from_str(&text).map_err(|error| broken(error.to_string()))?;
    Extractor::try_from(regexes).map_err(|error| broken(error.to_string()))
}
