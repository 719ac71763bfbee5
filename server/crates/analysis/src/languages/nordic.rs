//! Light stemmers of Finnish and of both written forms of Norwegian.

use super::endings::{back, cut, cut_one, ends};
use super::steps::Step;
use std::sync::LazyLock;

/// Norwegian Bokmål.
pub(super) fn light_norwegian(word: &mut Vec<char>) {
    cut_one(word, &["s"], 4);
    let _ = cut_one(word, &["heter", "heten", "elser", "elsen"], 3)
        || cut_one(word, &["eren", "ende", "else", "este"], 3)
        || cut_one(word, &["est", "ene", "ere", "het", "dom"], 3)
        || cut_one(word, &["er", "en", "et", "te", "st"], 3)
        || cut_one(word, &["n", "e", "a"], 3);
}

/// Norwegian Nynorsk.
pub(super) fn light_nynorsk(word: &mut Vec<char>) {
    cut_one(word, &["s"], 4);
    let _ = cut_one(word, &["heiter", "leiken", "leikar"], 3)
        || cut_one(word, &["heita", "elsen"], 3)
        || cut_one(
            word,
            &["semd", "leik", "heit", "else", "aste", "aren", "ande"],
            3,
        )
        || cut_one(word, &["ast", "are", "ane", "ene", "dom"], 3)
        || cut_one(word, &["er", "ar", "en", "et", "te"], 3)
        || cut_one(word, &["n", "a", "e"], 3);
}

/// The Finnish case endings, with front vowels written as back vowels.
static FINNISH_CASES: LazyLock<Step> = LazyLock::new(|| {
    Step::new(
        &[
            (2, "eta>e ita>i"),
            (
                3,
                "ja lla sta tta nei an en neen seen teen inen ksen>s in niin on un yn",
            ),
            (
                4,
                "a na ntena>s ssa lta lle ne ksi n han den>s eiden hen hin hon hun hyn",
            ),
            (5, "nnen>s tten"),
        ],
        &[],
    )
});

/// Finnish.
pub(super) fn light_finnish(word: &mut Vec<char>) {
    if word.len() < 4 {
        return;
    }
    for letter in word.iter_mut() {
        *letter = match *letter {
            'å' | 'ä' => 'a',
            'ö' => 'o',
            other => other,
        };
    }
    // The emphatic and interrogative clitics can follow each other.
    while cut_one(word, &["kin"], 6) || cut_one(word, &["ko"], 7) {}
    let _ = cut_one(word, &["dellinen"], 4) || cut_one(word, &["dellisuus"], 3);
    if !cut_one(word, &["lla", "tse", "sti"], 3)
        && !cut_one(word, &["ni"], 4)
        && word.len() > 5
        && ends(word, "aa")
    {
        cut(word, 1);
    }
    FINNISH_CASES.apply(word);
    if word.len() > 5 && cut_one(word, &["hde"], 3) {
        word.extend("ksi".chars());
    }
    finnish_end(word);
}

/// Removes the final letters that vary with the case, and one of two equal stop consonants.
fn finnish_end(word: &mut Vec<char>) {
    if !cut_one(word, &["at", "ei"], 3) {
        cut_one(word, &["a", "e", "i", "j", "s", "t"], 3);
    }
    if word.len() > 8 && matches!(back(word, 1), 'e' | 'o' | 'u') {
        cut(word, 1);
    }
    if word.len() > 4 && back(word, 1) == 'i' {
        cut(word, 1);
    }
    if word.len() > 4 {
        word.dedup_by(|letter, before| letter == before && matches!(letter, 'k' | 'p' | 't'));
    }
}

#[cfg(test)]
mod tests {
    use super::super::steps::assert_stems;
    use super::*;

    #[test]
    fn norwegian_words_lose_their_endings() {
        assert_stems(
            light_norwegian,
            "havene hav, havets hav, hemmeligheter hemmelig, hemmeligheten hemmelig, forelesninger forelesning, \
             følelsen føl, vennlighet vennlig, barndom barn, største størs, bilene bil, ene ene, hus hus",
        );
    }

    #[test]
    fn nynorsk_words_lose_their_endings() {
        assert_stems(
            light_nynorsk,
            "bilane bil, gutar gut, jentene jent, kjærleiken kjær, sikkerheita sikker, møtande møt, følelsen føl, \
             vaksaste vaks, barndom barn, ord ord, ene ene",
        );
    }

    #[test]
    fn finnish_words_lose_case_endings_and_clitics() {
        assert_stems(
            light_finnish,
            "talossa talo, taloissa talo, talokin talok, talollako talo, ihminen ihm, ihmisen ihmi, ihmisten ihmis, \
             taloudellinen talou, suhde suhd, parisuhdetta parisuks, käytännön kaytann, kolmantena kolma, \
             yhteistyöhön yhteisty, opiskelijoiden opiskelijo, kaupunkiin kaupunk, mitä mit, koti kot, kun kun",
        );
    }
}
