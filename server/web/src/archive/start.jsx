// @ts-check
// Starts the archive in two steps: a dry run, and the start once the user has the key. No archive may have a key that nobody holds.

import { useState } from "preact/hooks";
import { Toggle } from "../cluster/common.jsx";
import { download } from "../devtools/answers.jsx";
import { Button, Field, FormDialog, Note, toast } from "../ui/index.js";
import { API, startBodyOf, startWarnings } from "./model.js";

/** @import { Member } from "../indices/types.js" */
/** @import { StartPlan, Status } from "./types.js" */

/** @param {{cluster: Member, before: Status, repositories: string[], onClose: () => void}} props */
export function StartDialog({ cluster, before, repositories, onClose }) {
  const [planned, setPlanned] = useState(/** @type {{body: object, plan: StartPlan} | undefined} */ (undefined));
  /** @param {Record<string, string>} values */
  const prepare = async (values) => {
    const body = startBodyOf(values);
    const plan = await cluster.put(API, { ...body, dry_run: true }, { timeout: 0 });
    setPlanned({ body: { ...body, key: body.key ?? plan.key }, plan });
  };
  if (planned) return <KeyDialog {...{ cluster, before, onClose, ...planned }} />;
  return (
    <FormDialog title={`Start the archive of ${cluster.title}`} submit="Continue" staysOpen onSubmit={prepare} onClose={onClose}>
      <Field label="Repository" hint="It should survive the loss of this cluster.">
        <select name="repository" required autofocus>
          {repositories
            .toSorted((a, b) => Number(b === before.repository) - Number(a === before.repository))
            .map((name) => (
              <option key={name}>{name}</option>
            ))}
        </select>
      </Field>
      <Field label="Interval" hint="The time between restore points, from 100ms to 5m.">
        <input type="text" name="interval" required defaultValue={before.interval ?? "1s"} />
      </Field>
      <Field label="Retention" hint="How far back you can restore, such as 30d.">
        <input type="text" name="retention" required defaultValue={before.retention ?? "7d"} />
      </Field>
      <Field
        label="Existing key"
        hint={`The text of a key file. Leave it empty ${before.key_id ? "to keep the present key" : "to get a new key"}.`}
      >
        <input type="password" name="key" autocomplete="new-password" />
      </Field>
      <label class="check">
        <input type="checkbox" name="encrypt" defaultChecked />
        Encrypt the documents
      </label>
    </FormDialog>
  );
}

/** @param {{cluster: Member, before: Status, body: object, plan: StartPlan, onClose: () => void}} props */
function KeyDialog({ cluster, before, body, plan, onClose }) {
  const [hasKey, setHasKey] = useState(false);
  const start = async () => {
    const { key_id } = await cluster.get(API);
    if (key_id !== before.key_id && key_id !== plan.key_id)
      throw new Error("Somebody has changed the archive meanwhile. Cancel to see its status.");
    await cluster.put(API, body, { timeout: 0 });
    toast("The archive has begun");
  };
  return (
    <FormDialog title="Keep the key of the archive" submit="Start" disabled={!hasKey} onSubmit={start} onClose={onClose}>
      <p>
        Archives {cluster.title} to {plan.repository} every {plan.interval}, and keeps {plan.retention}. The key has the id{" "}
        <code>{plan.key_id}</code>.
      </p>
      {startWarnings(before, plan).map((warning) => (
        <Note key={warning} tone="warn">
          {warning}
        </Note>
      ))}
      {plan.key && (
        <>
          <Field label="New key" hint="It is shown only now.">
            <input type="text" class="mono" readOnly value={plan.key} />
          </Field>
          <div>
            <Button icon="save" onClick={() => download("tandem-archive.key", `${plan.key}\n`)}>
              Download the key
            </Button>
          </div>
        </>
      )}
      <Toggle checked={hasKey} onChange={setHasKey}>
        I have saved this key outside the cluster
      </Toggle>
    </FormDialog>
  );
}
