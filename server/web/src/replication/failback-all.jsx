// @ts-check
// The dialog that fails several groups back, and the indices outside them.

import { useEffect, useMemo, useState } from "preact/hooks";
import { useAction } from "../lib/hooks.js";
import { Button, Dialog, ErrorNote, Note } from "../ui/index.js";
import { useRoles } from "./choice.jsx";
import { runInTurn } from "./failback.js";
import { callOf, dropsOf, outcomeOf, start } from "./operations.js";
import { usePlan } from "./plan.jsx";
import { Steps } from "./progress.jsx";

/** @import { ComponentChildren } from "preact" */
/** @import { Part } from "./failback.js" */
/** @import { Request } from "./operations.js" */
/** @import { DialogProps, Operation, PageProps, Roles, Site, Split } from "./types.js" */

/** @param {DialogProps & {split: Split, parts: Part[]}} props */
export function FailbackAllDialog({ split, parts, onClose, ...page }) {
  const [now, then] = [split.site, split.leader].map(
    (old) => page.model.sites.find(({ id }) => id === old.id) ?? /** @type {Site} */ (old),
  );
  const [roles, roleFields] = /** @type {[Roles | undefined, ComponentChildren]} */ (useRoles(then));
  const [chosen, setChosen] = useState(parts);
  const [planned, setPlanned] = useState(/** @type {Record<string, boolean>} */ ({}));
  const [operations, setOperations] = useState(/** @type {Operation[]} */ ([]));
  const closed = useMemo(() => new AbortController(), []);
  useEffect(() => () => closed.abort(), []);
  /** @type {(part: Part) => Request} */
  const requestOf = ({ group, pairs }) => ({ type: "failback", site: then, leader: now, group, pairs, roles: group ? undefined : roles });
  const action = /** @type {{run: () => void, busy: boolean, error?: unknown}} */ (
    useAction(() => {
      const starts = chosen.map(requestOf).map((request) => async () => {
        const call = callOf(request, page.model.connections);
        if (!call) throw new Error(`${then.name} has no connection to ${now.name}.`);
        return start(request, call);
      });
      /** @type {(position: number, operation: Operation) => void} */
      const show = (position, operation) => setOperations((before) => before.toSpliced(position, 1, operation));
      return runInTurn(then.cluster, starts, show, closed.signal).finally(page.onChanged);
    })
  );
  const hasBegun = action.busy || operations.length > 0;
  /** @param {Part} part */
  const toggle = (part) => setChosen(parts.filter((one) => chosen.includes(one) !== (one === part)));
  return (
    <Dialog title={`Fail back to ${then.name}`} kind="wide" onClose={onClose}>
      <div class="stack">
        <p>
          <strong>What {now.name} has counts.</strong> The parts fail back one after the other. If this dialog is closed, the one that has
          begun goes on, and no other begins.
        </p>
        {hasBegun
          ? chosen.map(({ title }, i) => <Progress key={title} title={title} site={then} operation={operations[i]} />)
          : parts.map((part) => (
              <Choice
                key={part.title}
                title={part.title}
                request={chosen.includes(part) ? requestOf(part) : undefined}
                page={page}
                onToggle={() => toggle(part)}
                onPlanned={(isReady) => setPlanned((before) => ({ ...before, [part.title]: isReady }))}
              />
            ))}
        {!hasBegun && chosen.some(({ pairs }) => pairs) && roleFields}
        <ErrorNote error={action.error} />
        <footer>
          <Button onClick={onClose}>{action.busy ? "Close" : hasBegun ? "Done" : "Cancel"}</Button>
          {!hasBegun && (
            <Button kind="primary" disabled={!chosen.length || !chosen.every(({ title }) => planned[title])} onClick={() => action.run()}>
              Fail back
            </Button>
          )}
        </footer>
      </div>
    </Dialog>
  );
}

/** @param {{title: string, request?: Request, page: PageProps, onToggle: () => void, onPlanned: (isReady: boolean) => void}} props */
function Choice({ title, request, page, onToggle, onPlanned }) {
  const { view, isReady } = usePlan(request, page, title);
  useEffect(() => onPlanned(isReady), [isReady]);
  return (
    <>
      <label class="check">
        <input type="checkbox" checked={Boolean(request)} onChange={onToggle} />
        <strong>{title}</strong>
      </label>
      {request?.pairs && <small class="below clamp">{request.pairs.map(({ index }) => index).join(", ")}</small>}
      {view}
    </>
  );
}

/** @param {{title: string, site: Site, operation?: Operation}} props */
function Progress({ title, site, operation }) {
  const [outcome, drops] = operation ? [outcomeOf(site, operation), dropsOf(site, operation)] : [];
  return (
    <section class="stack" aria-label={title}>
      <h3>{title}</h3>
      {!operation && <p class="muted">Not begun.</p>}
      {operation && operation.state !== "done" && <Steps operation={operation} />}
      {drops && <Note tone="warn">{drops}</Note>}
      <div role="status">{outcome && <Note tone={outcome.tone}>{outcome.text}</Note>}</div>
    </section>
  );
}
