//! The syntax tree of a pattern.

/// The highest code point.
pub(super) const LETTER_MAX: u32 = char::MAX as u32;

/// Inclusive ranges of code points.
pub(super) type Ranges = Vec<(u32, u32)>;

#[derive(Debug, Hash)]
pub(in crate::query) enum Expression {
    /// One character.
    Class(Ranges),
    Sequence(Vec<Expression>),
    Union(Vec<Expression>),
    /// A repetition with its minimum and maximum count.
    Repeat(Box<Expression>, u32, Option<u32>),
    Complement(Box<Expression>),
}

impl Expression {
    pub(super) fn any_letter() -> Self {
        Expression::Class(vec![(0, LETTER_MAX)])
    }

    pub(in crate::query) fn any_text() -> Self {
        Expression::Repeat(Box::new(Self::any_letter()), 0, None)
    }

    /// Outside regular expressions and `wildcard` fields, OpenSearch ignores the case of ASCII
    /// letters only.
    fn letter(letter: char, case_insensitive: bool) -> Self {
        Expression::Class(cases_of(letter, case_insensitive && letter.is_ascii()))
    }

    pub(in crate::query) fn literal(text: &str, case_insensitive: bool) -> Self {
        Expression::Sequence(
            text.chars()
                .map(|letter| Self::letter(letter, case_insensitive))
                .collect(),
        )
    }

    /// Parses a pattern with `*`, `?` and `\`.
    pub(in crate::query) fn wildcard(pattern: &str, case_insensitive: bool) -> Self {
        let mut parts = Vec::new();
        let mut letters = pattern.chars();
        while let Some(letter) = letters.next() {
            parts.push(match letter {
                '*' if matches!(parts.last(), Some(Expression::Repeat(..))) => continue,
                '*' => Self::any_text(),
                '?' => Self::any_letter(),
                // A trailing backslash is a literal.
                '\\' => Self::letter(letters.next().unwrap_or('\\'), case_insensitive),
                letter => Self::letter(letter, case_insensitive),
            });
        }
        Expression::Sequence(parts)
    }

    /// Makes a literal or a wildcard pattern ignore the case of letters beyond ASCII.
    pub(in crate::query) fn ignore_unicode_case(&mut self) {
        match self {
            Expression::Sequence(parts) => parts.iter_mut().for_each(Self::ignore_unicode_case),
            Expression::Class(ranges) => {
                if let [(low, high)] = ranges[..]
                    && low == high
                    && let Some(letter) = char::from_u32(low)
                {
                    *ranges = cases_of(letter, true);
                    // Final sigma and capital sharp s are not what the conversion of a single
                    // letter gives.
                    let variants = ["\u{3a3}\u{3c3}\u{3c2}", "\u{df}\u{1e9e}"]
                        .into_iter()
                        .filter(|variants| variants.contains(letter));
                    ranges.extend(
                        variants
                            .flat_map(str::chars)
                            .map(|variant| (u32::from(variant), u32::from(variant))),
                    );
                }
            }
            Expression::Union(_) | Expression::Repeat(..) | Expression::Complement(_) => {}
        }
    }

    pub(super) fn complement(self) -> Self {
        Expression::Complement(Box::new(self))
    }

    /// Matches the numbers from `low` to `high`, zero-padded to `digits` digits. Without `digits`,
    /// any number of leading zeros is allowed.
    pub(super) fn numbers(low: u64, high: u64, digits: Option<usize>) -> Self {
        let mut blocks = Vec::new();
        let mut first = low;
        while first <= high {
            // Find the largest block that starts here and allows any trailing digits, such as 1200
            // to 1299.
            let fits =
                |size: u64| first > 0 && first.is_multiple_of(size) && first + size - 1 <= high;
            let free = (1..10).take_while(|power| fits(10_u64.pow(*power))).count();
            let shown = first.to_string();
            let padding = digits.unwrap_or(0).saturating_sub(shown.len()) as u32;
            let zeros = Expression::Repeat(
                Box::new(Self::literal("0", false)),
                padding,
                digits.map(|_| padding),
            );
            let rest = Expression::Repeat(
                Box::new(Expression::Class(vec![('0'.into(), '9'.into())])),
                free as u32,
                Some(free as u32),
            );
            blocks.push(Expression::Sequence(vec![
                zeros,
                Self::literal(&shown[..shown.len() - free], false),
                rest,
            ]));
            first += 10_u64.pow(free as u32);
        }
        Expression::Union(blocks)
    }

    pub(super) fn children(&self) -> &[Expression] {
        match self {
            Expression::Class(_) => &[],
            Expression::Sequence(parts) | Expression::Union(parts) => parts,
            Expression::Repeat(inner, ..) | Expression::Complement(inner) => {
                std::slice::from_ref(inner)
            }
        }
    }

    pub(super) fn depth(&self) -> usize {
        1 + self
            .children()
            .iter()
            .map(Expression::depth)
            .max()
            .unwrap_or(0)
    }
}

/// Returns a character, with its other case if `case_insensitive`.
pub(super) fn cases_of(letter: char, case_insensitive: bool) -> Ranges {
    let mut cases = vec![letter];
    if case_insensitive {
        cases.extend(
            letter.to_lowercase().take(1).chain(
                Some(letter.to_uppercase())
                    .filter(|upper| upper.len() == 1)
                    .into_iter()
                    .flatten(),
            ),
        );
    }
    cases
        .into_iter()
        .map(|letter| (letter.into(), letter.into()))
        .collect()
}

/// Returns the characters outside `ranges`.
pub(super) fn negated(mut ranges: Ranges) -> Ranges {
    ranges.sort_unstable();
    let mut outside = Vec::new();
    let mut next = 0;
    for (low, high) in ranges.into_iter().chain([(LETTER_MAX + 1, LETTER_MAX + 1)]) {
        if low > next {
            outside.push((next, low - 1));
        }
        next = next.max(high + 1);
    }
    outside
}
