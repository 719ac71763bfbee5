//! The generated parts of `docs/reference/settings.md` and `docs/reference/api.md`. With
//! `TANDEM_WRITE_DOCS=1` these tests rewrite them.

use crate::tidy::server;
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::env::fs;
use tandem_common::settings::{Definition, Effect, SettingKind, SettingScope, catalogue};

const MARK: &str = "<!-- The rest is generated: TANDEM_WRITE_DOCS=1 cargo test --workspace --test it reference -->\n";

fn check_page(name: &str, generated: &str) {
    let path = server().join("../docs").join(name);
    let page = String::from_utf8(fs::read(&path).unwrap()).unwrap();
    let (introduction, present) = page.split_once(MARK).unwrap();
    if std::env::var_os("TANDEM_WRITE_DOCS").is_some() {
        fs::write_durably(&path, [introduction, MARK, generated].concat().as_bytes()).unwrap();
    } else {
        assert!(
            present == generated,
            "docs/{name} is out of date; run this test with TANDEM_WRITE_DOCS=1"
        );
    }
}

fn section<const N: usize>(
    title: &str,
    columns: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    let rows: Vec<String> = rows
        .into_iter()
        .map(|cells| format!("| {} |\n", cells.join(" | ")))
        .collect();
    format!(
        "\n## {title}\n\n| {} |\n{}|\n{}",
        columns.join(" | "),
        "|---".repeat(N),
        rows.concat()
    )
}

fn code(words: impl IntoIterator<Item = impl AsRef<str>>, separator: &str) -> String {
    let words = words.into_iter().filter(|word| !word.as_ref().is_empty());
    words
        .map(|word| format!("`{}`", word.as_ref()))
        .collect::<Vec<_>>()
        .join(separator)
}

fn values(kind: SettingKind) -> String {
    match kind {
        SettingKind::Text | SettingKind::Replicas => "text".into(),
        SettingKind::List => "list".into(),
        SettingKind::Bool => "boolean".into(),
        SettingKind::Int { min, max } if max >= i32::MAX.into() => format!("integer ≥ {min}"),
        SettingKind::Int { min, max } => format!("{min} to {max}"),
        SettingKind::Float => "number".into(),
        SettingKind::Time => "time".into(),
        SettingKind::Bytes => "size".into(),
        SettingKind::TimeWithin(min, max) | SettingKind::BytesWithin(min, max) => {
            format!("{min} to {max}")
        }
        SettingKind::Memory => "size or percentage".into(),
        SettingKind::OneOf(words) | SettingKind::LenientOneOf(words) => code(words, ", "),
    }
}

fn with_effect(effect: Effect) -> impl Iterator<Item = &'static Definition> {
    catalogue::all().filter(move |setting| setting.effect == effect)
}

#[test]
fn the_settings_page_matches_the_catalogue() {
    let mut page = String::new();
    for (title, scope) in [
        ("Node settings", SettingScope::Node),
        ("Cluster settings", SettingScope::ClusterDynamic),
        ("Dynamic index settings", SettingScope::IndexDynamic),
        ("Static index settings", SettingScope::IndexStatic),
        ("Final index settings", SettingScope::IndexFinal),
        ("Private index settings", SettingScope::IndexPrivate),
    ] {
        let settings = with_effect(Effect::Obeyed).filter(|setting| setting.scope == scope);
        let rows = settings.map(|setting| {
            [
                code([setting.key], ""),
                code([setting.default], ""),
                values(setting.kind),
                setting.doc.into(),
            ]
        });
        page += &section(title, ["Setting", "Default", "Values", "Meaning"], rows);
    }
    let rows = with_effect(Effect::Refused).map(|setting| {
        [
            code([setting.key], ""),
            code([setting.default], ""),
            setting.doc.into(),
        ]
    });
    page += &section(
        "Refused unless at their default",
        ["Setting", "Default", "Reason"],
        rows,
    );
    for (title, effect) in [
        ("Without effect, with a warning", Effect::Warned),
        ("Without effect", Effect::NoEffect),
    ] {
        let mut by_reason: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        with_effect(effect)
            .for_each(|setting| by_reason.entry(setting.doc).or_default().push(setting.key));
        page += &section(
            title,
            ["Reason", "Settings"],
            by_reason
                .into_iter()
                .map(|(reason, keys)| [reason.into(), code(keys, ", ")]),
        );
    }
    check_page("reference/settings.md", &page);
}

#[test]
fn the_api_page_matches_the_routes() {
    let mut page = String::new();
    for (title, routes) in tandem_rest::families() {
        // Routes with the same action and parameters share a row.
        let mut rows: BTreeMap<(&str, BTreeSet<&str>), Vec<String>> = BTreeMap::new();
        for route in routes {
            let methods: Vec<&str> = route.methods.iter().map(http::Method::as_str).collect();
            let parameters = route.params.concat().into_iter().collect();
            rows.entry((route.action.0, parameters))
                .or_default()
                .push(format!("{} {}", methods.join(", "), route.path));
        }
        let rows = rows.into_iter().map(|((action, parameters), routes)| {
            [
                code(routes, "<br>"),
                code([action], ""),
                code(parameters, ", "),
            ]
        });
        page += &section(title, ["Route", "Action", "Parameters"], rows);
    }
    check_page("reference/api.md", &page);
}
