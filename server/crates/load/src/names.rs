//! What the name of a field says about its values. Whole words count: a `candidate` is no date, and
//! an `imagetag` no day.

use super::words;

/// Fields whose digits are no amounts.
const CODES: &str = "ver release build firmware fw revision section chapter code zip postcode plz ean gtin upc isbn barcode imei sku ssn";
/// Fields that have amounts as often as the numbers of phones or accounts.
const DIALLED: [&str; 5] = ["mobile", "cell", "contact", "account", "card"];
const IDENTIFIERS: [&str; 7] = ["id", "no", "nr", "number", "ref", "reference", "serial"];
const PHONES: [&str; 5] = ["phone", "telephone", "tel", "telefon", "fax"];
/// What may be joined to the word, as in `appversion`.
const VERSIONED: [&str; 12] = [
    "", "app", "api", "os", "sw", "fw", "build", "file", "product", "software", "firmware",
    "programm",
];
const AMOUNTS: &str = "price cost amount total sum balance fee rate value weight debit credit profit tax payment hour preis betrag prix \
                       precio salary salaries income revenue sales budget population inhabitant employee visitor view";
/// The amounts that have cents sooner or later.
const MONEY: &str = "price cost amount balance fee tax preis betrag prix precio";
const ADDRESSES: &str = "ip ipv addr address adresse host server client gateway dns src dst source destination remote mask netmask";
const COORDINATES: &str = "lat latitude lon lng longitude";
const PATHS: &str = "path folder dir directory prefix key url uri slug partition";
const BIRTHS: [&str; 5] = ["birth", "born", "dob", "birthday", "birthdate"];
const DEADLINES: [&str; 7] = [
    "expiry",
    "expires",
    "expiration",
    "maturity",
    "due",
    "until",
    "deadline",
];
const DATES: [&str; 3] = ["date", "datum", "fecha"];
const DAYS: [&str; 7] = [
    "data",
    "dato",
    "valuta",
    "wertstellung",
    "дата",
    "stichtag",
    "liefertag",
];
const INSTANTS: &str =
    "time timestamp datetime unixtime ts epoch created updated modified zeit zeitstempel";
/// The endings that only words for days have, as in `Buchungstag`.
const DAY_ENDINGS: [&str; 4] = ["datum", "day", "stag", "sdato"];
/// What has a date. It may stand for it, or be joined to the word, as in `birthdate`.
const EVENTS: &str = "birth born dob start end begin due order ship delivery invoice payment sale trade transaction post posting \
                      hire issue expiry expires created updated modified opened closed from to since until when time timestamp \
                      week month period joined hired registered published started ended shipped delivered died";

fn has_word(name: &str, is_wanted: impl Fn(&str) -> bool) -> bool {
    words::split(name.rsplit('.').next().unwrap_or(name))
        .iter()
        .any(|word| is_wanted(word))
}

/// The last word says what a field has: a `release price` is a price, and a `price code` a code.
fn ends_with_word(name: &str, is_wanted: impl Fn(&str) -> bool) -> bool {
    words::split(name)
        .last()
        .is_some_and(|word| is_wanted(word))
}

/// Whether a list has a word or its singular.
fn is_listed(list: &str, word: &str) -> bool {
    list.split(' ')
        .any(|listed| listed == word || word.strip_suffix('s') == Some(listed))
}

fn is_amount_word(word: &str) -> bool {
    is_listed(AMOUNTS, word)
}

fn is_event_word(word: &str) -> bool {
    EVENTS.split(' ').any(|event| event == word)
}

pub(crate) fn is_version(name: &str) -> bool {
    has_word(name, |word| {
        word.strip_suffix("version")
            .is_some_and(|start| VERSIONED.contains(&start))
    })
}

pub(crate) fn is_code(name: &str) -> bool {
    let has_code_word = || {
        has_word(name, |word| {
            CODES.split(' ').any(|code| code == word) || PHONES.contains(&word)
        })
    };
    is_version(name) || (!is_day(name) && !ends_with_word(name, is_amount_word) && has_code_word())
}

pub(crate) fn is_identifier(name: &str) -> bool {
    is_dialled(name) || ends_with_word(name, |word| IDENTIFIERS.contains(&word))
}

pub(crate) fn is_phone(name: &str) -> bool {
    ends_with_word(name, |word| PHONES.contains(&word))
}

pub(crate) fn is_dialled(name: &str) -> bool {
    !is_amount(name) && has_word(name, |word| DIALLED.contains(&word))
}

pub(crate) fn is_coordinate(name: &str) -> bool {
    ends_with_word(name, |word| is_listed(COORDINATES, word))
}

pub(crate) fn is_path(name: &str) -> bool {
    ends_with_word(name, |word| is_listed(PATHS, word))
}

pub(crate) fn is_birth(name: &str) -> bool {
    has_word(name, |word| BIRTHS.contains(&word))
}

pub(crate) fn is_deadline(name: &str) -> bool {
    has_word(name, |word| DEADLINES.contains(&word))
}

pub(crate) fn is_amount(name: &str) -> bool {
    has_word(name, is_amount_word)
}

pub(crate) fn is_money(name: &str) -> bool {
    ends_with_word(name, |word| is_listed(MONEY, word))
}

pub(crate) fn is_address(name: &str) -> bool {
    has_word(name, |word| {
        is_listed(ADDRESSES, word)
            || word
                .strip_suffix("ip")
                .is_some_and(|start| is_listed(ADDRESSES, start))
    })
}

/// Whether it has the very word.
pub(crate) fn is_date(name: &str) -> bool {
    has_word(name, |word| DATES.contains(&word))
}

pub(crate) fn is_day(name: &str) -> bool {
    let is_joined = |word: &str| {
        word.strip_suffix("date").is_some_and(is_event_word)
            || DAY_ENDINGS.iter().any(|end| word.ends_with(end))
    };
    is_date(name) || has_word(name, |word| DAYS.contains(&word) || is_joined(word))
}

/// Whether it is named like a point in time, as `timestamp`, `ts` and `created_at` are.
pub(crate) fn is_instant(name: &str) -> bool {
    let has_time_word = has_word(name, |word| is_listed(INSTANTS, word))
        || ends_with_word(name, |word| word == "at");
    (has_time_word || is_day(name)) && !is_identifier(name)
}

pub(crate) fn is_event(name: &str) -> bool {
    has_word(name, is_event_word)
}
