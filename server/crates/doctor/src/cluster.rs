//! The checks of nodes: quorum, responsiveness, disks, file limits, host names, versions,
//! certificates.

use super::Severity::{Problem, Warning};
use super::{Facts, Finding, Report};
use std::collections::BTreeMap;
use tandem_api::text::{counted, grouped, listed};
use tandem_api::untyped::{entries, items, number, reason, text, texts};
use tandem_common::Settings;
use tandem_common::env::machine::MemoryMaps;
use tandem_common::settings::catalogue::{DISK_FLOOD, DISK_HIGH, DISK_LOW, HTTP_ALLOWED_HOSTS};
use tandem_common::units::{format_bytes, iso_time};
use tandem_state::allocation::watermarks::Watermarks;
use tandem_state::{DiskLevel, DiskUsage};

/// A limit on open files below this is too low for more than a few shards and clients.
const FILES_MIN: u64 = 4_096;
/// Using this percentage of that limit, or more, is a problem.
const FILES_USED_MAX: u64 = 80;
const DAY_MILLIS: i64 = 24 * 3_600_000;
/// The days before a certificate expires at which it becomes a warning (as in `_cluster/health`)
/// and a problem.
const CERTIFICATE_DAYS: (i64, i64) = (30, 7);

pub(super) fn check(facts: &Facts, report: &mut Report) {
    if let Some(why) = &facts.silence {
        report.findings.push(Finding::node_unreachable(why));
    }
    quorum(facts, report);
    if facts.no_manager.is_none() {
        for failure in items(&facts.node_stats["_nodes"]["failures"]) {
            let message = format!(
                "the node {} does not answer: {}",
                name_of(facts, text(&failure["node_id"])),
                reason(&failure["caused_by"])
            );
            report
                .add(Problem, "node_unreachable", message)
                .advise("Check its load, its log and the network; restart it if it hangs.");
        }
    }
    disks(facts, report);
    files(facts, report);
    memory_maps(facts, report);
    hosts(facts, report);
    versions(facts, report);
    certificates(facts, report);
}

fn name_of<'a>(facts: &'a Facts, id: &'a str) -> &'a str {
    facts.state["nodes"][id]["name"].as_str().unwrap_or(id)
}

fn quorum(facts: &Facts, report: &mut Report) {
    let voters = texts(&facts.state["metadata"]["cluster_coordination"]["last_committed_config"]);
    // The name of a voter that has left the cluster is unknown, so list the voters that respond.
    let mut present: Vec<&str> = voters
        .iter()
        .filter_map(|id| facts.node_stats["nodes"][*id]["name"].as_str())
        .collect();
    present.sort_unstable();
    let all = voters.len();
    let needed = voters.len() / 2 + 1;
    let is_known = !facts.node_stats.is_null() && !voters.is_empty();
    let count = format!(
        "{} of {} ({}), and a quorum is {needed}",
        present.len(),
        counted(all as u64, "voting node"),
        listed(&present)
    );
    if let Some(why) = &facts.no_manager {
        if voters.is_empty() {
            report.findings.push(Finding::never_joined(why));
            return;
        }
        report.add(
            Problem,
            "no_quorum",
            format!("there is no cluster manager: {why}"),
        );
        if is_known {
            report.advise(&format!("This node reaches {count}."));
        }
    } else if is_known && present.len() < needed {
        report.add(
            Problem,
            "no_quorum",
            format!("the quorum is lost: this node reaches {count}"),
        );
    } else if is_known && present.len() < all {
        report.add(
            Warning,
            "voting_node_missing",
            format!("this node reaches only {count}"),
        );
    } else {
        return;
    }
    report.advise("Start the other nodes with their data, or mend the network to them.");
}

