// The list of fields: which are columns, and the most frequent values of each.

import { useState } from "preact/hooks";
import { useLoad } from "../lib/hooks.js";
import { Button, ErrorNote, Meter } from "../ui/index.js";
import { FilterButtons } from "./documents.jsx";
import { exactField, findTopValues } from "./query.js";

const SHOWN_MAX = 200;

function TopValues({ cluster, search, fields, field, onFilter }) {
  const deps = [field, search.index, search.q, search.language, search.time, search.from, search.to, JSON.stringify(search.filters)];
  const { data, error } = useLoad((signal) => findTopValues(cluster, search, fields, field, signal), deps);
  return (
    <div class="search-top">
      <ErrorNote error={error} />
      {data?.length === 0 && <small>No match has a value.</small>}
      {data?.map(({ value, share }) => (
        <div key={value}>
          <span title={value}>{value || "(empty)"}</span>
          <small>{Math.round(share * 100)}%</small>
          <FilterButtons field={field} value={value} onFilter={onFilter} />
          <Meter percent={share * 100} />
        </div>
      ))}
    </div>
  );
}

export function Fields({ cluster, search, fields, onColumn, onFilter }) {
  const [filter, setFilter] = useState("");
  const [opened, setOpened] = useState();
  const [isOpen, setOpen] = useState(() => matchMedia("(min-width: 1001px)").matches);
  const texts = new Set(fields.filter((field) => field.type === "text").map((field) => `${field.name}.keyword`));
  const matching = fields.filter(
    ({ name, type }) => type !== "nested" && !texts.has(name) && name.toLowerCase().includes(filter.toLowerCase()),
  );
  return (
    <details class="search-fields panel" open={isOpen} onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>Fields</summary>
      <input type="search" aria-label="Find a field" placeholder="Find a field" onInput={(event) => setFilter(event.target.value)} />
      <ul>
        {matching.slice(0, SHOWN_MAX).map(({ name, type }) => {
          const exact = exactField(name, fields)?.name;
          return (
            <li key={name}>
              <div>
                <label class="check grow" title={name}>
                  <input type="checkbox" checked={search.columns.includes(name)} onChange={() => onColumn(name)} />
                  <span>{name}</span>
                </label>
                <small>{type}</small>
                {exact && (
                  <Button
                    small
                    kind="quiet"
                    icon={opened === name ? "up" : "down"}
                    label={`Top values of ${name}`}
                    aria-expanded={opened === name}
                    onClick={() => setOpened(opened === name ? undefined : name)}
                  />
                )}
              </div>
              {exact && opened === name && (
                <TopValues cluster={cluster} search={search} fields={fields} field={exact} onFilter={onFilter} />
              )}
            </li>
          );
        })}
      </ul>
      {matching.length > SHOWN_MAX && <p class="pad muted">{matching.length - SHOWN_MAX} more. Type a part of a name.</p>}
    </details>
  );
}
