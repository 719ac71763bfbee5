// @ts-check
// The form fields that users, roles and tokens share.

import { useRef, useState } from "preact/hooks";
import { Button, Field, Note } from "../ui/index.js";
import { unknownActionsWarning } from "./actions.js";
import { linesOf } from "./model.js";

/** @import { KnownActions } from "./actions.js" */
/** @import { IndexPermission, Role } from "./types.js" */

/** @type {IndexPermission} */
const NEW_PERMISSION = { index_patterns: [], allowed_actions: ["read"] };

/** @typedef {{label: string, name: string, hint?: string, items?: string[], required?: boolean}} LinesProps */

/** @param {LinesProps & {onInput?: (items: string[]) => void}} props */
export function Lines({ label, name, hint = "", items = [], required, onInput }) {
  return (
    <Field label={label} hint={`One on each line. ${hint}`}>
      <textarea
        class="mono"
        name={name}
        rows={Math.min(8, Math.max(2, items.length))}
        required={required}
        spellcheck={false}
        defaultValue={items.join("\n")}
        onInput={(event) => onInput?.(linesOf(event.currentTarget.value))}
      />
    </Field>
  );
}

/** @param {LinesProps & {known?: KnownActions}} props */
function ActionLines({ known, ...props }) {
  const [typed, setTyped] = useState(props.items ?? []);
  const warning = unknownActionsWarning(typed, known);
  return (
    <>
      <Lines {...props} onInput={setTyped} />
      {warning && <Note tone="warn">{warning}</Note>}
    </>
  );
}

/** @param {{role?: Role, known?: KnownActions, hasRules?: boolean}} props a token has no rules for documents and fields */
export function PermissionFields({ role, known, hasRules }) {
  const [rows, setRows] = useState((role?.index_permissions ?? [NEW_PERMISSION]).map((permission, id) => ({ ...permission, id })));
  const nextId = useRef(rows.length);
  return (
    <>
      <ActionLines
        known={known}
        label="Cluster permissions"
        name="cluster"
        items={role?.cluster_permissions}
        hint="Such as cluster_monitor, or cluster_composite_ops for bulk requests."
      />
      {rows.map(({ id, index_patterns, allowed_actions, dls, fls, masked_fields }, position) => (
        <fieldset key={id} class="stack security-group">
          <legend>Index permission {position + 1}</legend>
          <Lines label="Index patterns" name={`patterns.${id}`} items={index_patterns} required hint="Such as logs-*." />
          <ActionLines
            known={known}
            label="Allowed actions"
            name={`actions.${id}`}
            items={allowed_actions}
            required
            hint="Such as read, write, create_index or manage."
          />
          {hasRules && (
            <details open={Boolean(dls || fls?.length || masked_fields?.length)}>
              <summary>Limit documents and fields</summary>
              <div class="stack">
                <Field label="Document query" hint='Only matching documents are visible: {"term": {"team": "cart"}}'>
                  <textarea class="mono" name={`dls.${id}`} spellcheck={false} defaultValue={dls} />
                </Field>
                <Lines label="Visible fields" name={`fls.${id}`} items={fls} hint="~salary hides a field. An empty list shows all." />
                <Lines label="Masked fields" name={`masked.${id}`} items={masked_fields} />
              </div>
            </details>
          )}
          <div>
            <Button small onClick={() => setRows(rows.filter((row) => row.id !== id))}>
              Remove this permission
            </Button>
          </div>
        </fieldset>
      ))}
      <div>
        <Button small icon="plus" onClick={() => setRows([...rows, { ...NEW_PERMISSION, id: nextId.current++ }])}>
          Add an index permission
        </Button>
      </div>
    </>
  );
}