fn disks(facts: &Facts, report: &mut Report) {
    let mut explicit = Settings::new();
    for setting in [DISK_LOW, DISK_HIGH, DISK_FLOOD] {
        // The margins of default watermarks depend on the data, so a default must not be treated as
        // explicitly set.
        if let Some((value, _)) = facts
            .setting(setting.key)
            .filter(|(value, kind)| *kind != "defaults" || *value != setting.default)
        {
            explicit.set(setting.key, value);
        }
    }
    let watermarks = Watermarks::new(&explicit);
    for (_, node) in entries(&facts.node_stats["nodes"]) {
        let fs = &node["fs"];
        let enforced_from = text(&fs["tandem"]["watermarks_enforced_from"]);
        let disk = DiskUsage {
            total: number(&fs["total"]["total_in_bytes"]),
            available: number(&fs["total"]["available_in_bytes"]),
            data: number(&fs["tandem"]["data_in_bytes"]),
            arriving: 0,
            enforced_from: [DiskLevel::Low, DiskLevel::High, DiskLevel::Flood]
                .into_iter()
                .find(|level| level.as_str() == enforced_from),
        };
        let space = format!(
            "the disk of {} has {} of {} free",
            text(&node["name"]),
            format_bytes(disk.available),
            format_bytes(disk.total)
        );

        if let Some(pressure) = watermarks.pressure(&disk) {
            let (severity, effect) = match pressure.level {
                DiskLevel::Low => (Warning, "above the low watermark: it gets no more replicas"),
                DiskLevel::High => (Problem, "above the high watermark: shards are moved away"),
                DiskLevel::Flood => (
                    Problem,
                    "at the flood stage: indices with a copy on it take no writes",
                ),
            };
            report.add(severity, "disk", format!("{space}, {effect}"));
        } else if let Some(level) = watermarks.unenforced_level(&disk) {
            let watermark = match level {
                DiskLevel::Low => "low watermark",
                DiskLevel::High => "high watermark",
                DiskLevel::Flood => "flood stage",
            };
            let margin = format_bytes(watermarks.margin_bytes(
                level,
                &DiskUsage {
                    enforced_from: Some(level),
                    ..disk
                },
            ));
            let message = format!(
                "{space}, and the {watermark} asks for {margin} beside {} of data",
                format_bytes(disk.data)
            );
            report
                .add(Warning, "disk", message)
                .advise("That is enforced only after the disk has once had so much free.");
        } else {
            continue;
        }
        advise_on_space(facts, report);
    }
}

fn advise_on_space(facts: &Facts, report: &mut Report) {
    if facts.keeps_deletions_local() {
        report.advise("Free or add space, add a node, or delete indices. History that is retained for absent followers takes space too.");
        report.command("cat indices --sort store.size:desc");
        return;
    }
    report.advise("Free or add space, or add a node. A deletion at the address of a standby deletes on its leader.");
    let has_deleted = facts
        .deleted
        .iter()
        .flat_map(|list| &list.deleted)
        .any(|one| one.index.is_some());
    let has_retired = facts
        .readiness
        .as_ref()
        .is_some_and(|readiness| !readiness.retired.is_empty())
        && super::lost_writes::pending_retired(facts).is_empty();
    if has_deleted || has_retired {
        report.advise("Deleted and retired indices take space here. A purge frees it only here, and they can then no longer be restored:");
    }
    if has_deleted {
        report.command("dr undelete purge '*'");
    }
    if has_retired {
        report.command("dr undelete purge '*' --retired");
    }
}

fn files(facts: &Facts, report: &mut Report) {
    for (_, node) in entries(&facts.node_stats["nodes"]) {
        let open = number(&node["process"]["open_file_descriptors"]);
        let limit = number(&node["process"]["max_file_descriptors"]);
        let is_near = open.saturating_mul(100) >= limit.saturating_mul(FILES_USED_MAX);
        if limit > 0 && (is_near || limit < FILES_MIN) {
            let message = format!(
                "{} has {} files open, and may open only {}",
                text(&node["name"]),
                grouped(open),
                grouped(limit)
            );
            report.add(
                if is_near { Problem } else { Warning },
                "file_limit",
                message,
            );
            report
                .advise("Raise the limit to 65535 and restart the node: LimitNOFILE in systemd, --ulimit nofile in Docker, or ulimit -n.");
        }
    }
}

