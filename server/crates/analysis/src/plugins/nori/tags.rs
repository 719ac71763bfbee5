//! The parts of speech of mecab-ko-dic.

/// What `nori_part_of_speech` drops by default.
pub(super) const STOPPED: &str = "E IC J MAG MAJ MM SP SSC SSO SC SE XPN XSA XSN XSV UNA NA VSV";

/// The tags, and what `explain` calls them.
const TAGS: [(&str, &str); 31] = [
    ("EP EF EC ETN ETM", "Verbal endings"),
    ("IC", "Interjection"),
    ("JKS JKC JKG JKO JKB JKV JKQ JX JC", "Ending Particle"),
    ("MAG", "General Adverb"),
    ("MAJ", "Conjunctive adverb"),
    ("MM", "Modifier"),
    ("NNG", "General Noun"),
    ("NNP", "Proper Noun"),
    ("NNB NNBC", "Dependent noun"),
    ("NP", "Pronoun"),
    ("NR", "Numeral"),
    ("SF", "Terminal punctuation"),
    ("SH", "Chinese Characeter"),
    ("SL", "Foreign language"),
    ("SN", "Number"),
    ("SP", "Space"),
    ("SSC", "Closing brackets"),
    ("SSO", "Opening brackets"),
    ("SC", "Separator"),
    ("SY", "Other symbol"),
    ("SE", "Ellipsis"),
    ("VA", "Adjective"),
    ("VCN", "Negative designator"),
    ("VCP", "Positive designator"),
    ("VV", "Verb"),
    ("VX", "Auxiliary Verb or Adjective"),
    ("XPN", "Prefix"),
    ("XR", "Root"),
    ("XSA", "Adjective Suffix"),
    ("XSN", "Noun Suffix"),
    ("XSV", "Verb Suffix"),
];
const UNKNOWN: &str = "UNKNOWN UNA NA VSV";

/// The tags that a name in `stoptags` means. `E` and `J` mean all endings and all particles, as
/// they did before Lucene 10.
pub(super) fn named(name: &str) -> Vec<&'static str> {
    let all = TAGS
        .iter()
        .map(|(tags, _)| *tags)
        .chain([UNKNOWN])
        .flat_map(|tags| tags.split(' '));
    all.filter(|tag| *tag == name || (matches!(name, "E" | "J") && tag.starts_with(name)))
        .collect()
}

/// A tag with its description.
pub(in crate::plugins) fn described(tag: &str) -> String {
    let found = TAGS
        .iter()
        .find(|(tags, _)| tags.split(' ').any(|known| known == tag));
    format!(
        "{tag}({})",
        found.map_or("Unknown", |(_, description)| description)
    )
}

/// Whether words with this tag are written without a space before them.
pub(super) fn is_suffix(tag: &str) -> bool {
    tag.starts_with(['E', 'J']) || matches!(tag, "VCP" | "XSA" | "XSN" | "XSV")
}
