//! Reads the access logs of web servers, in the common and the combined format, and recognises other logs.

use super::dates;
use std::borrow::Cow;

pub(crate) const ACCESS_COLUMNS: [&str; 12] =
    ["client", "identity", "user", "time", "method", "path", "protocol", "status", "bytes", "referrer", "user_agent", "extra"];
/// The field of a file that is loaded line by line.
pub(crate) const LINE_COLUMN: &str = "message";

/// Returns the cells of a line for [`ACCESS_COLUMNS`]. What the server did not know is empty.
pub(crate) fn access_cells(line: &str) -> Option<Vec<Cow<'_, str>>> {
    let (who, rest) = line.split_once(" [")?;
    let (time, rest) = rest.split_once("] ").filter(|(time, _)| dates::read(time).is_some())?;
    let mut cells: Vec<&str> = who.splitn(3, ' ').chain([time]).collect();
    let (request, rest) = quoted(rest).filter(|_| cells.len() == 4)?;
    match request.split(' ').collect::<Vec<_>>()[..] {
        [method, path, protocol] => cells.extend([method, path, protocol]),
        _ => cells.extend(["", request, ""]),
    }
    let mut parts = rest.splitn(3, ' ');
    cells.extend([parts.next().filter(|status| status.parse::<u16>().is_ok() || *status == "-")?, parts.next()?]);
    let rest = parts.next().unwrap_or_default();
    let combined = quoted(rest).and_then(|(referrer, rest)| quoted(rest).map(|(agent, extra)| [referrer, agent, extra]));
    cells.extend(combined.unwrap_or(["", "", rest]));
    Some(cells.into_iter().map(|cell| Cow::Borrowed(if cell == "-" { "" } else { cell })).collect())
}

/// Returns what stands in the quotes at the beginning of a text, and the rest.
fn quoted(text: &str) -> Option<(&str, &str)> {
    let (inside, mut is_escaped) = (text.strip_prefix('"')?, false);
    let end = inside.bytes().position(|byte| {
        let is_end = byte == b'"' && !is_escaped;
        is_escaped = byte == b'\\' && !is_escaped;
        is_end
    })?;
    Some((&inside[..end], inside[end + 1..].trim_start()))
}

/// Whether a line has a time of day before any delimiter, and words right after it.
pub(crate) fn is_log_line(line: &str) -> bool {
    const DELIMITERS: [char; 5] = [',', ';', '\t', '|', '"'];
    let first = line.split(DELIMITERS).next().unwrap_or_default().as_bytes();
    let is_time = |bytes: &[u8]| matches!(bytes, [b'0'..=b'9', b':', b'0'..=b'9', b'0'..=b'9', b':', b'0'..=b'9', b'0'..=b'9']);
    let Some(at) = first.windows(7).take(80).position(is_time) else { return false };
    let rest = &line[at + 7..];
    let millis = rest.strip_prefix(',').filter(|rest| rest.bytes().take_while(u8::is_ascii_digit).count() == 3);
    let words = millis.unwrap_or(rest).split(DELIMITERS).next().unwrap_or_default().split(' ').skip(1);
    words.filter(|word| word.contains(char::is_lowercase) || word.chars().filter(char::is_ascii_uppercase).count() > 3).count() > 1
}
