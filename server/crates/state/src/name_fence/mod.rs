//! The fence of new names in the old cluster of a migration: rules at the front of its
//! `action.auto_create_index`. All here is pure.
//!
//! The value itself says what is ours, so no record has to outlast it, and a person may edit the
//! rest. The rules of a migration stand between two marks with its start and their checksum. A
//! third mark says that the rest stands for `true` or for no value. A mark refuses a name that no
//! index can have.

mod rules;

use serde_json::{Map, Value};
use std::collections::BTreeMap;
use tandem_common::{Error, Result};

/// The setting.
pub const KEY: &str = "action.auto_create_index";
/// Where the settings are read and changed.
pub const PATH: &str = "/_cluster/settings?flat_settings=true";
/// A transient value overrides the persistent one until it is reset, or the cluster restarts. So
/// both get the fence.
const LEVELS: [&str; 2] = ["persistent", "transient"];
const MARK: &str = "-_tandem-";
const WAS: &str = "-_tandem-was-";

/// The patterns of migrations, by their start in epoch milliseconds.
pub type Selections = BTreeMap<i64, Vec<String>>;

/// One value of the setting.
#[derive(Default)]
struct Setting {
    /// The rules of each migration, by its start.
    fences: BTreeMap<i64, Vec<String>>,
    /// The mark that says what `own` stands for.
    was: Option<String>,
    /// The other rules, as they were written.
    own: Vec<String>,
}

fn mark(subject: &str, rules: &[String]) -> String {
    let rules: Vec<&str> = rules.iter().map(|rule| rule.trim()).collect();
    format!(
        "{MARK}{subject}-{:08x}",
        crc32fast::hash(rules.join(",").as_bytes())
    )
}

impl Setting {
    fn parse(level: &str, value: &Value) -> Result<Self> {
        let refusal = |what: &str| {
            Error::illegal_argument(format!("the {level} [{KEY}] of the old cluster {what}"))
        };
        let text = value
            .as_str()
            .ok_or_else(|| refusal("is not a string; write it as one"))?;
        let mut setting = Self::default();
        let mut rest = text.split(',');
        while let Some(rule) = rest.next() {
            let name = rule.trim();
            if name.starts_with(WAS) {
                setting.was = Some(name.to_owned());
            } else if let Some(tail) = name.strip_prefix(MARK) {
                let rules: Vec<String> = rest
                    .by_ref()
                    .map(str::trim)
                    .take_while(|one| *one != name)
                    .map(str::to_owned)
                    .collect();
                let start = tail
                    .split('-')
                    .next()
                    .filter(|start| mark(start, &rules) == name)
                    .and_then(|start| start.parse().ok());
                let advice = "remove Tandem's rules there with their two marks, and keep your own";
                setting.fences.insert(
                    start.ok_or_else(|| {
                        refusal(&format!("was edited inside the fence [{name}]; {advice}"))
                    })?,
                    rules,
                );
            } else {
                setting.own.push(rule.to_owned());
            }
        }
        Ok(setting)
    }

    /// Reads a value that is to get a fence. `None` if no write creates an index anyway.
    fn for_raising(level: &str, settings: &Value) -> Result<Option<Self>> {
        let value = &settings[level][KEY];
        let in_force = if value.is_null() {
            &settings["defaults"][KEY]
        } else {
            value
        };
        if in_force == "false" || (value.is_null() && level == "transient") {
            return Ok(None);
        }
        let allows_all = in_force.is_null() || in_force == "true" || in_force == "";
        let mut setting = if allows_all {
            Self {
                own: vec!["+*".to_owned()],
                ..Self::default()
            }
        } else {
            Self::parse(level, in_force)?
        };
        if value.is_null() || allows_all {
            setting.was = Some(mark(
                if value.is_null() {
                    "was-unset"
                } else {
                    "was-true"
                },
                &setting.own,
            ));
        }
        Ok(Some(setting))
    }

