// @ts-check
// The button that undoes a load, and its dialog.

import { useState } from "preact/hooks";
import { plural } from "../lib/format.js";
import { Button, FormDialog, Note } from "../ui/index.js";

/** @import { Cluster } from "../lib/api.js" */
/** @import { Journal } from "./journal.js" */

/** @param {{cluster: Cluster, index: string, journal: Journal, onUndone: (summary: string) => void}} props */
export function Undo({ cluster, index, journal, onUndone }) {
  const [isAsking, setAsking] = useState(false);
  if (journal.isFull || !(journal.created || journal.added.size)) return null;
  const undo = async () => {
    const { deleted, isIndexDeleted } = await journal.undo(cluster, index);
    const left = journal.added.size - deleted;
    const rest = left > 0 ? ` ${plural(left, "document")} changed or deleted since, and left alone.` : "";
    onUndone(`${plural(deleted, "document")} deleted${isIndexDeleted ? `, and so is ${index}` : ""}.${rest}`);
  };
  return (
    <>
      <Button onClick={() => setAsking(true)}>Undo…</Button>
      {isAsking && (
        <FormDialog title="Undo the load" submit="Delete" danger disabled={false} onSubmit={undo} onClose={() => setAsking(false)}>
          <p>
            This deletes the {plural(journal.added.size, "document")} that the load has added to {index}, except those changed since.
            {journal.created && " The index is deleted too, if it is empty then."}
          </p>
          {journal.replaced.size > 0 && (
            <Note tone="warn">
              The load has overwritten or deleted {plural(journal.replaced.size, "older document")}. Only a snapshot can bring those back.
            </Note>
          )}
          {journal.unanswered > 0 && <Note tone="warn">A request has had no answer. Its rows may stay.</Note>}
        </FormDialog>
      )}
    </>
  );
}
