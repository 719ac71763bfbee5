// @ts-check
// The Slow queries page: the searches of `_insights/top_queries`.

import { useState } from "preact/hooks";
import { MissingNodes, PeriodTabs, queryOf } from "../history/period.jsx";
import { exactJsonOf } from "../lib/api.js";
import { count, dateTime, plural } from "../lib/format.js";
import { useCurrent } from "../lib/hooks.js";
import { Button, copy, Dialog, Empty, ErrorNote, Panel, Scroll } from "../ui/index.js";

/**
 * @typedef {object} TopQuery
 * @property {string} id
 * @property {number} timestamp
 * @property {string} node_id
 * @property {string[]} indices
 * @property {number} total_shards
 * @property {Record<string, string>} labels
 * @property {object} [source]
 * @property {Record<string, number>} phase_latency_map
 * @property {{latency: {number: number}}} measurements
 * @property {{user?: string, source_excerpt?: string}} tandem
 */

const PAGE_ROWS = 50;

/** @type {(query: TopQuery, indent?: number) => string} */
const bodyOf = (query, indent) => (query.source ? JSON.stringify(query.source, null, indent) : `${query.tandem.source_excerpt}…`);

/** @param {{cluster: import("../indices/types.js").Member, params: import("../history/period.jsx").Period}} props */
function Page({ cluster, params }) {
  const [limit, setLimit] = useState(PAGE_ROWS);
  const [shown, setShown] = useState(/** @type {TopQuery | null} */ (null));
  const period = queryOf(params);
  /** @type {(signal: AbortSignal) => Promise<{top_queries: TopQuery[], tandem?: {failures: unknown[]}}>} */
  const load = async (signal) => exactJsonOf(await cluster.request("GET", `/_insights/top_queries?${period}`, undefined, { signal }));
  const { data, error, loading, reload } = useCurrent(load, [cluster.state, period]);
  const queries = data?.top_queries ?? [];
  const refresh = (
    <Button small icon="refresh" busy={loading} onClick={reload}>
      Refresh
    </Button>
  );
  return (
    <div class="stack">
      <PeriodTabs page="queries" period={params} />
      <MissingNodes failures={data?.tandem?.failures} />
      <Panel title="Slowest searches" actions={refresh}>
        <ErrorNote error={error} />
        {data && queries.length === 0 && (
          <Empty title="No searches recorded in this period">A node forgets them when it restarts, or when recording is turned off.</Empty>
        )}
        <ul class="entries">
          {queries.slice(0, limit).map((query) => (
            <li key={query.id}>
              <div class="grow">
                <strong>{count(query.measurements.latency.number)} ms</strong> {query.indices.join(", ")}
                <pre class="clamp">{bodyOf(query)}</pre>
                <small class="below">
                  {[dateTime(query.timestamp), plural(query.total_shards, "shard"), query.tandem.user].filter(Boolean).join(" · ")}
                </small>
              </div>
              <Button small onClick={() => setShown(query)}>
                Details
              </Button>
            </li>
          ))}
        </ul>
        {queries.length > limit && (
          <div class="pad">
            <Button onClick={() => setLimit(limit + PAGE_ROWS)}>Show more of {count(queries.length)}</Button>
          </div>
        )}
      </Panel>
      {shown && <Details query={shown} onClose={() => setShown(null)} />}
    </div>
  );
}

/** @param {{query: TopQuery, onClose: () => void}} props */
function Details({ query, onClose }) {
  const phases = Object.entries(query.phase_latency_map).map(([phase, millis]) => `${phase} ${count(millis)} ms`);
  return (
    <Dialog title={`Search at ${dateTime(query.timestamp)}`} kind="wide" onClose={onClose}>
      <div class="stack">
        <dl class="facts">
          <dt>Phases</dt>
          <dd>{phases.join(", ")}</dd>
          <dt>Node</dt>
          <dd>{query.node_id}</dd>
          <dt>X-Opaque-Id</dt>
          <dd>{query.labels["X-Opaque-Id"] ?? "–"}</dd>
        </dl>
        <Scroll label="Body">
          <pre>{bodyOf(query, 2)}</pre>
        </Scroll>
        <footer>
          {query.source ? (
            <Button icon="copy" onClick={() => copy(bodyOf(query, 2))}>
              Copy the body
            </Button>
          ) : (
            "Only the beginning of this large body was kept."
          )}
        </footer>
      </div>
    </Dialog>
  );
}

export default { id: "queries", title: "Slow queries", Page };
