//! The one file with which a client trusts both clusters. It holds certificates only: each cluster
//! keeps its key.

use super::shares::Share;
use std::path::Path;
use tandem_common::Result;
use tandem_common::env::fs;

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";

/// Adds the authorities of the clusters to a file. Returns `false` if there are none: the clusters
/// are open, or the system trusts them.
pub(super) fn write(path: &Path, clusters: [&Share; 2]) -> Result<bool> {
    let authorities: String = clusters.into_iter().map(authority).collect();
    if !authorities.contains(END) {
        return Ok(false);
    }
    let path = std::path::absolute(path)?;
    let before =
        String::from_utf8_lossy(&fs::read_if_exists(&path)?.unwrap_or_default()).into_owned();
    let after = merged(&before, &authorities);
    if after != before {
        fs::write_durably(&path, after.as_bytes())?;
    }
    Ok(true)
}

/// Returns the authority that a cluster has made, or else those by which this command has verified
/// it.
fn authority(cluster: &Share) -> String {
    let verified_by =
        || String::from_utf8_lossy(cluster.api.authorities().unwrap_or_default()).into_owned();
    cluster
        .introduction
        .authority
        .clone()
        .unwrap_or_else(verified_by)
}

/// Returns `before` with the certificates of `pem` that it lacks. Another pair of clusters may rely
/// on what it has.
fn merged(before: &str, pem: &str) -> String {
    let mut after = before.to_owned();
    for certificate in pem
        .split_inclusive(END)
        .filter(|part| part.ends_with(END))
        .filter_map(|part| Some(&part[part.rfind(BEGIN)?..]))
    {
        if !after.contains(certificate) {
            let gap = if after.is_empty() || after.ends_with('\n') {
                ""
            } else {
                "\n"
            };
            after.extend([gap, certificate, "\n"]);
        }
    }
    after
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_keeps_what_it_has_and_gains_only_certificates() {
        let [old, east, west] =
            ["old", "east", "west"].map(|name| format!("{BEGIN}\n{name}\n{END}\n"));
        let all = merged(
            old.trim_end(),
            &format!("{east}a key\n{west}{east}another key"),
        );
        assert_eq!(all, format!("{old}{east}{west}"));
        assert_eq!(merged(&all, &west), all);
    }
}
