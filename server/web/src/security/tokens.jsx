// @ts-check
// The API tokens. A secret is kept only while its dialog is open.

import { useState } from "preact/hooks";
import { usePolled } from "../cluster/common.jsx";
import { dateTime } from "../lib/format.js";
import { Entries, useDialog } from "../ui/entries.jsx";
import { Badge, Button, copy, Dialog, Field, FormDialog, Note } from "../ui/index.js";
import { PermissionFields } from "./fields.jsx";
import { API, describePermissions, entryPath, tokenBodyOf } from "./model.js";

/** @import { SecuredMember, Token, Values } from "./types.js" */

/** @param {{cluster: SecuredMember}} props */
export function Tokens({ cluster }) {
  const { data, error, reload } = usePolled(cluster, `${API}/apitokens`);
  const { dialog, show, onClose, removal } = useDialog(reload);
  const [secret, setSecret] = useState("");
  /** @param {Token} token */
  const entryOf = ({ id, name, expires_at, created_by, cluster_permissions, index_permissions: indices }) => {
    const index_permissions = indices.map(({ index_pattern, allowed_actions }) => ({ index_patterns: index_pattern, allowed_actions }));
    return {
      name,
      badge: expires_at <= Date.now() && <Badge tone="warn">expired</Badge>,
      lines: [
        `Created by ${created_by}, valid until ${dateTime(expires_at)}`,
        ...describePermissions({ cluster_permissions, index_permissions }),
      ],
      actions: removal("Revoke", name, "Programs that use this token are refused at once.", () =>
        cluster.delete(entryPath("apitokens", id)),
      ),
    };
  };
  /** @param {Values} values */
  const issue = async (values) => setSecret((await cluster.post(`${API}/apitokens`, tokenBodyOf(values))).token);
  const ask = () =>
    show(
      <FormDialog title="Create a token" kind="wide" submit="Create" onSubmit={issue} onClose={onClose}>
        <Field label="Name" hint="Letters, digits, hyphens, underscores and dots.">
          <input type="text" name="name" required autofocus autocomplete="off" />
        </Field>
        <Field label="Days until it expires" hint="Leave it empty for the cluster's maximum, which is 90 by default.">
          <input type="number" name="days" min={1} />
        </Field>
        <PermissionFields />
      </FormDialog>,
    );
  return (
    <>
      <Entries
        title="API tokens"
        entries={data?.map(entryOf)}
        error={error}
        action={
          <Button kind="primary" icon="plus" onClick={ask}>
            Create a token
          </Button>
        }
      />
      {dialog}
      {secret && !dialog && (
        <Dialog title="Your new token" onClose={() => setSecret("")}>
          <div class="stack">
            <Note tone="warn">Copy it now. The cluster keeps only its hash, and cannot show it again.</Note>
            <Field label="Token" hint="Send it in the header Authorization: ApiKey TOKEN.">
              <input type="text" class="mono" readOnly value={secret} />
            </Field>
            <footer>
              <Button icon="copy" onClick={() => copy(secret, "Copied the token")}>
                Copy
              </Button>
              <Button kind="primary" onClick={() => setSecret("")}>
                Done
              </Button>
            </footer>
          </div>
        </Dialog>
      )}
    </>
  );
}
