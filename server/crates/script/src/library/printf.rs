//! `String.format`, with all conversions but `a`.

use super::{Formatter, characters, dates, decimals};
use crate::budget;
use crate::fault::{Flow, fault, throw};
use crate::value::family::{BIG_DECIMAL, BIG_INTEGER, NUMBER};
use crate::value::{Time, TimeKind, Value, Zone, push};
use bigdecimal::{BigDecimal, RoundingMode};
use regex::Regex;
use std::sync::LazyLock;
use tandem_common::locale::Locale;
use tandem_mapping::field_types::DatePattern;

/// The argument's number, the flags, the width, the precision and the conversion.
static SPECIFIER: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"%(?:([1-9][0-9]{0,3})\$)?([-+0, (#<]*)([0-9]{1,4})?(?:\.([0-9]{1,3}))?([tT]?.?)")
        .expect("the pattern is valid")
});

/// The date pattern of each letter after `t`.
const DATE_PATTERNS: &str = "H=HH|I=hh|k=H|l=h|M=mm|S=ss|L=SSS|N=SSSSSSSSS|p=a|z=xx|Z=z|B=MMMM|b=MMM|h=MMM|A=EEEE|a=EEE|Y=uuuu|y=uu|j=DDD|m=MM|\
    d=dd|e=d|R=HH:mm|T=HH:mm:ss|r=hh:mm:ss a|D=MM/dd/uu|F=uuuu-MM-dd|c=EEE MMM dd HH:mm:ss z uuuu";

pub(super) fn format(template: &str, arguments: &[Value], locale: &Locale) -> Flow<Value> {
    let mut out = String::new();
    let mut done = 0;
    let mut unnumbered = arguments.iter();
    let mut last = None;
    for found in SPECIFIER.captures_iter(template) {
        budget::steps(100)?;
        let number = |group| {
            found
                .get(group)
                .and_then(|digits| digits.as_str().parse::<usize>().ok())
        };
        let whole = found.get_match();
        let flags = &found[2];
        let text = match &found[5] {
            "%" => "%".to_owned(),
            "n" => "\n".to_owned(),
            conversion => {
                if !flags.contains('<') {
                    last = number(1)
                        .map_or_else(|| unnumbered.next(), |position| arguments.get(position - 1));
                }
                let argument = last
                    .ok_or_else(|| fault!(IllegalArgument, "Format specifier '{}'", &found[0]))?;
                convert(argument, conversion, (flags, number(4)), locale)?
            }
        };
        push(&mut out, &template[done..whole.start()])?;
        push(&mut out, &padded(&text, flags, number(3).unwrap_or(0)))?;
        done = whole.end();
    }
    push(&mut out, &template[done..]).map(|()| out.into())
}

fn convert(
    value: &Value,
    conversion: &str,
    (flags, precision): (&str, Option<usize>),
    locale: &Locale,
) -> Flow<String> {
    if let Some((first @ ("S" | "X" | "B" | "C" | "E" | "G" | "H" | "T"), rest)) =
        conversion.split_at_checked(1)
    {
        return Ok(convert(
            value,
            &(first.to_lowercase() + rest),
            (flags, precision),
            locale,
        )?
        .to_uppercase());
    }
    let is_fraction = matches!(value, Value::Float(_) | Value::Double(_)) || value.is(BIG_DECIMAL);
    let is_whole = value.is(NUMBER | BIG_INTEGER) && !is_fraction;
    let prefix = |prefix: &'static str| if flags.contains('#') { prefix } else { "" };
    let bits = || match *value {
        Value::Byte(number) => Ok(u64::from(number as u8)),
        Value::Short(number) => Ok(u64::from(number as u16)),
        Value::Int(number) => Ok(u64::from(number as u32)),
        _ => value.long().map(|number| number as u64),
    };
    Ok(match (conversion, value) {
        ("b", _) => value.as_bool().unwrap_or(!value.is_null()).to_string(),
        ("s", _) | (_, Value::Null) => value
            .string()?
            .chars()
            .take(precision.unwrap_or(usize::MAX))
            .collect(),
        ("c", Value::Char(_) | Value::Int(_)) => characters::letter(value)?.to_string(),
        ("h", _) => format!("{:x}", value.hash_code()?),
        ("d", _) if is_whole => signed(&value.string()?, flags, locale),
        ("x" | "o", _) if value.is(BIG_INTEGER) => super::big_integers::integer(value)?
            .to_str_radix(if conversion == "x" { 16 } else { 8 }),
        ("x", _) if is_whole => format!("{}{:x}", prefix("0x"), bits()?),
        ("o", _) if is_whole => format!("{}{:o}", prefix("0"), bits()?),
        ("f" | "e" | "g", Value::Float(_) | Value::Double(_)) if !value.double()?.is_finite() => {
            value.string()?
        }
        ("f" | "e" | "g", _) if is_fraction => {
            // Java rounds the shortest decimal form half up.
            let text = if value.is(BIG_DECIMAL) {
                value.string()?
            } else {
                format!("{:e}", value.double()?)
            };
            let digits = fraction(
                &decimals::parse(&text)?.abs(),
                conversion,
                precision.unwrap_or(6) as i64,
            )?;
            signed(
                &if text.starts_with('-') {
                    format!("-{digits}")
                } else {
                    digits
                },
                flags,
                locale,
            )
        }
        _ if let Some(letter) = conversion.strip_prefix('t') => date(value, letter, locale)?,
        _ => throw!(IllegalArgument, "{conversion} != {}", value.class_name()),
    })
}

