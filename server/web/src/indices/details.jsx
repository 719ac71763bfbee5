// @ts-check
// The dialogs about one index: what it is made of, and its deletion.

import { useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { bytes, count, plural } from "../lib/format.js";
import { useAction, useCurrent } from "../lib/hooks.js";
import { href } from "../lib/router.js";
import { Badge, Button, Dialog, ErrorNote, Field, FormDialog, Note, Scroll, toast } from "../ui/index.js";
import { Alter } from "./alter.jsx";
import { remove } from "./list.js";

/** @import { Member, Row } from "./types.js" */

/** @typedef {{cluster: Member, row: Row, onClose: () => void}} Props */

const RULES_OF = "index.plugins.security.rules_of";

/** @param {{row: Row}} props */
export function Health({ row: { health, status } }) {
  return (
    <>
      <Badge tone={health === "green" ? "ok" : health === "yellow" ? "warn" : "bad"}>{health}</Badge>{" "}
      {status !== "open" && <Badge>closed</Badge>}
    </>
  );
}

/** @param {Props} props */
export function Details({ cluster, row, onClose }) {
  const { index, protection } = row;
  return (
    <Dialog title={index} kind="side" onClose={onClose}>
      <div class="stack index-details">
        <dl class="facts">
          <dt>Health</dt>
          <dd>
            <Health row={row} />
          </dd>
          <dt>Size</dt>
          <dd>
            {plural(row["docs.count"], "document")}, {bytes(row["store.size"])} with replicas
          </dd>
          <dt>Shards</dt>
          <dd>
            {count(row.pri)}, each with {plural(row.rep, "replica")}
          </dd>
          <dt>Protection</dt>
          <dd>
            <Badge tone={protection.tone}>{protection.word}</Badge> {protection.detail}
          </dd>
        </dl>
        <InheritedRules {...{ cluster, index }} />
        {row.status === "open" && <a href={href("search", { index })}>Search its documents</a>}
        {row.status === "open" && <Alter cluster={cluster} row={row} />}
        <Part {...{ cluster, index }} title="Aliases" route="_alias?local=true" field="aliases" />
        <Part {...{ cluster, index }} title="Mapping" route="_mapping" field="mappings" />
        <Part {...{ cluster, index }} title="Settings" route="_settings?flat_settings=true&local=true" field="settings" />
      </div>
    </Dialog>
  );
}

/** @param {{cluster: Member, index: string}} props */
function InheritedRules({ cluster, index }) {
  const target = path`/${index}/_settings`;
  const { data } = useCurrent((signal) => cluster.get(`${target}/${RULES_OF}?flat_settings=true&local=true`, { signal }), [index]);
  const [step, setStep] = useState("shown");
  const lift = useAction(async () => {
    await cluster.put(target, { [RULES_OF]: null });
    setStep("lifted");
    toast(`Only the rules on ${index} itself apply to it now`);
  });
  /** @type {string[]} */
  const sources = [data?.[index]?.settings?.[RULES_OF] ?? []].flat();
  if (sources.length === 0 || step === "lifted") return null;
  return (
    <div class="stack">
      <Note>This is a copy. The document and field rules of {sources.map((source) => source.split("|")[0]).join(", ")} apply to it.</Note>
      <ErrorNote error={lift.error} />
      <div class="row">
        {step === "shown" ? (
          <Button small onClick={() => setStep("asked")}>
            Lift the rules…
          </Button>
        ) : (
          <Button small kind="danger" onClick={() => lift.run()}>
            Show all of it to whoever may read {index}
          </Button>
        )}
      </div>
    </div>
  );
}

/**
 * Each part is a request of its own, because each has a permission of its own.
 *
 * @param {{cluster: Member, index: string, title: string, route: string, field: string}} props
 */
function Part({ cluster, index, title, route, field }) {
  const { data, error } = useCurrent((signal) => cluster.get(path`/${index}/` + route, { signal }), [index]);
  const part = data?.[index]?.[field] ?? {};
  return (
    <>
      <h3>{title}</h3>
      <ErrorNote error={error} />
      {data && (
        <Scroll label={title}>{Object.keys(part).length ? <pre>{JSON.stringify(part, null, 2)}</pre> : <p class="muted">None</p>}</Scroll>
      )}
    </>
  );
}

/** @param {Props & {onDeleted: () => void}} props */
export function DeleteDialog({ cluster, row, onDeleted, onClose }) {
  const { index } = row;
  const [typed, setTyped] = useState("");
  const submit = async () => {
    const isConfirmed = await remove(cluster, row).finally(onDeleted);
    toast(isConfirmed ? `Deleted ${index}` : `Not every node has confirmed the deletion of ${index}`, isConfirmed ? "ok" : "warn");
  };
  return (
    <FormDialog
      title={`Delete an index of ${cluster.title}`}
      submit="Delete the index"
      danger
      disabled={typed !== index}
      onSubmit={submit}
      onClose={onClose}
    >
      <Note tone="warn">
        This deletes <strong>{index}</strong>, with {plural(row["docs.count"], "document")} and its aliases. It cannot be undone here, and
        replication may pass the deletion on to the followers.
      </Note>
      {["Follower", "Unknown"].includes(row.protection.word) && (
        <Note tone="warn">
          A standby that forwards requests, as after <code>tandem protect</code>, deletes the index <strong>in its leader too</strong>.
        </Note>
      )}
      <Field label="Name of the index" hint="Type it to confirm">
        <input autofocus autocomplete="off" spellcheck={false} value={typed} onInput={(event) => setTyped(event.currentTarget.value)} />
      </Field>
    </FormDialog>
  );
}
