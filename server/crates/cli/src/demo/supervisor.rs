//! Starts, supervises and stops the demo.

use super::folder::{ARCHIVE_KEY, Folder};
use super::nodes::Nodes;
use super::orders::{self, INDEX};
use super::ports::{CLUSTERS, NODES, Ports, WITNESS, nodes_of};
use super::writer::{self, Writer};
use super::{Arguments, LOOK_INTERVAL, START_MAX, control, stop_signal};
use crate::api::Api;
use crate::archive::{self, StartRequest, Starting};
use crate::client::Access;
use crate::progress::{self, POLL_INTERVAL};
use crate::protect::{self, ArchiveRepository, Choices, Cluster, Shares};
use crate::{complain, words};
use serde_json::{Value, json};
use std::cell::Cell;
use std::ops::Range;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result, poll_until};

/// The number of sample orders per bulk request.
const BULK_ORDERS: u64 = 5_000;
/// How long a second start waits for its indices. They may have been left red.
const RECOVERY_WAIT: Duration = Duration::from_secs(10);

/// A running demo.
pub(super) struct Demo<'a> {
    pub(super) folder: &'a Folder,
    pub(super) ports: Ports,
    pub(super) nodes: Nodes<'a>,
    pub(super) writer: Writer,
    pub(super) is_ready: Cell<bool>,
}

/// Runs the demo until a signal comes. `announce` gets its state when it is ready.
pub(super) async fn run(
    folder: Folder,
    arguments: &Arguments,
    settings: &[String],
    announce: &dyn Fn(&Value),
) -> Result<()> {
    let stopped = stop_signal()?;
    folder.refuse_foreign()?;
    // Choose the ports before creating the folder, so that a failure leaves nothing behind.
    let is_protected = folder.is_protected().unwrap_or(arguments.protected);
    let count = if is_protected { NODES.len() } else { WITNESS };
    let (ports, listener) = Ports::choose(arguments.port, folder.ports(), count).await?;
    let _lock = folder.claim()?;
    folder.note("protected", is_protected.into())?;
    folder.note(
        "started",
        json!({"pid": std::process::id(), "port": ports.0}),
    )?;
    let nodes = Nodes::new(&folder, ports, count, settings)?;
    let demo = Demo {
        folder: &folder,
        ports,
        nodes,
        writer: Writer::new(&folder),
        is_ready: Cell::new(false),
    };
    let work = async {
        (0..count).try_for_each(|node| demo.nodes.start(node))?;
        let slow = || Error::Timeout {
            reason: format!(
                "the clusters are not ready; the logs are in {}",
                folder.path().display()
            ),
        };
        progress::during(
            "starting the nodes",
            clock::timeout(START_MAX, Box::pin(demo.prepare(arguments.orders))),
        )
        .await
        .ok_or_else(slow)??;
        demo.is_ready.set(true);
        announce(&demo.state());
        demo.writer.trickle(&demo).await;
        std::future::pending().await
    };
    let outcome = tokio::select! {
        outcome = Box::pin(work) => outcome,
        error = demo.watch_nodes() => Err(error),
        () = Box::pin(control::serve(&listener, &demo)) => Ok(()),
        () = stopped => Ok(()),
    };
    drop(listener);
    demo.nodes.stop().await;
    outcome
}

