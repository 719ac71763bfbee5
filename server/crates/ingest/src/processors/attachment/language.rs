//! The language of a text.

/// The part of a text that is looked at.
const SAMPLE_BYTES: usize = 4_096;
/// The codes of ISO 639-3 that the detector gives, each with that of ISO 639-1.
const CODES: &str = "afr:af aka:ak amh:am ara:ar aze:az bel:be ben:bn bul:bg cat:ca ces:cs cmn:zh cym:cy dan:da deu:de ell:el eng:en epo:eo \
    est:et fin:fi fra:fr guj:gu heb:he hin:hi hrv:hr hun:hu hye:hy ind:id ita:it jav:jv jpn:ja kan:kn kat:ka khm:km kor:ko lat:la lav:lv \
    lit:lt mal:ml mar:mr mkd:mk mya:my nep:ne nld:nl nob:no ori:or pan:pa pes:fa pol:pl por:pt ron:ro rus:ru sin:si slk:sk slv:sl sna:sn \
    spa:es srp:sr swe:sv tam:ta tel:te tgl:tl tha:th tuk:tk tur:tr ukr:uk urd:ur uzb:uz vie:vi yid:yi zul:zu";

/// Returns a code of ISO 639-1, or nothing for a text without letters.
pub(super) fn detect(text: &str) -> &'static str {
    let Some(language) = whatlang::detect_lang(&text[..text.floor_char_boundary(SAMPLE_BYTES)])
    else {
        return "";
    };
    CODES
        .split(' ')
        .find_map(|pair| pair.strip_prefix(language.code())?.strip_prefix(':'))
        .unwrap_or_else(|| language.code())
}
