//! `version`: a semantic version. Its terms are the text as it was given, and its doc values are
//! OpenSearch's sort key.

use tandem_common::error::{Error, Result};

/// Returns the text by which a version is sorted, aggregated and compared in ranges. A pre-release
/// comes before its release. As in OpenSearch, pre-releases compare as lowercase text, and build
/// metadata does not count.
///
/// # Errors
/// The text is not `major.minor.patch[-pre-release][+build]`.
pub fn version_sort_key(text: &str) -> Result<String> {
    if text.is_empty() {
        return Err(Error::illegal_argument(
            "Version string cannot be null or empty",
        ));
    }
    // OpenSearch also takes `[1 2 3]`.
    let mut version = String::new();
    for word in text.replace(['[', ']'], "").split_ascii_whitespace() {
        if !version.is_empty() {
            version.push('.');
        }
        version.push_str(word);
    }
    let (rest, build) = split_suffix(&version, '+');
    let (core, pre_release) = split_suffix(rest, '-');
    let is_valid = core.split('.').count() == 3
        && core.split('.').all(is_number)
        && pre_release.is_none_or(|labels| {
            labels
                .split('.')
                .all(|label| is_number(label) || (is_label(label) && !is_digits(label)))
        })
        && build.is_none_or(|labels| labels.split('.').all(is_label));
    if !is_valid {
        return Err(Error::illegal_argument(format!(
            "Invalid semantic version format: [{version}]"
        )));
    }
    if let Some(number) = core
        .split('.')
        .find(|number| number.parse::<i32>().is_err())
    {
        let cause = Some(Box::new(Error::NumberFormat {
            input: number.to_owned(),
        }));
        return Err(Error::IllegalArgument {
            reason: format!("Invalid version numbers in: {version}"),
            cause,
        });
    }
    let padded = core
        .split('.')
        .map(|number| format!("{number:0>20}"))
        .collect::<Vec<_>>()
        .join(".");
    Ok(match pre_release {
        Some(labels) => format!("{padded}-{}", labels.to_ascii_lowercase()),
        None => format!("{padded}~"),
    })
}

fn split_suffix(text: &str, separator: char) -> (&str, Option<&str>) {
    text.split_once(separator)
        .map_or((text, None), |(start, suffix)| (start, Some(suffix)))
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_number(text: &str) -> bool {
    is_digits(text) && (text == "0" || !text.starts_with('0'))
}

fn is_label(text: &str) -> bool {
    !text.is_empty()
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_sort_by_their_numbers_and_pre_releases_come_first() {
        let keys = [
            "0.9.0",
            "1.0.0-alpha",
            "1.0.0-Beta.1",
            "1.0.0+7",
            "1.2.0",
            "1.10.0",
        ]
        .map(|text| version_sort_key(text).unwrap());
        assert!(
            keys.is_sorted_by(|lower, higher| lower < higher),
            "{keys:?}"
        );
        assert_eq!(version_sort_key("1.0.0+a-b"), version_sort_key("[1 0 0]"));
    }

    #[test]
    fn only_semantic_versions_are_accepted() {
        for text in [
            "",
            "1",
            "1.2",
            "1.2.3.4",
            "v1.2.3",
            "01.2.3",
            "1.2.3-",
            "1.2.3-01",
            "1.2.3+",
            "1.2.3-é",
            "1.2.3000000000",
        ] {
            assert!(version_sort_key(text).is_err(), "{text}");
        }
    }
}