    /// The latest fence comes first, whoever writes, so that two migrations agree on the value.
    fn into_value(self) -> Value {
        if self.fences.is_empty() {
            let was = |subject: &str| self.was == Some(mark(subject, &self.own));
            return match (was("was-unset"), was("was-true")) {
                (true, _) => Value::Null,
                (_, true) => Value::from("true"),
                _ if self.own.is_empty() => Value::from("false"),
                _ => Value::from(self.own.join(",")),
            };
        }
        let mut all = Vec::new();
        for (start, rules) in self.fences.into_iter().rev() {
            let mark = mark(&start.to_string(), &rules);
            all.push(mark.clone());
            all.extend(rules);
            all.push(mark);
        }
        all.extend(self.was.into_iter().chain(self.own));
        Value::from(all.join(","))
    }
}

/// Returns the update that gives each level the value that `wanted` returns for it, unless all have
/// theirs.
fn update(
    settings: &Value,
    wanted: impl Fn(&str) -> Result<Option<Setting>>,
) -> Result<Option<Value>> {
    let mut body = Map::new();
    for level in LEVELS {
        if let Some(value) = wanted(level)?
            .map(Setting::into_value)
            .filter(|value| *value != settings[level][KEY])
        {
            body.insert(level.to_owned(), Value::from_iter([(KEY, value)]));
        }
    }
    Ok((!body.is_empty()).then_some(Value::Object(body)))
}

/// Returns the body of a `PUT` that fences the selected names, unless they are fenced. `settings`
/// is the answer from [`PATH`], with the defaults if there is no persistent value.
///
/// # Errors
/// A fence was edited; an exclusion needs too many rules.
pub fn raising(settings: &Value, selections: &Selections) -> Result<Option<Value>> {
    update(settings, |level| {
        let Some(mut setting) = Setting::for_raising(level, settings)? else {
            return Ok(None);
        };
        for (start, patterns) in selections {
            let earlier = setting
                .fences
                .range(..*start)
                .rev()
                .flat_map(|(_, rules)| rules);
            let former: Vec<&str> = earlier
                .chain(&setting.own)
                .map(|rule| rule.trim())
                .collect();
            let rules = rules::refusing(patterns, &former)?;
            setting.fences.insert(*start, rules);
        }
        Ok(Some(setting))
    })
}

/// Reads the value of a level if it has a mark.
fn marked(level: &str, settings: &Value) -> Result<Option<Setting>> {
    let value = &settings[level][KEY];
    value
        .to_string()
        .contains(MARK)
        .then(|| Setting::parse(level, value))
        .transpose()
}

/// Returns the body of a `PUT` that removes the fences of the migrations with these starts, unless
/// they are gone.
///
/// # Errors
/// A fence was edited, so that its rules cannot be told from a person's.
pub fn lifting(settings: &Value, starts: &[i64]) -> Result<Option<Value>> {
    update(settings, |level| {
        let Some(mut setting) = marked(level, settings)? else {
            return Ok(None);
        };
        setting.fences.retain(|start, _| !starts.contains(start));
        Ok(Some(setting))
    })
}

