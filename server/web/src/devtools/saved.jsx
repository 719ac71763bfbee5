// The dialogs for objects that the cluster keeps for the user. A `kind` is "request" or "search".

import { useState } from "preact/hooks";
import { path } from "../lib/api.js";
import { useAction, useLoad } from "../lib/hooks.js";
import { Button, Dialog, Empty, ErrorNote, Field, FormDialog, toast } from "../ui/index.js";
import "./saved.css";

/** Saves `content`. A name other than the present one, `name`, replaces another object only after the user has been told. */
export function SaveDialog({ cluster, kind, name = "", content, onSaved, onClose }) {
  const [typed, setTyped] = useState(name);
  const [taken, setTaken] = useState();
  const save = async (form) => {
    const chosen = form.name.trim();
    if (["", ".", ".."].includes(chosen)) throw new Error("Choose another name.");
    try {
      await cluster.put(path`/_saved_objects/${kind}/${chosen}?create=${chosen !== name && chosen !== taken}`, content);
    } catch (error) {
      if (error.status !== 409) throw error;
      setTaken(chosen);
      throw new Error(`There is already a saved ${kind} of this name. Replace it, or choose another name.`);
    }
    toast(`Saved ${chosen}`);
    onSaved(chosen);
  };
  return (
    <FormDialog title={`Save the ${kind}`} submit={typed.trim() === taken ? "Replace" : "Save"} onSubmit={save} onClose={onClose}>
      <Field label="Name" hint={cluster.user ? `It is kept in this cluster for ${cluster.user}.` : "It is kept in this cluster."}>
        <input name="name" required autofocus autocomplete="off" maxLength={200} value={typed} onInput={(e) => setTyped(e.target.value)} />
      </Field>
    </FormDialog>
  );
}

/** Lists the saved objects. `describe(content)` returns the line under a name. */
export function OpenDialog({ cluster, kind, title, describe, onOpen, onClose, children }) {
  const { data, error, reload } = useLoad((signal) => cluster.get(path`/_saved_objects/${kind}`, { signal }), [cluster, kind]);
  const [filter, setFilter] = useState("");
  const [doomed, setDoomed] = useState();
  const remove = useAction(async (name, dialog) => {
    await cluster.delete(path`/_saved_objects/${kind}/${name}`);
    dialog.querySelector("input").focus();
    reload();
  });
  const objects = data?.objects.filter(({ name }) => name.toLowerCase().includes(filter.toLowerCase()));
  const open = (object) => {
    onClose();
    onOpen(object);
  };
  return (
    <Dialog title={title} kind="side" onClose={onClose}>
      <div class="stack">
        <input
          type="search"
          autofocus
          aria-label="Filter by name"
          placeholder="Filter by name"
          onInput={(e) => setFilter(e.target.value)}
        />
        <ErrorNote error={error ?? remove.error} />
        {objects?.length === 0 && <Empty title={filter ? "Nothing matches" : "Nothing is saved yet"} />}
        <ul class="saved-list">
          {objects?.map((object) => (
            <li key={object.name}>
              <button type="button" class="saved-entry" onClick={() => open(object)}>
                <strong>{object.name}</strong>
                <code class="muted">{describe(object.content)}</code>
              </button>
              <Button
                small
                kind={doomed === object.name ? "danger" : "quiet"}
                icon="trash"
                label={`${doomed === object.name ? "Really delete" : "Delete"} ${object.name}`}
                onClick={(e) => (doomed === object.name ? remove.run(object.name, e.target.closest("dialog")) : setDoomed(object.name))}
                onBlur={() => setDoomed()}
              >
                {doomed === object.name && "Really delete"}
              </Button>
            </li>
          ))}
        </ul>
        {children}
      </div>
    </Dialog>
  );
}
