//! `String.format`, with the conversions `s`, `b`, `c`, `d`, `x`, `o`, `f`, `n` and `%`.

use crate::script::budget;
use crate::script::fault::{Flow, fault, throw};
use crate::script::value::{Value, push};
use regex::Regex;
use std::sync::LazyLock;

/// The argument's number, the flags, the width, the precision and the conversion.
static SPECIFIER: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r"%(?:([1-9][0-9]{0,3})\$)?([-+0,]*)([0-9]{1,4})?(?:\.([0-9]{1,3}))?(.?)").expect("the pattern is valid"));

pub(super) fn format(template: &str, arguments: &[Value]) -> Flow<Value> {
    let (mut out, mut done, mut unnumbered) = (String::new(), 0, arguments.iter());
    for found in SPECIFIER.captures_iter(template) {
        budget::steps(100)?;
        let number = |group| found.get(group).and_then(|digits| digits.as_str().parse::<usize>().ok());
        let (whole, flags) = (found.get_match(), &found[2]);
        let text = match &found[5] {
            "%" => "%".to_owned(),
            "n" => "\n".to_owned(),
            conversion => {
                let argument = number(1).map_or_else(|| unnumbered.next(), |position| arguments.get(position - 1));
                convert(argument.ok_or_else(|| fault!(IllegalArgument, "Format specifier '{}'", &found[0]))?, conversion, flags, number(4))?
            }
        };
        push(&mut out, &template[done..whole.start()])?;
        push(&mut out, &padded(&text, flags, number(3).unwrap_or(0)))?;
        done = whole.end();
    }
    push(&mut out, &template[done..]).map(|()| out.into())
}

fn convert(value: &Value, conversion: &str, flags: &str, precision: Option<usize>) -> Flow<String> {
    let bits = || value.int().map(|int| i64::from(int as u32)).or_else(|_| value.long());
    Ok(match (conversion, value) {
        ("S" | "X" | "B", _) => convert(value, &conversion.to_lowercase(), flags, precision)?.to_uppercase(),
        ("b", _) => value.as_bool().unwrap_or(!value.is_null()).to_string(),
        ("s", _) | ("c", Value::Char(_)) | (_, Value::Null) => value.string()?.chars().take(precision.unwrap_or(usize::MAX)).collect(),
        ("d", _) => signed(value.long()? < 0, value.string()?.trim_start_matches('-'), flags),
        ("x", _) => format!("{:x}", bits()?),
        ("o", _) => format!("{:o}", bits()?),
        ("f", _) if !value.double()?.is_finite() => value.string()?,
        ("f", Value::Float(_) | Value::Double(_)) => {
            signed(value.double()?.is_sign_negative(), &rounded(value.double()?.abs(), precision.unwrap_or(6)), flags)
        }
        _ => throw!(IllegalArgument, "Conversion = '{conversion}' is not supported for {}", value.class_name()),
    })
}

/// Java rounds the shortest decimal form half up, and pads it with zeros.
fn rounded(size: f64, precision: usize) -> String {
    let shortest = size.to_string();
    match shortest.split_once('.').unwrap_or((&shortest, "")) {
        (whole, fraction) if fraction.len() <= precision => format!("{whole}.{fraction:0<precision$}").trim_end_matches('.').to_owned(),
        (_, fraction) if &fraction[precision..] == "5" => format!("{:.precision$}", size.next_up()),
        _ => format!("{size:.precision$}"),
    }
}

fn signed(is_negative: bool, digits: &str, flags: &str) -> String {
    let mut text = digits.to_owned();
    if flags.contains(',') {
        for position in (1..digits.find('.').unwrap_or(digits.len())).rev().skip(2).step_by(3) {
            text.insert(position, ',');
        }
    }
    if is_negative || flags.contains('+') {
        text.insert(0, if is_negative { '-' } else { '+' });
    }
    text
}

fn padded(text: &str, flags: &str, width: usize) -> String {
    if flags.contains('0') {
        let (sign, digits) = text.split_at(usize::from(text.starts_with(['-', '+'])));
        return format!("{sign}{digits:0>0$}", width.saturating_sub(sign.len()));
    }
    if flags.contains('-') { format!("{text:<width$}") } else { format!("{text:>width$}") }
}
