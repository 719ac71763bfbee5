// The buttons of `tandem demo`. They talk to its supervisor, which outlives both clusters.

import { useMemo } from "preact/hooks";
import { Cluster, path } from "../lib/api.js";
import { count } from "../lib/format.js";
import { useAction, useLoad } from "../lib/hooks.js";
import { Badge, Button, ErrorNote, toast } from "../ui/index.js";

export function Demo({ url, leader, followers = [] }) {
  const control = useMemo(() => new Cluster([url], "The demo"), [url]);
  const { data: state, error, reload } = useLoad((signal) => control.get("/state", { signal }), [control], { every: 1000 });
  const add = useAction(async () => {
    const { added, index, cluster } = await control.post("/documents");
    toast(`Added ${count(added)} documents to ${index} in ${cluster}`);
  });
  const stopped = state?.clusters.find(({ nodes }) => nodes.some(({ running }) => !running));
  const leaderName = leader ?? followers.find(({ index }) => index === state?.index)?.leader.name ?? state?.writes.cluster;
  const target = stopped?.name ?? leaderName;
  const toggle = useAction(async () => {
    await control.post(path`/clusters/${target}/${stopped ? "start" : "stop"}`);
    toast(stopped ? `Starting ${target}` : `Killed all nodes of ${target}`, stopped ? "ok" : "warn");
    reload();
  });
  if (!state) return <ErrorNote error={error} />;
  return (
    <section class="demo" aria-label="Demo">
      <Badge tone="info">Demo</Badge>
      <span class="grow muted">
        {state.writes.cluster ? `Orders trickle into ${state.writes.cluster}.` : "No cluster takes the orders now."}{" "}
        {!stopped && "Stop the leader and see what happens."}
      </span>
      <div class="row">
        <Button small icon="plus" busy={add.busy} onClick={add.run}>
          Add 1,000 documents
        </Button>
        <Button small icon={stopped ? "play" : "stop"} busy={toggle.busy} disabled={!target} onClick={toggle.run}>
          {stopped ? `Start ${target}` : `Stop leader${target ? ` (${target})` : ""}`}
        </Button>
      </div>
      <ErrorNote error={add.error ?? toggle.error ?? error} />
    </section>
  );
}
