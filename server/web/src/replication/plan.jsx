// @ts-check
// The part of a dialog that shows the server's plan for an operation, and starts it.

import { useAction, useLoad } from "../lib/hooks.js";
import { Button, ErrorNote, Note } from "../ui/index.js";
import { callOf, start, typeOf } from "./operations.js";
import { ProgressDialog, Steps } from "./progress.jsx";
import { connect, PATIENT } from "./requests.js";

/** @import { ComponentChildren } from "preact" */
/** @import { Request } from "./operations.js" */
/** @import { Operation, PageProps, Peer } from "./types.js" */

/**
 * Asks for a dry run whenever `request` changes. `isReady` says that `view` shows the plan of the present request, which `run` starts.
 *
 * @param {Request | undefined} request
 * @param {PageProps} page
 * @param {string} [subject] what it is the plan for, in a dialog with several
 * @returns {{view: ComponentChildren, isReady: boolean, run: () => Promise<void>}}
 */
export function usePlan(request, { model, open, onChanged }, subject) {
  const call = request && callOf(request, model.connections);
  const key = JSON.stringify([request?.site.id, call]);
  /** @param {AbortSignal} signal */
  const dryRun = async (signal) => {
    try {
      return { key, plan: call && (await request.site.cluster.post(`${call.target}?dry_run=true`, call.body, { ...PATIENT, signal })) };
    } catch (error) {
      return { key, error };
    }
  };
  const trial = /** @type {{data?: {key: string, plan?: Operation, error?: unknown}, loading: boolean, reload: () => void}} */ (
    useLoad(dryRun, [key])
  );
  const { plan, error } = (!trial.loading && trial.data?.key === key && trial.data) || {};
  const run = async () => {
    if (!request || !call) return;
    const operation = await start(request, call);
    onChanged();
    open(ProgressDialog, { site: request.site, operation });
  };
  if (!request) return { view: null, isReady: false, run };

  const { type, site, leader } = request;
  const again = () => onChanged().then(trial.reload);
  const lacksWayBack = typeOf(error) === "missing_connection_exception" && leader.isLive;
  const view = (
    <section class="stack" aria-label={subject ? `The plan: ${subject}` : "The plan"}>
      <h3>The plan</h3>
      {!call ? (
        <MissingConnection from={site} to={leader} onAdded={again} />
      ) : lacksWayBack ? (
        <MissingConnection from={leader} to={site} onAdded={again} />
      ) : error ? (
        <>
          <ErrorNote error={error} />
          <div>
            <Button icon="refresh" onClick={trial.reload}>
              Check again
            </Button>
          </div>
        </>
      ) : plan ? (
        <>
          {plan.steps.length ? <Steps operation={plan} /> : <p>Nothing is left to do.</p>}
          {plan.warnings?.map((warning) => (
            <Note key={warning} tone="warn">
              {warning}
            </Note>
          ))}
          <small>
            {site.name} runs these steps, also if this page is closed.
            {type !== "rejoin" &&
              leader.isLive &&
              leader.cluster?.secured &&
              ` If ${leader.name} has to allow the switchover, it is asked in your name.`}
          </small>
        </>
      ) : (
        <p class="muted" role="status">
          <span class="spinner" /> {site.name} checks both clusters…
        </p>
      )}
    </section>
  );
  return { view, isReady: Boolean(plan), run };
}

/** @param {{from: Peer, to: Peer, onAdded: () => Promise<void>}} props */
function MissingConnection({ from, to, onAdded }) {
  const add = /** @type {{run: () => void, busy: boolean, error?: unknown}} */ (useAction(() => connect(from, to).then(onAdded)));
  return (
    <>
      <Note tone="warn">
        {from.name} needs a connection to {to.name}, to follow it.
      </Note>
      <ErrorNote error={add.error} />
      <div>
        <Button icon="link" busy={add.busy} onClick={add.run}>
          Connect {from.name} to {to.name}
        </Button>
      </div>
    </>
  );
}
