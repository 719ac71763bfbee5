//! Makes text that users have chosen safe to show: it cannot forge a line, move the cursor, send
//! commands to a terminal or fill the memory.

/// Cuts a text after `bytes_max`, and marks the cut.
pub fn cut(text: String, bytes_max: usize) -> String {
    if text.len() <= bytes_max {
        text
    } else {
        format!("{}...", &text[..text.floor_char_boundary(bytes_max)])
    }
}

/// Replaces control characters and bidirectional formatting characters with JSON escapes, except
/// those in `kept`.
pub fn escaped(text: &str, kept: &[char]) -> String {
    let mut shown = String::with_capacity(text.len());
    for letter in text.chars() {
        let is_unsafe = letter.is_control()
            || matches!(letter, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
        if is_unsafe && !kept.contains(&letter) {
            shown.push_str(&format!("\\u{:04x}", u32::from(letter)));
        } else {
            shown.push(letter);
        }
    }
    shown
}
