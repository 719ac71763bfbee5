// The Search page. The URL is its only state, so Back undoes a step and a link shares the search.

import { useEffect, useMemo, useState } from "preact/hooks";
import { OpenDialog, SaveDialog } from "../devtools/saved.jsx";
import { count, plural } from "../lib/format.js";
import { store, stored, useKeys, useLoad } from "../lib/hooks.js";
import { href, navigate, parseRoute } from "../lib/router.js";
import { Button, copy, Empty, ErrorNote, Icon, Note } from "../ui/index.js";
import { loadFields, loadIndices } from "./catalogue.js";
import { Filters, QueryBar } from "./controls.jsx";
import { Documents } from "./documents.jsx";
import { Fields } from "./fields.jsx";
import { Histogram } from "./histogram.jsx";
import { Mistake } from "./mistake.jsx";
import { bodyOf, findBars, findDocuments, readQuery, timeFieldOf } from "./query.js";
import { fromParams, LANGUAGES, PAGE_SIZE, toParams, WINDOW_MAX, withFilter } from "./state.js";
import { TIME_ZONE } from "./time.js";
import "./search.css";

const NO_FIELDS = [];

/** Changes the search in the URL, which may be ahead of the last rendering. `changes` may be a function of the search. */
function change(changes) {
  const search = fromParams(parseRoute(location.hash).params);
  navigate("search", toParams({ ...search, page: 1, ...(typeof changes === "function" ? changes(search) : changes) }));
}

const addFilter = (filter) => change(({ filters }) => ({ filters: withFilter(filters, filter) }));
const toggleColumn = (name) =>
  change(({ columns, page }) => ({
    page,
    columns: columns.includes(name) ? columns.filter((other) => other !== name) : [...columns, name],
  }));

function describeSaved(content) {
  const { index, q, language } = fromParams(content);
  return q ? `${index} · ${LANGUAGES[language]} · ${q}` : index;
}

function Pager({ page, total }) {
  const pages = Math.ceil(Math.min(total, WINDOW_MAX) / PAGE_SIZE);
  const turn = (to) => to >= 1 && to <= pages && change({ page: to });
  useKeys({ "[": () => turn(page - 1), "]": () => turn(page + 1) });
  return (
    <nav class="row" aria-label="Pages">
      <small>
        Page {count(page)} of {count(pages)}
      </small>
      <Button small disabled={page <= 1} onClick={() => turn(Math.min(pages, page - 1))}>
        Previous
      </Button>
      <Button small disabled={page >= pages} onClick={() => turn(page + 1)}>
        Next
      </Button>
    </nav>
  );
}

function Results({ cluster, search, fields, round }) {
  const { index, q, language, filters, time, from, to } = search;
  const matching = JSON.stringify([index, q, language, filters, time, from, to, round]);
  // "Now" stands still while the user turns pages, so that they do not shift.
  const now = useMemo(Date.now, [matching]);
  const found = useLoad((signal) => findDocuments(cluster, search, fields, now, signal), [matching, fields, search.sort, search.page]);
  const histogram = useLoad((signal) => findBars(cluster, search, fields, now, signal), [matching, fields]);
  if (found.error) return <ErrorNote error={found.error} />;
  if (!found.data) return <Empty title="Searching…" />;
  const { hits, total, took, shards } = found.data;
  const isAtWindowEnd = total > WINDOW_MAX && search.page * PAGE_SIZE >= WINDOW_MAX;
  return (
    <section class="panel search-results" aria-label="Results" aria-busy={found.loading}>
      <header>
        <div class="row" role="status">
          <h2>{plural(total, "document")}</h2>
          {found.loading ? <span class="spinner" /> : <small>{count(took)} ms</small>}
          {timeFieldOf(search, fields) && <small>Times are in {TIME_ZONE}</small>}
        </div>
        {total > PAGE_SIZE || search.page > 1 ? <Pager page={search.page} total={total} /> : null}
      </header>
      {shards.failed > 0 && (
        <Note tone="warn">
          The results are incomplete: {shards.failed} of {shards.total} shards failed. {shards.failures?.[0]?.reason?.reason}
        </Note>
      )}
      {isAtWindowEnd && <Note>Only the first {count(WINDOW_MAX)} documents can be paged through. Narrow the search to see others.</Note>}
      <ErrorNote error={histogram.error} />
      {histogram.data && !histogram.error && <Histogram {...histogram.data} field={timeFieldOf(search, fields)} onRange={change} />}
      {hits.length > 0 ? (
        <Documents
          hits={hits}
          search={search}
          fields={fields}
          onSort={(sort) => change({ sort })}
          onColumn={toggleColumn}
          onFilter={addFilter}
        />
      ) : (
        <Empty title={total > 0 ? "This page is past the last document" : "No document matches"}>
          {(from || to) && <Button onClick={() => change({ from: "", to: "" })}>Search all time</Button>}
        </Empty>
      )}
    </section>
  );
}

