// What a search is made of: the index, the query, the time range and the filters.

import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { useKeys } from "../lib/hooks.js";
import { Button, Field, FormDialog } from "../ui/index.js";
import { isDate, timeFieldOf } from "./query.js";
import { describeFilter, LANGUAGES, OPERATORS, withFilter } from "./state.js";
import { absolute, moment, RANGES, stamp, stampFor, TIME_ZONE } from "./time.js";

const EXAMPLES = { dql: 'field:value and number > 10 and not "a phrase"', lucene: 'words, "a phrase", field:value AND number:>10' };
const GROUPS = { index: "Indices", alias: "Aliases", "data stream": "Data streams" };
/** The value of the option that opens a dialog. No index and no range can have it. */
const OTHER = " ";

/** A list whose last option opens a dialog instead of being chosen. */
function Choice({ value, other, onChoose, onOther, children, ...rest }) {
  const change = ({ target }) => {
    if (target.value !== OTHER) return onChoose(target.value);
    target.value = value;
    onOther();
  };
  return (
    <select value={value} onChange={change} {...rest}>
      {children}
      <option value={OTHER}>{other}</option>
    </select>
  );
}

function RangeDialog({ search, fields, change, onClose }) {
  const local = (text) => (moment(text, Date.now()) === undefined ? "" : stamp(moment(text, Date.now())).replace(" ", "T").slice(0, 19));
  const submit = (form) => {
    const [from, to] = [form.from, form.to].map(Date.parse);
    if (from >= to) throw new Error("The end must be after the start.");
    const iso = (millis) => (Number.isNaN(millis) ? "" : absolute(millis, millis).from);
    change({ time: form.time, from: iso(from), to: iso(to) });
  };
  return (
    <FormDialog title="Time range" submit="Apply" onSubmit={submit} onClose={onClose}>
      <Field label="Time field">
        <select name="time" autofocus>
          {fields.filter(isDate).map(({ name }) => (
            <option key={name} selected={name === timeFieldOf(search, fields)}>
              {name}
            </option>
          ))}
          <option value="-" selected={search.time === "-"}>
            None
          </option>
        </select>
      </Field>
      <Field label="From">
        <input name="from" type="datetime-local" step="1" defaultValue={local(search.from)} />
      </Field>
      <Field label="To" hint={`Times are in ${TIME_ZONE}. An empty end is open.`}>
        <input name="to" type="datetime-local" step="1" defaultValue={local(search.to)} />
      </Field>
    </FormDialog>
  );
}

function rangeName({ from, to }) {
  const end = (text) => (Date.parse(text) ? stampFor(Date.parse(text), 1000) : text || "…");
  return `${end(from)} to ${end(to)}`;
}

