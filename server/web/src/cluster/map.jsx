// The shard map: a column for each node, a row for each index, a square for each copy of a shard.

import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { bytes, count, plural } from "../lib/format.js";
import { href } from "../lib/router.js";
import { Badge, Button, Empty, Icon, Meter, Panel, Scroll } from "../ui/index.js";
import { Filter, matches, Refusal, Toggle, usePolled } from "./common.jsx";
import { Explanation } from "./explain.jsx";
import { columnsOf, diskOf, lookOf, NOWHERE, rowsOf } from "./layout.js";

const PAGE_ROWS = 50;
const HEALTH_TONES = { green: "ok", yellow: "warn", red: "bad" };
const LEGEND = [
  ["ok primary", "primary"],
  ["ok", "replica"],
  ["info", "recovering or moving"],
  ["warn", "unassigned replica"],
  ["bad primary", "unassigned primary"],
];

export function ShardMap({ cluster }) {
  // The node's own copy of the state is there even when no cluster manager is.
  const state = usePolled(cluster, "/_cluster/state/nodes,routing_table,cluster_manager_node?local=true&expand_wildcards=all", 1000);
  const stats = usePolled(cluster, "/_nodes/stats/fs,process?filter_path=nodes.*.fs.total,nodes.*.process.cpu", 3000).data?.nodes;
  const sizes = usePolled(cluster, "/_cat/indices?format=json&bytes=b&h=index,docs.count,store.size&expand_wildcards=all", 3000).data;
  const followers = usePolled(cluster, "/_plugins/_replication/_status?filter_path=indices.*.leader_alias", 5000).data?.indices;
  const [filter, setFilter] = useState("");
  const [onlyProblems, setOnlyProblems] = useState(false);
  const [showsHidden, setShowsHidden] = useState(false);
  const [limit, setLimit] = useState(PAGE_ROWS);
  const [explained, setExplained] = useState();
  const seen = useRef([]);
  const table = useRef();

  const [columns, rows] = useMemo(() => {
    if (state.data) seen.current = columnsOf(state.data, seen.current);
    return [seen.current, rowsOf(state.data ?? {})];
  }, [state.data]);
  const isProblem = (row) => row.health !== "green" || row.isMoving;
  const isHidden = ({ name }) => name.startsWith(".") && !name.startsWith(".ds-");
  const shown = rows.filter((row) => matches(row.name, filter) && (isProblem(row) || (!onlyProblems && (showsHidden || !isHidden(row)))));
  const hasNowhere = shown.some(({ cells }) => cells.has(NOWHERE));
  const sizeOf = new Map(sizes?.map((size) => [size.index, size]));
  // The whole map is one stop of the Tab key.
  useLayoutEffect(() => {
    if (!table.current?.querySelector(".shard[tabindex='0']")) table.current?.querySelector(".shard")?.setAttribute("tabindex", "0");
  });

  const cell = (row, id, place) => (
    <td key={id}>
      <div class="copies">
        {row.cells.get(id)?.map((copy, i) => {
          const { tone, word } = lookOf(copy);
          const label = `${row.name} shard ${copy.shard}, ${copy.primary ? "primary" : "replica"}, ${word}${place}`;
          return (
            <button
              key={id === NOWHERE ? i : copy.shard}
              type="button"
              tabIndex={-1}
              class={`shard ${tone} ${copy.primary ? "primary" : ""}`}
              aria-label={label}
              title={label}
              onClick={() => setExplained(copy)}
            >
              {copy.shard}
            </button>
          );
        })}
      </div>
    </td>
  );
  const actions = (
    <>
      <Toggle checked={onlyProblems} onChange={setOnlyProblems}>
        Only problems
      </Toggle>
      <Toggle checked={showsHidden} onChange={setShowsHidden}>
        Hidden indices
      </Toggle>
      <Filter label="Filter indices" value={filter} onChange={setFilter} />
    </>
  );
  return (
    <Panel title="Shard map" actions={actions} class="spacious">
      <Refusal error={state.error} />
      <Scroll label="Shards by node and index">
        <table ref={table} class="map" onKeyDown={moveFocus}>
          <thead>
            <tr>
              <th scope="col">{plural(shown.length, "index", "indices")}</th>
              {hasNowhere && (
                <th scope="col">
                  <strong class="toned warn">Unassigned</strong>
                </th>
              )}
              {columns.map((node) => (
                <NodeHeading key={node.id} node={node} stats={stats?.[node.id]} />
              ))}
            </tr>
          </thead>
          <tbody>
            {shown.slice(0, limit).map((row) => (
              <tr key={row.name}>
                <IndexHeading row={row} size={sizeOf.get(row.name)} leader={followers?.[row.name]?.leader_alias} />
                {hasNowhere && cell(row, NOWHERE, "")}
                {columns.map((node) => cell(row, node.id, ` on ${node.name}`))}
              </tr>
            ))}
          </tbody>
        </table>
      </Scroll>
      {state.data && !shown.length && (
        <Empty
          title={onlyProblems && !filter ? "Every shard is where it should be" : rows.length ? "No index matches" : "No indices yet"}
        />
      )}
      <div class="legend pad">
        {LEGEND.map(([look, text]) => (
          <small key={text}>
            <span class={`swatch ${look}`} /> {text}
          </small>
        ))}
        {shown.length > limit && <Button onClick={() => setLimit(limit + PAGE_ROWS)}>Show more indices</Button>}
      </div>
      {explained && <Explanation cluster={cluster} copy={explained} onClose={() => setExplained(undefined)} />}
    </Panel>
  );
}