fn memory_maps(facts: &Facts, report: &mut Report) {
    for (_, node) in entries(&facts.node_stats["nodes"]) {
        let own = &node["process"]["tandem"];
        let maps = MemoryMaps {
            count: number(&own["memory_maps"]),
            max: number(&own["max_memory_maps"]),
        };
        if maps.is_near_limit() {
            let message = format!(
                "{} has {} memory maps, and may have only {}",
                text(&node["name"]),
                grouped(maps.count),
                grouped(maps.max)
            );
            report.add(Problem, "map_limit", message);
            report.advise(&format!(
                "Raise the limit on its machine, which needs no restart: sysctl -w vm.max_map_count={}",
                maps.max.saturating_mul(4)
            ));
        }
    }
}

fn hosts(facts: &Facts, report: &mut Report) {
    for (_, node) in entries(&facts.node_info["nodes"])
        .filter(|(_, node)| node["settings"][HTTP_ALLOWED_HOSTS.key] == "*")
    {
        let message = format!(
            "{} answers under any host name, so a web page can reach it by DNS rebinding",
            text(&node["name"])
        );
        report.add(Warning, "any_host", message);
        report.advise(&format!("Set {HTTP_ALLOWED_HOSTS} to the names that its proxies use, or to localhost, and restart the node."));
    }
}

fn versions(facts: &Facts, report: &mut Report) {
    let mut by_version: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (_, node) in entries(&facts.node_info["nodes"]) {
        let version = text(&node["jvm"]["version"]);
        let hash = text(&node["build_hash"]);
        let build = if version.is_empty() || version == hash {
            hash.to_owned()
        } else {
            format!("{version} ({hash:.7})")
        };
        by_version
            .entry(build)
            .or_default()
            .push(text(&node["name"]));
    }
    if by_version.len() > 1 {
        let each: Vec<String> = by_version
            .iter()
            .map(|(version, names)| format!("{version} on {}", listed(names)))
            .collect();
        report.add(
            Warning,
            "mixed_versions",
            format!("the nodes run different versions: {}", each.join("; ")),
        );
        report.advise("Finish the upgrade, one node at a time. New features are refused until the last node has it.");
    }
}

fn certificates(facts: &Facts, report: &mut Report) {
    // Times in this form compare as text.
    let in_days = |days: i64| iso_time(facts.now_millis + days * DAY_MILLIS);
    let now = in_days(0);
    let warning = in_days(CERTIFICATE_DAYS.0);
    let problem = in_days(CERTIFICATE_DAYS.1);
    // Nodes share their certificate authority, so each certificate is reported once.
    let mut expiring: BTreeMap<(&str, &str), Vec<&str>> = BTreeMap::new();
    for (_, node) in entries(&facts.certificates["nodes"]) {
        for one in entries(&node["certificates"]).flat_map(|(_, chain)| items(chain)) {
            let until = text(&one["not_after"]);
            let subject = text(&one["subject_dn"]);
            // A node renews self-issued certificates automatically, however short their lifetime.
            let renews_itself =
                one["has_private_key"] == true && text(&one["issuer_dn"]).contains("O=Tandem");
            if until
                < if renews_itself {
                    now.as_str()
                } else {
                    warning.as_str()
                }
            {
                let names = expiring.entry((until, subject)).or_default();
                names.push(text(&node["name"]));
                names.dedup();
            }
        }
    }
    for ((until, subject), names) in &expiring {
        let verb = if *until < now.as_str() {
            "has expired"
        } else {
            "expires"
        };
        let message = format!(
            "the certificate [{subject}] of {} {verb} at {until}",
            listed(names)
        );
        report.add(
            if *until < problem.as_str() {
                Problem
            } else {
                Warning
            },
            "certificate",
            message,
        );
        report
            .advise("Replace its PEM files. A node reads them again by itself, or at once with:")
            .command("certs renew");
    }
    // The node's warnings of expiry repeat what its certificates have told.
    let tls = &facts.health["tls"];
    let told = if facts.certificates.is_null() {
        Vec::new()
    } else {
        texts(&tls["tandem"]["expiry_warnings"])
    };
    for warning in texts(&tls["warnings"])
        .into_iter()
        .filter(|warning| !told.contains(warning))
    {
        report.add(Warning, "certificate", warning.to_owned());
    }
}
