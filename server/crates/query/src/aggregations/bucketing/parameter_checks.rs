//! Checks of parameters that several aggregations have in common.

use tandem_common::json::Params;
use tandem_common::{Error, Result};

/// Reads an integer. `misfit` returns the error for an unacceptable value.
///
/// # Errors
/// The value is not a number, or `misfit` rejects it.
pub(super) fn whole(
    params: &Params<'_>,
    key: &'static str,
    misfit: impl Fn(i64) -> Option<String>,
) -> Result<Option<i64>> {
    let Some(number) = params.long(key)? else {
        return Ok(None);
    };
    match misfit(number) {
        Some(reason) => Err(params.refused(key, Error::illegal_argument(reason))),
        None => Ok(Some(number)),
    }
}

/// As [`whole`], for positive numbers. The error message begins with
/// `[label] must be greater than 0`.
///
/// # Errors
/// As [`whole`].
pub(super) fn positive(
    params: &Params<'_>,
    key: &'static str,
    label: &str,
    name: &str,
) -> Result<Option<usize>> {
    let misfit = |number| {
        (number <= 0)
            .then(|| format!("[{label}] must be greater than 0. Found [{number}] in [{name}]"))
    };
    Ok(whole(params, key, misfit)?.and_then(|number| usize::try_from(number).ok()))
}

/// As [`whole`], for non-negative numbers.
///
/// # Errors
/// As [`whole`].
pub(super) fn not_negative(
    params: &Params<'_>,
    key: &'static str,
    label: &str,
    name: &str,
) -> Result<Option<u64>> {
    let misfit = |number| {
        (number < 0).then(|| {
            format!("[{label}] must be greater than or equal to 0. Found [{number}] in [{name}]")
        })
    };
    Ok(whole(params, key, misfit)?.and_then(|number| u64::try_from(number).ok()))
}

/// The default `shard_size`.
pub(super) fn shard_size_of(size: usize) -> usize {
    size.saturating_add(size / 2).saturating_add(10)
}
