//! The processors that set, move and remove fields.

use super::{Change, change, fail};
use crate::Document;
use crate::config::Config;
use crate::document::{Duplicates, METADATA, cannot_cast};
use crate::template::{Template, ValueTemplate};
use tandem_common::json::Options;
use tandem_common::{Error, Result, pattern};

const NO_PATH: &str = "field path cannot be null nor empty";

pub(super) fn set(config: &mut Config<'_>) -> Result<Change> {
    let field = config.template("field")?;
    let value = ValueTemplate::new(config.required("value")?)?;
    let overrides = config.optional_flag("override")?.unwrap_or(true);
    let skips_empty = config.flag("ignore_empty_value")?
        && matches!(value, ValueTemplate::Text(Template::Mustache(..)));
    change(move |document| {
        let path = field.render(document)?;
        if !overrides && document.find(&path).is_some_and(|known| !known.is_null()) {
            return Ok(());
        }
        let value = value.render(document)?;
        if skips_empty && value.as_str() == Some("") {
            Ok(())
        } else {
            document.set(&path, value)
        }
    })
}

pub(super) fn append(config: &mut Config<'_>) -> Result<Change> {
    let field = config.template("field")?;
    let value = ValueTemplate::new(config.required("value")?)?;
    let duplicates = if config.optional_flag("allow_duplicates")? == Some(false) {
        Duplicates::Skip
    } else {
        Duplicates::Keep
    };
    change(move |document| {
        let path = field.render(document)?;
        let value = value.render(document)?;
        document.append(
            &path,
            value.items().unwrap_or_else(|| vec![value]),
            duplicates,
        )
    })
}

pub(super) fn remove(config: &mut Config<'_>) -> Result<Change> {
    let (names, excludes) = match (
        config.one_or_more("field")?,
        config.one_or_more("exclude_field")?,
    ) {
        (Some(names), None) => (names, false),
        (None, Some(names)) => (names, true),
        _ => return Err(config.refuse("field", "either field or exclude_field must be set")),
    };
    let fields: Vec<Template> = names
        .iter()
        .map(|name| Template::new(name))
        .collect::<Result<_>>()?;
    let ignore_missing = config.flag("ignore_missing")?;
    change(move |document| {
        if !excludes {
            return fields
                .iter()
                .try_for_each(|field| remove_one(document, field, ignore_missing));
        }
        let mut kept: Vec<String> = fields
            .iter()
            .map(|field| field.render_charged(document))
            .collect::<Result<_>>()?;
        kept.retain(|name| !name.is_empty());
        if !kept.is_empty() {
            remove_where(document, &|key| kept.iter().all(|name| name != key));
        }
        Ok(())
    })
}

fn remove_one(document: &mut Document, field: &Template, ignore_missing: bool) -> Result<()> {
    let path = field.render(document)?;
    if document.find(&path).is_none() {
        return match path.as_str() {
            _ if ignore_missing => Ok(()),
            "" => fail(NO_PATH.to_owned()),
            _ => fail(format!("field [{path}] doesn't exist")),
        };
    }
    if matches!(path.as_str(), "_index" | "_version" | "_version_type") {
        return fail(format!("cannot remove metadata field [{path}]"));
    }
    if path == "_id"
        && let Some(kind) = document
            .find("_version_type")
            .filter(|kind| kind.as_str() != Some("internal"))
    {
        let version = document.find("_version").unwrap_or_default().to_text()?;
        let kind = kind.to_text()?;
        let reason =
            "cannot remove metadata field [_id] when specifying external version for the document";
        return fail(format!(
            "{reason}, version: {version}, version_type: {kind}"
        ));
    }
    document.remove(&path);
    Ok(())
}

/// Removes top-level fields, except metadata.
fn remove_where(document: &Document, is_removed: &dyn Fn(&str) -> bool) {
    // Iterate backwards, so that each removal shifts the fewest entries.
    for key in document
        .fields
        .keys()
        .iter()
        .rev()
        .filter(|key| !METADATA.contains(&key.as_str()) && is_removed(key))
    {
        document.fields.remove_entry(key);
    }
}

