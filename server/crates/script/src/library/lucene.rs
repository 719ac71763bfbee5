//! The functions of the language `expression`, and the members of its fields, whose names are in
//! lowercase.

use super::{Call, Statics, date_fields, dates};
use crate::Value;
use crate::fault::{Flow, fault};
use tandem_mapping::distance::distance;
use tandem_mapping::field_types::GeoPoint;

pub(super) const STATICS: Statics = &[
    ("expression", "logn/2", |call| {
        Ok(call.double(1)?.log(call.double(0)?).into())
    }),
    ("expression", "acosh/1", |call| {
        Ok(call.double(0)?.acosh().into())
    }),
    ("expression", "asinh/1", |call| {
        Ok(call.double(0)?.asinh().into())
    }),
    ("expression", "atanh/1", |call| {
        Ok(call.double(0)?.atanh().into())
    }),
    ("expression", "haversin/4", |call| {
        let point = |index| {
            Flow::Ok(GeoPoint {
                latitude: call.double(index)?,
                longitude: call.double(index + 1)?,
            })
        };
        Ok((distance(point(0)?, point(2)?) / 1_000.0).into())
    }),
    ("field", "max/1", |call| Ok(numbers(call)?.pop().into())),
    ("field", "sum/1", |call| {
        Ok(numbers(call)?.iter().sum::<f64>().into())
    }),
    ("field", "avg/1", |call| {
        numbers(call).map(|all| (all.iter().sum::<f64>() / all.len() as f64).into())
    }),
    ("field", "median/1", |call| {
        let all = numbers(call)?;
        Ok(all
            .get(all.len() / 2)
            .map(|upper| upper.midpoint(all[(all.len() - 1) / 2]))
            .into())
    }),
    ("field", "year/1 yearofera/1", |call| date(call, "YEAR")),
    ("field", "monthofyear/1", |call| date(call, "MONTH_OF_YEAR")),
    ("field", "month/1", |call| {
        Ok((date(call, "MONTH_OF_YEAR")?.long()? - 1).into())
    }),
    ("field", "weekyear/1", |call| date(call, "WEEK_BASED_YEAR")),
    ("field", "weekofweekyear/1", |call| {
        date(call, "WEEK_OF_WEEK_BASED_YEAR")
    }),
    ("field", "dayofyear/1", |call| date(call, "DAY_OF_YEAR")),
    ("field", "dayofmonth/1", |call| date(call, "DAY_OF_MONTH")),
    ("field", "dayofweek/1", |call| date(call, "DAY_OF_WEEK")),
    ("field", "hourofday/1", |call| date(call, "HOUR_OF_DAY")),
    ("field", "minuteofday/1", |call| date(call, "MINUTE_OF_DAY")),
    ("field", "minuteofhour/1 minutes/1", |call| {
        date(call, "MINUTE_OF_HOUR")
    }),
    ("field", "secondofday/1", |call| date(call, "SECOND_OF_DAY")),
    ("field", "secondofminute/1 seconds/1", |call| {
        date(call, "SECOND_OF_MINUTE")
    }),
    ("field", "millisofday/1", |call| date(call, "MILLI_OF_DAY")),
    ("field", "millisofsecond/1", |call| {
        date(call, "MILLI_OF_SECOND")
    }),
];

pub(crate) fn as_double(value: &Value) -> Flow<f64> {
    let number = value
        .as_f64()
        .or_else(|| value.as_bool().map(f64::from))
        .or_else(|| value.as_date_millis().map(|millis| millis as f64));
    number.ok_or_else(|| {
        fault!(
            IllegalArgument,
            "A variable or field must be numeric or a date, but was [{}]",
            value.class_name()
        )
    })
}

fn numbers(call: &Call<'_, '_>) -> Flow<Vec<f64>> {
    call.args[0].elements()?.iter().map(as_double).collect()
}

fn date(call: &Call<'_, '_>, field: &str) -> Flow<Value> {
    date_fields::field(dates::time(&call.args[0].row()?.get(0)?)?, field).map(Value::Long)
}
