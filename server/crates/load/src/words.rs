//! Words that tell the lines of a file apart. A word that is missing here costs a question or a row
//! too many, and never a row.

use std::sync::LazyLock;

/// What columns are often called.
const NAMES: &str = "id key code name names title label description desc comment comments remark text type kind category class group \
    status state country region city town place street address zip postcode phone email url date day month year time number n no nr \
    count amount price cost total value score rank age sex gender item product qty quantity user customer company supplier author \
    player team student employee department species language version field column source format nummer bezeichnung datum ort land stadt betrag preis anzahl nom prénom pays ville libellé nombre \
    fecha país ciudad código nome naam nazwa název имя название дата город 名前 名称 姓名 日期";
/// What columns of times are called. Above other cells, these words prove nothing: `AT` is also
/// Austria.
const TIME_NAMES: &str = "at when ts timestamp datetime created updated modified";
/// What people write where they have no value yet, beyond the marks for a missing one.
const PLACEHOLDERS: &str = "unknown absent missing pending tbc tbd tba undisclosed withheld unavailable unbekannt inconnu desconocido \
    nd bdl dnf dnq dsq nil";
const UNITS: &str = "mm cm km nm µm ft mi kg mg µg lb lbs oz ml ms µs ns sec min hr hrs kw mw gw wh kwh mwh gwh kv mv hz khz mhz ghz hpa \
    kpa mpa bar mbar psi ppm ppb mol mmol rpm mph db deg degc degf kb mb gb tb kcal kj eur usd gbp chf jpy cny cad aud sek nok dkk pln \
    czk mio mrd percent seconds minutes hours days years metres meters tonnes tons litres liters degrees thousands millions persons \
    μm μg μs kva kvar mah dbm kbps mbps gbps kib mib gib bytes inr krw brl mxn nzd zar huf mn bn pct pcs pieces stk stück count \
    months weeks celsius kelvin fahrenheit euro euros dollars miles feet inches grams utc gmt yyyy yy dd hh ss jjjj tt";
/// What may stand at the beginning of a row of units.
const UNIT_LABELS: &str = "unit units uom einheit einheiten unité unités unidad unidades unità eenheid enhet jednostka 単位 单位";
/// Units that may as well be grades or initials.
const UNIT_LETTERS: &str = "m s g h l t A C F J K N V W";
const TOTALS: &str = "total totals subtotal sum summe gesamt insgesamt gesamtsumme zwischensumme totale totaal totalt suma razem celkem \
    итого всего 合計 合计 합계";
const BESIDE_TOTALS: &str = "grand sub sous overall all general général generale geral";
/// The words of which APIs make the names of what stands beside their records.
const OF_ENVELOPES: &str = "count total num number size length next previous prev first last current per page pages paging pagination \
    limit offset skip start cursor token has more incomplete results result records items rows found link links url href self meta metadata \
    info status code success ok error errors warnings message kind object api version jsonapi schema odata context etag request \
    description source sources license copyright attribution help took timed out shards scroll max score aggregations";
/// Those of them that only the pages of an answer have, and those that count on such a page.
const OF_PAGING: &str = "next previous prev page pages paging pagination offset skip cursor more incomplete scroll took timed shards odata";
const OF_COUNTS: &str = "count total num size limit per first last current has link links result results records items rows \
    found out max score";
/// Those that say nothing about one thing with its parts, such as an order, unlike `status` and
/// `total`.
const OF_LISTS: &str = "count description source sources license copyright attribution meta metadata links schema kind etag";

fn is_in(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed == word)
}

/// Splits `nextPage_token 2` into its three words, in lower case.
pub(crate) fn split(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut follows_small = false;
    for letter in name.chars() {
        if follows_small && letter.is_uppercase() {
            spaced.push(' ');
        }
        spaced.extend(letter.to_lowercase());
        follows_small = letter.is_lowercase();
    }
    spaced
        .split(|letter: char| !letter.is_alphabetic())
        .filter(|word| !word.is_empty())
        .map(str::to_owned)
        .collect()
}

/// A long text is no name, and has no words that count.
fn words_of(name: &str) -> Vec<String> {
    if name.len() < 40 {
        split(name)
    } else {
        Vec::new()
    }
}

pub(crate) fn is_usual_name(cell: &str) -> bool {
    let words = words_of(cell);
    words.len() < 4
        && !cell.contains(|letter: char| letter.is_ascii_digit())
        && words.last().is_some_and(|word| is_in(NAMES, word))
}