/// Returns the starts of the migrations that have a fence.
///
/// # Errors
/// As for [`lifting`].
pub fn standing(settings: &Value) -> Result<Vec<i64>> {
    let mut fences = BTreeMap::new();
    for level in LEVELS {
        fences.extend(marked(level, settings)?.unwrap_or_default().fences);
    }
    Ok(fences.into_keys().collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn settings(persistent: Option<&str>, transient: Option<&str>) -> Value {
        json!({"persistent": {KEY: persistent}, "transient": {KEY: transient}})
    }

    fn apply(settings: &mut Value, update: Option<Value>) {
        for (level, changed) in update.iter().filter_map(Value::as_object).flatten() {
            settings[level.as_str()] = changed.clone();
        }
    }

    fn raise(settings: &mut Value, start: i64, pattern: &str) {
        let selections = Selections::from([(start, vec![pattern.to_owned()])]);
        let update = raising(settings, &selections).unwrap();
        apply(settings, update);
        assert_eq!(raising(settings, &selections).unwrap(), None);
    }

    fn lift(settings: &mut Value, start: i64) {
        let update = lifting(settings, &[start]).unwrap();
        apply(settings, update);
    }

    fn allows(settings: &Value, level: &str, name: &str) -> bool {
        rules::allows(
            &Vec::from_iter(
                settings[level][KEY]
                    .as_str()
                    .unwrap()
                    .split(',')
                    .map(str::trim),
            ),
            name,
        )
    }

    fn edited(from: &str, to: &str) -> Value {
        let mut fenced = settings(None, None);
        raise(&mut fenced, 1, "a*");
        settings(
            Some(
                &format!("^{}", fenced["persistent"][KEY].as_str().unwrap())
                    .replace(from, to)
                    .replace('^', ""),
            ),
            None,
        )
    }

    #[test]
    fn both_levels_are_fenced_and_get_their_values_back_in_any_order() {
        let values = [None, Some("true"), Some("false"), Some("-x*, +*")];
        for (persistent, transient) in values
            .into_iter()
            .flat_map(|one| values.map(|other| (one, other)))
        {
            let mut now = settings(persistent, transient);
            raise(&mut now, 2, "b*");
            raise(&mut now, 1, "a*");
            assert_eq!(
                raising(&now, &Selections::from([(2, vec!["b*".to_owned()])])).unwrap(),
                None
            );
            assert_eq!(now["transient"][KEY].is_null(), transient.is_none());
            for level in LEVELS.into_iter().filter(|level| {
                now[*level][KEY]
                    .as_str()
                    .is_some_and(|value| value != "false")
            }) {
                assert_eq!(
                    ["a1", "b1", "c1"].map(|name| allows(&now, level, name)),
                    [false, false, true],
                    "{now}"
                );
            }
            lift(&mut now, 1);
            assert!(!standing(&now).unwrap().contains(&1));
            lift(&mut now, 2);
            assert_eq!(now, settings(persistent, transient));
        }
    }

    #[test]
    fn the_value_of_the_nodes_rules_under_the_fence_and_is_not_left_behind() {
        let mut now = settings(None, None);
        now["defaults"] = json!({KEY: "+a*,+b*"});
        raise(&mut now, 1, "a*");
        assert_eq!(
            ["a1", "b1", "c1"].map(|name| allows(&now, "persistent", name)),
            [false, true, false]
        );
        lift(&mut now, 1);
        assert_eq!(now["persistent"][KEY], Value::Null);
    }

    #[test]
    fn the_rules_of_a_person_go_behind_the_fence_and_outlast_it() {
        for (from, to, left) in [
            ("^", "+audit*,", Some("+audit*,+*")),
            ("+*", "-x,+*", Some("-x,+*")),
            (",+*", "", Some("false")),
            (",", ", ", None),
        ] {
            let mut lifted = edited(from, to);
            let mut raised = edited(from, to);
            raise(&mut raised, 1, "a*");
            assert!(!allows(&raised, "persistent", "audit"), "{raised}");
            for now in [&mut lifted, &mut raised] {
                lift(now, 1);
                assert_eq!(*now, settings(left, None));
            }
        }
    }

    #[test]
    fn an_edit_inside_a_fence_is_an_error() {
        let first_mark = format!("^{},", mark("1", &["-a*".to_owned(), "-<a*>".to_owned()]));
        for (from, to) in [
            (",-a*", ""),
            (",-a*", ",+audit*,-a*"),
            (first_mark.as_str(), ""),
        ] {
            let now = edited(from, to);
            assert!(
                raising(&now, &Selections::new()).is_err() && lifting(&now, &[1]).is_err(),
                "{now}"
            );
        }
    }
}
