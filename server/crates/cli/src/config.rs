//! `tandem config`: every setting, its value and where it comes from.

use super::output::{Output, print_json};
use super::say;
use serde_json::{Map, Value, json};
use std::process::ExitCode;
use tandem_common::settings::{Effect, SettingValue, catalogue};
use tandem_config::{Config, Origin};

/// Prints the table.
pub(crate) fn run(config: &Config, output: Output) -> ExitCode {
    match output {
        Output::Text => say(table(config).as_bytes()),
        Output::Json => print_json(&to_json(config)),
    }
    ExitCode::SUCCESS
}

fn to_json(config: &Config) -> Value {
    let mut settings = Map::new();
    for (key, value, origin) in config.effective() {
        settings.insert(
            key,
            json!({"value": value.to_json(), "origin": origin.to_string()}),
        );
    }
    json!({"settings": settings, "warnings": config.warnings})
}

fn table(config: &Config) -> String {
    let mut text = String::new();
    for (key, value, origin) in config.effective() {
        let value = match value {
            SettingValue::One(text) => text,
            SettingValue::List(items) => format!("[{}]", items.join(", ")),
            SettingValue::Null => String::new(),
        };
        let (effect, doc) = catalogue::find(&key).map_or((Effect::Obeyed, ""), |setting| {
            (setting.effect, setting.doc)
        });
        let effect = if effect == Effect::Obeyed {
            ""
        } else {
            "No effect. "
        };
        let mark = if origin == Origin::Default { ' ' } else { '*' };
        text.push_str(&format!(
            "{mark} {key}: {value}\n      {origin}. {effect}{doc}\n"
        ));
    }
    for warning in &config.warnings {
        text.push_str(&format!("! {warning}\n"));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn explicit_settings_are_marked() {
        let text = table(&Config::of([("cluster.name", "mine")]).unwrap());
        assert!(
            text.contains("* cluster.name: mine\n      command line. A node joins only"),
            "{text}"
        );
        assert!(
            text.contains("  http.port: 9200\n      default. "),
            "{text}"
        );
    }
}
