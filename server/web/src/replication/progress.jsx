// @ts-check
// The operations that the clusters run or have run: their list, and the progress of one.

import { useState } from "preact/hooks";
import { dateTime, failure as inWords } from "../lib/format.js";
import { useAction, useLoad } from "../lib/hooks.js";
import { Badge, Button, copy, Dialog, ErrorNote, Icon, Note, Panel } from "../ui/index.js";
import { dropsOf, isRunning, operationPath, operationsOf, outcomeOf, progressOf, titleOf } from "./operations.js";
import { PATIENT, reportOf } from "./requests.js";

/** @import { Tone } from "../ui/index.js" */
/** @import { DialogProps, Operation, PageProps, Site } from "./types.js" */

const POLL_MILLIS = 400;
/** How many operations that have ended are listed at first. */
const ENDED_SHOWN = 3;
/** @type {Record<Operation["state"], Tone>} */
const TONES = { planned: "muted", running: "info", cancelling: "warn", done: "muted", failed: "bad", cancelled: "muted" };

/** @param {PageProps} props */
export function Operations({ model, open }) {
  const [showsAll, setShowsAll] = useState(false);
  const all = operationsOf(model.sites);
  if (!all.length) return null;
  const shown = showsAll ? all : all.slice(0, all.filter(({ operation }) => isRunning(operation)).length + ENDED_SHOWN);
  const more = shown.length < all.length && (
    <Button small onClick={() => setShowsAll(true)}>
      Show all {all.length}
    </Button>
  );
  return (
    <Panel title="Operations" actions={more}>
      <ul class="entries">
        {shown.map(({ site, operation }) => (
          <li key={`${site.id} ${operation.id}`}>
            <div class="grow">
              <button type="button" class="link" onClick={() => open(ProgressDialog, { site, operation })}>
                {titleOf(site, operation)}
              </button>{" "}
              <Badge tone={TONES[operation.state]}>{operation.state}</Badge>
              <small class="below">{operation.error?.reason ?? progressOf(operation)}</small>
            </div>
            {operation.started_at && <small>{dateTime(operation.started_at)}</small>}
          </li>
        ))}
      </ul>
    </Panel>
  );
}

/** @param {DialogProps & {site: Site, operation: Operation}} props */
export function ProgressDialog({ site, operation: opened, onChanged, onClose }) {
  const [operation, setOperation] = useState(opened);
  const runs = isRunning(operation);
  /** @param {Operation} answer */
  const show = (answer) => {
    // A poll may be overtaken by the answer to a cancellation.
    setOperation((shown) => (isRunning(shown) ? answer : shown));
    if (!isRunning(answer)) onChanged();
  };
  /** @param {AbortSignal} signal */
  const load = (signal) => runs && site.cluster.get(operationPath(opened), { signal }).then(show);
  const poll = /** @type {{error?: unknown}} */ (useLoad(load, [], { every: runs ? POLL_MILLIS : 0 }));
  const cancel = /** @type {{run: () => void, busy: boolean, error?: unknown}} */ (
    useAction(() => site.cluster.delete(operationPath(opened), undefined, PATIENT).then(show))
  );
  const outcome = outcomeOf(site, operation);
  const drops = dropsOf(site, operation);
  const promoted = operation.promotion && reportOf(operation.promotion);
  return (
    <Dialog title={titleOf(site, operation)} kind="wide" onClose={onClose}>
      <div class="stack">
        <Steps operation={operation} />
        {drops && <Note tone="warn">{drops}</Note>}
        {promoted && promoted.tone !== "ok" && <Note tone="warn">{promoted.text}</Note>}
        <ErrorNote error={runs && (cancel.error ?? poll.error)} />
        <div role="status">
          {outcome ? <Note tone={outcome.tone}>{outcome.text}</Note> : <small>{site.name} goes on with this if you close the page.</small>}
        </div>
        <footer>
          {runs ? (
            <Button busy={cancel.busy || operation.state === "cancelling"} disabled={!operation.cancellable} onClick={cancel.run}>
              Cancel the operation
            </Button>
          ) : (
            <Button icon="copy" onClick={() => copy(JSON.stringify(operation, null, 2))}>
              Copy the report
            </Button>
          )}
          <Button key="close" kind="primary" autofocus onClick={onClose}>
            {runs ? "Hide" : "Done"}
          </Button>
        </footer>
      </div>
    </Dialog>
  );
}

/** @param {{operation: Operation}} props */
export function Steps({ operation }) {
  /** @type {Record<string, import("preact").ComponentChildren>} */
  const marks = { done: <Icon name="check" />, failed: <Icon name="alert" />, running: <span class="spinner" /> };
  return (
    <ol class="plan">
      {operation.steps.map(({ name, description, state, detail }, i) => (
        <li key={`${i} ${name}`} class={state}>
          <span class="mark">{marks[state] ?? i + 1}</span>
          <div class="grow">
            {description}
            {operation.state !== "planned" && <span class="sr-only">: {state}</span>}
            {detail && <p class="muted">{inWords(detail)}</p>}
          </div>
        </li>
      ))}
    </ol>
  );
}