impl Demo<'_> {
    /// Returns the state that `--json` prints and the control endpoint serves.
    pub(super) fn state(&self) -> Value {
        let node = |node: usize| {
            let pid = self.nodes.pid(node);
            json!({"name": NODES[node], "url": self.ports.url(node), "running": pid.is_some(), "pid": pid})
        };
        let cluster = |cluster: usize| {
            let url = self.ports.url(nodes_of(cluster).start);
            let nodes = nodes_of(cluster).map(node).collect::<Value>();
            json!({"name": CLUSTERS[cluster], "url": url, "seeds": self.ports.seeds(cluster), "nodes": nodes})
        };
        // The follower serves the page, so that it can be reloaded while the leader is down.
        let console = format!("{}/_console", self.ports.url(nodes_of(1).start));
        let mut state = json!({
            "console": console, "control": self.ports.control_url(), "ready": self.is_ready.get(), "pid": std::process::id(),
            "port": self.ports.0, "data": self.folder.path().to_string_lossy(), "index": INDEX,
            "clusters": (0..CLUSTERS.len()).map(cluster).collect::<Value>(), "writes": self.writer.to_json(),
        });
        if self.is_protected() {
            state["witness"] = node(WITNESS);
        }
        state
    }

    fn is_protected(&self) -> bool {
        self.nodes.count > WITNESS
    }

    /// Reports nodes that exit on their own. During startup that is an error.
    async fn watch_nodes(&self) -> Error {
        loop {
            clock::sleep(POLL_INTERVAL).await;
            for ended in self.nodes.reap() {
                if !self.is_ready.get() {
                    return Error::illegal_argument(ended);
                }
                complain(&ended);
            }
        }
    }

    fn api(&self, cluster: usize) -> Api {
        Api::new(self.ports.url(nodes_of(cluster).start), Access::default())
    }

    /// Waits for both clusters, and connects them. The first start also loads the sample data and
    /// starts the replication. A later start keeps the existing state, including any promotion.
    async fn prepare(&self, sample: u64) -> Result<()> {
        let is_first = self.folder.notes()["loaded"] != true;
        let east = self.api(0);
        let west = self.api(1);
        let leader = async {
            self.wait_for(nodes_of(0)).await;
            if is_first {
                load(&east, sample).await
            } else {
                Ok(())
            }
        };
        tokio::join!(leader, self.wait_for(nodes_of(1).start..self.nodes.count)).0?;
        // Connect on every start, because the ports may have changed.
        for (api, other) in [(&east, 1), (&west, 0)] {
            match self.connect(api, other).await {
                Err(error) if !is_first => complain(&format!(
                    "the connection to {} is left as it is: {error}",
                    CLUSTERS[other]
                )),
                outcome => outcome?,
            }
        }
        if is_first {
            let followed = if self.is_protected() {
                Box::pin(self.protect()).await
            } else {
                follow(&west).await
            };
            return followed.and_then(|()| self.folder.note("loaded", true.into()));
        }
        let health = format!(
            "/_cluster/health?wait_for_status=yellow&timeout={}ms",
            RECOVERY_WAIT.as_millis()
        );
        if let (Err(_), _) | (_, Err(_)) = tokio::join!(east.get(&health), west.get(&health)) {
            complain(&format!(
                "an index is still red after {}; `tandem doctor` says why",
                words::seconds(RECOVERY_WAIT.as_secs_f64())
            ));
        }
        Ok(())
    }

    /// Gives the connections of a cluster the present ports. A pair gets its connections from
    /// `protect`, and none is added to them.
    async fn connect(&self, api: &Api, other: usize) -> Result<()> {
        let mut connections = vec![(CLUSTERS[other], self.ports.seeds(other))];
        if self.is_protected() {
            connections.push((NODES[WITNESS], vec![self.ports.seed(WITNESS)]));
            let present = api.get("/_remote/info").await?;
            connections.retain(|(alias, _)| present.get(alias).is_some());
        }
        if !connections.is_empty() {
            let seeds: Value = connections
                .into_iter()
                .map(|(alias, seeds)| (format!("cluster.remote.{alias}.seeds"), seeds))
                .collect();
            api.call(
                "PUT",
                "/_cluster/settings",
                Some(&json!({"persistent": seeds})),
            )
            .await?;
        }
        Ok(())
    }

    /// Does what `tandem protect --archive` does. Writes continue without the standby, so that
    /// either cluster can be stopped.
    async fn protect(&self) -> Result<()> {
        let cluster = |node| Cluster {
            api: Api::new(self.ports.url(node), Access::default()),
            seeds: Vec::new(),
        };
        let clusters = [nodes_of(0).start, nodes_of(1).start, WITNESS].map(cluster);
        let repository = ArchiveRepository::find(&self.api(0), "./archive").await?;
        repository.register().await?;
        let key_file = self.folder.path().join(ARCHIVE_KEY);
        let starting = Starting::prepare(
            &self.api(0),
            StartRequest::of(&repository.name),
            Some(&key_file),
        )
        .await?;
        starting.begin().await?;
        let choices = Choices {
            without_standby: Some("continue".to_owned()),
            ..Choices::default()
        };
        let shares = Shares::plan(
            &clusters,
            protect::introductions(&clusters).await?,
            &choices,
        )
        .await?;
        shares.apply(|_| ()).await?;
        let mut problems = archive::reasons(&starting.wait(START_MAX).await?);
        problems.extend(shares.wait(START_MAX).await?);
        if problems.is_empty() {
            Ok(())
        } else {
            Err(Error::Timeout {
                reason: problems.join("; "),
            })
        }
    }

    /// Waits until each of the nodes has joined its cluster.
    async fn wait_for(&self, nodes: Range<usize>) {
        for node in nodes {
            let api = Api::new(self.ports.url(node), Access::default());
            _ = poll_until(
                LOOK_INTERVAL,
                Duration::MAX,
                || api.get("/_health/ready"),
                |ready| ready.is_ok(),
            )
            .await;
        }
    }
}

/// Creates the index with `count` sample orders. An interrupted start may have done a part of that.
async fn load(east: &Api, count: u64) -> Result<()> {
    match east
        .call(
            "PUT",
            &format!("/{INDEX}?wait_for_active_shards=all"),
            Some(&orders::definition()),
        )
        .await
    {
        Err(error) if !error.is_already_existing() => return Err(error),
        Ok(_) | Err(_) => {}
    }
    for first in (1..=count).step_by(BULK_ORDERS as usize) {
        let end = (first + BULK_ORDERS).min(count + 1);
        writer::bulk(
            east,
            &format!("?refresh={}", end > count),
            orders::sample(first..end, clock::wall_millis()),
        )
        .await?;
    }
    Ok(())
}

/// Makes west follow east, and waits for the end of the bootstrap.
async fn follow(west: &Api) -> Result<()> {
    let path = |verb: &str| format!("/_plugins/_replication/{INDEX}/{verb}");
    let status = path("_status");
    if west.get(&status).await?["leader_alias"].is_null() {
        west.call(
            "PUT",
            &path("_start"),
            Some(&json!({"leader_alias": CLUSTERS[0], "leader_index": INDEX})),
        )
        .await?;
    }
    west.get(&format!(
        "/_cluster/health/{INDEX}?wait_for_status=green&timeout={}s",
        START_MAX.as_secs()
    ))
    .await?;
    let is_done = |seen: &Result<Value>| {
        !seen
            .as_ref()
            .is_ok_and(|status| status["status"] != "SYNCING")
    };
    poll_until(LOOK_INTERVAL, Duration::MAX, || west.get(&status), is_done).await?;
    Ok(())
}
