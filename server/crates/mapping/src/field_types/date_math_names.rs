//! Date math in index names: `<logs-{now/d}>` is today's index.
//!
//! The braces hold date math, optionally followed by a format and a time zone in braces of their
//! own: `<logs-{now/M{yyyy.MM|+12:00}}>`. A backslash escapes a brace.

use super::date::{DateFormat, Rounding, offset_millis, parse_zone};
use super::moment::parse_date_math;
use tandem_common::budget;
use tandem_common::error::{Error, Result};

/// The default date format.
const FORMAT: &str = "uuuu.MM.dd";

/// Resolves the date math in an index name or a list of names. `clock` returns epoch milliseconds,
/// and is called only if there is date math.
///
/// # Errors
/// The braces are unbalanced, or the date math or the format is invalid.
pub fn date_math_names(names: String, clock: impl FnOnce() -> i64) -> Result<String> {
    if !names.contains('<') {
        return Ok(names);
    }
    let now_millis = clock();
    let dated: Vec<String> = names
        .split(',')
        .inspect(|_| budget::tick())
        .map(|name| dated_name(name, now_millis))
        .collect::<Result<_>>()?;
    Ok(dated.join(","))
}

fn dated_name(name: &str, now_millis: i64) -> Result<String> {
    // The name of another cluster's index follows that cluster's alias. Date math itself may have a
    // colon in its format.
    match name
        .split_once(':')
        .filter(|(cluster, _)| !cluster.contains('<'))
    {
        Some((cluster, index)) => Ok(format!(
            "{cluster}:{}",
            dated_local_name(index, now_millis)?
        )),
        None => dated_local_name(name, now_millis),
    }
}

fn dated_local_name(name: &str, now_millis: i64) -> Result<String> {
    let (excluded, expression) = name
        .strip_prefix('-')
        .map_or(("", name), |rest| ("-", rest));
    let Some(inner) = expression.strip_prefix('<') else {
        return Ok(name.to_owned());
    };
    let Some(body) = inner.strip_suffix('>') else {
        return Ok(name.to_owned());
    };
    if body.is_empty() {
        return Err(Error::parse("nothing captured"));
    }
    let invalid = |detail: &str| {
        Error::parse(format!(
            "invalid dynamic name expression [{inner}]. {detail}"
        ))
    };
    let mut dated = excluded.to_owned();
    let mut date = None::<String>;
    let mut escaped = false;
    let mut in_format = false;
    for (at, letter) in body.chars().enumerate() {
        let literal = std::mem::take(&mut escaped);
        match (letter, date.as_mut()) {
            ('\\', _) if !literal => escaped = true,
            ('{', None) if !literal => date = Some(String::new()),
            ('}', None) if !literal => {
                return Err(invalid(&format!(
                    "invalid character at position [{}]. `{{` and `}}` are reserved characters and should be escaped when used as part \
                     of the index name using `\\` (e.g. `\\{{text\\}}`)",
                    at + 1
                )));
            }
            ('}', Some(_)) if !literal && !in_format => {
                dated.push_str(&print(&date.take().unwrap_or_default(), now_millis)?)
            }
            (letter, Some(text)) => {
                in_format = (in_format || letter == '{') && letter != '}';
                text.push(letter);
            }
            (letter, None) => dated.push(letter),
        }
    }
    if date.is_some() {
        Err(invalid("date math placeholder is open ended"))
    } else {
        Ok(dated)
    }
}

