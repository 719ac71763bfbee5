// @ts-check
// The Migrate page: for each connection to an old cluster, the plan, the progress, and the steps that can be taken now.

import { useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { count, seconds } from "../lib/format.js";
import { useAction, useLoad } from "../lib/hooks.js";
import { Badge, Button, Empty, ErrorNote, Field, FormDialog, Meter, Note, Panel } from "../ui/index.js";
import { Comparison, Indices, Plan, StaysBehind } from "./tables.jsx";

/** @import { Cluster } from "../lib/api.js" */
/** @import { Compared, MigrationPlan, Overview, Send, Status } from "./types.js" */

const API = "/_plugins/_replication/_migration";
/** The server reads every index and definition of the old cluster before it answers. */
const PATIENT = { timeout: 0 };

/** @type {Record<string, string[]>} for each phase, who takes the writes, and the steps that it allows */
const PHASES = {
  following: ["The old cluster takes the writes, and this one follows it.", "cutover"],
  catching_up: ["Waiting until little is left to copy.", "rollback"],
  stopping_writes: ["Blocking writes in the old cluster.", "rollback"],
  draining: ["Waiting for the last writes, and verifying the copy.", "rollback"],
  unblocking: ["Lifting the blocks in the old cluster."],
  promoting: ["Opening the indices for writes."],
  starting_push: ["This cluster takes the writes. Starting the push."],
  moved: ["This cluster takes the writes.", "rollback", "finish"],
  draining_push: ["Waiting until the old cluster has every write."],
  reopening: ["Lifting the blocks in this cluster."],
  restoring: ["Giving the old indices their settings back."],
  rolled_back: ["The old cluster takes the writes again. A new start replaces the copies here."],
  finishing: ["Ending the push."],
  finished: ["This cluster takes the writes, and no longer needs the old one."],
};

/** @type {Record<string, {title: string, text: string}>} */
const STEPS = {
  cutover: {
    title: "Cut over",
    text:
      "Writes are blocked in the old cluster until this one has them all, and are then taken here and pushed back. " +
      "The old indices will be yellow: their fence is a replica that is never allocated, for which other writes wait.",
  },
  rollback: { title: "Roll back", text: "The old cluster gets every write and takes the writes again. Writers here are refused." },
  finish: { title: "Finish", text: "The push ends, and the old indices are blocked for writes. There is no rollback afterwards." },
};

/** @param {string} text */
const list = (text) => text.split(/[\s,]+/).filter(Boolean);

/** @param {{cluster: Cluster}} props */
function Page({ cluster }) {
  const load = (/** @type {AbortSignal} */ signal) => cluster.get(API, { signal });
  /** @type {{data?: Overview, error?: unknown, reload: () => void}} */
  const { data, error, reload } = useLoad(load, [cluster], { every: 1000 });
  const aliases = [...new Set([...(data?.connections ?? []), ...(data?.migrations ?? []).map(({ alias }) => alias)])];
  return (
    <div class="stack">
      <ErrorNote error={error} />
      {data && !aliases.length && (
        <Empty title="There is no connection to an old cluster">
          <p>
            Start every node with <code>cluster.remote.old.mode: rest</code> and <code>cluster.remote.old.url: http://HOST:9200</code>.
          </p>
        </Empty>
      )}
      {aliases.map((alias) => (
        <Migration
          key={alias}
          alias={alias}
          status={data?.migrations.find((status) => status.alias === alias)}
          send={(step, body) => cluster.post(API + path`/${alias}/_${step}`, body, PATIENT).finally(reload)}
        />
      ))}
    </div>
  );
}

/** @param {{alias: string, status?: Status, send: Send}} props */
function Migration({ alias, status, send }) {
  const [asked, setAsked] = useState("");
  const phase = status?.phase ?? "";
  const [sentence, ...allowed] = PHASES[phase] ?? [];
  const steps = allowed.filter((step) => step !== "rollback" || phase !== "moved" || status?.push);
  const actions = steps.map((step) => (
    <Button key={step} onClick={() => setAsked(step)}>
      {STEPS[step].title}…
    </Button>
  ));
  return (
    <Panel title={`From ${alias}`} actions={actions}>
      <div class="stack pad">
        {status && <Progress status={status} sentence={sentence} />}
        {["", "following", "rolled_back", "finished"].includes(phase) && <Start status={status} send={send} />}
        {["following", "moved"].includes(phase) && <Compare send={send} />}
      </div>
      {asked && (
        <FormDialog
          title={`${STEPS[asked].title}: ${alias}`}
          submit={STEPS[asked].title}
          danger
          onSubmit={(values) => send(asked, values.skip_refused ? { skip_refused: true } : {})}
          onClose={() => setAsked("")}
        >
          <p>{STEPS[asked].text}</p>
          {asked === "rollback" && phase === "moved" && (
            <label class="check">
              <input type="checkbox" name="skip_refused" /> Skip refused: go back although the old cluster has refused changes, or still
              shows deleted indices
            </label>
          )}
          {asked === "finish" && <Remains send={send} />}
        </FormDialog>
      )}
    </Panel>
  );
}

/**
 * What only the old cluster has, which a plan of nothing lists.
 * @param {{send: Send}} props
 */
function Remains({ send }) {
  /** @type {{data?: MigrationPlan, error?: unknown, loading: boolean}} */
  const { data, error } = useLoad(() => send("plan", { indices: [], definitions: [] }), []);
  if (data) return <StaysBehind plan={data} />;
  return error ? <ErrorNote error={error} /> : <p role="status">Asking the old cluster what stays behind…</p>;
}

/** @param {{status: Status, sentence: string}} props */
function Progress({ status, sentence }) {
  const { copied_documents: copied, total_documents: total, time_left_millis: left } = status;
  return (
    <>
      <p role="status">
        <Badge tone={status.settled ? "ok" : "info"}>{status.phase.replaceAll("_", " ")}</Badge> {sentence}
      </p>
      {status.indices.some(({ state }) => state === "copying") && (
        <div class="row">
          <Meter percent={(100 * copied) / total} />
          {count(copied)} of {count(total)} documents{left !== undefined && `, about ${seconds(left / 1000)} left`}
        </div>
      )}
      {status.detail && <Note tone="warn">{status.detail}</Note>}
      {status.failure && <Note tone="bad">The last step has failed: {status.failure}</Note>}
      <Indices indices={status.indices} />
    </>
  );
}

/** @param {{status?: Status, send: Send}} props */
function Start({ status, send }) {
  const [indices, setIndices] = useState((status?.patterns ?? ["*"]).join(", "));
  const [definitions, setDefinitions] = useState((status?.definitions ?? ["*"]).join(", "));
  const [plan, setPlan] = useState(/** @type {MigrationPlan | null} */ (null));
  const selection = { indices: list(indices), definitions: list(definitions) };
  const planning = useAction(async () => setPlan(await send("plan", selection)));
  const starting = useAction(async () => {
    await send("start", { ...selection, skip_refused: Boolean(plan?.refused) });
    setPlan(null);
  });
  /** @type {(set: (text: string) => void) => (event: {currentTarget: HTMLInputElement}) => void} */
  const edit = (set) => (event) => {
    set(event.currentTarget.value);
    setPlan(null);
  };
  return (
    <>
      <div class="row">
        <Field label="Indices" hint="Names or patterns; a leading - excludes">
          <input value={indices} onInput={edit(setIndices)} />
        </Field>
        <Field label="Cluster metadata" hint="Templates, pipelines, scripts and policies">
          <input value={definitions} onInput={edit(setDefinitions)} />
        </Field>
        <Button busy={planning.busy} onClick={planning.run}>
          Plan
        </Button>
      </div>
      <ErrorNote error={planning.error ?? starting.error} />
      {plan && <Plan plan={plan} />}
      {plan && (
        <div class="row">
          <Button kind="primary" busy={starting.busy} onClick={starting.run}>
            {plan.refused > 0 ? `Start without the ${count(plan.refused)} refused` : "Start"}
          </Button>
        </div>
      )}
    </>
  );
}

/** @param {{send: Send}} props */
function Compare({ send }) {
  const [text, setText] = useState("");
  const [compared, setCompared] = useState(/** @type {{searches: Compared[]} | null} */ (null));
  const comparing = useAction(async () => {
    const lines = text.split("\n").filter((line) => line.trim());
    setCompared(await send("compare", { searches: lines.map((line) => JSON.parse(line)) }));
  });
  return (
    <details>
      <summary>Compare searches</summary>
      <div class="stack">
        <Field label="Searches" hint={'One on each line: {"index": "orders", "body": {"size": 3}}'}>
          <textarea rows={4} value={text} onInput={(event) => setText(event.currentTarget.value)} />
        </Field>
        <div class="row">
          <Button busy={comparing.busy} disabled={!text.trim()} onClick={comparing.run}>
            Compare
          </Button>
        </div>
        <ErrorNote error={comparing.error} />
        {compared && <Comparison searches={compared.searches} />}
      </div>
    </details>
  );
}

export default { id: "migrate", title: "Migrate", Page, keys: [] };
