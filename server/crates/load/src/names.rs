//! What the name of a field says about its values. Whole words count: a `candidate` is no date, and an `imagetag` no day.

use super::words;

/// Fields whose digits are no amounts.
const CODES: [&str; 14] =
    ["ver", "release", "build", "section", "chapter", "code", "zip", "postcode", "plz", "phone", "telephone", "tel", "telefon", "fax"];
const AMOUNTS: [&str; 14] =
    ["price", "cost", "amount", "total", "sum", "balance", "fee", "rate", "value", "weight", "preis", "betrag", "prix", "precio"];
const DATES: [&str; 3] = ["date", "datum", "fecha"];
const DAYS: [&str; 6] = ["data", "dato", "valuta", "дата", "stichtag", "liefertag"];
/// The endings that only words for days have, as in `Buchungstag`.
const DAY_ENDINGS: [&str; 4] = ["datum", "day", "stag", "sdato"];
/// What has a date. It may stand for it, or be joined to the word, as in `birthdate`.
const EVENTS: &str = "birth born dob start end begin due order ship delivery invoice payment sale trade transaction post posting \
                      hire issue expiry expires created updated modified opened closed from to since until when time timestamp \
                      week month period";

fn has_word(name: &str, is_wanted: impl Fn(&str) -> bool) -> bool {
    words::split(name.rsplit('.').next().unwrap_or(name)).iter().any(|word| is_wanted(word))
}

fn is_event_word(word: &str) -> bool {
    EVENTS.split(' ').any(|event| event == word)
}

pub(crate) fn is_version(name: &str) -> bool {
    has_word(name, |word| word.ends_with("version"))
}

pub(crate) fn is_code(name: &str) -> bool {
    is_version(name) || (!is_day(name) && has_word(name, |word| CODES.contains(&word)))
}

pub(crate) fn is_amount(name: &str) -> bool {
    has_word(name, |word| AMOUNTS.contains(&word))
}

/// Whether it has the very word.
pub(crate) fn is_date(name: &str) -> bool {
    has_word(name, |word| DATES.contains(&word))
}

pub(crate) fn is_day(name: &str) -> bool {
    let is_joined = |word: &str| word.strip_suffix("date").is_some_and(is_event_word) || DAY_ENDINGS.iter().any(|end| word.ends_with(end));
    is_date(name) || has_word(name, |word| DAYS.contains(&word) || is_joined(word))
}

pub(crate) fn is_event(name: &str) -> bool {
    has_word(name, is_event_word)
}
