// @ts-check
// The dialogs that do what `tandem protect` does: the plan with its one question, and the wait until the standby is ready.

import { useState } from "preact/hooks";
import { useLoad } from "../lib/hooks.js";
import { readStatus } from "../status/requests.js";
import { ErrorNote, Field, FormDialog, Note } from "../ui/index.js";
import { applyProtection, linesOf, planProtection } from "./protection.js";

/** @import { Protection, Sites } from "./protection.js" */
/** @import { DialogProps } from "./types.js" */
/**
 * @template Data
 * @typedef {{data?: Data, error?: unknown, loading: boolean, reload: () => void}} Loaded
 */

const CHOICES = [
  ["stop", "Writes stop. The leader acknowledges only what the standby has."],
  ["continue", "Writes go on. If the leader is lost before the standby is back, so are they."],
  ["asynchronous", "Writes never wait for the standby (asynchronous, for distant regions). A failover loses the latest."],
];

/**
 * Returns what the user consents to. It leaves out sizes, which change with every write.
 *
 * @param {Protection} plan
 */
const risksIn = (plan) => [...linesOf(plan, "warnings"), plan.needsAcceptance].join().replace(/\d[\d.,]*[kmgtp]?b\b/gi, "");

/** @param {DialogProps} props */
export function ProtectDialog({ model, open, onChanged, onClose }) {
  const live = model.sites.filter(({ isLive, cluster }) => isLive && cluster);
  const fullest = live.toSorted((one, other) => other.indices.size - one.indices.size);
  const [ids, setIds] = useState({ leader: fullest[0]?.id ?? "", standby: fullest[1]?.id ?? "", witness: "" });
  const [choice, setChoice] = useState("");
  const [leader, standby, witness] = [ids.leader, ids.standby, ids.witness].map((id) => live.find((site) => site.id === id));
  const sites = leader && standby && { leader, standby, witness };
  const trial = /** @type {Loaded<Protection>} */ (
    useLoad(() => sites && planProtection(sites, choice), [leader?.id, standby?.id, witness?.id, choice])
  );
  const plan = trial.loading || trial.error ? undefined : trial.data;
  const chosen = choice || trial.data?.presentChoice;
  const [acceptedPlan, setAcceptedPlan] = useState(/** @type {Protection | undefined} */ (undefined));
  const acceptsDataLoss = Boolean(plan) && acceptedPlan === plan;
  const protect = async () => {
    if (!sites || !plan) return;
    // The clusters may have changed while the dialog was open.
    const fresh = await planProtection(sites, choice);
    if (linesOf(fresh, "obstacles").length || risksIn(fresh) !== risksIn(plan)) {
      trial.reload();
      throw new Error("The clusters have changed. Read the plan again.");
    }
    await applyProtection(fresh, { acceptsDataLoss }).finally(onChanged);
    open(ProtectedDialog, { sites, protection: fresh });
  };
  /**
   * @param {keyof Sites} role
   * @param {string} label
   * @param {string} hint
   */
  const select = (role, label, hint) => (
    <Field label={label} hint={hint}>
      <select value={ids[role]} onChange={(event) => setIds({ ...ids, [role]: event.currentTarget.value })}>
        <option value="">None</option>
        {live.map(({ id, name }) => (
          <option key={id} value={id}>
            {name}
          </option>
        ))}
      </select>
    </Field>
  );
  return (
    <FormDialog
      title="Protect a cluster"
      kind="wide"
      submit="Protect"
      danger={plan && linesOf(plan, "warnings").length > 0}
      disabled={!plan || linesOf(plan, "obstacles").length > 0 || (Boolean(plan.needsAcceptance) && !acceptsDataLoss)}
      onSubmit={protect}
      onClose={onClose}
    >
      <div class="side-by-side">
        {select("leader", "Leader", "Takes the writes")}
        {select("standby", "Standby", "Gets all its indices, users and settings")}
      </div>
      {select("witness", "Witness", "A third cluster, whose vote lets the standby take over by itself")}
      {live.length < 2 && <Note tone="warn">The console has to reach each cluster: add the others to console.clusters, and sign in.</Note>}
      <div class="stack" role="radiogroup" aria-label="If the standby is away">
        <h3>If the standby is away</h3>
        {CHOICES.map(([value, label]) => (
          <label key={value} class="check">
            <input type="radio" name="without_standby" checked={chosen === value} onChange={() => setChoice(value)} />
            {label}
          </label>
        ))}
      </div>
      <ErrorNote error={trial.loading ? undefined : trial.error} />
      {sites && trial.loading && <Waiting text="The clusters check what is missing…" />}
      {plan && <Plan protection={plan} />}
      {plan?.needsAcceptance && (
        <Note tone="bad">
          {plan.needsAcceptance}
          <label class="check">
            <input type="checkbox" checked={acceptsDataLoss} onChange={() => setAcceptedPlan(acceptsDataLoss ? undefined : plan)} />
            The order is right. Retire the data of the standby.
          </label>
        </Note>
      )}
    </FormDialog>
  );
}

