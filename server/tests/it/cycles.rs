//! The top modules of replication's crates form no cycle, so each can be read with only those below
//! it.

use crate::tidy::{server, sources};
use std::collections::{BTreeMap, BTreeSet};

/// Returns the first name of a path, or of each path in braces.
fn first_names(path: &str) -> Vec<&str> {
    let mut starts = vec![path];
    if path.starts_with('{') {
        let mut depth = 0;
        for (at, letter) in path.char_indices() {
            depth += i32::from(letter == '{') - i32::from(letter == '}');
            match (letter, depth) {
                (_, 0) => break,
                ('{' | ',', 1) => starts.push(path[at + 1..].trim_start()),
                _ => {}
            }
        }
    }
    starts
        .into_iter()
        .filter_map(|start| {
            start
                .split(|letter: char| !letter.is_alphanumeric() && letter != '_')
                .next()
        })
        .collect()
}

/// Returns what each top module of a crate names of the crate's root.
fn imports(name: &str) -> BTreeMap<String, BTreeSet<String>> {
    let root = server().join("crates").join(name).join("src");
    let mut found: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for (path, text) in sources(&root) {
        let path = path.strip_prefix(&root).unwrap().with_extension("");
        let module: Vec<&str> = path
            .iter()
            .map(|part| part.to_str().unwrap())
            .filter(|part| *part != "mod")
            .collect();
        let lines = text
            .split("mod tests {")
            .next()
            .unwrap()
            .lines()
            .filter(|line| !line.trim_start().starts_with("//"));
        let code = lines.collect::<Vec<_>>().join("\n");
        for prefix in ["crate::".to_owned(), "super::".repeat(module.len())] {
            let names = code
                .split(&prefix)
                .skip(1)
                .flat_map(first_names)
                .filter(|name| *name != module[0]);
            found
                .entry(module[0].to_owned())
                .or_default()
                .extend(names.map(str::to_owned));
        }
    }
    found
}

#[test]
fn the_top_modules_of_replication_form_no_cycle() {
    for name in ["following", "failover", "bridge"] {
        let mut left = imports(name);
        assert!(
            left.values()
                .flatten()
                .any(|import| left.contains_key(import)),
            "the imports of {name} are not understood"
        );
        while let Some(lowest) = left
            .keys()
            .find(|module| !left[*module].iter().any(|import| left.contains_key(import)))
            .cloned()
        {
            left.remove(&lowest);
        }
        assert!(
            left.is_empty(),
            "these modules of {name} are in a cycle, or above one: {left:?}"
        );
    }
}
