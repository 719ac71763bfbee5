//! Seeded tables, written in each dialect and locale, give the same documents, a question, or a
//! warning and the cells as they are written; and after the answers, the same documents.

use super::workbooks::workbook;
use super::*;
use encoding_rs::Encoding;
use jiff::civil::{Date, date};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;

const GERMAN: [&str; 4] = ["Müller", "Köln", "Straße", "Bonn"];
const RUSSIAN: [&str; 4] = ["Москва", "Нижний Новгород", "Казань", "Omsk"];
const JAPANESE: [&str; 4] = ["東京都", "おおさか", "ソフト表", "Kobe"];
/// An encoding, and names that it can write.
const LANGUAGES: [(&str, [&str; 4]); 13] = [
    ("utf-8", ["Zoë; \"Z\"", "東京", "two\nlines", "a|b, c"]),
    ("utf-16le", ["Zoë", "東京", "tab\there", "plain"]),
    ("windows-1252", ["Pens, £3", "it’s", "Ink", "Café"]),
    ("windows-1252", GERMAN),
    ("windows-1250", ["Łódź", "Gdańsk", "Wrocław", "Radom"]),
    ("windows-1251", RUSSIAN),
    ("ibm850", GERMAN),
    ("ibm866", RUSSIAN),
    ("shift_jis", JAPANESE),
    ("euc-jp", JAPANESE),
    ("gbk", ["北京市", "上海", "广东省广州", "Xian"]),
    ("big5", ["臺北市", "高雄", "成功大學", "Tainan"]),
    ("euc-kr", ["서울특별시", "부산", "경기도 수원", "Jeju"]),
];
const SPACES: &str = "  ";
/// The decimal mark, and what groups thousands.
const NUMBERS: [(&str, &str); 6] = [
    (".", ""),
    (".", ","),
    (".", "'"),
    (",", ""),
    (",", "."),
    (",", " "),
];
/// Each for `strftime`, and for the option.
const DATES: [(&str, &str); 8] = [
    ("%Y-%m-%d", "yyyy-MM-dd"),
    ("%Y/%m/%d", "yyyy/MM/dd"),
    ("%d.%m.%Y", "dd.MM.yyyy"),
    ("%d/%m/%Y", "dd/MM/yyyy"),
    ("%-m/%-d/%y", "MM/dd/yyyy"),
    ("%d-%m-%Y", "dd/MM/yyyy"),
    ("%-d %b %Y", "dd/MM/yyyy"),
    ("%B %-d, %Y", "MM/dd/yyyy"),
];
const HEADER: [&str; 6] = ["name", "count", "amount", "day", "zip", "remark"];

/// The position of its name, its count, its amount in units of its last digit, its day, and whether
/// it has a remark.
type Record = (usize, u32, i32, Date, bool);

#[derive(Clone, Debug)]
struct Dialect {
    language: usize,
    delimiter: &'static str,
    line_end: &'static str,
    numbers: (&'static str, &'static str),
    dates: (&'static str, &'static str),
    decimals: usize,
    /// Whether all cells are quoted, empty last cells are left out, a title stands above, and a
    /// note below.
    habits: [bool; 4],
}

fn records() -> impl Strategy<Value = Vec<Record>> {
    let day = (2001..2029_i16, 1..=12_i8, 1..=28_i8)
        .prop_map(|(year, month, day)| date(year, month, day));
    let record = (
        0..4_usize,
        prop_oneof![0..1_000_u32, 0..900_000_u32],
        prop_oneof![-9_999..99_999, 0..99_999_999],
        day,
        any::<bool>(),
    );
    prop::collection::vec(record, 1..8)
}

fn dialects() -> impl Strategy<Value = Dialect> {
    let delimiters = select(vec![",", ";", "\t", "|", SPACES]);
    let ends = select(vec!["\n", "\r\n", "\r"]);
    (
        0..LANGUAGES.len(),
        delimiters,
        ends,
        select(NUMBERS.to_vec()),
        select(DATES.to_vec()),
        1..=3_usize,
        any::<[bool; 4]>(),
    )
        .prop_map(
            |(language, delimiter, line_end, numbers, dates, decimals, habits)| Dialect {
                language,
                delimiter,
                line_end,
                numbers,
                dates,
                decimals,
                habits,
            },
        )
}

fn encoded(text: &str, encoding: &str) -> Vec<u8> {
    // The library writes neither UTF-16 nor the Western encoding of DOS.
    let of_dos = |letter: char| match letter {
        'ü' => 0x81,
        'ö' => 0x94,
        'ß' => 0xe1,
        ascii => u8::try_from(ascii).unwrap(),
    };
    match encoding {
        "utf-16le" => format!("\u{feff}{text}")
            .encode_utf16()
            .flat_map(u16::to_le_bytes)
            .collect(),
        "ibm850" => text.chars().map(of_dos).collect(),
        _ => Encoding::for_label(encoding.as_bytes())
            .unwrap()
            .encode(text)
            .0
            .into_owned(),
    }
}

impl Dialect {
    fn number(&self, value: i64, decimals: usize) -> String {
        let digits = format!("{:0width$}", value.abs(), width = decimals + 1);
        let (whole, fraction) = digits.split_at(digits.len() - decimals);
        let groups: Vec<_> = whole
            .as_bytes()
            .rchunks(3)
            .rev()
            .map(String::from_utf8_lossy)
            .collect();
        [
            if value < 0 { "-" } else { "" },
            &groups.join(self.numbers.1),
            if decimals > 0 { self.numbers.0 } else { "" },
            fraction,
        ]
        .concat()
    }

