// @ts-check
// The dialogs that restore from the archive and from a snapshot.

import { useState } from "preact/hooks";
import { Toggle } from "../cluster/common.jsx";
import { path } from "../lib/api.js";
import { bytes, exactDateTime, plural, seconds } from "../lib/format.js";
import { useAction } from "../lib/hooks.js";
import { Button, ErrorNote, Field, FormDialog, Note, Scroll, toast } from "../ui/index.js";
import { bodyOf, listOf, pathOf, renaming } from "./model.js";

/** @import { Member } from "../indices/types.js" */
/** @import { Form, Plan } from "./types.js" */

/**
 * Restores the very mark that its plan has shown. A change of a field withdraws the plan.
 *
 * @param {{cluster: Member, repository: string, timeline?: string, first: Form, onBegun: () => void, onClose: () => void}} props
 */
export function RestoreDialog({ cluster, repository, timeline, first, onBegun, onClose }) {
  const [form, setForm] = useState(first);
  const [planned, setPlanned] = useState(/** @type {{form: Form, plan: Plan} | undefined} */ (undefined));
  const [target, plan] = [`${pathOf(repository)}/_restore`, planned?.form === form ? planned.plan : undefined];
  const planning = useAction(async () => {
    setPlanned(undefined);
    setPlanned({ form, plan: (await cluster.post(`${target}?dry_run=true`, bodyOf(form, timeline), { timeout: 0 })).plan });
  });
  const restore = async () => {
    if (!plan) return;
    await cluster.post(target, { ...bodyOf(form, plan.timeline), mark: plan.mark }, { timeout: 0 });
    toast("The restore has begun");
    onBegun();
  };
  /** @param {Exclude<keyof Form, "overwrite">} name */
  const input = (name) => (
    <input
      {...(name === "key" ? { type: "password" } : { type: "text" })}
      autocomplete="off"
      value={form[name]}
      onInput={(event) => setForm({ ...form, [name]: event.currentTarget.value })}
    />
  );
  return (
    <FormDialog title={`Restore into ${cluster.title}`} kind="wide" submit="Restore" disabled={!plan} onSubmit={restore} onClose={onClose}>
      <Field label="Time" hint="Such as 2026-05-04 16:04:59+02, or latest. The default zone is UTC.">
        {input("at")}
      </Field>
      <Field label="Indices" hint="Names or patterns, with commas. Without indices and metadata, an empty cluster gets everything.">
        {input("indices")}
      </Field>
      <Field label="Cluster metadata" hint="Such as ingest_pipeline/stamp, with commas.">
        {input("definitions")}
      </Field>
      <Field label="Prefix" hint="For each name, to restore beside what exists.">
        {input("prefix")}
      </Field>
      <Field label="Key" hint="The text of the key file, for the users and encrypted documents of another cluster's archive.">
        {input("key")}
      </Field>
      <Toggle checked={form.overwrite} onChange={(/** @type {boolean} */ overwrite) => setForm({ ...form, overwrite })}>
        Replace existing metadata
      </Toggle>
      <div>
        <Button busy={planning.busy} onClick={planning.run}>
          Show the plan
        </Button>
      </div>
      <ErrorNote error={planning.error} />
      {plan && <PlanView plan={plan} />}
    </FormDialog>
  );
}

/** @param {{plan: Plan}} props */
function PlanView({ plan }) {
  const lines = [
    ...plan.indices.map(({ source, name }) => (source === name ? name : `${source} as ${name}`)),
    ...plan.definitions.map(({ action, type, name }) => `${action} ${type}/${name}`),
  ];
  const warnings = [...plan.left_out.map(({ name, reason }) => `${name} is left out: ${reason}`), ...plan.warnings];
  return (
    <section class="stack" aria-label="The plan">
      <p>
        Restores {plan.whole_cluster ? "the whole cluster" : "these"} to {exactDateTime(plan.at_millis)}. It copies {bytes(plan.bytes)} and
        replays {plural(plan.operations, "operation")}, in about {seconds(plan.estimated_millis / 1000)}.
        {plan.stays_off.length > 0 && ` These stay off until you turn them on: ${plan.stays_off.join(", ")}.`}
      </p>
      <Scroll label="What is restored">
        <ul>
          {lines.map((line) => (
            <li key={line}>{line}</li>
          ))}
        </ul>
      </Scroll>
      {warnings.map((warning) => (
        <Note key={warning} tone="warn">
          {warning}
        </Note>
      ))}
    </section>
  );
}

/** @param {{cluster: Member, repository: string, snapshot: string, onClose: () => void}} props */
export function SnapshotDialog({ cluster, repository, snapshot, onClose }) {
  const [indices, setIndices] = useState("");
  const [prefix, setPrefix] = useState("restored-");
  const [key, setKey] = useState("");
  const restore = async () => {
    const body = {
      indices: listOf(indices),
      include_aliases: false,
      include_global_state: false,
      key: key || undefined,
      ...renaming(prefix),
    };
    await cluster.post(path`/_snapshot/${repository}/${snapshot}/_restore`, body);
    toast("The restore has begun. The Indices page shows how far it is");
  };
  return (
    <FormDialog title={`Restore from ${snapshot}`} submit="Restore" onSubmit={restore} onClose={onClose}>
      <Field label="Indices" hint="Names or patterns, with commas. Their aliases are left out.">
        <input type="text" required value={indices} onInput={(event) => setIndices(event.currentTarget.value)} />
      </Field>
      <Field
        label="Prefix"
        hint="For each name. A closed index of the resulting name is replaced. Roles go by the new name, and the document and field rules of the original stay."
      >
        <input type="text" value={prefix} onInput={(event) => setPrefix(event.currentTarget.value)} />
      </Field>
      <Field label="Key" hint="The text of the key file, for a snapshot that is encrypted with another key than this cluster's archive.">
        <input type="password" autocomplete="off" value={key} onInput={(event) => setKey(event.currentTarget.value)} />
      </Field>
    </FormDialog>
  );
}
