//! The target for the two readers of a configuration file. Loading a whole configuration would also
//! open files and resolve hosts.

#[path = "../../../server/crates/config/src/lines.rs"]
#[allow(dead_code, reason = "only its parser is used")]
mod lines;
#[path = "../../../server/crates/config/src/yaml.rs"]
mod yaml;

pub(crate) fn parse(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let _ = (yaml::parse(&text), lines::parse(&text));
}
