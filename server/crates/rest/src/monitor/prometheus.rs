//! The Prometheus text format, version 0.0.4.

use std::fmt::{Display, Write as _};

/// Appends one metric to `text`, with a sample for each label set.
pub(crate) fn write_series(
    text: &mut String,
    name: &str,
    kind: &str,
    help: &str,
    samples: impl IntoIterator<Item = (String, impl Display)>,
) {
    // Writing to a `String` cannot fail.
    let _ = write!(text, "# HELP {name} {help}\n# TYPE {name} {kind}\n");
    for (labels, value) in samples {
        let _ = writeln!(text, "{name}{labels} {value}");
    }
}

/// Renders a label set, with its values escaped.
pub(crate) fn labels(pairs: &[(&str, &str)]) -> String {
    let escaped = |text: &str| {
        tandem_common::escape::escaped(text, &['\n'])
            .replace('\\', "\\\\")
            .replace('"', "\\\"")
            .replace('\n', "\\n")
    };
    let pairs: Vec<String> = pairs
        .iter()
        .map(|(name, value)| format!("{name}=\"{}\"", escaped(value)))
        .collect();
    format!("{{{}}}", pairs.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_series_has_its_header_and_escaped_labels() {
        let mut text = String::new();
        write_series(
            &mut text,
            "m",
            "gauge",
            "Help.",
            [(labels(&[("a", "x\"y\\\n"), ("b", "z")]), 7)],
        );
        assert_eq!(
            text,
            "# HELP m Help.\n# TYPE m gauge\nm{a=\"x\\\"y\\\\\\n\",b=\"z\"} 7\n"
        );
    }
}
