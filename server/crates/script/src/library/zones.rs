//! `ZoneId`, `ZoneOffset`, `ZoneRules` and `TimeZone`. One value stands for all four.

use super::dates::{time, zone};
use super::{Call, Members, Statics};
use crate::fault::{Flow, throw};
use crate::value::family::ZONE;
use crate::value::{ListKind, Map, Order, Time, TimeKind, Value, Zone};
use jiff::Timestamp;
use tandem_common::env::clock;

/// The abbreviations that `TimeZone` takes for ids, less those that are ids.
const SHORT_IDS: &str = "ACT=Australia/Darwin AET=Australia/Sydney AGT=America/Argentina/Buenos_Aires ART=Africa/Cairo \
    AST=America/Anchorage BET=America/Sao_Paulo BST=Asia/Dhaka CAT=Africa/Harare CNT=America/St_Johns CST=America/Chicago \
    CTT=Asia/Shanghai EAT=Africa/Addis_Ababa ECT=Europe/Paris IET=America/Indiana/Indianapolis IST=Asia/Kolkata JST=Asia/Tokyo \
    MIT=Pacific/Apia NET=Asia/Yerevan NST=Pacific/Auckland PLT=Asia/Karachi PNT=America/Phoenix PRT=America/Puerto_Rico \
    PST=America/Los_Angeles SST=Pacific/Guadalcanal VST=Asia/Ho_Chi_Minh";

pub(super) const MEMBERS: Members = &[
    (ZONE, "getId/0 getID/0", |call| {
        Ok(call.this.string()?.into())
    }),
    (ZONE, "getTotalSeconds/0", |call| {
        Ok(zone(call.this)?.rules().to_fixed_offset()?.seconds().into())
    }),
    (ZONE, "getRules/0 toZoneId/0", |call| Ok(call.this.clone())),
    (ZONE, "isFixedOffset/0", |call| {
        Ok(is_fixed(zone(call.this)?).into())
    }),
    (ZONE, "normalized/0", |call| {
        let zone = zone(call.this)?;
        Ok(Value::Zone(if is_fixed(zone) {
            now(zone).offset_zone()?
        } else {
            zone
        }))
    }),
    // `TimeZone` takes and gives milliseconds.
    (ZONE, "getOffset/1", |call| match call.args[0].as_i64() {
        Some(millis) => Ok((offset_seconds(
            Time::of_millis(TimeKind::Instant, millis).in_zone(zone(call.this)?),
        )? * 1_000)
            .into()),
        None => moment(call)?.offset_zone().map(Value::Zone),
    }),
    (ZONE, "getRawOffset/0", |call| {
        Ok((standard_seconds(now(zone(call.this)?))? * 1_000).into())
    }),
    (ZONE, "getStandardOffset/1", |call| {
        Zone::of_seconds(standard_seconds(moment(call)?)?.into()).map(Value::Zone)
    }),
    (ZONE, "isDaylightSavings/1 inDaylightTime/1", |call| {
        Ok((saved_seconds(moment(call)?)? != 0).into())
    }),
    (ZONE, "getDaylightSavings/1", |call| {
        Ok(Time::new(TimeKind::Duration, saved_seconds(moment(call)?)?.into(), 0).into())
    }),
];