pub(crate) fn is_name_of_time(cell: &str) -> bool {
    !cell.contains(|letter: char| letter == ' ' || letter.is_ascii_digit())
        && words_of(cell)
            .last()
            .is_some_and(|word| is_in(TIME_NAMES, word))
}

pub(crate) fn is_placeholder(cell: &str) -> bool {
    matches!(&words_of(cell)[..], [word] if is_in(PLACEHOLDERS, word))
}

pub(crate) fn is_unit_label(cell: &str) -> bool {
    matches!(&words_of(cell)[..], [word] if is_in(UNIT_LABELS, word))
        && !cell.contains(char::is_numeric)
}

/// Whether these cells, of which none is empty, can only be units.
pub(crate) fn are_units(cells: &[&str]) -> bool {
    let is_bracketed = |cell: &&str| {
        cell.starts_with(['(', '[']) && cell.ends_with([')', ']']) && !is_placeholder(cell)
    };
    let is_unit = |cell: &&str| {
        let parts = || {
            cell.split(|letter: char| !letter.is_alphabetic())
                .filter(|part| !part.is_empty())
        };
        let is_known = |part: &str| {
            is_in(UNITS, &part.to_lowercase()) || is_in(UNIT_LETTERS, part) || part == "in"
        };
        let is_measured =
            cell.starts_with(|first: char| first.is_ascii_digit() || "<>~".contains(first));
        let has_sign = cell.contains(['%', '‰', '°', '€', '$', '£', '¥', '₹', '₩', '℃'])
            && !cell.contains(|digit| ('1'..='9').contains(&digit));
        // Brackets may as well hold a remark, such as `(withdrawn)`.
        let is_explained = is_bracketed(cell)
            && (cell.contains("000") || parts().any(|part| is_known(part) || part == "per"));
        is_explained
            || has_sign
            || (!is_measured && cell.len() > 1 && parts().next().is_some() && parts().all(is_known))
    };
    let are_small_letters = cells.len() > 1
        && cells[0] != cells[1]
        && cells
            .iter()
            .all(|cell| cell.starts_with(char::is_lowercase));
    let are_varied_brackets =
        cells.iter().all(is_bracketed) && cells.iter().any(|cell| *cell != cells[0]);
    cells
        .iter()
        .all(|cell| is_unit(cell) || is_bracketed(cell) || is_in(UNIT_LETTERS, cell))
        && (cells.iter().any(is_unit) || are_small_letters || are_varied_brackets)
}

/// How a cell speaks of a total.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum TotalLabel {
    /// As in `Grand total:`.
    Plain,
    /// As in `Total Europe`, and in `Total Eclipse`.
    AmongOtherWords,
}

pub(crate) fn total_label(cell: &str) -> Option<TotalLabel> {
    // Every row is asked, so the list is split only once.
    static WORDS: LazyLock<Vec<&str>> = LazyLock::new(|| TOTALS.split(' ').collect());
    let words = || {
        cell.split(|letter: char| !letter.is_alphabetic())
            .filter(|word| !word.is_empty())
    };
    let is_total = |word: &str| {
        WORDS
            .iter()
            .any(|total| word.chars().flat_map(char::to_lowercase).eq(total.chars()))
    };
    let is_plain =
        || words().all(|word| is_total(word) || is_in(BESIDE_TOTALS, &word.to_lowercase()));
    (cell.len() < 40 && words().any(is_total)).then(|| {
        if is_plain() {
            TotalLabel::Plain
        } else {
            TotalLabel::AmongOtherWords
        }
    })
}

/// Whether the name of a JSON member speaks of an answer or a file, rather than of what these are
/// about.
pub(crate) fn is_of_envelope(name: &str) -> bool {
    let words = words_of(name);
    name == "_scroll_id"
        || (!words.is_empty()
            && words != ["number"]
            && words.iter().all(|word| is_in(OF_ENVELOPES, word)))
}

/// Whether the name of a JSON member leads from one page of an answer to another.
pub(crate) fn is_of_paging(name: &str) -> bool {
    words_of(name).iter().any(|word| is_in(OF_PAGING, word))
}

/// Whether the name of a JSON member is one that any list may have beside it.
pub(crate) fn is_of_list(name: &str) -> bool {
    words_of(name).iter().any(|word| is_in(OF_LISTS, word))
}

/// Whether the name of a JSON member is one that a page has beside those, such as `total`.
pub(crate) fn is_of_counts(name: &str) -> bool {
    words_of(name).iter().all(|word| is_in(OF_COUNTS, word))
}
