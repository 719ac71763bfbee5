// @ts-check
// The Indices page: the indices of one cluster, and whether each is protected.

import "./indices.css";
import { useMemo, useState } from "preact/hooks";
import { Filter, matches, Refusal } from "../cluster/common.jsx";
import { bytes, count, plural } from "../lib/format.js";
import { useCurrent, useLoad } from "../lib/hooks.js";
import { href, navigate } from "../lib/router.js";
import { Badge, Button, Empty, Panel } from "../ui/index.js";
import { DeleteDialog, Details, Health } from "./details.jsx";
import { LIST, sorted } from "./list.js";
import { gather, protectionOf } from "./protection.js";

/** @import { Index, Member, Row } from "./types.js" */

const POLL_MILLIS = 5000;
const PAGE_ROWS = 50;
const COLUMNS = { index: "Index", health: "Health", documents: "Documents", size: "Size", protection: "Protection" };

/** @param {{cluster: Member, fleet: {clusters: Member[]}, params: Record<string, string>}} props */
function Page({ cluster, fleet, params }) {
  const list = /** @type {{data?: Index[], error?: unknown, reload: () => void}} */ (
    useLoad((/** @type {AbortSignal} */ signal) => cluster.get(LIST, { signal }), [], { every: POLL_MILLIS })
  );
  // What a cluster has said counts no longer once it is down, nor what was said of an index that has been made again.
  const states = fleet.clusters.map(({ state }) => state).join();
  const gathered = useCurrent(
    async (signal) => ({ uuids: new Set(list.data?.map(({ uuid }) => uuid)), evidence: await gather(cluster, fleet.clusters, signal) }),
    [states, Boolean(list.data)],
    POLL_MILLIS,
  ).data;
  const [filter, setFilter] = useState("");
  const [column, setColumn] = useState("index");
  const [limit, setLimit] = useState(PAGE_ROWS);
  const [doomed, setDoomed] = useState(/** @type {Row | undefined} */ (undefined));
  const all = useMemo(() => {
    /** @param {Index} index */
    const rowOf = (index) => ({
      ...index,
      protection: protectionOf(index, gathered?.uuids.has(index.uuid) ? gathered.evidence : undefined),
    });
    return sorted((list.data ?? []).map(rowOf), column);
  }, [list.data, gathered, column]);
  const shown = all.filter(({ index, health, protection }) => matches(`${index} ${health} ${protection.word}`, filter));
  // Only a listed index is opened, so that a link cannot lead to the deletion of a pattern.
  const opened = all.find(({ index }) => index === params.index);
  const actions = (
    <>
      {list.data && (
        <small>
          {plural(shown.length, "index", "indices")}, {bytes(shown.reduce((sum, row) => sum + Number(row["store.size"]), 0))}
        </small>
      )}
      <Filter label="Filter indices" value={filter} onChange={setFilter} />
    </>
  );
  return (
    <Panel title={`Indices of ${cluster.title}`} actions={actions}>
      <Refusal error={list.error} />
      {list.data && !shown.length && (
        <Empty title={all.length ? "No index matches" : "No indices"}>{!all.length && <a href={href("load")}>Load a file</a>}</Empty>
      )}
      {shown.length > 0 && (
        <table class="cards indices">
          <thead>
            <tr>
              {Object.entries(COLUMNS).map(([id, title]) => (
                <th key={id} class={id === "documents" || id === "size" ? "number" : ""} aria-sort={id === column ? "other" : undefined}>
                  <button type="button" class="link" onClick={() => setColumn(id)}>
                    {title}
                  </button>
                </th>
              ))}
              <th>
                <span class="sr-only">Actions</span>
              </th>
            </tr>
          </thead>
          <tbody>
            {shown.slice(0, limit).map((row) => (
              <Line key={row.uuid} row={row} onDelete={() => setDoomed(row)} />
            ))}
          </tbody>
        </table>
      )}
      {shown.length > limit && (
        <div class="pad">
          <Button onClick={() => setLimit(limit + PAGE_ROWS)}>Show more of {count(shown.length)}</Button>
        </div>
      )}
      {opened && <Details key={opened.uuid} cluster={cluster} row={opened} onClose={() => navigate("indices", {})} />}
      {doomed && <DeleteDialog cluster={cluster} row={doomed} onDeleted={list.reload} onClose={() => setDoomed(undefined)} />}
    </Panel>
  );
}

/** @param {{row: Row, onDelete: () => void}} props */
function Line({ row, onDelete }) {
  const { index, protection } = row;
  return (
    <tr>
      <th scope="row">
        <a href={href("indices", { index })}>{index}</a>
      </th>
      <td data-label="Health">
        <Health row={row} />
      </td>
      <td class="number" data-label="Documents">
        {count(row["docs.count"])}
      </td>
      <td class="number" data-label="Size">
        {bytes(row["store.size"])}
      </td>
      <td class="whole" data-label="Protection">
        <Badge tone={protection.tone}>{protection.word}</Badge>
        <small class="below clamp">{protection.detail}</small>
      </td>
      <td class="actions">
        <Button small kind="quiet" icon="trash" label={`Delete ${index}`} onClick={onDelete} />
      </td>
    </tr>
  );
}

export default { id: "indices", title: "Indices", Page, keys: [["/", "Filter"]] };