pub(super) const STATICS: Statics = &[
    ("ZoneId ZoneOffset", "of/1", |call| {
        Zone::named(call.text(0)?).map(Value::Zone)
    }),
    ("ZoneId", "of/2", |call| {
        let alias = call.args[1].map()?.get(&call.args[0])?;
        Zone::named(alias.as_ref().unwrap_or(&call.args[0]).text()?).map(Value::Zone)
    }),
    ("TimeZone", "getTimeZone/1", |call| {
        let name = call.text(0)?;
        let id = short_ids()
            .find(|(short, _)| *short == name)
            .map_or(name, |(_, id)| id);
        Zone::named(id)
            .or_else(|_| Zone::named("GMT"))
            .map(Value::Zone)
    }),
    ("ZoneId", "systemDefault/0", |_| {
        Zone::named("UTC").map(Value::Zone)
    }),
    ("TimeZone", "getDefault/0", |_| {
        Zone::named("UTC").map(Value::Zone)
    }),
    ("ZoneId", "getAvailableZoneIds/0", |_| {
        Map::set_of(
            Order::Hash,
            Zone::region_ids()
                .map(Value::new_text)
                .collect::<Flow<_>>()?,
        )
    }),
    ("TimeZone", "getAvailableIDs/0", |_| {
        ListKind::Array(None).of(Zone::region_ids()
            .map(Value::new_text)
            .collect::<Flow<_>>()?)
    }),
    ("ZoneId", "from/1", |call| {
        Ok(Value::Zone(time(&call.args[0])?.zone))
    }),
    ("ZoneOffset", "from/1", |call| {
        time(&call.args[0])?.offset_zone().map(Value::Zone)
    }),
    ("ZoneOffset", "ofTotalSeconds/1", |call| {
        offset(call.int(0)?.into())
    }),
    (
        "ZoneOffset",
        "ofHours/1 ofHoursMinutes/2 ofHoursMinutesSeconds/3",
        |call| {
            offset(
                i64::from(call.int(0)?) * 3_600
                    + i64::from(call.int_or(1, 0)?) * 60
                    + i64::from(call.int_or(2, 0)?),
            )
        },
    ),
];

pub(super) fn constant(class: &str, name: &str) -> Option<Value> {
    match (class, name) {
        ("ZoneOffset", "UTC") => Some(Value::Zone(Zone::UTC)),
        ("ZoneOffset", "MAX") => offset(64_800).ok(),
        ("ZoneOffset", "MIN") => offset(-64_800).ok(),
        ("ZoneId", "SHORT_IDS") => Value::object(short_ids().map(|(short, id)| (short, id.into())))
            .ok()
            .map(Value::frozen),
        _ => None,
    }
}

fn short_ids() -> impl Iterator<Item = (&'static str, &'static str)> {
    SHORT_IDS.split(' ').filter_map(|pair| pair.split_once('='))
}

fn offset(seconds: i64) -> Flow<Value> {
    if seconds % 60 != 0 {
        throw!(
            DateTime,
            "A zone offset must be whole minutes, but is {seconds} seconds"
        );
    }
    Zone::of_seconds(seconds).map(Value::Zone)
}

fn now(zone: Zone) -> Time {
    Time::of_millis(TimeKind::Instant, clock::wall_millis()).in_zone(zone)
}

/// The argument, an instant or a local time, in the receiver.
fn moment(call: &Call<'_, '_>) -> Flow<Time> {
    let time = time(&call.args[0])?;
    let zone = zone(call.this)?;
    if time.kind == TimeKind::LocalDateTime {
        Time::of_local(TimeKind::Zoned, time.local()?, zone)
    } else {
        Ok(time.in_zone(zone))
    }
}

fn is_fixed(zone: Zone) -> bool {
    zone.rules().following(Timestamp::MIN).next().is_none()
}

pub(super) fn offset_seconds(time: Time) -> Flow<i32> {
    Ok(time.offset()?.seconds())
}

/// The offset without daylight saving: the present one, or else the last one that had none.
fn standard_seconds(time: Time) -> Flow<i32> {
    let rules = time.zone.rules();
    let at = Timestamp::from_second(time.seconds)?;
    let present = rules.to_offset_info(at);
    let earlier = if present.dst().is_dst() {
        rules
            .preceding(at)
            .find(|transition| !transition.dst().is_dst())
    } else {
        None
    };
    Ok(earlier
        .map_or(present.offset(), |transition| transition.offset())
        .seconds())
}

pub(super) fn saved_seconds(time: Time) -> Flow<i32> {
    Ok(offset_seconds(time)? - standard_seconds(time)?)
}
