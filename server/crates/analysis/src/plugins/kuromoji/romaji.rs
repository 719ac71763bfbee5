//! Katakana in Latin letters: as they are printed, and as they are typed.

use std::collections::HashMap;
use std::sync::LazyLock;

/// Modified Hepburn, as Lucene writes it. Each entry is kana, then letters.
const HEPBURN: &str = "アa イi ウu エe オo カka キki クku ケke コko サsa シshi スsu セse ソso タta チchi ツtsu テte トto ナna ニni ヌnu ネne ノno \
    ハha ヒhi フfu ヘhe ホho マma ミmi ムmu メme モmo ヤya ユyu ヨyo ラra リri ルru レre ロro ワwa ヰi ヱe ヲo ガga ギgi グgu ゲge ゴgo \
    ザza ジji ズzu ゼze ゾzo ダda ヂji ヅzu デde ドdo バba ビbi ブbu ベbe ボbo パpa ピpi プpu ペpe ポpo ヴv ヷva ヸvi ヹve ヺvo \
    ァa ィi ゥu ェe ォo ヮwa ャya ュyu ョyo ー イィyi イェye ウァwa ウィwi ウゥwu ウェwe ウォwo ウュwyu クァkwa クィkwi クェkwe クォkwo クヮkwa \
    グァgwa グィgwi グェgwe グォgwo グヮgwa スィsi ズィzi ツァtsa ツィtsi ツェtse ツォtso ツュtsyu ティti テゥtu テュtyu トゥtu ディdi デュdyu \
    ドゥdu ファfa フィfi フェfe フォfo フャfya フュfyu フョfyo フィェfye ホゥhu ヴィェvye ラ゜la リ゜li ル゜lu レ゜le ロ゜lo \
    オウō コウkō ソウsō トウtō ノウnō ホウhō モウmō ヨウyō ロウrō ゴウgō ゾウzō ドウdō ボウbō ポウpō";
/// The kana that join with a small ャ, ュ, ョ or ェ, and what is left of them then.
const HEPBURN_STEMS: &str = "キky シsh チch ニny ヒhy ミmy リry ギgy ジj ヂj ビby ピpy";
const HEPBURN_ENDINGS: &str = "ャa ュu ョo ェe ュウū ョウō";

/// The keys that give kana in an input method, with `/` between alternatives.
const KEYS: &str = "アa イi ウu エe オo カka キki クku ケke コko サsa シsi/shi スsu セse ソso タta チti/chi ツtu/tsu テte トto \
    ナna ニni ヌnu ネne ノno ハha ヒhi フhu/fu ヘhe ホho マma ミmi ムmu メme モmo ヤya ユyu ヨyo ラra リri ルru レre ロro \
    ワwa ヰwi ヱwe ヲwo/o ンn/nn ガga ギgi グgu ゲge ゴgo ザza ジzi/ji ズzu ゼze ゾzo ダda ヂdi/zi/ji ヅdu/zu デde ドdo \
    バba ビbi ブbu ベbe ボbo パpa ピpi プpu ペpe ポpo ヴvu ウィwi ウェwe シェsye/she ジェzye/je \
    ァxa ィxi ゥxu ェxe ォxo ヵxka ヶxke ッxtu ャxya ュxyu ョxyo テァtha/texa ティthi/texi テェthe/texe テャtha/texya テュthu/texyu テョtho/texyo";
/// Stems, and the endings that each of them takes.
const KEY_ROWS: [(&str, &str); 3] = [
    (
        "キky ギgy シsy/sh ジzy/j チty/ch/cy ヂdy/zy/j ニny ヒhy ビby ピpy ミmy リry フfy/huxy/fuxy ヴvy/vuxy",
        "ャa ュu ョo",
    ),
    (
        "クkw/kux グgw/gux スsw/sux トtw/tox ドdw/dox",
        "ァa ィi ゥu ェe ォo",
    ),
    ("フhw/f/hux ヴv/vux", "ァa ィi ェe ォo"),
];
/// The most spellings of one reading. Each ambiguous kana multiplies them.
const SPELLINGS_MAX: usize = 256;

type Table = HashMap<String, Vec<String>>;

fn entries(list: &str) -> impl Iterator<Item = (&str, &str)> {
    list.split(' ').map(|entry| {
        entry.split_at(
            entry
                .find(|letter| !is_katakana(letter) && letter != '゜')
                .unwrap_or(entry.len()),
        )
    })
}

fn table(singles: &str, rows: &[(&str, &str)]) -> Table {
    let spelled = |stems: &str, ending: &str| {
        stems
            .split('/')
            .map(|stem| format!("{stem}{ending}"))
            .collect::<Vec<_>>()
    };
    let mut table: Table = entries(singles)
        .map(|(kana, letters)| (kana.to_owned(), spelled(letters, "")))
        .collect();
    for (stems, endings) in rows {
        for (kana, stems) in entries(stems) {
            table.extend(
                entries(endings)
                    .map(|(small, ending)| (format!("{kana}{small}"), spelled(stems, ending))),
            );
        }
    }
    table
}

