// The Cluster page: one cluster's shards, nodes, threads, tasks and settings.

import "./cluster.css";
import { count } from "../lib/format.js";
import { href } from "../lib/router.js";
import { conditionOf } from "../shell/fleet.js";
import { Badge, Tabs } from "../ui/index.js";
import { ShardMap } from "./map.jsx";
import { Nodes } from "./nodes.jsx";
import { Settings } from "./settings.jsx";
import { Tasks } from "./tasks.jsx";
import { Threads } from "./threads.jsx";

const VIEWS = [
  { id: "shards", title: "Shards", View: ShardMap },
  { id: "nodes", title: "Nodes", View: Nodes },
  { id: "threads", title: "Hot threads", View: Threads },
  { id: "tasks", title: "Tasks", View: Tasks },
  { id: "settings", title: "Settings", View: Settings },
];

function Page({ cluster, params, fleet }) {
  const { id, View } = VIEWS.find(({ id }) => id === params.view) ?? VIEWS[0];
  const { tone, word } = conditionOf(cluster);
  const health = cluster.health ?? {};
  const figures = [
    ["Nodes", health.number_of_nodes],
    ["Active shards", health.active_shards],
    ["Recovering", health.initializing_shards, "info"],
    ["Moving", health.relocating_shards, "info"],
    ["Unassigned", health.unassigned_shards, health.status === "red" ? "bad" : "warn"],
    ["Pending changes", health.number_of_pending_tasks],
  ];
  return (
    <>
      <section class="cluster-head" aria-label="Health">
        <div class="row">
          <h2>{cluster.title}</h2>
          <Badge tone={tone} role="status">
            <span class={`dot ${tone}`} />
            {word}
          </Badge>
        </div>
        <dl class="figures">
          {figures.map(([label, value, tone]) => (
            <div key={label}>
              <dt>{label}</dt>
              <dd class={value > 0 && tone ? `toned ${tone}` : ""}>{count(value)}</dd>
            </div>
          ))}
        </dl>
      </section>
      <Tabs label="Views of the cluster" current={id} tabs={VIEWS.map((view) => ({ ...view, href: href("cluster", { view: view.id }) }))} />
      <View cluster={cluster} fleet={fleet} />
    </>
  );
}

export default {
  id: "cluster",
  title: "Cluster",
  Page,
  keys: [
    ["/", "Filter"],
    ["Arrows", "Move between the shards of the map"],
    ["Enter", "Why this shard is where it is"],
  ],
};
