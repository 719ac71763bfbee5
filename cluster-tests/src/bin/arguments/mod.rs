//! The arguments that both chaos programs begin with. A mistyped one is refused, because another
//! run would pass in its place.

use std::num::{NonZeroU32, ParseIntError};
use std::str::FromStr;
use std::time::Duration;
use tandem_cluster_tests::chaos::Until;

const DEFAULT_MINUTES: u32 = 10;

/// `<node program> [minutes] [seed]`.
pub(crate) struct Soak {
    pub(crate) program: String,
    pub(crate) minutes: u32,
    pub(crate) seed: u64,
}

impl Soak {
    /// Takes up to three words, and leaves the rest.
    pub(crate) fn parse(words: &mut impl Iterator<Item = String>) -> Result<Self, String> {
        let program = words.next().ok_or("the node program is missing")?;
        let minutes =
            number::<NonZeroU32>("minutes", words.next())?.map_or(DEFAULT_MINUTES, NonZeroU32::get);
        let seed =
            number::<u64>("seed", words.next())?.unwrap_or_else(|| u64::from(std::process::id()));
        Ok(Self {
            program,
            minutes,
            seed,
        })
    }

    pub(crate) fn until(&self) -> Until {
        Until::Elapsed(Duration::from_secs(u64::from(self.minutes) * 60))
    }
}

/// Parses a number that may be left out.
pub(crate) fn number<T: FromStr<Err = ParseIntError>>(
    name: &str,
    word: Option<String>,
) -> Result<Option<T>, String> {
    word.map(|word| {
        word.parse::<T>()
            .map_err(|cause| format!("{name} cannot be [{word}]: {cause}"))
    })
    .transpose()
}

/// Refuses a word that is left over.
pub(crate) fn end(mut words: impl Iterator<Item = String>) -> Result<(), String> {
    match words.next() {
        Some(word) => Err(format!("[{word}] is one argument too many")),
        None => Ok(()),
    }
}
