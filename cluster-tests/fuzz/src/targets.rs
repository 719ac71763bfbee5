//! The targets that reach their parsers through public functions.

use crate::index::{MAPPING, NOW_MILLIS, search};
use crate::lines;
use bytes::Bytes;
use serde_json::{Map, Value, json};
use std::sync::LazyLock;
use tandem_common::locale::Locale;
use tandem_common::script::StoredScripts;
use tandem_common::{Result, json, pattern};
use tandem_mapping::ParseMode;
use tandem_mapping::field_types::{
    DateFormat, DatePattern, GeoPoint, Moment, Rounding, date_math_names, parse_zone,
};
use tandem_mapping::geometry::{Geometry, GeometryOptions};
use tandem_script::mustache::Template;
use tandem_script::{NoDocument, Script, TextPattern, contexts};

/// Those of the scripts in `answers.txt`.
static PARAMS: LazyLock<Map<String, Value>> = LazyLock::new(|| {
    let params = json!({
        "i": 4, "d": 2.5, "s": "abc", "t": true, "n": 5_000_000_000_i64, "big": u64::MAX,
        "l": [3, 1, 2], "w": ["ab", "b", "ac"], "m": {"zeta": 1, "a": 2, "k": {"x": [7]}},
    });
    params.as_object().cloned().unwrap_or_default()
});

/// A JSON text, as a request body and as a document.
pub(crate) fn json(input: &[u8]) {
    let _ = json::without_comments(Bytes::copy_from_slice(input));
    let _ = json::parse_partial(input).0.to_value();
    if let Ok(tree) = json::parse_tree(input) {
        tree.preview();
        if let Ok(written) = json::to_bytes(&tree) {
            assert_eq!(
                json::parse(&written).ok(),
                tree.to_value().ok(),
                "what is written reads the same"
            );
        }
    }
    for mode in [ParseMode::Strict, ParseMode::Stored] {
        let _ = MAPPING.parse_document("1", input, mode);
    }
}

/// A query in both syntaxes.
pub(crate) fn query_string(input: &[u8]) {
    let [query] = lines(input);
    let _ = search(&json!({"query_string": {"query": query, "default_field": "text"}}));
    let _ = search(
        &json!({"simple_query_string": {"query": query, "fields": ["text", "keyword", "date"], "lenient": true}}),
    );
}

/// Lines: a format, a date with date math or an index name, a time zone, a locale.
pub(crate) fn dates(input: &[u8]) {
    let [format, text, zone, locale] = lines(input);
    let zone = parse_zone(&zone).ok();
    let locale = Locale::parse(&locale).unwrap_or_default();
    let _ = date_math_names(text.clone(), || NOW_MILLIS);
    for pattern in [DatePattern::new(&format), DatePattern::simple(&format)]
        .into_iter()
        .flatten()
    {
        match pattern.parse_leniently(&text) {
            Some(parts) => drop(parts.resolve(Rounding::Down, zone.as_ref())),
            None => drop(pattern.refusal(&text)),
        }
    }
    let Ok(format) = DateFormat::new(&format).map(|format| format.in_locale(&locale)) else {
        return;
    };
    let parsed = [Rounding::Down, Rounding::Up]
        .map(|rounding| Moment::parse_math(&text, &format, NOW_MILLIS, rounding, zone.as_ref()));
    // A field of the type `long` can hand any number to a format.
    for moment in parsed
        .into_iter()
        .flatten()
        .chain([Moment::of_millis(text.parse().unwrap_or(NOW_MILLIS))])
    {
        let printed = zone.as_ref().map_or_else(
            || format.print_moment(moment),
            |zone| format.print_moment_in(moment, zone),
        );
        let _ = (
            format.parse(&printed, Rounding::Down, None),
            moment.to_nanos(),
        );
    }
}

/// A script, which is compiled and run as Painless and as a Lucene expression.
pub(crate) fn painless(input: &[u8]) {
    let [source] = lines(input);
    for (lang, context) in [
        ("painless", &contexts::PAINLESS_TEST),
        ("expression", &contexts::SCORE),
    ] {
        let script = Script {
            lang: Some(lang.to_owned()),
            params: PARAMS.clone(),
            ..Script::inline(&source)
        };
        if let Ok(value) = script
            .compile(context, &StoredScripts::new())
            .and_then(|compiled| compiled.runner().run(&mut NoDocument))
        {
            let _ = (value.to_text(), value.to_json());
        }
    }
}

/// A template.
pub(crate) fn mustache(input: &[u8]) {
    let [source] = lines(input);
    if let Ok(template) = Template::compile(&source) {
        // Every name gets a value, of a type that depends on its length.
        let values = PARAMS.values().cycle();
        let named = template
            .names()
            .into_iter()
            .filter_map(|name| Some((name.to_owned(), values.clone().nth(name.len())?.clone())));
        let _ = (template.render(&PARAMS), template.render(&named.collect()));
    }
}

/// Lines: a pattern, a text, a replacement. The pattern is tried as a wildcard, and as a regular
/// expression of Lucene and of Java.
pub(crate) fn patterns(input: &[u8]) {
    let [pattern, text, replacement] = lines(input);
    assert!(
        !pattern::matches(&pattern, &text) || pattern::overlap(&pattern, &text),
        "a pattern overlaps with what it matches"
    );
    let field = if text.len().is_multiple_of(2) {
        "keyword"
    } else {
        "wildcard"
    };
    for kind in ["regexp", "wildcard"] {
        let _ = search(
            &json!({kind: {field: {"value": pattern, "case_insensitive": !replacement.is_empty()}}}),
        );
    }
    if let Ok(regex) = TextPattern::new(&pattern) {
        let _ = (
            regex.replace_all(&text, &replacement),
            regex.split(&text, 0),
        );
    }
}

/// GeoJSON, WKT or a point, as a value of each spatial field and as a query on it.
pub(crate) fn shapes(input: &[u8]) {
    let [text] = lines(input);
    let value = json::parse(input).unwrap_or(Value::String(text));
    let _ = GeoPoint::read(&value, true).map(|point| point.normalized().encode());
    for field in ["geo_point", "geo_shape", "xy_point", "xy_shape"] {
        let _ = MAPPING.parse_document(
            "1",
            json!({field: value}).to_string().as_bytes(),
            ParseMode::Strict,
        );
    }
    let _ = search_shape(
        &value,
        ["intersects", "within", "contains", "disjoint"][input.len() % 4],
    );
}

fn search_shape(value: &Value, relation: &str) -> Result<()> {
    let geometry = Geometry::read(value, GeometryOptions::LENIENT)?;
    let _ = (geometry.to_wkt(), geometry.to_geojson());
    for (kind, field) in [
        ("geo_shape", "geo_point"),
        ("geo_shape", "geo_shape"),
        ("xy_shape", "xy_point"),
        ("xy_shape", "xy_shape"),
    ] {
        let _ = search(&json!({kind: {field: {"shape": value, "relation": relation}}}));
    }
    Ok(())
}