fn fraction(size: &BigDecimal, conversion: &str, precision: i64) -> Flow<String> {
    let half_up = |number: &BigDecimal, scale: i64| {
        decimals::rounded(number, scale, Some(RoundingMode::HalfUp))
    };
    let exponent_of = |number: &BigDecimal| {
        if bigdecimal::Zero::is_zero(number) {
            0
        } else {
            number.digits() as i64 - 1 - number.fractional_digit_count()
        }
    };
    if conversion == "f" {
        return Ok(decimals::plain_text(&half_up(size, precision)?));
    }
    let places = if conversion == "g" {
        precision.max(1) - 1
    } else {
        precision
    };
    let rounded = half_up(size, places - exponent_of(size))?;
    let exponent = exponent_of(&rounded);
    if conversion == "g" && (-4..=places).contains(&exponent) {
        return Ok(decimals::plain_text(&rounded.with_scale(places - exponent)));
    }
    let (digits, scale) = rounded.into_bigint_and_scale();
    Ok(format!(
        "{}e{exponent:+03}",
        decimals::plain_text(&BigDecimal::new(digits, scale + exponent).with_scale(places))
    ))
}

fn date(value: &Value, letter: &str, locale: &Locale) -> Flow<String> {
    let mut time = if let Value::Long(millis) = value {
        Time::of_millis(TimeKind::Date, *millis)
    } else {
        dates::time(value)?
    };
    if time.kind == TimeKind::Date {
        time = time.in_zone(Zone::named("UTC")?);
    }
    let pattern = DATE_PATTERNS
        .split('|')
        .filter_map(|pair| pair.split_once('='))
        .find(|(known, _)| *known == letter);
    Ok(match (letter, pattern) {
        ("s", _) => time.seconds.to_string(),
        ("Q", _) => time.millis()?.to_string(),
        (_, Some((_, pattern))) => {
            let text = Formatter::new(pattern, DatePattern::new, locale.clone())?
                .print(time)?
                .string()?;
            if letter == "p" {
                text.to_lowercase()
            } else {
                text
            }
        }
        _ => throw!(IllegalArgument, "Conversion = 't{letter}'"),
    })
}

/// Gives a number the separators of the locale, and the sign that the flags ask for.
fn signed(number: &str, flags: &str, locale: &Locale) -> String {
    let digits = number.trim_start_matches('-');
    let (decimal, grouping) = locale.separators();
    let mut text = digits.replace('.', decimal.encode_utf8(&mut [0; 4]));
    if flags.contains(',') {
        for position in (1..digits.find(['.', 'e']).unwrap_or(digits.len()))
            .rev()
            .skip(2)
            .step_by(3)
        {
            text.insert(position, grouping);
        }
    }
    match (
        number.starts_with('-'),
        flags.chars().find(|flag| matches!(flag, '+' | ' ')),
    ) {
        (true, _) if flags.contains('(') => format!("({text})"),
        (true, _) => format!("-{text}"),
        (false, Some(sign)) => format!("{sign}{text}"),
        (false, None) => text,
    }
}

fn padded(text: &str, flags: &str, width: usize) -> String {
    if flags.contains('0') {
        let is_prefixed = flags.contains('#') && (text.starts_with("0x") || text.starts_with("0X"));
        let (sign, digits) = text.split_at(if is_prefixed {
            2
        } else {
            usize::from(text.starts_with(['-', '+', ' ', '(']))
        });
        return format!("{sign}{digits:0>0$}", width.saturating_sub(sign.len()));
    }
    if flags.contains('-') {
        format!("{text:<width$}")
    } else {
        format!("{text:>width$}")
    }
}