    fn amount(&self, record: &Record) -> f64 {
        f64::from(record.2) / 10_f64.powi(self.decimals as i32)
    }

    /// The rows of the table, in which `values` writes the count, the amount and the day.
    fn rows(
        &self,
        records: &[Record],
        values: impl Fn(&Record) -> [String; 3],
    ) -> Vec<Vec<String>> {
        let row = |record: &Record| {
            let name = LANGUAGES[self.language].1[record.0].to_owned();
            [name]
                .into_iter()
                .chain(values(record))
                .chain(["01234", if record.4 { "seen" } else { "" }].map(str::to_owned))
                .collect()
        };
        let mut rows: Vec<Vec<String>> = [HEADER.map(str::to_owned).into()]
            .into_iter()
            .chain(records.iter().map(row))
            .collect();
        rows.splice(
            ..0,
            [vec!["Report".to_owned()], Vec::new()]
                .into_iter()
                .filter(|_| self.habits[2]),
        );
        rows.extend(
            [Vec::new(), vec!["Source: our own count".to_owned()]]
                .into_iter()
                .filter(|_| self.habits[3]),
        );
        rows
    }

    /// The count, the amount and the day, as they are written.
    fn values(&self, record: &Record) -> [String; 3] {
        [
            self.number(record.1.into(), 0),
            self.number(record.2.into(), self.decimals),
            record.3.strftime(self.dates.0).to_string(),
        ]
    }

    fn csv(&self, records: &[Record]) -> Vec<u8> {
        let cell = |text: &String| {
            let is_quoted =
                self.habits[0] || text.contains(&self.delimiter[..1]) || text.contains(['"', '\n']);
            if is_quoted {
                format!("\"{}\"", text.replace('"', "\"\""))
            } else {
                text.clone()
            }
        };
        let line = |mut row: Vec<String>| {
            row.pop_if(|last| last.is_empty() && self.habits[1]);
            row.iter()
                .map(cell)
                .collect::<Vec<_>>()
                .join(self.delimiter)
                + self.line_end
        };
        let text: String = self
            .rows(records, |record| self.values(record))
            .into_iter()
            .map(line)
            .collect();
        encoded(&text, LANGUAGES[self.language].0)
    }

    /// A field has its cells as text if the `warnings` say so.
    fn documents(&self, records: &[Record], warnings: &str) -> Value {
        let document = |record: &Record| {
            let name = LANGUAGES[self.language].1[record.0];
            let amount = self.amount(record).to_string().parse::<Value>().unwrap();
            let mut document = json!({"name": name, "count": record.1, "amount": amount, "day": record.3.to_string(), "zip": "01234"});
            document
                .as_object_mut()
                .unwrap()
                .extend(record.4.then(|| ("remark".to_owned(), "seen".into())));
            for (field, cell) in HEADER[1..].iter().zip(self.values(record)) {
                if warnings.contains(&format!("[{field}] has")) {
                    document[*field] = cell.into();
                }
            }
            document
        };
        records.iter().map(document).collect()
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, max_shrink_iters: 0, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_table_gives_the_same_documents_however_it_is_written_or_asks(records in records(), dialect in dialects()) {
        let (csv, expected) = (dialect.csv(&records), dialect.documents(&records, ""));
        let mark = if dialect.numbers.0 == "." { "point" } else { "comma" };
        let spaces = if dialect.delimiter == SPACES { "--delimiter spaces" } else { "" };
        let answers = format!("--encoding {} --decimal {mark} --date-format {} {spaces}", LANGUAGES[dialect.language].0, dialect.dates.1);
        let sheet = dialect.rows(&records, |record| {
            let serial = record.3.since(date(1899, 12, 30)).unwrap().get_days();
            [format!("#{}", record.1), format!("${}", dialect.amount(record)), format!("@{serial}")]
        });
        // A few names may be too little for the right guess. The load then says which encoding it
        // has taken.
        let is_misguessed = |outcome: &Value| {
            let changes = outcome["changes"].to_string().to_lowercase();
            changes.contains("the encoding is guessed") && !changes.contains(&format!("guessed: {} ", LANGUAGES[dialect.language].0))
        };
        if let Ok(unaided) = load(&csv) && !is_misguessed(&unaided) {
            let expected = dialect.documents(&records, &unaided["warnings"].to_string());
            for (record, document) in records.iter().zip(expected.as_array().unwrap()) {
                for (field, cell) in HEADER[1..].iter().zip(dialect.values(record)) {
                    let is_kept = document[*field].to_string().trim_matches('"') == cell;
                    prop_assert!(is_kept || unaided["changes"].to_string().contains(&format!("[{field}] (")), "{}: {}", cell, unaided);
                }
            }
            prop_assert_eq!(&unaided["documents"], &expected, "{}", String::from_utf8_lossy(&csv));
        }
        let others = [load_with(&csv, &answers), load(workbook(&[("Sheet", sheet)])), load(json!({"results": expected}).to_string())];
        for outcome in others {
            prop_assert_eq!(outcome.map(|outcome| outcome["documents"].clone()), Ok(expected.clone()), "{}", String::from_utf8_lossy(&csv));
        }
    }
}
