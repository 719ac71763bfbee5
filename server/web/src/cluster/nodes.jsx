// The nodes with their disks and their load.

import { useRef } from "preact/hooks";
import { bytes, count, seconds } from "../lib/format.js";
import { useLoad } from "../lib/hooks.js";
import { Badge, Meter, Note, Panel } from "../ui/index.js";
import { Refusal } from "./common.jsx";
import { diskOf } from "./layout.js";

const STATS = "/_nodes/stats/os,process,fs,jvm,thread_pool,indices/docs,store,indexing,search";

export function Nodes({ cluster }) {
  const earlier = useRef();
  const load = async (signal) => {
    const now = await cluster.get(STATS, { signal });
    const before = earlier.current;
    earlier.current = now;
    return { now, before };
  };
  const { data, error } = useLoad(load, [cluster], { every: 2000 });
  const nodes = Object.entries(data?.now.nodes ?? {}).sort(([, a], [, b]) => a.name.localeCompare(b.name, "en", { numeric: true }));
  return (
    <Panel title="Disks and load">
      <Refusal error={error} />
      {data?.now._nodes.failed > 0 && <Note tone="warn">{count(data.now._nodes.failed)} of the nodes did not answer.</Note>}
      <table class="cards">
        <thead>
          <tr>
            <th>Node</th>
            <th>Disk</th>
            <th>CPU</th>
            <th class="number">Load</th>
            <th class="number">Memory</th>
            <th class="number">Data</th>
            <th class="number">Writes/s</th>
            <th class="number">Searches/s</th>
            <th class="number">Queued</th>
          </tr>
        </thead>
        <tbody>
          {nodes.map(([id, node]) => (
            <Row key={id} node={node} before={data.before?.nodes[id]} />
          ))}
        </tbody>
      </table>
    </Panel>
  );
}

function Row({ node, before }) {
  const disk = diskOf(node);
  const rate = (totalOf) =>
    before && Math.round(Math.max(0, ((totalOf(node) - totalOf(before)) * 1000) / (node.timestamp - before.timestamp)));
  const pools = (field) => Object.values(node.thread_pool).reduce((sum, pool) => sum + pool[field], 0);
  const figures = {
    Load: node.os.cpu.load_average?.["1m"]?.toFixed(2) ?? "–",
    Memory: bytes(node.jvm.mem.heap_used_in_bytes),
    Data: bytes(node.indices.store.size_in_bytes),
    "Writes/s": count(rate(({ indices }) => indices.indexing.index_total)),
    "Searches/s": count(rate(({ indices }) => indices.search.query_total)),
    Queued: (
      <>
        {count(pools("queue"))} {pools("rejected") > 0 && <Badge tone="warn">{count(pools("rejected"))} rejected</Badge>}
      </>
    ),
  };
  return (
    <tr>
      <th scope="row">
        {node.name}
        <small class="below">
          {node.transport_address}, up {seconds(node.jvm.uptime_in_millis / 1000)}
        </small>
        <small class="below">{node.roles.join(", ")}</small>
      </th>
      <td class="whole gauge" data-label="Disk">
        {count(disk.percent)}%{" "}
        <small>
          {bytes(disk.available)} of {bytes(disk.total)} free
        </small>
        <Meter percent={disk.percent} tone={disk.tone} />
      </td>
      <td class="whole gauge" data-label="CPU">
        {count(node.process.cpu.percent)}% <small>machine {count(node.os.cpu.percent)}%</small>
        <Meter percent={node.process.cpu.percent} />
      </td>
      {Object.entries(figures).map(([label, value]) => (
        <td key={label} class="number" data-label={label}>
          {value}
        </td>
      ))}
    </tr>
  );
}