/** @param {{protection: Protection}} props */
function Plan({ protection }) {
  const steps = linesOf(protection, "steps");
  return (
    <section class="stack" aria-label="The plan">
      <h3>The plan</h3>
      <Notes tone="bad" lines={linesOf(protection, "obstacles")} />
      {steps.length ? (
        <ol>
          {steps.map((step) => (
            <li key={step}>{step}</li>
          ))}
        </ol>
      ) : (
        <p>Nothing is left to do.</p>
      )}
      <Notes tone="warn" lines={linesOf(protection, "warnings")} />
    </section>
  );
}

/** @param {DialogProps & {sites: Sites, protection: Protection}} props */
function ProtectedDialog({ sites, protection, onClose }) {
  const [leader, standby] = protection.shares.slice(-2);
  const look = async () => {
    const status = await readStatus(standby.site.cluster);
    if (status.state !== "protected") return [status.headline];
    // The status does not check everything that a failback needs.
    const left = await planProtection(sites, "");
    return [...linesOf(left, "obstacles"), ...linesOf(left, "steps").map((step) => `This has had no effect: ${step}`)];
  };
  const { data: problems, error } = /** @type {Loaded<string[]>} */ (useLoad(look, [], { every: 1000 }));
  const authorities = leader.authority && standby.authority && leader.authority + standby.authority;
  return (
    <FormDialog title={`Protect ${leader.site.name}`} submit="OK" dismiss="Close" onSubmit={() => {}} onClose={onClose}>
      <ErrorNote error={error} />
      {problems?.length === 0 && !error ? (
        <Note tone="ok" role="status">
          Protected: {leader.site.name} leads, and {standby.site.name} is its standby. Give clients the addresses of both.
        </Note>
      ) : (
        <>
          <Waiting text={`${standby.site.name} is not reported as ready yet. Replication goes on if this page is closed.`} />
          <Notes tone="warn" lines={problems ?? []} />
        </>
      )}
      {standby.site.cluster.secured && <p>Users are the leader's in both clusters, but admin keeps its own password in each.</p>}
      {authorities && (
        <a download="tandem-ca.pem" href={`data:application/x-pem-file,${encodeURIComponent(authorities)}`}>
          Download the certificate authorities of both clusters, for clients
        </a>
      )}
    </FormDialog>
  );
}

/** @param {{tone: "bad" | "warn", lines: string[]}} props */
function Notes({ tone, lines }) {
  return lines.map((line) => (
    <Note key={line} tone={tone}>
      {line}
    </Note>
  ));
}

/** @param {{text: string}} props */
function Waiting({ text }) {
  return (
    <p class="muted" role="status">
      <span class="spinner" /> {text}
    </p>
  );
}
