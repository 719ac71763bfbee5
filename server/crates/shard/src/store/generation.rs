//! Tracks which store generation in the folder of a copy is current.
//!
//! Generation 0 is stored directly in that folder. A delta resync prepares the next generation in a
//! subfolder. The file `generation` names the current one, so replacing it switches atomically.
//! Opening the copy deletes generations that are neither current nor completely prepared.

use serde::Serialize;
use serde::de::DeserializeOwned;
use std::path::{Path, PathBuf};
use tandem_common::env::fs;
use tandem_common::{Result, checked_file};

/// The files and folders of generation 0.
const FIRST_STORE: [&str; 3] = ["index", "translog", "retention_leases.json"];

const PREFIX: &str = "generation-";

fn pointer(base: &Path) -> PathBuf {
    base.join("generation")
}

fn prepared(base: &Path, generation: u64) -> PathBuf {
    store(base, generation).join("prepared.json")
}

/// Returns the folder of a generation's store.
pub(crate) fn store(base: &Path, generation: u64) -> PathBuf {
    if generation == 0 {
        base.to_owned()
    } else {
        base.join(format!("{PREFIX}{generation}"))
    }
}

/// Returns the current generation. Blocking.
///
/// # Errors
/// [`tandem_common::Error::Corrupt`] if the `generation` file is damaged.
pub(crate) fn present(base: &Path) -> Result<u64> {
    Ok(checked_file::read(&pointer(base))?.unwrap_or(0))
}

/// Switches to a prepared generation, durably. Blocking.
pub(crate) fn switch(base: &Path, generation: u64) -> Result<()> {
    checked_file::write(&pointer(base), &generation)
}

/// Durably marks a generation as complete, and stores `about` as its metadata. Blocking.
pub(crate) fn complete<T: Serialize>(base: &Path, generation: u64, about: &T) -> Result<()> {
    checked_file::write(&prepared(base, generation), about)
}

/// Returns the metadata of the next generation, if it is complete and ready for the switch.
/// Blocking.
pub(crate) fn waiting<T: DeserializeOwned>(base: &Path) -> Result<Option<T>> {
    checked_file::read(&prepared(base, present(base)? + 1))
}

/// Returns the metadata of the current generation, or `None` for generation 0. Blocking.
pub(crate) fn current_metadata<T: DeserializeOwned>(base: &Path) -> Result<Option<T>> {
    match present(base)? {
        0 => Ok(None),
        generation => checked_file::read(&prepared(base, generation)),
    }
}

/// Deletes the next generation, complete or not. Blocking.
pub(crate) fn discard_next(base: &Path) -> Result<()> {
    Ok(fs::remove_folder(&store(base, present(base)? + 1))?)
}

/// Deletes all generations except the current one and a complete next one. Blocking.
pub(crate) fn clean(base: &Path) -> Result<()> {
    let present = present(base)?;
    for name in fs::list(base)? {
        let Some(generation) = name
            .strip_prefix(PREFIX)
            .and_then(|number| number.parse::<u64>().ok())
        else {
            continue;
        };
        let waits = generation == present + 1 && fs::exists(&prepared(base, generation));
        if generation != present && !waits {
            fs::remove_folder(&base.join(name))?;
        }
    }
    if present > 0 {
        for name in FIRST_STORE {
            let path = base.join(name);
            if path.is_dir() {
                fs::remove_folder(&path)?
            } else {
                fs::remove_file_if_exists(&path)?
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_present_and_a_complete_next_generation_stay() {
        let folder = tempfile::tempdir().unwrap();
        let base = folder.path();
        let make = |generation| fs::create_folders(&store(base, generation).join("index")).unwrap();
        let there = || -> Vec<u64> {
            (0..5)
                .filter(|generation| store(base, *generation).join("index").exists())
                .collect()
        };
        (0..3).for_each(make);
        clean(base).unwrap();
        assert_eq!((present(base).unwrap(), there()), (0, vec![0]));
        make(1);
        complete(base, 1, &"done").unwrap();
        clean(base).unwrap();
        assert_eq!(
            (waiting::<String>(base).unwrap().as_deref(), there()),
            (Some("done"), vec![0, 1])
        );
        switch(base, 1).unwrap();
        make(2);
        clean(base).unwrap();
        assert_eq!(
            (
                present(base).unwrap(),
                waiting::<String>(base).unwrap(),
                there()
            ),
            (1, None, vec![1])
        );
        assert_eq!(
            current_metadata::<String>(base).unwrap().as_deref(),
            Some("done")
        );
        discard_next(base).unwrap();
    }
}
