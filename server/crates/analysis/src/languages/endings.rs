//! Helpers for the stemmers that work on a word as a slice of characters.

/// Whether the word has this suffix.
pub(super) fn ends(word: &[char], ending: &str) -> bool {
    let mut letters = word.iter().rev();
    ending
        .chars()
        .rev()
        .all(|letter| letters.next() == Some(&letter))
}

/// Whether the word has this prefix.
pub(super) fn begins(word: &[char], beginning: &str) -> bool {
    let mut letters = word.iter();
    beginning
        .chars()
        .all(|letter| letters.next() == Some(&letter))
}

/// Returns a letter counted from the end, where 1 is the last.
pub(super) fn back(word: &[char], from_end: usize) -> char {
    word.len()
        .checked_sub(from_end)
        .and_then(|at| word.get(at))
        .copied()
        .unwrap_or_default()
}

/// Removes letters from the end.
pub(super) fn cut(word: &mut Vec<char>, letters: usize) {
    word.truncate(word.len().saturating_sub(letters));
}

/// Sets a letter counted from the end.
pub(super) fn set(word: &mut [char], from_end: usize, letter: char) {
    if let Some(known) = word
        .len()
        .checked_sub(from_end)
        .and_then(|at| word.get_mut(at))
    {
        *known = letter;
    }
}

/// Removes the first matching suffix that leaves at least `left_min` letters. Returns whether there
/// was one.
pub(super) fn cut_one(word: &mut Vec<char>, endings: &[&str], left_min: usize) -> bool {
    for ending in endings {
        let length = ending.chars().count();
        if word.len() >= length + left_min && ends(word, ending) {
            cut(word, length);
            return true;
        }
    }
    false
}

/// Removes the first matching prefix that leaves at least `left_min` letters. Returns whether there
/// was one.
pub(super) fn cut_beginning(word: &mut Vec<char>, beginnings: &[&str], left_min: usize) -> bool {
    for beginning in beginnings {
        let length = beginning.chars().count();
        if word.len() >= length + left_min && begins(word, beginning) {
            word.drain(..length);
            return true;
        }
    }
    false
}
