// @ts-check
// The internal users.

import { useState } from "preact/hooks";
import { Toggle, usePolled } from "../cluster/common.jsx";
import { newName } from "../lib/names.js";
import { Entries, useDialog } from "../ui/entries.jsx";
import { Badge, Button, ErrorNote, Field, FormDialog, toast } from "../ui/index.js";
import { Lines } from "./fields.jsx";
import { API, entryPath, isDisabled, labelled, linesOf, mappedRoles, saveEdit } from "./model.js";

/** @import { SecuredMember, Token, User, Values } from "./types.js" */

/** @param {{cluster: SecuredMember}} props */
export function Users({ cluster }) {
  const { data, error, reload } = usePolled(cluster, `${API}/internalusers`);
  const mappings = usePolled(cluster, `${API}/rolesmapping`);
  const { dialog, show, onClose } = useDialog(reload);
  /** @param {[string, User]} entry */
  const entryOf = ([name, user]) => ({
    name,
    badge: name === cluster.user ? <Badge tone="info">you</Badge> : isDisabled(user) && <Badge tone="warn">disabled</Badge>,
    lines: [
      user.description,
      ...labelled({
        Roles: user.opendistro_security_roles,
        "Mapped by name to": mappedRoles(name, user, mappings.data ?? {}),
        "Backend roles": user.backend_roles,
      }),
    ],
    actions: (
      <>
        <Button small label={`Edit ${name}`} onClick={() => show(<UserDialog {...{ cluster, name, user, onClose }} />)}>
          Edit…
        </Button>
        {name !== cluster.user && (
          <Button small label={`Delete ${name}`} onClick={() => show(<DeleteDialog {...{ cluster, name, onClose }} />)}>
            Delete…
          </Button>
        )}
      </>
    ),
  });
  const create = (
    <Button kind="primary" icon="plus" onClick={() => show(<UserDialog {...{ cluster, onClose }} />)}>
      Create a user
    </Button>
  );
  return (
    <>
      <Entries title="Users" entries={data && Object.entries(data).map(entryOf)} error={error ?? mappings.error} action={create} />
      {dialog}
    </>
  );
}

/** @param {{cluster: SecuredMember, name: string, onClose: () => void}} props */
function DeleteDialog({ cluster, name, onClose }) {
  /** @type {Token[]} */
  const tokens = usePolled(cluster, `${API}/apitokens`).data ?? [];
  const live = tokens.filter((token) => token.created_by === name && token.expires_at > Date.now());
  /** @param {Values} values */
  const remove = ({ tokens: action }) => cluster.delete(entryPath("internalusers", name) + (action ? `?api_tokens=${action}` : ""));
  return (
    <FormDialog title={`Delete ${name}?`} submit="Delete" danger onSubmit={remove} onClose={onClose}>
      <p>The user can no longer sign in, and the tasks and policies that run as this user fail.</p>
      {live.length > 0 && (
        <Field label="API tokens of this user" hint={`A program may depend on them: ${live.map((token) => token.name).join(", ")}.`}>
          <select name="tokens" required>
            <option value="">Choose…</option>
            <option value="revoke">Revoke them</option>
            <option value="keep">Keep them until they expire</option>
          </select>
        </Field>
      )}
    </FormDialog>
  );
}

/** @param {{cluster: SecuredMember, name?: string, user?: User, onClose: () => void}} props */
function UserDialog({ cluster, name = "", user, onClose }) {
  const roles = usePolled(cluster, `${API}/roles`);
  const held = user?.opendistro_security_roles ?? [];
  const [chosen, setChosen] = useState(held);
  /** @param {Values} values */
  const save = async (values) => {
    const { password, description } = values;
    if (password !== values.repeated) throw new Error("The two passwords differ.");
    const body = { password, description, opendistro_security_roles: chosen, backend_roles: linesOf(values.backend_roles) };
    const isSwitched = user && isDisabled(user) !== Boolean(values.disabled);
    const switched = isSwitched ? { attributes: { ...user.attributes, enabled: String(!values.disabled) } } : {};
    if (user) await saveEdit(cluster, "internalusers", name, user, { ...body, ...switched });
    else await cluster.put(entryPath("internalusers", newName(values.name, await cluster.get(`${API}/internalusers`))), body);
    // Polling with the old password would count as failed sign-ins.
    const isOwnPassword = password && name === cluster.user;
    if (isOwnPassword) cluster.signOut();
    toast(isOwnPassword ? "Sign in with your new password" : "Saved the user");
  };
  return (
    <FormDialog title={user ? `Edit ${name}` : "Create a user"} kind="wide" submit="Save" onSubmit={save} onClose={onClose}>
      {!user && (
        <Field label="Name">
          <input type="text" name="name" required autofocus autocomplete="off" />
        </Field>
      )}
      <Field
        label="Password"
        hint={user ? "Leave it empty to keep the password." : "At least 12 characters, or 8 with lower case, upper case and digits."}
      >
        <input type="password" name="password" required={!user} autocomplete="new-password" />
      </Field>
      <Field label="Repeat the password">
        <input type="password" name="repeated" autocomplete="new-password" />
      </Field>
      <Field label="Description">
        <input type="text" name="description" defaultValue={user?.description} />
      </Field>
      {user && name !== cluster.user && (
        <label class="check">
          <input type="checkbox" name="disabled" defaultChecked={isDisabled(user)} />
          Disabled: the user cannot sign in
        </label>
      )}
      <ErrorNote error={roles.error} />
      <fieldset class="security-group">
        <legend>Roles</legend>
        <div class="security-roles">
          {[...new Set([...held, ...Object.keys(roles.data ?? {}).sort()])].map((role) => (
            <Toggle
              key={role}
              checked={chosen.includes(role)}
              onChange={() => setChosen(chosen.includes(role) ? chosen.filter((other) => other !== role) : [...chosen, role])}
            >
              {role}
            </Toggle>
          ))}
        </div>
      </fieldset>
      <Lines label="Backend roles" name="backend_roles" items={user?.backend_roles} hint="Groups that the mapping of a role can name." />
    </FormDialog>
  );
}
