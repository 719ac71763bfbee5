// @ts-check
// A list of named things that can be filtered, and the dialogs that change them.

import { useState } from "preact/hooks";
import { matches, Refusal } from "../cluster/common.jsx";
import { Button, Empty, FormDialog, Panel } from "./index.js";

/** @import { ComponentChildren } from "preact" */
/** @typedef {{name: string, badge?: ComponentChildren, lines: (string | undefined)[], actions: ComponentChildren}} Entry */

const PAGE_ROWS = 50;

/** @param {{title: string, entries?: Entry[], error: unknown, action: ComponentChildren}} props `entries` is absent until they are known */
export function Entries({ title, entries, error, action }) {
  const [filter, setFilter] = useState("");
  const [limit, setLimit] = useState(PAGE_ROWS);
  const found = entries?.filter(({ name, lines }) => matches([name, ...lines].join(" "), filter)) ?? [];
  const actions = entries && (
    <>
      <input
        type="search"
        aria-label={`Filter: ${title}`}
        placeholder="Filter"
        value={filter}
        onInput={(event) => setFilter(event.currentTarget.value)}
      />
      {action}
    </>
  );
  return (
    <Panel title={title} actions={actions}>
      <Refusal error={error} />
      {!error && found.length === 0 && <Empty title={!entries ? "Loading…" : filter ? "Nothing matches" : "There are none yet"} />}
      <ul class="entries named">
        {found.slice(0, limit).map(({ name, badge, lines, actions }) => (
          <li key={name}>
            <div class="grow">
              <strong>{name}</strong> {badge}
              {[...new Set(lines)].filter(Boolean).map((line) => (
                <small key={line} class="below">
                  {line}
                </small>
              ))}
            </div>
            <div class="row">{actions}</div>
          </li>
        ))}
      </ul>
      {found.length > limit && (
        <div class="pad">
          <Button onClick={() => setLimit(limit + PAGE_ROWS)}>Show more</Button>
        </div>
      )}
    </Panel>
  );
}

/**
 * Keeps one open dialog. Closing it reloads, because even a request that failed may have been carried out.
 *
 * @param {() => void} reload
 */
export function useDialog(reload) {
  const [dialog, show] = useState(/** @type {ComponentChildren} */ (null));
  const onClose = () => {
    show(null);
    reload();
  };
  /**
   * Returns a button that asks before it removes something.
   *
   * @param {string} verb
   * @param {string} name
   * @param {string} consequence
   * @param {() => Promise<unknown>} remove
   */
  const removal = (verb, name, consequence, remove) => {
    const question = (
      <FormDialog title={`${verb} ${name}?`} submit={verb} danger onSubmit={remove} onClose={onClose}>
        <p>{consequence}</p>
      </FormDialog>
    );
    return (
      <Button small label={`${verb} ${name}`} onClick={() => show(question)}>
        {verb}…
      </Button>
    );
  };
  return { dialog, show, onClose, removal };
}
