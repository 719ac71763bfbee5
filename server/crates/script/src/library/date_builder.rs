//! `DateTimeFormatterBuilder`, which writes a pattern.

use super::date_formats::formatter;
use super::{Call, Formatter, Members, Statics, enums, locales};
use crate::fault::{Flow, fault, throw};
use crate::value::family::FORMAT_BUILDER;
use crate::value::{Class, Object, Value};
use std::sync::Arc;
use tandem_mapping::field_types::DatePattern;

/// The pattern, whether case is ignored, and then each field with its default.
static CLASS: Class = Class {
    name: "java.time.format.DateTimeFormatterBuilder",
    family: FORMAT_BUILDER,
    text: None,
};

/// The pattern letters of fields.
const LETTERS: &str = "YEAR=u YEAR_OF_ERA=y MONTH_OF_YEAR=M DAY_OF_MONTH=d DAY_OF_YEAR=D HOUR_OF_DAY=H CLOCK_HOUR_OF_DAY=k HOUR_OF_AMPM=K \
    CLOCK_HOUR_OF_AMPM=h MINUTE_OF_HOUR=m SECOND_OF_MINUTE=s MILLI_OF_SECOND=S NANO_OF_SECOND=n MILLI_OF_DAY=A NANO_OF_DAY=N DAY_OF_WEEK=i \
    QUARTER_OF_YEAR=Q";

pub(super) const MEMBERS: Members = &[
    (FORMAT_BUILDER, "appendPattern/1", |call| {
        Formatter::new(call.text(0)?, DatePattern::new, locales::default())?;
        append(call, call.text(0)?)
    }),
    (FORMAT_BUILDER, "append/1", |call| {
        append(call, &formatter(&call.args[0])?.source)
    }),
    (FORMAT_BUILDER, "appendOptional/1", |call| {
        append(call, &format!("[{}]", formatter(&call.args[0])?.source))
    }),
    (FORMAT_BUILDER, "optionalStart/0", |call| append(call, "[")),
    (FORMAT_BUILDER, "optionalEnd/0", |call| append(call, "]")),
    (FORMAT_BUILDER, "appendLiteral/1", |call| {
        // An empty section keeps the quotes of two literals apart.
        append(
            call,
            &format!("[]'{}'[]", call.args[0].string()?.replace('\'', "''")),
        )
    }),
    (
        FORMAT_BUILDER,
        "appendValue/1 appendValue/2 appendValue/4",
        |call| {
            let name = enums::name(&call.args[0])?;
            let letter = LETTERS
                .split(' ')
                .filter_map(|pair| pair.split_once('='))
                .find(|(known, _)| *known == name);
            let (_, letter) = letter
                .ok_or_else(|| fault!(UnsupportedTemporalType, "Unsupported field: {name}"))?;
            append(
                call,
                &letter.repeat(if letter == "S" {
                    3
                } else {
                    call.int_or(1, 1)?.clamp(1, 19) as usize
                }),
            )
        },
    ),
    (FORMAT_BUILDER, "appendText/1 appendText/2", |call| {
        let letter = match enums::name(&call.args[0])? {
            "MONTH_OF_YEAR" => "M",
            "DAY_OF_WEEK" => "E",
            "AMPM_OF_DAY" => "a",
            "ERA" => "G",
            name => throw!(UnsupportedTemporalType, "Unsupported field: {name}"),
        };
        append(
            call,
            &letter.repeat(
                call.args
                    .get(1)
                    .map(enums::text_style)
                    .transpose()?
                    .map_or(4, |style| style.letters),
            ),
        )
    }),
    (FORMAT_BUILDER, "appendFraction/4", |call| {
        let least = call.int(1)?;
        let most = call.int(2)?;
        if !enums::name(&call.args[0])?.ends_with("OF_SECOND")
            || !(0..=most).contains(&least)
            || !(1..=9).contains(&most)
        {
            throw!(
                IllegalArgument,
                "A fraction is one of a second, with 0 to 9 digits"
            );
        }
        let fraction = format!(
            "{}{{{least}{most}",
            if call.args[3].boolean()? { "." } else { "" }
        );
        append(
            call,
            &if least == 0 {
                format!("[{fraction}]")
            } else {
                fraction
            },
        )
    }),
    (FORMAT_BUILDER, "appendOffsetId/0", |call| {
        append(call, "XXX")
    }),
    (FORMAT_BUILDER, "appendOffset/2", |call| {
        let count = match call.text(0)? {
            "+HH" | "+HHmm" => 1,
            form if form.contains(':') => 3,
            _ => 2,
        };
        append(
            call,
            &if call.text(1)? == "Z" { "X" } else { "x" }.repeat(count),
        )
    }),
    (
        FORMAT_BUILDER,
        "appendZoneId/0 appendZoneOrOffsetId/0 appendZoneRegionId/0",
        |call| append(call, "VV"),
    ),
    (FORMAT_BUILDER, "appendZoneText/1", |call| append(call, "z")),
    (FORMAT_BUILDER, "parseCaseInsensitive/0", |call| {
        call.this
            .set_field(1, true.into())
            .map(|()| call.this.clone())
    }),
    (FORMAT_BUILDER, "parseDefaulting/2", |call| {
        enums::name(&call.args[0])?;
        call.this
            .row()?
            .insert(
                call.this.length() as i32,
                vec![call.arg(0), call.long(1)?.into()],
            )
            .map(|()| call.this.clone())
    }),
    (FORMAT_BUILDER, "toFormatter/0 toFormatter/1", |call| {
        let mut formatter = Formatter::new(
            call.this.field(0)?.text()?,
            DatePattern::built,
            locales::argument(call, 0)?,
        )?;
        if call.this.field(1)?.boolean()? {
            formatter.pattern = Arc::new(DatePattern::clone(&formatter.pattern).ignoring_case());
        }
        for pair in call.this.elements()?.chunks_exact(2).skip(1) {
            formatter
                .defaults
                .push((enums::name(&pair[0])?, pair[1].long()?));
        }
        Object::Formatter(formatter).value()
    }),
];

pub(super) const STATICS: Statics = &[("DateTimeFormatterBuilder", "new/0", |_| {
    CLASS.of(vec!["".into(), false.into()])
})];

fn append(call: &Call<'_, '_>, pattern: &str) -> Flow<Value> {
    call.this
        .set_field(0, call.this.field(0)?.joined(&pattern.into())?)
        .map(|()| call.this.clone())
}