/// Returns the spellings of the longest entry that `text` begins with, and the rest of the text.
fn longest<'k, 't>(table: &'k Table, text: &'t str) -> Option<(&'k [String], &'t str)> {
    // A kana has three bytes.
    [9, 6, 3].into_iter().find_map(|bytes| {
        let (kana, rest) = text.split_at_checked(bytes)?;
        Some((table.get(kana)?.as_slice(), rest))
    })
}

pub(super) fn is_hiragana(letter: char) -> bool {
    matches!(letter, '\u{3041}'..='\u{3096}')
}

pub(super) fn is_katakana(letter: char) -> bool {
    matches!(letter, '\u{30A0}'..='\u{30FF}')
}

pub(super) fn to_katakana(text: &str) -> String {
    let katakana = |letter: char| {
        if !is_hiragana(letter) {
            return letter;
        }
        char::from_u32(u32::from(letter) + 0x60).unwrap_or(letter)
    };
    text.chars().map(katakana).collect()
}

/// Writes katakana in Latin letters, and keeps other characters.
pub(in crate::plugins) fn hepburn(mut text: &str) -> String {
    static TABLE: LazyLock<Table> =
        LazyLock::new(|| table(HEPBURN, &[(HEPBURN_STEMS, HEPBURN_ENDINGS)]));
    let mut out = String::new();
    while let Some(letter) = text.chars().next() {
        if let Some((spellings, rest)) = longest(&TABLE, text) {
            out.extend(spellings.iter().map(String::as_str));
            text = rest;
            continue;
        }
        text = &text[letter.len_utf8()..];
        let is_before = |row: &str| text.starts_with(|next| row.contains(next));
        match letter {
            'ッ' => {
                let rows = [
                    ("カキクケコ", 'k'),
                    ("サシスセソ", 's'),
                    ("タチツテト", 't'),
                    ("パピプペポ", 'p'),
                ];
                out.extend(
                    rows.into_iter()
                        .find(|(row, _)| is_before(row))
                        .map(|(_, doubled)| doubled),
                );
            }
            'ン' if is_before("バビブベボパピプペポマミムメモ") => out.push('m'),
            'ン' if is_before("ヤユヨアイウエオ") => out.push_str("n'"),
            'ン' => out.push('n'),
            other => out.push(other),
        }
    }
    out
}

/// Returns the ways to type a reading. From the first character on that is no kana, it is kept as
/// it is.
pub(super) fn keystrokes(mut text: &str) -> Vec<String> {
    static TABLE: LazyLock<Table> = LazyLock::new(|| {
        let mut table = table(KEYS, &KEY_ROWS);
        // A small ッ is typed by doubling the consonant after it.
        let doubles =
            |keys: &&String| keys.starts_with(|first| "kgszjtcdhfbpmyrwv".contains(first));
        for (kana, keys) in table.clone() {
            let count = if kana.starts_with(['ヂ', 'ヅ'])
                || ["シ", "チ", "ツ"].contains(&kana.as_str())
            {
                1
            } else {
                keys.len()
            };
            let doubled: Vec<String> = keys
                .iter()
                .take(count)
                .filter(doubles)
                .map(|keys| format!("{}{keys}", &keys[..1]))
                .collect();
            if !doubled.is_empty() {
                table.insert(format!("ッ{kana}"), doubled);
            }
        }
        table.extend(["ー", "・"].map(|mark| (mark.to_owned(), vec![mark.to_owned()])));
        table
    });
    let mut spellings: Vec<String> = Vec::new();
    loop {
        // The consonant after a ッ may have been typed already.
        let half_typed = text
            .strip_prefix('ッ')
            .and_then(|rest| rest.split_at_checked(1))
            .filter(|(key, _)| "kgsztdhbpmyrw".contains(key));
        let doubled = half_typed.map(|(key, rest)| ([key.repeat(2)], rest));
        let Some((keys, rest)) = doubled
            .as_ref()
            .map(|(keys, rest)| (keys.as_slice(), *rest))
            .or_else(|| longest(&TABLE, text))
        else {
            return spellings
                .into_iter()
                .map(|spelling| spelling + text)
                .collect();
        };
        if spellings.is_empty() {
            spellings.push(String::new());
        }
        let longer = keys.iter().flat_map(|key| {
            spellings
                .iter()
                .map(move |spelling| format!("{spelling}{key}"))
        });
        (spellings, text) = (longer.take(SPELLINGS_MAX).collect(), rest);
    }
}
