// Arranges the routing table as a grid of nodes and indices, and reads node statistics. Pure.

const byName = (a, b) => a.name.localeCompare(b.name, "en", { numeric: true });
const SEVERITY = { red: 0, yellow: 1, green: 2 };

/** The column of the copies that have no node. */
export const NOWHERE = "unassigned";

/** Returns the nodes of `state`, and those of `earlier` that have left it. A node that is back under a new id replaces its old self. */
export function columnsOf(state, earlier = []) {
  const present = Object.entries(state.nodes ?? {}).map(([id, { name }]) => ({ id, name, isManager: id === state.cluster_manager_node }));
  const gone = earlier.filter((old) => !present.some(({ id, name }) => id === old.id || name === old.name));
  return [...present, ...gone.map(({ id, name }) => ({ id, name, isGone: true }))].sort(byName);
}

/** Returns a row for each index, the unhealthy first: `{name, health, shards, cells}`, where `cells` maps a column to its copies. */
export function rowsOf(state) {
  const rows = Object.entries(state.routing_table?.indices ?? {}).map(([name, { shards }]) => {
    const cells = new Map();
    const put = (column, copy) => cells.set(column, [...(cells.get(column) ?? []), copy]);
    const copies = Object.values(shards).flat();
    for (const copy of copies) {
      put(copy.node ?? NOWHERE, copy);
      if (copy.state === "RELOCATING") put(copy.relocating_node, { ...copy, state: "INITIALIZING", isTarget: true });
    }
    const inactive = copies.filter(({ state }) => state === "UNASSIGNED" || state === "INITIALIZING");
    const health = inactive.some(({ primary }) => primary) ? "red" : inactive.length ? "yellow" : "green";
    return { name, health, shards: Object.keys(shards).length, cells, isMoving: copies.some(({ state }) => state === "RELOCATING") };
  });
  return rows.sort((a, b) => SEVERITY[a.health] - SEVERITY[b.health] || byName(a, b));
}

/** Returns the `tone` of a copy, and its state in a `word`. */
export function lookOf({ state, primary, isTarget }) {
  if (state === "UNASSIGNED") return { tone: primary ? "bad" : "warn", word: "unassigned" };
  if (state === "RELOCATING") return { tone: "info", word: "moving away" };
  if (state === "INITIALIZING") return { tone: "info", word: isTarget ? "moving here" : "recovering" };
  return { tone: "ok", word: "started" };
}

/** Returns the share of a node's disk that is not available, in percent, and a tone by the default watermarks. */
export function diskOf(stats) {
  const { total_in_bytes: total, available_in_bytes: available } = stats?.fs?.total ?? {};
  if (!total) return { tone: "info" };
  const percent = Math.round(100 - (100 * available) / total);
  return { total, available, percent, tone: percent >= 90 ? "bad" : percent >= 85 ? "warn" : "info" };
}

/** Parses the text of `_nodes/hot_threads` into `[{name, threads: [{percent, name}]}]`. */
export function hotThreadsOf(text) {
  const parse = (part) => ({
    name: /^\{(.*?)\}\{/.exec(part)?.[1] ?? "",
    threads: [...part.matchAll(/^\s+([\d.]+)% .* by thread '(.*)'$/gm)].map(([, percent, name]) => ({ percent: Number(percent), name })),
  });
  return text.split(/^::: /m).slice(1).map(parse).sort(byName);
}
