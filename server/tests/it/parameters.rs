//! Every parameter of a route is read by a handler, which obeys or refuses it, or is documented as
//! without effect.

use crate::tidy::{server, sources};
use std::collections::BTreeSet;
use tandem_common::env::fs;

/// The code of the handlers, without their tests and without the slices in which routes declare
/// their parameters.
fn handler_code() -> String {
    let files = sources(&server().join("crates/rest/src"));
    let code: String = files
        .iter()
        .filter_map(|(_, text)| text.split("mod tests {").next())
        .collect();
    code.split("&[")
        .filter_map(|slice| Some(slice.split_once(']')?.1))
        .collect()
}

/// Names are compared across all routes, so this misses a parameter that one route reads and
/// another ignores.
#[test]
fn every_parameter_is_read_or_documented_as_without_effect() {
    let page =
        String::from_utf8(fs::read(&server().join("../docs/reference/api.md")).unwrap()).unwrap();
    let documented = page
        .split("\n## ")
        .find(|section| section.starts_with("Parameters without effect"))
        .unwrap();
    let code = handler_code();
    let declared = tandem_rest::families()
        .into_iter()
        .flat_map(|(_, routes)| routes)
        .flat_map(|route| route.params.concat());
    let ignored: BTreeSet<&str> = declared
        .filter(|name| {
            !code.contains(&format!("{name:?}")) && !documented.contains(&format!("`{name}`"))
        })
        .collect();
    assert!(ignored.is_empty(), "accepted and ignored: {ignored:?}");
}
