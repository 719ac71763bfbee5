// @ts-check
// The online reindex of an index: its form, its plan and its progress.

import { useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { bytes, count, dateTime, plural } from "../lib/format.js";
import { useAction, useCurrent } from "../lib/hooks.js";
import { Badge, Button, ErrorNote, Field, FormDialog, Meter, Note, Scroll } from "../ui/index.js";
import { alterBody } from "./alter-body.js";

/** @import { AlterPlan, AlterStatus, Member, RefusedDocument, Row } from "./types.js" */

const POLL_MILLIS = 1000;
const STEPS = { prepare: "Preparing", copy: "Copying", verify: "Verifying", switch: "Switching", retreat: "Dropping the copy" };
const STATES = /** @type {const} */ ({
  running: ["info", "Running"],
  done: ["ok", "Altered"],
  cancelled: ["muted", "Cancelled"],
  failed: ["bad", "Failed"],
});

/** @param {{cluster: Member, row: Row}} props */
export function Alter({ cluster, row }) {
  const route = path`/${row.index}/_alter`;
  const [isOpen, setOpen] = useState(false);
  /** @type {(signal: AbortSignal) => Promise<AlterStatus | undefined>} */
  const load = (signal) => cluster.get(route, { signal }).catch((error) => (error.status === 404 ? undefined : Promise.reject(error)));
  const { data: status, error, reload } = useCurrent(load, [route], POLL_MILLIS);
  const onClose = () => {
    setOpen(false);
    reload();
  };
  return (
    <>
      <h3>Change the mapping, analyzers or shards</h3>
      <ErrorNote error={error} />
      {status && <Progress status={status} />}
      {status?.state === "running" ? (
        status.step !== "retreat" && <Controls {...{ cluster, route, reload }} />
      ) : (
        <div>
          <Button onClick={() => setOpen(true)}>Alter…</Button>
        </div>
      )}
      {isOpen && <AlterDialog {...{ cluster, row, route, onClose }} />}
    </>
  );
}

/** @param {{status: AlterStatus}} props */
function Progress({ status }) {
  const { state, step, copied, documents, documents_per_second: rate, old_index_expires_at: expiry } = status;
  const [tone, word] = STATES[state];
  return (
    <>
      <p role="status">
        <Badge tone={tone}>{step ? STEPS[step] : word}</Badge> {status.ended_at && dateTime(status.ended_at)}{" "}
        {status.waiting_for ?? status.reason}
      </p>
      {step === "copy" && <Meter percent={(100 * copied) / documents} />}
      {state === "running" && (
        <p>
          {count(copied)} of {plural(documents, "document")} copied{rate && ` at up to ${count(rate)} a second`},{" "}
          {plural(status.changes_applied, "change")} applied.
        </p>
      )}
      {state === "running" && status.refused_count > 0 && (
        <Note tone="warn">The switch waits until you update or delete {plural(status.refused_count, "refused document")}.</Note>
      )}
      <Refused documents={status.refused} />
      {status.old_index_id && <p>The old index is kept among the deleted indices{expiry && ` until ${dateTime(expiry)}`}.</p>}
    </>
  );
}

/** @param {{cluster: Member, route: string, reload: () => void}} props */
function Controls({ cluster, route, reload }) {
  const [rate, setRate] = useState("");
  const [isAsking, setAsking] = useState(false);
  const throttle = useAction(() =>
    cluster.post(`${route}/_throttle`, { documents_per_second: rate ? Number(rate) : null }).finally(reload),
  );
  /** @param {Event} event */
  const submit = (event) => {
    event.preventDefault();
    throttle.run();
  };
  return (
    <>
      <form class="stack" onSubmit={submit}>
        <Field label="New rate" hint="Documents a second; empty for no limit">
          <input type="number" min="1" value={rate} onInput={(event) => setRate(event.currentTarget.value)} />
        </Field>
        <div class="row">
          <Button type="submit" busy={throttle.busy}>
            Set the rate
          </Button>
          <Button onClick={() => setAsking(true)}>Cancel the alter…</Button>
        </div>
        <ErrorNote error={throttle.error} />
      </form>
      {isAsking && (
        <FormDialog
          title="Cancel the alter?"
          submit="Drop the copy"
          dismiss="Keep going"
          danger
          onSubmit={() => cluster.post(`${route}/_cancel`).finally(reload)}
          onClose={() => setAsking(false)}
        >
          <p>The index stays as it is, with all its writes.</p>
        </FormDialog>
      )}
    </>
  );
}

/** @param {{cluster: Member, row: Row, route: string, onClose: () => void}} props */
function AlterDialog({ cluster, row, route, onClose }) {
  const [planned, setPlanned] = useState(/** @type {{body: string, plan: AlterPlan} | undefined} */ (undefined));
  const mayStart = planned?.plan.blockers.length === 0;
  /** @param {Record<string, string>} values */
  const submit = async (values) => {
    const body = alterBody(values);
    // The form may have changed while the plan was made.
    if (mayStart && planned?.body === body) {
      await cluster.post(route, body, { timeout: 0 });
      onClose();
    } else {
      setPlanned({ body, plan: await cluster.post(`${route}?dry_run=true`, body, { timeout: 0 }) });
    }
  };
  const title = `Alter ${row.index}`;
  return (
    <FormDialog title={title} kind="wide" submit={mayStart ? "Start" : "Show the plan"} staysOpen onSubmit={submit} onClose={onClose}>
      <p>The index is copied while it takes writes, and keeps its name and aliases. What you leave empty stays as it is.</p>
      <div class="stack" onInput={() => setPlanned(undefined)}>
        <Field label="Fields that change" hint='JSON, such as {"properties": {"total": {"type": "double"}}}; null removes a field'>
          <textarea class="mono" name="mappings" rows={3} autofocus spellcheck={false} />
        </Field>
        <Field label="Settings that change" hint='JSON, such as {"analysis": {"analyzer": {"default": {"type": "english"}}}}'>
          <textarea class="mono" name="settings" rows={2} spellcheck={false} />
        </Field>
        <div class="row">
          <Field label="Shards">
            <input type="number" name="shards" min="1" placeholder={row.pri} />
          </Field>
          <Field label="Ingest pipeline">
            <input name="pipeline" autocomplete="off" spellcheck={false} />
          </Field>
          <Field label="Documents a second">
            <input type="number" name="documents_per_second" min="1" placeholder="No limit" />
          </Field>
        </div>
        <label class="check">
          <input type="checkbox" name="again" /> Again: run the pipeline also where an earlier alter has run it
        </label>
        <label class="check">
          <input type="checkbox" name="leave_followers" /> Leave followers: do not wait for those outside a group
        </label>
        <label class="check">
          <input type="checkbox" name="accept_access_changes" /> Accept access changes: the rules and masks of roles suit the new index
        </label>
      </div>
      {planned && <Plan plan={planned.plan} />}
    </FormDialog>
  );
}

/** @param {HTMLElement | null} element */
const reveal = (element) => element?.scrollIntoView();

/** @param {{plan: AlterPlan}} props */
function Plan({ plan }) {
  return (
    <section class="stack" aria-label="Plan" ref={reveal}>
      <h3>Plan</h3>
      <p>
        Copy {plural(plan.documents, "document")} ({bytes(plan.size_in_bytes)}) into {plural(plan.shards_after, "shard")}.{" "}
        {plan.sampled > 0 && plan.refused.length === 0 && `The new index accepts a sample of ${count(plan.sampled)}.`}
      </p>
      <ul>
        {plan.changes.map((change) => (
          <li key={change}>{change}</li>
        ))}
      </ul>
      {plan.blockers.map((blocker) => (
        <Note key={blocker} tone="bad" role="alert">
          It cannot start: {blocker}
        </Note>
      ))}
      {plan.warnings.map((warning) => (
        <Note key={warning} tone="warn">
          {warning}
        </Note>
      ))}
      <Refused documents={plan.refused} />
    </section>
  );
}

/** @param {{documents: RefusedDocument[]}} props */
function Refused({ documents }) {
  if (documents.length === 0) return null;
  return (
    <Scroll label="Refused documents">
      {documents.map(({ id, routing, reason }) => (
        <p key={`${id} ${routing}`}>
          <strong>{id}</strong>
          {routing && ` (routing ${routing})`}: {reason}
        </p>
      ))}
    </Scroll>
  );
}
