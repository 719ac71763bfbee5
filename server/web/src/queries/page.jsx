// @ts-check
// The Slow queries page: the searches of `_insights/top_queries`, grouped by shape.

import "./queries.css";
import { useState } from "preact/hooks";
import { Toggle } from "../cluster/common.jsx";
import { MissingNodes, PeriodTabs, queryOf } from "../history/period.jsx";
import { exactJsonOf } from "../lib/api.js";
import { count, dateTime, plural } from "../lib/format.js";
import { useCurrent } from "../lib/hooks.js";
import { Button, copy, Dialog, Empty, ErrorNote, Panel, Scroll } from "../ui/index.js";
import { groupByShape, isConsoles, millisOf } from "./shapes.js";

/** @import { Group, TopQuery } from "./shapes.js" */

const PAGE_ROWS = 50;

/** @type {(query: TopQuery, indent?: number) => string} */
const bodyOf = (query, indent) => (query.source ? JSON.stringify(query.source, null, indent) : `${query.tandem.source_excerpt}…`);

/** @param {{cluster: import("../indices/types.js").Member, params: import("../history/period.jsx").Period}} props */
function Page({ cluster, params }) {
  const [limit, setLimit] = useState(PAGE_ROWS);
  const [shown, setShown] = useState(/** @type {TopQuery | null} */ (null));
  const [showsOwn, setShowsOwn] = useState(false);
  const period = queryOf(params);
  /** @type {(signal: AbortSignal) => Promise<{top_queries: TopQuery[], tandem?: {failures: unknown[]}}>} */
  const load = async (signal) => exactJsonOf(await cluster.request("GET", `/_insights/top_queries?${period}`, undefined, { signal }));
  const { data, error, loading, reload } = useCurrent(load, [cluster.state, period]);
  const queries = data?.top_queries ?? [];
  const ownCount = queries.filter(isConsoles).length;
  const groups = groupByShape(queries.filter((query) => showsOwn || !isConsoles(query)));
  const actions = (
    <>
      {ownCount > 0 && (
        <Toggle checked={showsOwn} onChange={setShowsOwn}>
          Include {plural(ownCount, "search", "searches")} of the console
        </Toggle>
      )}
      <Button small icon="refresh" busy={loading} onClick={reload}>
        Refresh
      </Button>
    </>
  );
  return (
    <div class="stack">
      <PeriodTabs page="queries" period={params} />
      <MissingNodes failures={data?.tandem?.failures} />
      <Panel title="Slowest searches, by shape" actions={actions}>
        <ErrorNote error={error} />
        {data && queries.length === 0 && (
          <Empty title="No searches recorded in this period">A node forgets them when it restarts, or when recording is turned off.</Empty>
        )}
        {ownCount > 0 && groups.length === 0 && <Empty title="Only searches of the console were recorded in this period" />}
        <ul class="entries">
          {groups.slice(0, limit).map((group) => (
            <Shape key={group.key} group={group} onShow={setShown} />
          ))}
        </ul>
        {groups.length > limit && (
          <div class="pad">
            <Button onClick={() => setLimit(limit + PAGE_ROWS)}>Show more of {count(groups.length)}</Button>
          </div>
        )}
      </Panel>
      {shown && <Details query={shown} onClose={() => setShown(null)} />}
    </div>
  );
}

/** @param {{group: Group, onShow: (query: TopQuery) => void}} props */
function Shape({ group: { shape, queries }, onShow }) {
  const [isOpen, setOpen] = useState(false);
  const [slowest] = queries;
  const users = new Set(queries.map((query) => query.tandem.user));
  const latest = dateTime(Math.max(...queries.map((query) => query.timestamp)));
  const fastest = queries[queries.length - 1];
  const facts = queries.length > 1 ? [`${count(millisOf(fastest))} to ${count(millisOf(slowest))} ms`, `last at ${latest}`] : [latest];
  return (
    <li class="shape">
      <div class="grow">
        <strong>{count(millisOf(slowest))} ms</strong> {slowest.indices.join(", ")}
        <pre class="clamp">{shape}</pre>
        <small class="below">
          {[plural(queries.length, "recorded search", "recorded searches"), ...facts, ...users].filter(Boolean).join(" · ")}
        </small>
        {isOpen && (
          <ul class="entries">
            {queries.map((query) => (
              <Search key={query.id} query={query} onShow={onShow} />
            ))}
          </ul>
        )}
      </div>
      <Button small aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
        {isOpen ? "Hide" : "Show"} the searches
      </Button>
    </li>
  );
}

/** @param {{query: TopQuery, onShow: (query: TopQuery) => void}} props */
function Search({ query, onShow }) {
  return (
    <li>
      <div class="grow">
        <strong>{count(millisOf(query))} ms</strong>
        <pre class="clamp">{bodyOf(query)}</pre>
        <small class="below">
          {[dateTime(query.timestamp), plural(query.total_shards, "shard"), query.tandem.user].filter(Boolean).join(" · ")}
        </small>
      </div>
      <Button small onClick={() => onShow(query)}>
        Details
      </Button>
    </li>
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
