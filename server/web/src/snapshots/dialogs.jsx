// @ts-check
// The dialogs that register a repository and take a snapshot.

import { useState } from "preact/hooks";
import { listOf } from "../archive/model.js";
import { path } from "../lib/api.js";
import { dateTime } from "../lib/format.js";
import { newName } from "../lib/names.js";
import { Lines } from "../security/fields.jsx";
import { Field, FormDialog, toast } from "../ui/index.js";
import { definitionOf } from "./model.js";

/** @import { Member } from "../indices/types.js" */

/** @param {{cluster: Member, onClose: () => void}} props */
export function RepositoryDialog({ cluster, onClose }) {
  const [attempted, setAttempted] = useState("");
  /** @param {Record<string, string>} values */
  const add = async (values) => {
    const definition = definitionOf(values.location.trim(), values.settings);
    // A failed attempt may have registered the name, and its correction must be able to replace it.
    const name = newName(values.name, values.name === attempted ? {} : await cluster.get("/_snapshot"));
    setAttempted(values.name);
    await cluster.put(path`/_snapshot/${name}`, definition, { timeout: 0 });
    toast(`Added ${name}`);
  };
  return (
    <FormDialog title="Add a repository" submit="Verify and add" onSubmit={add} onClose={onClose}>
      <Field label="Name">
        <input type="text" name="name" required autofocus autocomplete="off" />
      </Field>
      <Field
        label="Location"
        hint="A folder within path.repo that all nodes share, s3://BUCKET/PATH, gs://BUCKET/PATH, azure://CONTAINER/PATH, or a URL to read from."
      >
        <input type="text" name="location" required autocomplete="off" />
      </Field>
      <Lines label="Further settings" name="settings" hint="Such as region=eu-west-1 or readonly=true." />
    </FormDialog>
  );
}

/** @param {{cluster: Member, repository: string, onClose: () => void}} props */
export function TakeDialog({ cluster, repository, onClose }) {
  const [suggested] = useState(() => `snapshot-${dateTime(Date.now()).slice(0, 19).replace(/\D/g, "-")}`);
  /** @param {Record<string, string>} values */
  const take = async ({ name, indices, metadata }) => {
    const body = { indices: indices.trim() ? listOf(indices) : undefined, include_global_state: Boolean(metadata) };
    await cluster.put(path`/_snapshot/${repository}/${newName(name)}`, body);
    toast("The snapshot has begun");
  };
  return (
    <FormDialog title={`Take a snapshot in ${repository}`} submit="Take the snapshot" onSubmit={take} onClose={onClose}>
      <Field label="Name" hint="In lower case.">
        <input type="text" name="name" required autofocus autocomplete="off" defaultValue={suggested} />
      </Field>
      <Field label="Indices" hint="Names or patterns, with commas. Leave it empty for all.">
        <input type="text" name="indices" autocomplete="off" />
      </Field>
      <label class="check">
        <input type="checkbox" name="metadata" defaultChecked />
        Include cluster metadata, such as templates and pipelines
      </label>
      <small>In the repository of an encrypted archive, the snapshot is encrypted with the same key.</small>
    </FormDialog>
  );
}
