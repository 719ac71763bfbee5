// @ts-check
// The dialog of an operation on a pair: the server's plan, the risks to accept, the progress, and the outcome.

import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { useAction, useCurrent } from "../lib/hooks.js";
import { Button, Dialog, ErrorNote, Field, Note } from "../ui/index.js";
import { Advice, Sentence } from "./problems.jsx";
import { isSamePlan, planOperation, runOperation } from "./requests.js";

/** @import { Client } from "../replication/types.js" */
/** @import { PairAction } from "./actions.jsx" */
/** @import { PairOperation } from "./types.js" */

/** @type {Record<string, string>} */
const RISKS = {
  accept_data_loss: "I accept that acknowledged writes may be lost.",
  accept_two_leaders: "I accept that both clusters may take writes (split brain).",
};

/** @param {{cluster: Client, action: PairAction, onChanged: () => void, onClose: () => void}} props */
export function OperationDialog({ cluster, action, onChanged, onClose }) {
  const [duration, setDuration] = useState("1h");
  const [isForced, setForced] = useState(false);
  const [round, setRound] = useState(0);
  const [consent, setConsent] = useState(/** @type {{plan?: PairOperation, risks: string[]}} */ ({ risks: [] }));
  const [progress, setProgress] = useState(/** @type {PairOperation | undefined} */ (undefined));
  const closed = useMemo(() => new AbortController(), []);
  useEffect(() => () => closed.abort(), []);

  // The first plan fixes the new leader. A later one must not turn round if the standby has taken over by itself meanwhile.
  const newLeader = useRef(/** @type {string | undefined} */ (undefined));
  /** @param {string[]} risks */
  const requestWith = (risks) => ({
    ...action.request,
    body: action.request.body && {
      to: newLeader.current,
      duration: action.option === "duration" ? duration.trim() : undefined,
      accept_two_leaders: isForced || undefined,
      ...Object.fromEntries(risks.map((risk) => [risk, true])),
    },
  });
  const dryRun = useCurrent(async () => progress ?? planOperation(cluster, requestWith([])), [duration, isForced, round]);
  const plan = dryRun.data;
  newLeader.current ??= plan?.to;
  const accepted = consent.plan === plan ? consent.risks : [];
  const shown = progress ?? plan;

  const submit = useAction(async () => {
    if (!shown) return;
    if (!progress && !isSamePlan(shown, await planOperation(cluster, requestWith([])))) {
      setRound(round + 1);
      throw new Error("The clusters have changed. Read the plan again.");
    }
    await runOperation(cluster, requestWith(accepted), shown, setProgress, closed.signal).finally(onChanged);
  });
  /** @param {string} risk */
  const toggle = (risk) =>
    setConsent({ plan, risks: accepted.includes(risk) ? accepted.filter((other) => other !== risk) : [...accepted, risk] });
  const isDone = shown?.state === "done";
  const dryRunError = progress || dryRun.loading ? undefined : dryRun.error;

  return (
    <Dialog title={action.title} kind="wide" onClose={onClose}>
      <div class="stack">
        {action.option === "duration" && !progress && (
          <Field label="Duration" hint="Such as 30m or 2h, and at most 7d">
            <input autofocus value={duration} disabled={submit.busy} onInput={(event) => setDuration(event.currentTarget.value)} />
          </Field>
        )}
        {shown && <OperationView operation={shown} />}
        {!shown && !dryRunError && (
          <p class="muted" role="status">
            <span class="spinner" /> Asking for the plan…
          </p>
        )}
        <ErrorNote error={dryRunError ?? submit.error} />
        {action.option === "force" && !isDone && (
          <details>
            <summary>If the witness is lost too</summary>
            <label class="check">
              <input type="checkbox" checked={isForced} disabled={submit.busy} onChange={() => setForced(!isForced)} />
              Take over without a vote. {RISKS.accept_two_leaders}
            </label>
          </details>
        )}
        {shown?.must_accept.map((risk) => (
          <label key={risk} class="check">
            <input type="checkbox" checked={accepted.includes(risk)} disabled={submit.busy} onChange={() => toggle(risk)} />
            {RISKS[risk] ?? risk}
          </label>
        ))}
        <footer>
          {Boolean(dryRunError) && <Button onClick={() => setRound(round + 1)}>Try again</Button>}
          {!isDone && <Button onClick={onClose}>{submit.busy || progress ? "Close" : "Cancel"}</Button>}
          <Button
            kind={action.isDangerous && !isDone ? "danger" : "primary"}
            busy={submit.busy}
            disabled={!shown?.must_accept.every((risk) => accepted.includes(risk))}
            onClick={isDone ? onClose : submit.run}
          >
            {isDone ? "Done" : action.title}
          </Button>
        </footer>
      </div>
    </Dialog>
  );
}

/** @param {{operation: PairOperation}} props */
function OperationView({ operation: { state, summary, steps, warnings, data_loss: loss, follow_up: followUp } }) {
  return (
    <section class="stack" aria-label={state === "planned" ? "The plan" : "The outcome"}>
      <p role="status">
        <strong>
          <Sentence text={summary} />
        </strong>
      </p>
      {state === "running" && <p class="muted">It goes on if you close this dialog. The Replication page shows it, and can cancel it.</p>}
      {steps.length > 0 && (
        <ol class="plan">
          {steps.map((step, position) => (
            <li key={step}>
              <span class="mark">{position + 1}</span>
              {step}
            </li>
          ))}
        </ol>
      )}
      {loss && <Note tone={loss.extent === "none" ? "ok" : "bad"}>Data loss: {loss.description}</Note>}
      {warnings.map((warning) => (
        <Note key={warning} tone="warn">
          <Sentence text={warning} />
        </Note>
      ))}
      {followUp.length > 0 && <h3>Afterwards</h3>}
      {followUp.map((remedy) => (
        <Advice key={remedy.advice} remedy={remedy} />
      ))}
    </section>
  );
}