function NodeHeading({ node, stats }) {
  const disk = diskOf(stats);
  const cpu = stats?.process?.cpu.percent;
  return (
    <th scope="col" class={node.isGone ? "gone" : ""}>
      <strong>{node.name}</strong>{" "}
      {node.isManager && (
        <span class="toned warn" title="cluster manager">
          <Icon name="star" />
          <span class="sr-only">cluster manager</span>
        </span>
      )}
      {node.isGone ? (
        <Badge tone="bad">left the cluster</Badge>
      ) : (
        <div class="gauges">
          <span>disk {count(disk.percent)}%</span>
          <Meter percent={disk.percent} tone={disk.tone} />
          <span>CPU {count(cpu)}%</span>
          <Meter percent={cpu} />
        </div>
      )}
    </th>
  );
}

function IndexHeading({ row, size, leader }) {
  return (
    <th scope="row">
      <span class={`dot ${HEALTH_TONES[row.health]}`} title={row.health} /> <a href={href("search", { index: row.name })}>{row.name}</a>{" "}
      {typeof leader === "string" && <Badge tone="info">follows {leader}</Badge>}
      <small class="below">
        <span class="sr-only">{row.health}, </span>
        {size?.["docs.count"] != null
          ? `${plural(size["docs.count"], "document")}, ${bytes(size["store.size"])}`
          : plural(row.shards, "shard")}
      </small>
    </th>
  );
}

/** Left and right go through the copies in order; up and down go to the nearest one in the next row. */
function moveFocus(event) {
  const from = event.target;
  if (!from.matches(".shard")) return;
  const all = [...event.currentTarget.querySelectorAll(".shard")];
  const distance = (other) => Math.abs(other.getBoundingClientRect().left - from.getBoundingClientRect().left);
  const nearestIn = (row) => [...(row?.querySelectorAll(".shard") ?? [])].sort((a, b) => distance(a) - distance(b))[0];
  const to = {
    ArrowLeft: () => all[all.indexOf(from) - 1],
    ArrowRight: () => all[all.indexOf(from) + 1],
    ArrowUp: () => nearestIn(from.closest("tr").previousElementSibling),
    ArrowDown: () => nearestIn(from.closest("tr").nextElementSibling),
    Home: () => all[0],
    End: () => all.at(-1),
  }[event.key]?.();
  if (!to) return;
  event.preventDefault();
  for (const shard of all) shard.tabIndex = shard === to ? 0 : -1;
  to.focus();
}
