//! The names of months and weekdays in a locale. Date formats know only the short English ones, so a text is translated to those.

use tandem_common::{Error, Result};

/// For each language: the short and the full names of months, then of weekdays. Taken from the Unicode CLDR.
const LANGUAGES: [(&str, [&str; 4]); 7] = [
    (
        "en",
        [
            "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec",
            "January February March April May June July August September October November December",
            "Mon Tue Wed Thu Fri Sat Sun",
            "Monday Tuesday Wednesday Thursday Friday Saturday Sunday",
        ],
    ),
    (
        "de",
        [
            "Jan. Feb. März Apr. Mai Juni Juli Aug. Sept. Okt. Nov. Dez.",
            "Januar Februar März April Mai Juni Juli August September Oktober November Dezember",
            "Mo. Di. Mi. Do. Fr. Sa. So.",
            "Montag Dienstag Mittwoch Donnerstag Freitag Samstag Sonntag",
        ],
    ),
    (
        "es",
        [
            "ene feb mar abr may jun jul ago sept oct nov dic",
            "enero febrero marzo abril mayo junio julio agosto septiembre octubre noviembre diciembre",
            "lun mar mié jue vie sáb dom",
            "lunes martes miércoles jueves viernes sábado domingo",
        ],
    ),
    (
        "fr",
        [
            "janv. févr. mars avr. mai juin juil. août sept. oct. nov. déc.",
            "janvier février mars avril mai juin juillet août septembre octobre novembre décembre",
            "lun. mar. mer. jeu. ven. sam. dim.",
            "lundi mardi mercredi jeudi vendredi samedi dimanche",
        ],
    ),
    (
        "it",
        [
            "gen feb mar apr mag giu lug ago set ott nov dic",
            "gennaio febbraio marzo aprile maggio giugno luglio agosto settembre ottobre novembre dicembre",
            "lun mar mer gio ven sab dom",
            "lunedì martedì mercoledì giovedì venerdì sabato domenica",
        ],
    ),
    (
        "nl",
        [
            "jan. feb. mrt. apr. mei jun. jul. aug. sep. okt. nov. dec.",
            "januari februari maart april mei juni juli augustus september oktober november december",
            "ma di wo do vr za zo",
            "maandag dinsdag woensdag donderdag vrijdag zaterdag zondag",
        ],
    ),
    (
        "pt",
        [
            "jan. fev. mar. abr. mai. jun. jul. ago. set. out. nov. dez.",
            "janeiro fevereiro março abril maio junho julho agosto setembro outubro novembro dezembro",
            "seg. ter. qua. qui. sex. sáb. dom.",
            "segunda-feira terça-feira quarta-feira quinta-feira sexta-feira sábado domingo",
        ],
    ),
];

/// The kinds of names that a pattern uses, in pattern order, as positions in a row of [`LANGUAGES`].
pub(super) struct Names(Vec<usize>);

impl Names {
    /// `letters` is a pattern without its quoted text.
    pub(super) fn of(letters: &str) -> Names {
        let runs = letters.as_bytes().chunk_by(|a, b| a == b);
        let lists = runs.filter_map(|run| match (run[0], run.len()) {
            (b'M' | b'L', 3) => Some(0),
            (b'M' | b'L', 4) => Some(1),
            (b'E', 1..=3) => Some(2),
            (b'E', 4) => Some(3),
            _ => None,
        });
        Names(lists.collect())
    }

    /// Translates the names in a text to those of the root locale. The empty locale is the root locale.
    pub(super) fn in_root_locale(&self, text: &str, locale: &str) -> Result<String> {
        let language = locale.split(['-', '_']).next().unwrap_or_default().to_lowercase();
        if self.0.is_empty() || language.is_empty() || language == "root" {
            return Ok(text.to_owned());
        }
        let Some((_, lists)) = LANGUAGES.iter().find(|(known, _)| *known == language) else {
            let known = LANGUAGES.map(|(known, _)| known).join(", ");
            return Err(Error::illegal_argument(format!("names in dates are not known for locale [{locale}], only for [{known}]")));
        };
        let (mut translated, mut rest) = (String::new(), text);
        for list in &self.0 {
            let pairs = lists[*list].split(' ').zip(LANGUAGES[0].1[list / 2 * 2].split(' '));
            let found = pairs.filter_map(|(name, root)| Some((rest.find(name)?, name.len(), root))).min_by_key(|(at, ..)| *at);
            if let Some((at, length, root)) = found {
                translated.extend([&rest[..at], root]);
                rest = &rest[at + length..];
            }
        }
        translated.push_str(rest);
        Ok(translated)
    }
}
