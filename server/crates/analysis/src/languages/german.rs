//! The stemmer of `german_stem`, after Jörg Caumanns, *A Fast and Simple Stemming Algorithm for
//! German Words* (1999).
//!
//! Doubled letters and some groups of letters are masked first, so that removing endings does not
//! split them.

/// The groups that count as one letter, each with its mask.
const GROUPS: [(&str, char); 6] = [
    ("sch", '$'),
    ("ch", '§'),
    ("ei", '%'),
    ("ie", '&'),
    ("ig", '#'),
    ("st", '!'),
];
/// The mask of a letter that repeats the one before.
const DOUBLED: char = '*';

pub(super) fn stem(word: &mut String) {
    *word = word.to_lowercase();
    if !word.chars().all(char::is_alphabetic) {
        return;
    }
    let (mut letters, saved) = masked(word);
    strip(&mut letters, saved);
    // The plural of a feminine noun, such as `Lehrerinnen`.
    if letters.len() > 5 && letters.ends_with(&['e', 'r', 'i', 'n', DOUBLED]) {
        letters.pop();
        strip(&mut letters, saved);
    }
    // `Matrizen` and `Matrix`.
    if let Some(last @ 'z') = letters.last_mut() {
        *last = 'x';
    }
    word.clear();
    for letter in letters {
        match GROUPS.iter().find(|(_, mask)| *mask == letter) {
            Some((group, _)) => word.push_str(group),
            None if letter == DOUBLED => word.extend(word.chars().next_back()),
            None => word.push(letter),
        }
    }
    // A participle whose stem begins with `ge` itself.
    if word.chars().count() > 4
        && let Some(at) = word.find("gege")
    {
        word.replace_range(at..at + 2, "");
    }
}

/// Returns the masked letters, and by how many a word counts as longer than these.
fn masked(word: &str) -> (Vec<char>, usize) {
    let mut letters: Vec<char> = word.chars().collect();
    let mut saved = 0;
    let mut at = 0;
    while at < letters.len() {
        letters[at] = match letters[at] {
            letter if at > 0 && letters[at - 1] == letter => DOUBLED,
            'ä' => 'a',
            'ö' => 'o',
            'ü' => 'u',
            'ß' => {
                letters.insert(at + 1, 's');
                saved += 1;
                's'
            }
            letter => letter,
        };
        if let Some((group, mask)) = GROUPS.iter().find(|(group, _)| {
            letters[at..]
                .iter()
                .copied()
                .take(group.len())
                .eq(group.chars())
        }) {
            letters.splice(at..at + group.len(), [*mask]);
            saved += group.len() - 1;
        }
        at += 1;
    }
    (letters, saved)
}

fn strip(letters: &mut Vec<char>, saved: usize) {
    while letters.len() > 3 {
        let ending = match letters[..] {
            [.., 'n', 'd'] if letters.len() + saved > 5 => 2,
            [.., 'e', 'm' | 'r'] if letters.len() + saved > 4 => 2,
            [.., 'e' | 's' | 'n' | 't'] => 1,
            _ => return,
        };
        letters.truncate(letters.len() - ending);
    }
}