/// Evaluates and formats one date math expression.
fn print(date: &str, now_millis: i64) -> Result<String> {
    let invalid = |detail: &str| {
        Error::parse(format!(
            "invalid dynamic name expression [{date}]. {detail}"
        ))
    };
    let (math, format) = match date.split_once('{') {
        None => (date, FORMAT),
        Some((math, format)) => (
            math,
            format
                .strip_suffix('}')
                .ok_or_else(|| invalid("missing closing `}` for date math format"))?,
        ),
    };
    if format.is_empty() {
        return Err(invalid("missing date format"));
    }
    if math.is_empty() {
        return Err(Error::parse("cannot parse empty date"));
    }
    let (format, zone) = format
        .split_once('|')
        .map_or((format, None), |(format, zone)| (format, Some(zone)));
    let zone = zone.map(parse_zone).transpose()?;
    let format = DateFormat::new(format)?;
    // A date before `||` is in the format of the name, as `date_index_name` writes it, or else in
    // the default one.
    let parse = |format: &DateFormat| {
        parse_date_math(math, format, now_millis, Rounding::Down, zone.as_ref())
    };
    let moment = parse(&format).or_else(|_| parse(&DateFormat::default()))?;
    let ahead = zone.map_or(0, |zone| offset_millis(moment, &zone));
    Ok(format.print(moment.saturating_add(ahead)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn date_math_is_resolved() {
        let now = DateFormat::default()
            .parse("2024-03-22T13:10:11", Rounding::Down, None)
            .unwrap();
        for (name, dated) in [
            ("logs", "logs"),
            ("<logs-{now/d}>", "logs-2024.03.22"),
            ("-<logs-{now/M}>", "-logs-2024.03.01"),
            ("<logs-{now/M{yyyy.MM}}>", "logs-2024.03"),
            ("<logs-{now/M-1M{yyyy.MM}}-x>", "logs-2024.02-x"),
            ("<logs-{now/d{yyyy.MM.dd|+12:00}}>", "logs-2024.03.23"),
            ("<a\\{b\\}-{now/d}>", "a{b}-2024.03.22"),
            ("<logs-{2027-01-03||/d{YYYY.ww}}>", "logs-2026.53"),
            ("<logs-{2027-01-04||/d{YYYY.ww}}>", "logs-2027.01"),
            ("<logs-{2028-01-02||/d{YYYY.ww.e}}>", "logs-2027.52.7"),
            ("<logs-{now/h{HH|Etc/GMT+5}}>", "logs-08"),
            (
                "<logs-{2026.03.09||/M{yyyy.MM.dd|+12:00}}>",
                "logs-2026.03.01",
            ),
            ("<logs-{202603||/M{yyyyMM}}>", "logs-202603"),
            ("far:<d-{now/d}>", "far:d-2024.03.22"),
            ("*:-<d-{now/d{yyyy.MM.dd|+12:00}}>", "*:-d-2024.03.23"),
            ("<far:d-{now/d}>", "far:d-2024.03.22"),
            ("far:d", "far:d"),
            ("<open", "<open"),
        ] {
            assert_eq!(dated_name(name, now).unwrap(), dated, "{name}");
        }
    }

    #[test]
    fn malformed_expressions_are_rejected() {
        let reason = |name: &str| dated_name(name, 0).unwrap_err().to_string();
        assert_eq!(reason("<>"), "nothing captured");
        assert_eq!(
            reason("<q-{now/d>"),
            "invalid dynamic name expression [q-{now/d>]. date math placeholder is open ended"
        );
        assert_eq!(
            reason("<q-{now/d{yyyy}>"),
            "invalid dynamic name expression [q-{now/d{yyyy}>]. date math placeholder is open ended"
        );
        assert!(reason("<q-}x>").starts_with("invalid dynamic name expression [q-}x>]. invalid character at position [3]. `{` and `}`"));
        assert_eq!(
            reason("<q-{now/d{}}>"),
            "invalid dynamic name expression [now/d{}]. missing date format"
        );
        assert_eq!(
            reason("<q-{now/d{yyyy}x}>"),
            "invalid dynamic name expression [now/d{yyyy}x]. missing closing `}` for date math format"
        );
        assert_eq!(reason("<q-{}>"), "cannot parse empty date");
        assert_eq!(
            reason("<q-{now/x}>"),
            "unit [x] not supported for date math [/x]"
        );
    }
}
