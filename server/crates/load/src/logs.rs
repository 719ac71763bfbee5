//! Reads the access logs of web servers, in the common and the combined format, and recognises
//! other logs.

use super::dates;
use std::borrow::Cow;
use std::net::{IpAddr, SocketAddr};

pub(crate) const ACCESS_COLUMNS: [&str; 12] = [
    "client",
    "identity",
    "user",
    "time",
    "method",
    "path",
    "protocol",
    "status",
    "bytes",
    "referrer",
    "user_agent",
    "extra",
];
/// The field of a file that is loaded line by line.
pub(crate) const LINE_COLUMN: &str = "message";

/// Returns the cells of a line for [`ACCESS_COLUMNS`]. What the server did not know is empty.
pub(crate) fn access_cells(line: &str) -> Option<Vec<Cow<'_, str>>> {
    let (who, rest) = line.split_once(" [")?;
    let (time, rest) = rest
        .split_once("] ")
        .filter(|(time, _)| dates::read(time).is_some())?;
    let mut cells: Vec<&str> = who.splitn(3, ' ').chain([time]).collect();
    if cells.len() != 4 {
        return None;
    }
    let (request, rest) = quoted(rest)?;
    match request.split(' ').collect::<Vec<_>>()[..] {
        [method, path, protocol] => cells.extend([method, path, protocol]),
        _ => cells.extend(["", request, ""]),
    }
    let mut parts = rest.splitn(3, ' ');
    cells.extend([
        parts
            .next()
            .filter(|status| status.parse::<u16>().is_ok() || *status == "-")?,
        parts.next()?,
    ]);
    let rest = parts.next().unwrap_or_default();
    let combined = quoted(rest)
        .and_then(|(referrer, rest)| quoted(rest).map(|(agent, extra)| [referrer, agent, extra]));
    cells.extend(combined.unwrap_or(["", "", rest]));
    Some(
        cells
            .into_iter()
            .map(|cell| Cow::Borrowed(if cell == "-" { "" } else { cell }))
            .collect(),
    )
}

/// Returns what stands in the quotes at the beginning of a text, and the rest.
fn quoted(text: &str) -> Option<(&str, &str)> {
    let inside = text.strip_prefix('"')?;
    let mut is_escaped = false;
    let end = inside.bytes().position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    })?;
    Some((&inside[..end], inside[end + 1..].trim_start()))
}

fn is_time(bytes: &[u8]) -> bool {
    matches!(
        bytes,
        [
            b'0'..=b'9',
            b':',
            b'0'..=b'9',
            b'0'..=b'9',
            b':',
            b'0'..=b'9',
            b'0'..=b'9'
        ]
    )
}

/// Whether a line is the record of a request, as load balancers and proxies write it: many values
/// with spaces between them, before any delimiter outside of quotes. Among them is an HTTP method,
/// or a time and an address. Its user agent has commas and semicolons, which would pass for
/// delimiters.
pub(crate) fn is_request_line(line: &str) -> bool {
    const VALUES_MIN: usize = 6;
    const METHODS: [&str; 9] = [
        "GET", "HEAD", "POST", "PUT", "DELETE", "PATCH", "OPTIONS", "CONNECT", "TRACE",
    ];

    let mut values = Vec::new();
    let mut rest = line.trim_start();
    while !rest.is_empty() && values.len() < 4 * VALUES_MIN {
        // Of a quoted value only the first word counts, which in a request is its method.
        let (value, after) = match quoted(rest) {
            Some((inside, _)) => (
                inside.split(' ').next().unwrap_or_default(),
                &rest[inside.len() + 2..],
            ),
            None => rest.split_at(
                rest.find([' ', '"', ',', ';', '\t', '|'])
                    .unwrap_or(rest.len()),
            ),
        };
        if after.len() == rest.len() {
            break;
        }
        values.push(value.rsplit('=').next().unwrap_or(value));
        rest = after.trim_start_matches(' ');
    }

    let has_method = values.iter().any(|value| METHODS.contains(value));
    let has_time = values
        .iter()
        .any(|value| value.as_bytes().windows(7).any(is_time));
    let has_address = values
        .iter()
        .any(|value| value.parse::<IpAddr>().is_ok() || value.parse::<SocketAddr>().is_ok());
    values.len() >= VALUES_MIN && (has_method || (has_time && has_address))
}

/// Whether a line has a time of day before any delimiter, and words right after it.
pub(crate) fn is_log_line(line: &str) -> bool {
    const DELIMITERS: [char; 5] = [',', ';', '\t', '|', '"'];
    let first = line.split(DELIMITERS).next().unwrap_or_default().as_bytes();
    let Some(at) = first.windows(7).take(80).position(is_time) else {
        return false;
    };
    let rest = &line[at + 7..];
    let millis = rest
        .strip_prefix(',')
        .filter(|rest| rest.bytes().take_while(u8::is_ascii_digit).count() == 3);
    let words = millis
        .unwrap_or(rest)
        .split(DELIMITERS)
        .next()
        .unwrap_or_default()
        .split(' ')
        .skip(1);
    words
        .filter(|word| {
            word.contains(char::is_lowercase)
                || word.chars().filter(char::is_ascii_uppercase).count() > 3
        })
        .count()
        > 1
}
