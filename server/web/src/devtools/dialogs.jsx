// The history, and what the API's description says of a request.

import { useState } from "preact/hooks";
import { dateTime } from "../lib/format.js";
import { Badge, Button, Dialog, Empty } from "../ui/index.js";
import { toneOf } from "./answers.jsx";
import { typeName } from "./complete.js";
import { clearHistory, readHistory } from "./history.js";

export function HistoryDialog({ user, onPick, onClose }) {
  const [entries, setEntries] = useState(() => readHistory(user));
  const [filter, setFilter] = useState("");
  const shown = entries.filter(({ text }) => text.toLowerCase().includes(filter.toLowerCase()));
  const clear = () => {
    clearHistory(user);
    setEntries([]);
  };
  return (
    <Dialog title="History" kind="side" onClose={onClose}>
      <div class="stack">
        <div class="row">
          <input class="grow" type="search" autofocus aria-label="Filter" placeholder="Filter" onInput={(e) => setFilter(e.target.value)} />
          <Button icon="trash" onClick={clear}>
            Clear
          </Button>
        </div>
        {shown.length === 0 && <Empty title={filter ? "Nothing matches" : "Nothing has been sent yet"} />}
        <ul class="saved-list">
          {shown.map(({ text, status, cluster, millis }) => (
            <li key={text}>
              <button type="button" class="saved-entry" onClick={() => onPick(text)}>
                <code>{text.slice(0, 200).replace(/\s+/g, " ")}</code>
                <small>{[dateTime(millis), cluster].filter(Boolean).join(" · ")}</small>
              </button>
              <Badge tone={toneOf(status)}>{status ?? "no answer"}</Badge>
            </li>
          ))}
        </ul>
      </div>
    </Dialog>
  );
}

export function ReferenceDialog({ routes, operation, onClose }) {
  const keys = routes.alternatives(routes.body(operation)).flatMap((schema) => Object.keys(schema.properties ?? {}));
  return (
    <Dialog title={`${operation.method} ${operation.path}`} kind="side" onClose={onClose}>
      <div class="stack">
        <dl class="facts">
          <dt>Action</dt>
          <dd class="mono">{operation["x-action"]}</dd>
          <dt>Body</dt>
          <dd>{!operation.requestBody ? "none" : keys.join(", ") || "JSON"}</dd>
          <dt>Statuses</dt>
          <dd>{Object.keys(operation.responses).join(", ")}</dd>
        </dl>
        <table>
          <thead>
            <tr>
              <th>Parameter</th>
              <th>Values</th>
            </tr>
          </thead>
          <tbody>
            {routes.parameters(operation, "query").map(({ name, schema }) => (
              <tr key={name}>
                <td class="mono">{name}</td>
                <td>{routes.resolve(schema).enum?.join(", ") ?? typeName(schema, routes)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </Dialog>
  );
}
