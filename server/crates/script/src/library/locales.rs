//! `Locale`, and the case of letters in a language.

use super::{Call, Members, Statics};
use crate::fault::Flow;
use crate::value::family::LOCALE;
use crate::value::{Object, Value};
use std::sync::Arc;
use tandem_common::locale::Locale;

const CONSTANTS: &str = "ROOT= ENGLISH=en US=en-US UK=en-GB CANADA=en-CA CANADA_FRENCH=fr-CA FRENCH=fr FRANCE=fr-FR GERMAN=de GERMANY=de-DE \
    ITALIAN=it ITALY=it-IT JAPANESE=ja JAPAN=ja-JP KOREAN=ko KOREA=ko-KR CHINESE=zh CHINA=zh-CN PRC=zh-CN SIMPLIFIED_CHINESE=zh-CN \
    TAIWAN=zh-TW TRADITIONAL_CHINESE=zh-TW";

pub(super) const MEMBERS: Members = &[
    (LOCALE, "getLanguage/0", |call| {
        Value::new_text(locale(call.this)?.language())
    }),
    (LOCALE, "getCountry/0", |call| {
        Value::new_text(locale(call.this)?.country())
    }),
    (LOCALE, "toLanguageTag/0", |call| {
        Value::new_text(&locale(call.this)?.tag())
    }),
];

pub(super) const STATICS: Statics = &[
    ("Locale", "getDefault/0", |_| {
        Object::Locale(default()).value()
    }),
    // As in Java, what names no language has the data of the root locale.
    ("Locale", "new/1 new/2 new/3 forLanguageTag/1", |call| {
        let country = if call.args.len() > 1 {
            call.text(1)?
        } else {
            ""
        };
        Object::Locale(
            Locale::parse(format!("{}-{country}", call.text(0)?).trim_end_matches('-'))
                .unwrap_or_default(),
        )
        .value()
    }),
];

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    let (_, tag) = CONSTANTS
        .split(' ')
        .filter_map(|pair| pair.split_once('='))
        .find(|(known, _)| class == "Locale" && *known == name)?;
    Some(Value::Object(Arc::new(Object::Locale(
        Locale::parse(tag).ok()?,
    ))))
}

/// The default locale is the same on every node.
pub(super) fn default() -> Locale {
    Locale::parse("en-US").unwrap_or_default()
}

pub(super) fn locale(value: &Value) -> Flow<Locale> {
    if let Some(Object::Locale(locale)) = value.as_object() {
        Ok(locale.clone())
    } else {
        Err(value.class_cast_fault("java.util.Locale"))
    }
}

/// An argument; the default locale if it was left out.
pub(super) fn argument(call: &Call<'_, '_>, index: usize) -> Flow<Locale> {
    call.args.get(index).map_or_else(|| Ok(default()), locale)
}

/// `toLowerCase` and `toUpperCase`. Turkish and Azerbaijani have an `i` with a dot and one without
/// in both cases.
pub(super) fn change_case(call: &Call<'_, '_>, text: &str) -> Flow<Value> {
    let is_turkic = call
        .args
        .first()
        .map(locale)
        .transpose()?
        .is_some_and(|locale| matches!(locale.language(), "tr" | "az"));
    Value::new_text(&match (call.name, is_turkic) {
        ("toLowerCase", false) => text.to_lowercase(),
        ("toLowerCase", true) => text.replace('I', "ı").replace('İ', "i").to_lowercase(),
        (_, false) => text.to_uppercase(),
        (_, true) => text.replace('i', "İ").to_uppercase(),
    })
}
