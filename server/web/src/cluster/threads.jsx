// What the nodes work on: their busiest threads, and the pools that have work.

import { useState } from "preact/hooks";
import { count } from "../lib/format.js";
import { Badge, Empty, Meter, Panel } from "../ui/index.js";
import { Refusal, Toggle, usePolled } from "./common.jsx";
import { hotThreadsOf } from "./layout.js";

export function Threads({ cluster }) {
  const [isLive, setLive] = useState(true);
  const { data, error } = usePolled(cluster, "/_nodes/hot_threads?threads=6", isLive ? 2000 : 0);
  const stats = usePolled(cluster, "/_nodes/stats/thread_pool", isLive ? 2000 : 0).data?.nodes ?? {};
  const busyPools = (name) =>
    Object.entries(Object.values(stats).find((node) => node.name === name)?.thread_pool ?? {}).filter(
      ([, pool]) => pool.active + pool.queue > 0,
    );
  const live = (
    <Toggle checked={isLive} onChange={setLive}>
      Keep sampling
    </Toggle>
  );
  return (
    <Panel title="Share of a core, over half a second" actions={live}>
      <Refusal error={error} />
      {data == null && !error && <Empty title="Sampling…" />}
      <div class="threads pad">
        {hotThreadsOf(data ?? "").map(({ name, threads }) => (
          <div key={name} class="stack">
            <h3>{name}</h3>
            {threads.length === 0 && <span class="muted">All threads are idle.</span>}
            {threads.map((thread, i) => (
              <div key={i}>
                <div class="row">
                  <code class="grow">{thread.name}</code> {thread.percent.toFixed(1)}%
                </div>
                <Meter percent={thread.percent} tone={thread.percent > 90 ? "warn" : "info"} />
              </div>
            ))}
            <div class="row">
              {busyPools(name).map(([pool, { active, queue }]) => (
                <Badge key={pool} tone={queue ? "warn" : "muted"}>
                  {pool}: {count(active)} active{queue > 0 && `, ${count(queue)} queued`}
                </Badge>
              ))}
            </div>
          </div>
        ))}
      </div>
    </Panel>
  );
}
