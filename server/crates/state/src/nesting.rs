//! Measures the nesting depth of JSON. serde_json writes any depth but reads only [`DEPTH_MAX`]
//! levels, so JSON is measured before it is sent or stored.

/// The maximum depth that serde_json parses.
pub const DEPTH_MAX: usize = 127;

/// Returns the nesting depth of objects and arrays in valid JSON.
pub fn depth(json: &str) -> usize {
    let mut depth = 0_usize;
    let mut deepest = 0;
    let mut in_string = false;
    for part in json.split('"') {
        if in_string {
            // An odd number of backslashes escapes the quote after them.
            in_string = (part.len() - part.trim_end_matches('\\').len()) % 2 == 1;
            continue;
        }
        for byte in part.bytes() {
            match byte {
                b'{' | b'[' => depth += 1,
                b'}' | b']' => depth = depth.saturating_sub(1),
                _ => {}
            }
            deepest = deepest.max(depth);
        }
        in_string = true;
    }
    deepest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_in_strings_do_not_count() {
        for (json, expected) in [
            ("1", 0),
            ("[[],{}]", 2),
            (r#"{"[[":"\"[["}"#, 1),
            (r#"["\\",[[""]]]"#, 3),
        ] {
            assert_eq!(depth(json), expected, "{json}");
        }
    }

    #[test]
    fn the_limit_is_that_of_the_library() {
        let reads = |levels| {
            serde_json::from_str::<serde_json::Value>(&("[".repeat(levels) + &"]".repeat(levels)))
                .is_ok()
        };
        assert!(reads(DEPTH_MAX) && !reads(DEPTH_MAX + 1));
    }
}
