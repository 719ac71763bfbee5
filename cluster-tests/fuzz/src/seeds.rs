//! The first inputs of each target, taken from the scenarios and the tests.

use crate::{Target, index};
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The longest input.
pub const INPUT_BYTES_MAX: usize = 1_024;
const SEEDS_MAX: usize = 1_000;

/// The scenario files.
pub struct Samples(Vec<Value>);

impl Samples {
    pub fn load() -> Samples {
        let files = texts(&repository().join("cluster-tests/scenarios"), "yaml");
        Samples(
            files
                .iter()
                .map(|text| serde_norway::from_str(text).expect("a scenario file is YAML"))
                .collect(),
        )
    }

    /// Every value that has one of these keys, at any depth.
    fn values(&self, keys: &[&str]) -> Vec<&Value> {
        let mut found = Vec::new();
        let mut pending = Vec::from_iter(&self.0);
        while let Some(value) = pending.pop() {
            pending.extend(value.as_array().into_iter().flatten());
            for (key, value) in value.as_object().into_iter().flatten() {
                found.extend(keys.contains(&key.as_str()).then_some(value));
                pending.push(value);
            }
        }
        found
    }

    /// The distinct strings at or below these keys.
    fn strings(&self, keys: &[&str]) -> BTreeSet<&str> {
        let mut found = BTreeSet::new();
        let mut pending = self.values(keys);
        while let Some(value) = pending.pop() {
            match value {
                Value::Array(items) => pending.extend(items),
                Value::Object(fields) => pending.extend(fields.values()),
                other => found.extend(other.as_str()),
            }
        }
        found
    }
}

impl Target {
    pub fn seeds(&self, samples: &Samples) -> Vec<Vec<u8>> {
        let distinct: BTreeSet<Vec<u8>> = (self.seeds)(samples)
            .into_iter()
            .filter(|seed| seed.len() <= INPUT_BYTES_MAX)
            .collect();
        let step = distinct.len() / SEEDS_MAX + 1;
        distinct.into_iter().step_by(step).collect()
    }
}

pub(crate) fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

/// The contents of the files with this extension at or below a path.
pub(crate) fn texts(path: &Path, extension: &str) -> Vec<String> {
    if path.is_dir() {
        let paths: BTreeSet<PathBuf> = fs::read_dir(path)
            .expect("the folder is readable")
            .flatten()
            .map(|entry| entry.path())
            .collect();
        return paths
            .iter()
            .flat_map(|path| texts(path, extension))
            .collect();
    }
    let read =
        || fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    Vec::from_iter(
        path.extension()
            .is_some_and(|found| found == extension)
            .then(read),
    )
}

fn bytes<T: ToString>(seeds: impl IntoIterator<Item = T>) -> Vec<Vec<u8>> {
    seeds
        .into_iter()
        .map(|seed| seed.to_string().into_bytes())
        .collect()
}

pub(crate) fn json(samples: &Samples) -> Vec<Vec<u8>> {
    let documents = samples
        .values(&["lines"])
        .into_iter()
        .filter_map(Value::as_array)
        .flatten()
        .step_by(20);
    [
        bytes(documents),
        bytes(samples.strings(&["send_text"])),
        bytes(index::documents()),
    ]
    .concat()
}

