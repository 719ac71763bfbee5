// @ts-check
// A mistake in the query, with its place marked.

import { Note } from "../ui/index.js";

/** @param {{query: string, mistake: import("./dql-syntax.js").QueryError, tone: "bad" | "warn"}} props */
export function Mistake({ query, mistake: { message, start, end }, tone }) {
  return (
    <Note tone={tone} role="alert">
      <p>
        {start < query.length ? `At character ${[...query.slice(0, start)].length + 1}` : "At the end"}: {message}
      </p>
      <code class="search-mistake">
        {query.slice(0, start)}
        <mark>{query.slice(start, end) || "…"}</mark>
        {query.slice(end)}
      </code>
    </Note>
  );
}
