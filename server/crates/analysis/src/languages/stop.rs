//! The stop words of each language, one file each.

macro_rules! lists {
    ($($name:literal),* $(,)?) => {
        &[$(($name, include_str!(concat!("stop_words/", $name, ".txt")))),*]
    };
}

/// The languages, each with its whitespace-separated stop words.
const LISTS: &[(&str, &str)] = lists!(
    "arabic",
    "armenian",
    "basque",
    "bengali",
    "brazilian",
    "bulgarian",
    "catalan",
    "czech",
    "danish",
    "dutch",
    "english",
    "estonian",
    "finnish",
    "french",
    "galician",
    "german",
    "greek",
    "hindi",
    "hungarian",
    "indonesian",
    "irish",
    "italian",
    "latvian",
    "lithuanian",
    "norwegian",
    "persian",
    "portuguese",
    "romanian",
    "russian",
    "sorani",
    "spanish",
    "swedish",
    "thai",
    "turkish",
);

/// The lists that only the filters of their plugin know by name.
const PLUGIN_LISTS: &[(&str, &str)] = lists!("japanese", "smartcn");

pub(crate) fn is_plugin_list(name: &str) -> bool {
    PLUGIN_LISTS.iter().any(|(known, _)| *known == name)
}

/// Whether a language has stop words.
pub(crate) fn has_stop_words(language: &str) -> bool {
    LISTS.iter().any(|(name, _)| *name == language)
}

/// The stop words of a language; empty for an unknown language.
pub(crate) fn stop_words(language: &str) -> impl Iterator<Item = &'static str> {
    LISTS
        .iter()
        .chain(PLUGIN_LISTS)
        .find(|(name, _)| *name == language)
        .into_iter()
        .flat_map(|(_, words)| words.split_whitespace())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_mapping::ANALYSIS_LANGUAGES;

    #[test]
    fn every_language_but_cjk_has_its_list() {
        let listed = LISTS.iter().map(|(name, _)| *name);
        assert!(
            listed.eq(ANALYSIS_LANGUAGES
                .into_iter()
                .filter(|language| *language != "cjk"))
        );
    }
}
