//! Setting defaults for responses. A list setting is always rendered as a list, even if it is empty
//! or was configured as a string.

use tandem_common::Settings;
use tandem_common::settings::catalogue::{
    DATA_PATH, HTTP_HOST, NETWORK_HOST, PUBLISH_HOST, TRANSPORT_HOST,
};
use tandem_common::settings::{Definition, Setting, SettingKind, SettingScope, SettingValue};

/// Settings that are lists in OpenSearch but take a single value in Tandem.
const LISTS_OF_ONE: [Setting<String>; 5] = [
    DATA_PATH,
    NETWORK_HOST,
    HTTP_HOST,
    TRANSPORT_HOST,
    PUBLISH_HOST,
];

/// Its default is empty, and the Java client requires it.
const STORE_TYPE: &str = "index.store.type";

/// Returns the defaults of `catalogue`, overridden by the node's `configured` values, without the
/// settings in `explicit`.
pub(super) fn of<'a>(
    catalogue: impl IntoIterator<Item = &'a Definition>,
    configured: Settings,
    explicit: &[&Settings],
) -> Settings {
    let mut defaults = configured;
    for setting in catalogue
        .into_iter()
        .filter(|setting| !setting.key.contains('*') && setting.scope != SettingScope::IndexPrivate)
    {
        if defaults.get(setting.key).is_none()
            && (!setting.default.is_empty() || setting.key == STORE_TYPE)
        {
            defaults.set(setting.key, setting.default);
        }
        if matches!(setting.kind, SettingKind::List)
            || LISTS_OF_ONE.iter().any(|list| list.key == setting.key)
        {
            defaults.insert(
                setting.key,
                SettingValue::List(defaults.list(setting.key).unwrap_or_default()),
            );
        }
    }
    for (key, _) in explicit.iter().flat_map(|settings| settings.iter()) {
        defaults.remove(key);
    }
    defaults
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_common::settings::catalogue::of_configuration;

    #[test]
    fn a_list_is_shown_as_one_however_it_was_configured() {
        for (configured, shown) in [
            (json!("/a"), json!(["/a"])),
            (json!("/a,/b"), json!(["/a", "/b"])),
            (json!(["/a"]), json!(["/a"])),
        ] {
            let configured = Settings::from_json(&json!({"path.repo": configured})).unwrap();
            assert_eq!(
                of(of_configuration(), configured, &[]).to_flat_json()["path.repo"],
                shown
            );
        }
    }
}