pub(crate) fn query_string(samples: &Samples) -> Vec<Vec<u8>> {
    let queries = samples
        .values(&["query_string", "simple_query_string"])
        .into_iter()
        .filter_map(|query| query["query"].as_str());
    let fields = [
        "text",
        "keyword",
        "wildcard",
        "long",
        "unsigned_long",
        "half_float",
        "ip",
        "date_nanos",
        "long_range",
        r"\*",
    ];
    let on_fields =
        fields.map(|field| format!(r#"{field}:(1 OR [1 TO 5}} >=2 "3"~1^2) {field}:a*b~1"#));
    [
        bytes(queries),
        bytes(on_fields),
        bytes(["date:[now-1d/d TO 2024-01-01||+1M] ip:10.0.0.0\\/8 keyword:/a.{1,2}/"]),
    ]
    .concat()
}

pub(crate) fn dates(samples: &Samples) -> Vec<Vec<u8>> {
    let mut places = [
        "\n",
        "Europe/Paris\nde",
        "-03:30\nen-US",
        "America/Sao_Paulo\n",
    ]
    .into_iter()
    .cycle();
    let mut seed = |format: &str, text: &str| {
        format!("{format}\n{text}\n{}", places.next().unwrap_or_default())
    };
    let mut seeds = vec![seed("", "<logs-{now/M-1d{yyyy.MM|+12:00}}>")];
    for format in samples.strings(&["format", "formats", "output_format", "dynamic_date_formats"]) {
        if let Ok(parsed) = tandem_mapping::field_types::DateFormat::new(format) {
            seeds.extend([
                seed(format, &parsed.print(index::NOW_MILLIS)),
                seed(format, "1700000000123"),
            ]);
        }
    }
    let bounds = samples.strings(&["gte", "gt", "lte", "lt", "from", "to"]);
    seeds.extend(
        bounds
            .into_iter()
            .map(|text| seed("date_optional_time||epoch_second", text)),
    );
    bytes(seeds)
}

pub(crate) fn painless(samples: &Samples) -> Vec<Vec<u8>> {
    let answers = texts(
        &repository().join("server/crates/script/src/answers.txt"),
        "txt",
    )
    .concat();
    [
        bytes(answers.lines().filter(|line| !line.starts_with([' ', '#']))),
        bytes(samples.strings(&["script"])),
    ]
    .concat()
}

pub(crate) fn mustache(samples: &Samples) -> Vec<Vec<u8>> {
    bytes(
        samples
            .strings(&["body"])
            .into_iter()
            .filter(|text| text.contains("{{")),
    )
}

pub(crate) fn patterns(samples: &Samples) -> Vec<Vec<u8>> {
    let patterns = samples.strings(&[
        "regexp",
        "wildcard",
        "pattern",
        "include",
        "exclude",
        "field_split",
    ]);
    let mut rests = ["abc", "Föx 12, ab\n$1${a}\\$"].into_iter().cycle();
    bytes(
        patterns
            .into_iter()
            .map(|pattern| format!("{pattern}\n{}", rests.next().unwrap_or_default())),
    )
}

pub(crate) fn grok(samples: &Samples) -> Vec<Vec<u8>> {
    let patterns = samples.strings(&["patterns", "pattern_definitions"]);
    bytes(patterns.into_iter().flat_map(|pattern| {
        [
            format!("{pattern}\n12 föx"),
            format!("%{{OWN:a:int}}\n12 föx\n{pattern}\n\\d"),
        ]
    }))
}

pub(crate) fn shapes(samples: &Samples) -> Vec<Vec<u8>> {
    let wkt = samples
        .strings(&["body", "lines"])
        .into_iter()
        .filter(|text| {
            [
                "POINT",
                "LINESTRING",
                "POLYGON",
                "MULTI",
                "BBOX",
                "GEOMETRY",
                "CIRCLE",
            ]
            .iter()
            .any(|name| text.starts_with(name))
        });
    [
        bytes(wkt),
        bytes(samples.values(&["shape", "location", "top_left", "origin"])),
    ]
    .concat()
}

pub(crate) fn yaml(samples: &Samples) -> Vec<Vec<u8>> {
    let settings = samples
        .values(&["persistent", "analysis"])
        .into_iter()
        .filter_map(|value| serde_norway::to_string(value).ok());
    let by_hand = "a: &x {b: [1, 'c'], \"d\\n\": ~} # e\nf:\n  <<: *x\n  g: |\n    h\n";
    [
        bytes(settings),
        bytes([by_hand]),
        bytes(texts(
            &repository().join("server/packaging/opensearch.yml"),
            "yml",
        )),
    ]
    .concat()
}
