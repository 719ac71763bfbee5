//! Refuses a YAML text whose brackets are nested too deeply, before it is parsed.
//!
//! The YAML library has a limit of its own, but checks it only after scanning the whole text, and
//! its scanner visits all open brackets at each token. A deep text would take minutes. Whether a
//! bracket is in a string or a comment follows rules that parsers disagree about, so the library's
//! own scanner is asked, token by token.

use std::marker::PhantomData;
use std::mem::MaybeUninit;
use tandem_common::{Error, Result, budget};
use unsafe_libyaml_norway as unsafe_yaml;
use unsafe_libyaml_norway::yaml_token_type_t as TokenType;

/// The library refuses a deeper text anyway.
const DEPTH_MAX: usize = 128;

/// # Errors
/// The text is too deep. Any other fault is left to the parser, which stops at the same token.
pub(super) fn check(text: &[u8]) -> Result<()> {
    if text
        .iter()
        .filter(|byte| matches!(byte, b'[' | b'{'))
        .nth(DEPTH_MAX)
        .is_none()
    {
        return Ok(());
    }

    let mut depth = 0_usize;
    for token in Scanner::new(text)? {
        budget::spend(1 + depth / 8);
        match token {
            TokenType::YAML_FLOW_SEQUENCE_START_TOKEN
            | TokenType::YAML_FLOW_MAPPING_START_TOKEN => depth += 1,
            TokenType::YAML_FLOW_SEQUENCE_END_TOKEN | TokenType::YAML_FLOW_MAPPING_END_TOKEN => {
                depth = depth.saturating_sub(1)
            }
            _ => {}
        }
        if depth > DEPTH_MAX {
            let reason = format!(
                "Document nesting depth ({depth}) exceeds the maximum allowed for YAML ({DEPTH_MAX})"
            );
            return Err(Error::StreamConstraints { reason });
        }
    }
    Ok(())
}

/// Yields the types of the tokens of a text, up to its end or its first fault.
struct Scanner<'t> {
    /// Initialized, and owned by this value. It points to itself, so it is never moved or borrowed.
    parser: *mut unsafe_yaml::yaml_parser_t,
    text: PhantomData<&'t [u8]>,
}

#[allow(
    unsafe_code,
    reason = "the scanner has only the interface of a C library"
)]
impl<'t> Scanner<'t> {
    fn new(text: &'t [u8]) -> Result<Self> {
        let parser = Box::into_raw(Box::<unsafe_yaml::yaml_parser_t>::new_uninit())
            .cast::<unsafe_yaml::yaml_parser_t>();
        // SAFETY: `parser` points to memory for a parser, which the first call initializes. The
        // text outlives the scanner.
        unsafe {
            if unsafe_yaml::yaml_parser_initialize(parser).fail {
                drop(Box::from_raw(
                    parser.cast::<MaybeUninit<unsafe_yaml::yaml_parser_t>>(),
                ));
                return Err(Error::internal("a YAML scanner cannot be created"));
            }
            unsafe_yaml::yaml_parser_set_encoding(
                parser,
                unsafe_yaml::yaml_encoding_t::YAML_UTF8_ENCODING,
            );
            unsafe_yaml::yaml_parser_set_input_string(parser, text.as_ptr(), text.len() as u64);
        }
        Ok(Scanner {
            parser,
            text: PhantomData,
        })
    }
}

#[allow(
    unsafe_code,
    reason = "the scanner has only the interface of a C library"
)]
impl Iterator for Scanner<'_> {
    type Item = TokenType;

    fn next(&mut self) -> Option<TokenType> {
        let mut token = MaybeUninit::<unsafe_yaml::yaml_token_t>::uninit();
        // SAFETY: the parser is initialized. A scan that succeeds has initialized the token, which
        // is deleted once.
        let kind = unsafe {
            if unsafe_yaml::yaml_parser_scan(self.parser, token.as_mut_ptr()).fail {
                return None;
            }
            let kind = (*token.as_ptr()).type_;
            unsafe_yaml::yaml_token_delete(token.as_mut_ptr());
            kind
        };
        // After the end or a fault, the scanner gives empty tokens.
        (kind != TokenType::YAML_NO_TOKEN).then_some(kind)
    }
}

#[allow(
    unsafe_code,
    reason = "the scanner has only the interface of a C library"
)]
impl Drop for Scanner<'_> {
    fn drop(&mut self) {
        // SAFETY: the parser is initialized, came from a box, and is not used again.
        unsafe {
            unsafe_yaml::yaml_parser_delete(self.parser);
            drop(Box::from_raw(
                self.parser
                    .cast::<MaybeUninit<unsafe_yaml::yaml_parser_t>>(),
            ));
        }
    }
}
