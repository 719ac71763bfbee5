//! Flips bits in a closed store. Each flip must be detected by the opening or the scrub, or have no
//! effect.

use super::scripts::{Script, script};
use super::share::Share;
use super::*;
use tandem_common::env::disk::Variant;

/// The percentage of flips that may go undetected: only those in bytes that are never read, such as
/// the library version in a footer.
const HARMLESS_SHARE_MAX: usize = 5;

/// The outcomes of the flips in one store.
#[derive(Debug, Default)]
pub(crate) struct Flips {
    pub(crate) found: usize,
    pub(crate) harmless: usize,
    /// Harmless flips in the preallocated space after the end of the translog, or in an
    /// unreferenced file that opening removes.
    pub(crate) unused: usize,
}

/// Flips one bit in each byte of `share`, over all files. Returns the first wrong result, if any.
pub(crate) async fn flip_every_byte(script: &Script, share: Share) -> Result<Flips, String> {
    let mut rig = Rig::new(script.settings);
    script
        .run(&mut rig)
        .await
        .map_err(|error| error.to_string())?;
    rig.shard = None;
    let mut replay = rig.disk.replay();
    let position = replay.len();
    replay.advance(position);
    let good = replay.state(Variant::Everything);
    let folder = tempfile::tempdir().unwrap();
    let _disk = TestDisk::install(folder.path()).unwrap();
    let opened = folder.path().join("opened");
    good.write_to(&opened).unwrap();
    let content: Vec<usize> = good
        .files()
        .map(|(path, _)| {
            fs::read(&opened.join(path))
                .unwrap()
                .iter()
                .rposition(|byte| *byte != 0)
                .map_or(0, |last| last + 1)
        })
        .collect();
    drop(
        IndexShard::open(rig.open_at(&opened))
            .await
            .map_err(|error| error.to_string())?,
    );
    let used: Vec<(PathBuf, usize)> = good
        .files()
        .zip(content)
        .map(|((path, length), content)| {
            let end = if path.starts_with("shard/translog") {
                content
            } else {
                length
            };
            (
                path.to_owned(),
                if fs::exists(&opened.join(path)) {
                    end
                } else {
                    0
                },
            )
        })
        .collect();
    let files: Vec<(PathBuf, usize)> = good
        .files()
        .map(|(path, length)| (path.to_owned(), length))
        .collect();
    let mut flips = Flips::default();
    for (number, (path, at)) in share.of(files
        .iter()
        .flat_map(|(path, length)| (0..*length).map(move |at| (path, at)))
        .enumerate())
    {
        let here = folder.path().join(number.to_string());
        good.with_flipped(path, at, 1 << (at % 8))
            .write_to(&here)
            .unwrap();
        cover(&here);
        let scrubbed = async {
            let shard = IndexShard::open(rig.open_at(&here)).await?;
            shard
                .scrub(Duration::ZERO, &unthrottled())
                .await
                .map(|_| shard)
        };
        match scrubbed.await {
            Err(Error::Corrupt { reason }) => {
                let name = path.file_name().unwrap().to_string_lossy();
                must!(
                    reason.contains(&*name),
                    "byte {at} of {}: the message names another file: {reason}",
                    path.display()
                );
                flips.found += 1;
            }
            Err(error) => {
                must!(
                    path.starts_with("shard/index"),
                    "byte {at} of {}: {error:?}",
                    path.display()
                );
                flips.found += 1;
            }
            Ok(shard) => {
                let checked = rig.journal.check(&shard, position).await;
                checked.map_err(|detail| {
                    format!(
                        "byte {at} of {} changes the answers: {detail}",
                        path.display()
                    )
                })?;
                if used.iter().any(|(used, end)| used == path && at >= *end) {
                    flips.unused += 1;
                } else {
                    flips.harmless += 1;
                }
            }
        }
        fs::remove_folder(&here).unwrap();
    }
    Ok(flips)
}

#[tokio::test]
async fn nightly_a_flipped_bit_in_any_byte_of_any_file_is_found_or_harmless() {
    let share = Share::draw(5);
    // The script `leases` leaves retention leases and deletions, and `flushes` leaves operations in
    // the translog.
    for name in ["leases", "flushes"] {
        let flips = flip_every_byte(script(name), share)
            .await
            .unwrap_or_else(|difference| panic!("{name}: {difference}"));
        eprintln!("{name}: {flips:?}");
        assert!(
            flips.found > 3000 / share.step
                && flips.harmless * 100 <= flips.found * HARMLESS_SHARE_MAX,
            "{flips:?}"
        );
    }
}
