//! The examples at the end of each command's help.

use crate::{Arguments, help};
use clap::{Command, CommandFactory as _};

/// How many examples a command with subcommands shows.
const SHOWN_MAX: usize = 4;

/// Each belongs to the commands that it begins with. A test parses them, and finds a command that
/// has none.
const EXAMPLES: &[&str] = &[
    "tandem demo --protected",
    "tandem status --context east",
    "tandem doctor --strict",
    "tandem health --wait green --timeout 60s",
    "tandem cat shards orders --sort docs:desc",
    r#"tandem req PUT /orders/_doc/1 --body '{"total": 12}'"#,
    "tandem load orders orders.csv --id order_id",
    "tandem export orders orders.ndjson",
    "tandem alter orders --mapping mapping.json --dry-run",
    "tandem alter orders --shards 4 --rate 5000",
    "tandem alter 'logs-*' --mapping mapping.json",
    "tandem alter orders --status",
    "tandem alter orders --throttle none",
    "tandem protect east west --witness witness --without-standby continue",
    "tandem protect https://east:9200 https://west:9200 --async --dry-run",
    "tandem protect east --archive s3://backups/east",
    "tandem node unsafe-bootstrap -E path.data=/var/lib/tandem --dry-run",
    "tandem node detach-cluster --config /etc/tandem/opensearch.yml",
    "tandem dr status --context west",
    "tandem dr failover --to west --context west",
    "tandem dr switchover --to east --dry-run",
    "tandem dr rejoin --context east",
    "tandem dr lost-writes list",
    "tandem dr lost-writes show orders --size 20",
    "tandem dr lost-writes replay orders --dry-run",
    "tandem dr lost-writes discard orders --id 17",
    "tandem dr lost-writes purge orders",
    "tandem dr lost-writes definitions",
    "tandem dr undelete list --context west",
    "tandem dr undelete restore orders --as orders-saved --without-aliases",
    "tandem dr undelete purge 'logs-*' --retired",
    "tandem dr drill start --prefix drill- --context west",
    "tandem dr drill start --group shop --ttl 2h",
    "tandem dr drill end",
    "tandem dr drill list",
    "tandem dr drill report Xq3vT8kPR0a",
    "tandem dr drill forget Xq3vT8kPR0a",
    "tandem dr drill schedule --cron '0 3 * * 0'",
    "tandem dr drill unschedule",
    "tandem dr lead-alone --accept-two-leaders --context east",
    "tandem dr maintenance on --for 2h",
    "tandem dr maintenance off",
    "tandem dr remove --context east",
    "tandem replication status --watch",
    "tandem replication start orders --from east",
    "tandem replication pause orders --reason 'network work'",
    "tandem replication resume orders",
    "tandem replication stop orders",
    "tandem replication promote --group shop --dry-run",
    "tandem replication failback --group shop --context east",
    "tandem replication switchover --group shop --context west",
    "tandem replication rejoin --group shop --context east",
    "tandem replication promotions --context west",
    "tandem replication separate orders",
    "tandem replication keep --dry-run",
    "tandem replication operations --context west",
    "tandem replication readiness --max-lag 30s",
    "tandem replication group create shop --from east --pattern 'shop-*'",
    "tandem replication group edit shop --apply-delay 1h",
    "tandem replication group show shop",
    "tandem replication group delete shop",
    "tandem migrate plan 'logs-*' --from old",
    "tandem migrate start 'logs-*' --from old --wait",
    "tandem migrate status",
    "tandem migrate compare searches.ndjson",
    "tandem migrate cutover --dry-run",
    "tandem migrate rollback",
    "tandem migrate finish",
    "tandem migrate unfence --from old",
    "tandem remote add east east-1:9300 east-2:9300",
    "tandem remote invite --valid-for 1h",
    "tandem remote list",
    "tandem remote test east",
    "tandem remote remove east",
    "tandem snapshot repositories add backups s3://backups/east",
    "tandem snapshot repositories list",
    "tandem snapshot repositories verify backups",
    "tandem snapshot repositories remove backups",
    "tandem snapshot create backups before-upgrade",
    "tandem snapshot list backups",
    "tandem snapshot status backups before-upgrade",
    "tandem snapshot restore backups before-upgrade --indices orders --prefix old-",
    "tandem snapshot delete backups before-upgrade",
    "tandem archive start backups --retention 14d",
    "tandem archive flush",
    "tandem archive stop",
    "tandem archive status",
    "tandem archive expire backups --retention 30d --dry-run",
    "tandem archive remove-timeline backups TIMELINE --dry-run",
    "tandem archive check --indices orders",
    "tandem archive timelines s3://backups/east",
    "tandem archive deletions backups",
    "tandem archive restore backups --indices orders --before-deletion",
    "tandem archive turn-on policies",
    "tandem certs token --valid-for 1h",
    "tandem certs init node-1 node-2 node-3",
    "tandem certs client backup-job --out certs",
    "tandem certs rotate start --out ca.pem",
    "tandem certs list",
    "tandem certs renew",
    "tandem security import security-config --dry-run",
    "tandem security export security-config",
    "tandem security admin -cd security-config -cacert ca.pem -cert admin.pem -key admin-key.pem",
    "tandem security hash --env NEW_PASSWORD",
    "tandem security reset-password --data /var/lib/tandem",
    "tandem context set east --url https://east:9200 --cacert east-ca.pem --user admin",
    "tandem context list",
    "tandem context use east",
    "tandem context unset",
    "tandem context delete east",
    "tandem witness -E path.data=witness -E network.host=0.0.0.0",
    "tandem config --config opensearch.yml",
    "tandem completions bash",
    "tandem man man-pages",
];

/// Returns the definition of the command line, with the examples.
pub fn command() -> Command {
    let root = Arguments::command().mut_subcommands(|command| with_examples(command, "tandem"));
    help::with_commands_by_task(help::with_node_settings(root))
}

fn with_examples(command: Command, parent: &str) -> Command {
    let path = format!("{parent} {}", command.get_name());
    let belongs = |example: &&str| {
        example
            .strip_prefix(&path)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with(' '))
    };
    let examples: Vec<&str> = EXAMPLES
        .iter()
        .copied()
        .filter(belongs)
        .take(SHOWN_MAX)
        .collect();
    command
        .after_help(format!("Examples:\n  {}", examples.join("\n  ")))
        .mut_subcommands(|command| with_examples(command, &path))
}