export function QueryBar({ search, indices, fields, error, change, onIndex, onSubmit }) {
  const [dialog, setDialog] = useState();
  const [input, picker] = [useRef(), useRef()];
  // The field is not controlled, so that what is being typed survives the arrival of an answer.
  useLayoutEffect(() => {
    input.current.value = search.q;
  }, [search.q, search.index]);
  useLayoutEffect(() => {
    if (error && input.current.value === search.q) input.current.setSelectionRange(error.start, error.start);
  }, [search.q, error?.start]);
  useKeys({ "/": () => input.current.focus(), i: () => picker.current.querySelector("select").focus() });
  const submit = (event) => {
    event.preventDefault();
    onSubmit(input.current.value);
  };
  const isPreset = !search.to && Object.hasOwn(RANGES, search.from);
  return (
    <>
      <form ref={picker} class="search-bar" aria-label="Search" onSubmit={submit}>
        <Choice aria-label="Index" value={search.index} other="A pattern…" onChoose={onIndex} onOther={() => setDialog("pattern")}>
          {!indices.some(({ name }) => name === search.index) && <option value={search.index}>{search.index || "Choose an index"}</option>}
          {Object.entries(GROUPS).map(([type, label]) => {
            const names = indices.filter((index) => index.type === type).map(({ name }) => <option key={name}>{name}</option>);
            return names.length > 0 && <optgroup label={label}>{names}</optgroup>;
          })}
        </Choice>
        <input
          ref={input}
          class="mono"
          aria-label="Query"
          aria-invalid={Boolean(error)}
          placeholder={EXAMPLES[search.language]}
          spellcheck={false}
        />
        <select
          aria-label="Language"
          value={search.language}
          onChange={({ target }) => change({ language: target.value, q: input.current.value })}
        >
          {Object.entries(LANGUAGES).map(([value, name]) => (
            <option key={value} value={value}>
              {name}
            </option>
          ))}
        </select>
        {fields.some(isDate) && (
          <Choice
            aria-label="Time range"
            value={isPreset ? search.from : "chosen"}
            other="Another range or field…"
            onChoose={(from) => change({ from, to: "", time: search.time === "-" ? "" : search.time })}
            onOther={() => setDialog("range")}
          >
            {!isPreset && <option value="chosen">{rangeName(search)}</option>}
            {Object.entries(RANGES).map(([from, name]) => (
              <option key={from} value={from}>
                {name}
              </option>
            ))}
          </Choice>
        )}
        <Button type="submit" kind="primary" icon="search">
          Search
        </Button>
      </form>
      {dialog === "range" && <RangeDialog search={search} fields={fields} change={change} onClose={() => setDialog()} />}
      {dialog === "pattern" && (
        <FormDialog
          title="Search several indices"
          submit="Search"
          onSubmit={({ index }) => onIndex(index.trim())}
          onClose={() => setDialog()}
        >
          <Field label="Pattern" hint="Names with wildcards, separated by commas: logs-*,-logs-old">
            <input name="index" required autofocus autocomplete="off" defaultValue={search.index} />
          </Field>
        </FormDialog>
      )}
    </>
  );
}

function FilterDialog({ filter, fields, onSubmit, onClose }) {
  const [op, setOp] = useState(filter.op ?? "is");
  const names = new Set([filter.field, ...fields.filter(({ type }) => type !== "nested").map(({ name }) => name)].filter(Boolean));
  const submit = ({ field, value, not }) => onSubmit({ field, op, value, not: not ? true : undefined });
  return (
    <FormDialog title={filter.field ? "Change the filter" : "Add a filter"} submit="Apply" onSubmit={submit} onClose={onClose}>
      <Field label="Field">
        <select name="field" required autofocus>
          {[...names].map((name) => (
            <option key={name} value={name} defaultSelected={name === filter.field}>
              {name}
            </option>
          ))}
        </select>
      </Field>
      <Field label="Condition">
        <select value={op} onChange={(event) => setOp(event.target.value)}>
          {Object.entries(OPERATORS).map(([value, name]) => (
            <option key={value} value={value}>
              {name}
            </option>
          ))}
        </select>
      </Field>
      {op !== "exists" && (
        <Field label="Value">
          <input name="value" required autocomplete="off" defaultValue={filter.value} />
        </Field>
      )}
      <label class="check">
        <input type="checkbox" name="not" defaultChecked={Boolean(filter.not)} />
        Leave these documents out
      </label>
    </FormDialog>
  );
}

export function Filters({ filters, fields, onChange }) {
  const [edited, setEdited] = useState();
  const add = useRef();
  useKeys({ f: () => fields.length > 0 && setEdited({ filter: {} }) });
  const without = (at) => filters.filter((_, i) => i !== at);
  const remove = (at) => {
    add.current.querySelector("button").focus();
    onChange(without(at));
  };
  return (
    <>
      {filters.map((filter, at) => {
        const text = describeFilter(filter);
        return (
          <span key={text} class={`search-filter ${filter.not ? "bad" : "info"}`}>
            <button type="button" title="Change the filter" onClick={() => setEdited({ filter, at })}>
              {text}
            </button>
            <Button small kind="quiet" icon="close" label={`Remove the filter ${text}`} onClick={() => remove(at)} />
          </span>
        );
      })}
      <span ref={add}>
        <Button small kind="quiet" icon="plus" disabled={fields.length === 0} onClick={() => setEdited({ filter: {} })}>
          Add a filter
        </Button>
      </span>
      {edited && (
        <FilterDialog
          filter={edited.filter}
          fields={fields}
          onSubmit={(filter) => onChange(withFilter(without(edited.at), filter))}
          onClose={() => setEdited()}
        />
      )}
    </>
  );
}