function Page({ cluster, params }) {
  const search = fromParams(params);
  const [round, setRound] = useState(0);
  const [dialog, setDialog] = useState();
  const indices = useLoad((signal) => loadIndices(cluster, signal), [round]);
  const loaded = useLoad(
    async (signal) => search.index && [search.index, await loadFields(cluster, search.index, signal)],
    [search.index, round],
  );
  const isLoaded = loaded.data?.[0] === search.index && !loaded.error;
  // Fields that are loaded again and have not changed must not cause another search.
  const fields = useMemo(() => (isLoaded ? loaded.data[1] : NO_FIELDS), [isLoaded, JSON.stringify(loaded.data)]);

  useEffect(() => {
    if (search.index) return void store("search.index", search.index);
    const names = indices.data?.map(({ name }) => name) ?? [];
    const index = [stored("search.index"), names[0]].find((name) => names.includes(name));
    // The user may have left the page since this rendering.
    if (index && parseRoute(location.hash).page === "search") navigate("search", toParams({ ...search, index }), { replace: true });
  }, [search.index, indices.data]);
  const refresh = () => setRound((n) => n + 1);
  useKeys({ r: refresh, s: () => search.index && setDialog("save"), o: () => setDialog("open") });

  const { error, warnings } = isLoaded ? readQuery(search, fields) : {};
  const mistake = error ?? warnings?.[0];
  const request = isLoaded && !error && `GET /${search.index}/_search\n${JSON.stringify(bodyOf(search, fields, Date.now()), null, 2)}\n`;
  const close = () => setDialog();
  return (
    <>
      <div class="search-head">
        <QueryBar
          search={search}
          indices={indices.data ?? []}
          fields={fields}
          error={error}
          change={change}
          onIndex={(index) => navigate("search", toParams(fromParams({ index, language: search.language })))}
          onSubmit={(q) => (q === search.q ? refresh() : change({ q }))}
        />
        <div class="row">
          <Filters filters={search.filters} fields={fields} onChange={(filters) => change({ filters })} />
          <div class="row search-actions">
            {search.name && <strong>{search.name}</strong>}
            <Button small kind="quiet" icon="star" onClick={() => setDialog("open")}>
              Open
            </Button>
            <Button small kind="quiet" icon="save" disabled={!search.index} onClick={() => setDialog("save")}>
              Save
            </Button>
            <Button
              small
              kind="quiet"
              icon="link"
              onClick={() => copy(location.href.split("#")[0] + href("search", toParams({ ...search, name: "" })), "Copied the link")}
            >
              Copy link
            </Button>
            {request && (
              <a class="button small quiet" href={href("devtools", { request })}>
                <Icon name="terminal" />
                As a request
              </a>
            )}
          </div>
        </div>
      </div>
      <ErrorNote error={search.index ? !loaded.loading && loaded.error : indices.error} />
      {mistake && <Mistake query={search.q} mistake={mistake} tone={error ? "bad" : "warn"} />}
      {!search.index && indices.data?.length === 0 && (
        <Empty title="There is no index to search">
          <a href={href("devtools", { request: 'POST /books/_doc?refresh\n{\n  "title": "Moby-Dick"\n}\n' })}>Add a first document</a>
        </Empty>
      )}
      {isLoaded && (
        <div key={search.index} class="search-body">
          <Fields cluster={cluster} search={search} fields={fields} onColumn={toggleColumn} onFilter={addFilter} />
          {!error && <Results cluster={cluster} search={search} fields={fields} round={round} />}
        </div>
      )}
      {dialog === "save" && (
        <SaveDialog
          cluster={cluster}
          kind="search"
          name={search.name}
          content={toParams({ ...search, page: 1, name: "" })}
          onSaved={(name) => navigate("search", toParams({ ...search, name }), { replace: true })}
          onClose={close}
        />
      )}
      {dialog === "open" && (
        <OpenDialog
          cluster={cluster}
          kind="search"
          title="Saved searches"
          describe={describeSaved}
          onOpen={({ name, content }) => navigate("search", toParams({ ...fromParams(content), name }))}
          onClose={close}
        />
      )}
    </>
  );
}

export default {
  id: "search",
  title: "Search",
  Page,
  keys: [
    ["/", "Go to the query"],
    ["i", "Go to the index"],
    ["f", "Add a filter"],
    ["r", "Search again"],
    ["[ ]", "Previous or next page"],
    ["s", "Save the search"],
    ["o", "Open a saved search"],
    ["← → Enter", "In the histogram: choose a bar, more with Shift, and zoom in"],
    ["-", "In the histogram: zoom out"],
  ],
};
