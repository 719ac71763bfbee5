// The table of documents. Whatever a document holds is rendered as text nodes.

import { useMemo, useState } from "preact/hooks";
import { Button, copy, Icon, Scroll } from "../ui/index.js";
import { exactField, flatten, MARKS, sortOf, timeFieldOf } from "./query.js";
import { stamp } from "./time.js";

const CELL_CHARS_MAX = 400;
const SUMMARY_FIELDS_MAX = 30;
/** A longer value is unlikely to be indexed as one term, and would not fit in a URL. */
const FILTER_CHARS_MAX = 256;
const ANY_MARK = new RegExp(`[${MARKS.join("")}]`);

/** Shows the values of a field, with the matches of the query marked. */
function Values({ hit, name, values, charsMax = Infinity }) {
  const fragments = hit.highlight && Object.hasOwn(hit.highlight, name) ? hit.highlight[name] : [];
  const shown = [];
  let room = charsMax;
  for (const value of values) {
    if (room <= 0) break;
    if (shown.length > 0) shown.push(", ");
    const parts = fragments.map((fragment) => fragment.split(ANY_MARK)).find((parts) => parts.join("") === value) ?? [value];
    for (const [i, part] of parts.entries()) {
      const text = part.slice(0, Math.max(0, room));
      room -= part.length;
      if (text) shown.push(i % 2 ? <mark>{text}</mark> : text);
    }
    room -= Number(value === "");
  }
  return [...shown, values.join("").length > charsMax && "…"];
}

/** The buttons that keep, or leave out, the documents with a value. */
export function FilterButtons({ field, value, onFilter }) {
  const button = (icon, verb, not) => (
    <Button small kind="quiet" icon={icon} label={`${verb} ${field}: ${value}`} onClick={() => onFilter({ field, op: "is", value, not })} />
  );
  return [button("plus", "Keep only"), button("minus", "Leave out", true)];
}

function Details({ hit, source, fields, columns, onColumn, onFilter }) {
  const [isJson, setJson] = useState(false);
  const json = () => JSON.stringify(hit._source ?? {}, null, 2);
  const canFilter = (name, values) =>
    values.length === 1 &&
    values[0].length <= FILTER_CHARS_MAX &&
    fields.some((field) => field.name === name && !/geo|xy_|vector|binary/.test(field.type));
  return (
    <div class="search-details stack">
      <div class="row">
        <code class="grow muted">
          {hit._index} / {hit._id}
        </code>
        <Button small aria-pressed={isJson} onClick={() => setJson(!isJson)}>
          JSON
        </Button>
        <Button small icon="copy" label="Copy the document" onClick={() => copy(json())} />
      </div>
      {isJson ? (
        <pre>{json()}</pre>
      ) : (
        <dl>
          {[...source].map(([name, values]) => (
            <div key={name}>
              <dt>{name}</dt>
              <dd class="mono">
                <Values hit={hit} name={name} values={values} />
              </dd>
              <dd>
                {canFilter(name, values) && <FilterButtons field={name} value={values[0]} onFilter={onFilter} />}
                <Button
                  small
                  kind="quiet"
                  icon="grid"
                  label={`Column ${name}`}
                  aria-pressed={columns.includes(name)}
                  onClick={() => onColumn(name)}
                />
              </dd>
            </div>
          ))}
        </dl>
      )}
    </div>
  );
}

function Row({ hit, time, shown, ...rest }) {
  const [isOpen, setOpen] = useState(false);
  const source = useMemo(() => flatten(hit._source), [hit]);
  // The values of `title.keyword` are those of `title`.
  const valuesOf = (name) => source.get(name) ?? source.get(name.replace(/\.[^.]*$/, "")) ?? [];
  const isMarked = ([name]) => Number(Object.hasOwn(hit.highlight ?? {}, name));
  const summary = [...source].filter(([name]) => name !== time).sort((a, b) => isMarked(b) - isMarked(a));
  const millis = hit.fields?.[time]?.[0];
  return (
    <>
      <tr>
        <td>
          <Button
            small
            kind="quiet"
            icon={isOpen ? "down" : "right"}
            label={`Document ${hit._id}`}
            aria-expanded={isOpen}
            onClick={() => setOpen(!isOpen)}
          />
        </td>
        {time && <td class="search-time">{millis === undefined ? "–" : stamp(Math.floor(millis))}</td>}
        {shown.map((name) => (
          <td key={name}>
            <div class="search-cell">
              {valuesOf(name).length > 0 ? <Values hit={hit} name={name} values={valuesOf(name)} charsMax={CELL_CHARS_MAX} /> : "–"}
            </div>
          </td>
        ))}
        {shown.length === 0 && (
          <td class="search-summary">
            <div class="search-cell">
              {summary.slice(0, SUMMARY_FIELDS_MAX).map(([name, values]) => (
                <span key={name}>
                  <b>{name}</b> <Values hit={hit} name={name} values={values} charsMax={CELL_CHARS_MAX} />{" "}
                </span>
              ))}
            </div>
          </td>
        )}
      </tr>
      {isOpen && (
        <tr class="search-opened">
          <td colSpan={1 + Number(Boolean(time)) + Math.max(1, shown.length)}>
            <Details hit={hit} source={source} {...rest} />
          </td>
        </tr>
      )}
    </>
  );
}

export function Documents({ hits, search, fields, onSort, onColumn, onFilter }) {
  const [time, sort] = [timeFieldOf(search, fields), sortOf(search, fields)];
  const shown = search.columns.filter((name) => name !== time);
  const heading = (name) => {
    const order = sort?.field === name ? sort.order : undefined;
    return (
      <th key={name} aria-sort={order && `${order}ending`}>
        {exactField(name, fields) ? (
          <button type="button" class="search-sort" title="Sort" onClick={() => onSort(`${name}:${order === "asc" ? "desc" : "asc"}`)}>
            {name}
            {order && <Icon name={order === "asc" ? "up" : "down"} />}
          </button>
        ) : (
          name
        )}
        {name !== time && <Button small kind="quiet" icon="close" label={`Remove the column ${name}`} onClick={() => onColumn(name)} />}
      </th>
    );
  };
  const shared = { time, shown, fields, columns: search.columns, onColumn, onFilter };
  return (
    <Scroll label="Table of documents" class="search-documents">
      <table>
        <thead>
          <tr>
            <th>
              <span class="sr-only">Details</span>
            </th>
            {time && heading(time)}
            {shown.map(heading)}
            {shown.length === 0 && <th>Document</th>}
          </tr>
        </thead>
        <tbody>
          {hits.map((hit) => (
            <Row key={`${hit._index}/${hit._routing}/${hit._id}`} hit={hit} {...shared} />
          ))}
        </tbody>
      </table>
    </Scroll>
  );
}