pub(super) fn remove_by_pattern(config: &mut Config<'_>) -> Result<Change> {
    let (name, patterns) = match (
        config.one_or_more("field_pattern")?,
        config.one_or_more("exclude_field_pattern")?,
    ) {
        (Some(patterns), None) => ("field_pattern", patterns),
        (None, Some(patterns)) => ("exclude_field_pattern", patterns),
        _ => {
            return Err(config.refuse(
                "field_pattern",
                "either field_pattern or exclude_field_pattern must be set",
            ));
        }
    };
    let mut reasons = Vec::new();
    for text in &patterns {
        let rules = [
            (text.contains('#'), "must not contain a '#'"),
            (text.contains(':'), "must not contain a ':'"),
            (text.starts_with('_'), "must not start with '_'"),
            (
                text.contains([' ', '"', '\\', '<', '|', ',', '>', '/', '?']),
                r#"must not contain the following characters [ , ", *, \, <, |, ,, >, /, ?]"#,
            ),
        ];
        reasons.extend(
            rules
                .iter()
                .filter(|(is_broken, _)| *is_broken)
                .map(|(_, rule)| format!("{name} [{text}] {rule}")),
        );
    }
    if !reasons.is_empty() {
        return Err(config.refuse(name, &Error::Validation { reasons }.to_string()));
    }
    change(move |document| {
        if !patterns.is_empty() {
            remove_where(document, &|key| {
                patterns.iter().any(|wanted| pattern::matches(wanted, key))
                    == (name == "field_pattern")
            });
        }
        Ok(())
    })
}

pub(super) fn rename(config: &mut Config<'_>) -> Result<Change> {
    let field = config.template("field")?;
    let target = config.template("target_field")?;
    let ignore_missing = config.flag("ignore_missing")?;
    let overrides = config.flag("override_target")?;
    change(move |document| {
        let path = field.render(document)?;
        let target = target.render(document)?;
        let Some(value) = document.find(&path) else {
            return match path.as_str() {
                _ if ignore_missing => Ok(()),
                "" => fail(NO_PATH.to_owned()),
                _ => fail(format!("field [{path}] doesn't exist")),
            };
        };
        if !overrides && document.find(&target).is_some() {
            return fail(format!("field [{target}] already exists"));
        }
        // It is removed first, so that `a` can become `a.b`.
        document.remove(&path);
        document
            .put(&target, value.clone())
            .or_else(|error| document.put(&path, value).and(Err(error)))
    })
}

pub(super) fn copy(config: &mut Config<'_>) -> Result<Change> {
    let field = config.template("source_field")?;
    let target = config.template("target_field")?;
    let ignore_missing = config.flag("ignore_missing")?;
    let overrides = config.flag("override_target")?;
    let removes = config.flag("remove_source")?;
    change(move |document| {
        let path = field.render(document)?;
        let target = target.render(document)?;
        let Some(value) = document.find(&path) else {
            return match path.as_str() {
                _ if ignore_missing => Ok(()),
                "" => fail(format!("source {NO_PATH}")),
                _ => fail(format!("source field [{path}] doesn't exist")),
            };
        };
        if target.is_empty() {
            return fail(format!("target {NO_PATH}"));
        }
        if target == path {
            return fail("source field path and target field path cannot be same".to_owned());
        }
        if !overrides && document.find(&target).is_some_and(|known| !known.is_null()) {
            return fail(format!("target field [{target}] already exists"));
        }
        document.set(&target, value.deep_copy()?)?;
        if removes {
            document.remove(&path);
        }
        Ok(())
    })
}

pub(super) fn dot_expander(config: &mut Config<'_>) -> Result<Change> {
    let field = config.text("field")?;
    let parent = config.optional_text("path")?.map(str::to_owned);
    let rules = [
        (!field.contains('.'), "field does not contain a dot"),
        (
            field.starts_with('.') || field.ends_with('.'),
            "Field can't start or end with a dot",
        ),
        (field.contains(".."), "No space between dots"),
    ];
    if let Some((_, rule)) = rules.iter().find(|(is_broken, _)| *is_broken) {
        return Err(config.refuse("field", rule));
    }
    let path = parent
        .as_ref()
        .map_or_else(|| field.clone(), |parent| format!("{parent}.{field}"));
    change(move |document| {
        let holder = parent.as_ref().map_or_else(
            || Ok(document.fields.clone()),
            |parent| document.get(parent),
        )?;
        if !holder.is_map() {
            return Err(cannot_cast(
                parent.as_deref().unwrap_or_default(),
                &holder,
                "java.util.Map",
            ));
        }
        let Some(value) = holder.get(&field) else {
            return Ok(());
        };
        if document.find(&path).is_some() {
            holder.remove_entry(&field);
            return document.append(
                &path,
                value.items().unwrap_or_else(|| vec![value]),
                Duplicates::Keep,
            );
        }
        let mut ancestors = path.match_indices('.').map(|(at, _)| &path[..at]);
        if let Some(ancestor) =
            ancestors.find(|ancestor| document.find(ancestor).is_some_and(|known| !known.is_map()))
        {
            return fail(format!(
                "cannot expend [{path}], because [{ancestor}] is not an object field, but a value field"
            ));
        }
        holder.remove_entry(&field);
        document.put(&path, value)
    })
}
