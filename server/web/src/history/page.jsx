// @ts-check
// The History page: the last day of each node's main figures, with failovers, restarts and deletions.

import "./history.css";
import { useMemo } from "preact/hooks";
import { bytes, dateTime, seconds } from "../lib/format.js";
import { useCurrent } from "../lib/hooks.js";
import { href } from "../lib/router.js";
import { API } from "../replication/model.js";
import { readStatus } from "../status/requests.js";
import { Badge, Empty, ErrorNote, Panel } from "../ui/index.js";
import { Chart } from "./chart.jsx";
import { marksOf, timesOf } from "./model.js";
import { MissingNodes, PeriodTabs, queryOf } from "./period.jsx";

/** @import { Member } from "../indices/types.js" */
/** @import { Causes } from "./causes.js" */
/** @import { History } from "./model.js" */

const POLL_MILLIS = 30_000;
const number = new Intl.NumberFormat("en-US", { maximumSignificantDigits: 3 }).format;

/** @param {number} millis */
const latency = (millis) => `${number(millis)} ms`;

/** @type {import("./chart.jsx").Figure[]} */
const FIGURES = [
  { key: "searches_per_second", title: "Searches per second", format: number },
  { key: "search_latency_millis", title: "Mean search latency", format: latency },
  { key: "search_latency_p50_millis", title: "Median search latency", format: latency },
  { key: "search_latency_p99_millis", title: "Search latency, 99th percentile", format: latency },
  { key: "failed_requests", title: "Failed requests (429, 5xx)", format: number },
  { key: "writes_per_second", title: "Documents written per second", format: number },
  { key: "write_latency_millis", title: "Mean write latency", format: latency },
  { key: "write_latency_p50_millis", title: "Median write latency", format: latency },
  { key: "write_latency_p99_millis", title: "Write latency, 99th percentile", format: latency },
  { key: "failed_writes", title: "Documents not written", format: number },
  { key: "lag_seconds", title: "Replication lag", format: seconds },
  { key: "cpu_percent", title: "CPU, of one core", format: (value) => `${number(value)} %` },
  { key: "disk_available_bytes", title: "Free disk space", format: bytes },
  { key: "heap_bytes", title: "Allocated memory", format: bytes },
  { key: "resident_bytes", title: "Resident memory", format: bytes },
];

/** @param {{cluster: Member, params: import("./period.jsx").Period}} props */
function Page({ cluster, params }) {
  const query = queryOf(params);
  /** @type {(signal: AbortSignal) => Promise<History>} */
  const load = (signal) => cluster.get(`/_console/history?${query}`, { signal });
  const { data, error } = useCurrent(load, [cluster.state, query], POLL_MILLIS);
  const causes = useCauses(cluster, data);
  return (
    <div class="stack">
      <PeriodTabs page="history" period={params} />
      <ErrorNote error={error} />
      <MissingNodes failures={data?.failures} />
      {!data && !error && <Empty title="Loading…" />}
      {data && <Figures history={data} causes={causes} queriesLink={href("queries", params)} />}
    </div>
  );
}

/**
 * Loads the causes of the leader changes in a history. The charts do not wait for them, because the status is slow while the other cluster
 * is silent, and both requests need further permissions.
 *
 * @param {Member} cluster
 * @param {History} [history]
 * @returns {Causes | undefined}
 */
function useCauses(cluster, history) {
  const kinds = history?.nodes.flatMap(({ events }) => events.map(({ kind }) => kind)) ?? [];
  const promotions = kinds.filter((kind) => kind === "group_promoted" || kind === "index_promoted").length;
  const demotions = kinds.filter((kind) => kind === "group_demoted").length;
  /** @param {AbortSignal} signal */
  const load = async (signal) => {
    const [recorded, pair] = await Promise.all([
      promotions > 0 ? cluster.get(`${API}/_promotions`, { signal }).catch(() => undefined) : undefined,
      demotions > 0 ? readStatus(cluster, signal).catch(() => undefined) : undefined,
    ]);
    return { promotions: recorded?.promotions, pair };
  };
  return useCurrent(load, [promotions, demotions], POLL_MILLIS).data;
}

/** @param {{history: History, causes?: Causes, queriesLink: string}} props */
function Figures({ history, causes, queriesLink }) {
  const times = useMemo(() => timesOf(history), [history]);
  const nodes = useMemo(() => history.nodes.toSorted((a, b) => a.name.localeCompare(b.name, "en", { numeric: true })), [history]);
  const marks = useMemo(() => marksOf(history.nodes, causes), [history, causes]);
  return (
    <>
      <div class="row">
        <p class="grow muted">Drag over a chart to zoom in. Dashed lines mark the events below.</p>
        <a class="button" href={queriesLink}>
          Slow queries of this period
        </a>
      </div>
      {times.length === 0 ? (
        <Empty title="No samples in this period">{`Each node takes one every ${seconds(history.interval_millis / 1000)}.`}</Empty>
      ) : (
        <div class="history-charts">
          {FIGURES.map((figure) => (
            <Chart key={figure.key} figure={figure} nodes={nodes} times={times} marks={marks} />
          ))}
        </div>
      )}
      <Panel title="Events">
        {marks.length === 0 && <Empty title="No events in this period" />}
        <ul class="entries">
          {marks.map(({ millis, title, tone, subject }) => (
            <li key={`${millis} ${title} ${subject}`}>
              <div class="grow">
                <Badge tone={tone}>{title}</Badge> {subject}
                <small class="below">{dateTime(millis)}</small>
              </div>
            </li>
          ))}
        </ul>
      </Panel>
    </>
  );
}

export default { id: "history", title: "History", Page };
