// @ts-check
// The roles, each with its mapping.

import { usePolled } from "../cluster/common.jsx";
import { useCurrent } from "../lib/hooks.js";
import { newName } from "../lib/names.js";
import { Entries, useDialog } from "../ui/entries.jsx";
import { Badge, Button, Field, FormDialog, toast } from "../ui/index.js";
import { actionsOf, knownActions, unknownActionsWarning } from "./actions.js";
import { Lines, PermissionFields } from "./fields.jsx";
import { API, describePermissions, entryPath, labelled, linesOf, permissionsOf, saveEdit } from "./model.js";

/** @import { Mapping, MappingLists, Role, SecuredMember, Values } from "./types.js" */

/** @type {[keyof MappingLists, string][]} */
const MAPPING_LISTS = [
  ["users", "Users"],
  ["backend_roles", "Any of the backend roles"],
  ["and_backend_roles", "All of the backend roles"],
  ["hosts", "Addresses"],
];

/**
 * Returns nothing until the cluster has answered. A role can be edited without it.
 *
 * @param {SecuredMember} cluster
 * @returns {import("./actions.js").KnownActions | undefined}
 */
function useKnownActions(cluster) {
  /** @param {AbortSignal} signal */
  const load = async (signal) => {
    const targets = ["/_openapi.json?filter_path=paths.*.*.x-action", `${API}/actiongroups`, `${API}/roles`];
    const [openApi, groups, roles] = await Promise.all(targets.map((target) => cluster.get(target, { signal })));
    return knownActions(openApi, groups, roles);
  };
  return useCurrent(load, [cluster]).data;
}

/** @param {{cluster: SecuredMember}} props */
export function Roles({ cluster }) {
  const roles = usePolled(cluster, `${API}/roles`);
  const mappings = usePolled(cluster, `${API}/rolesmapping`);
  const known = useKnownActions(cluster);
  const { dialog, show, onClose, removal } = useDialog(() => {
    roles.reload();
    mappings.reload();
  });
  /** @type {Map<string, Mapping>} */
  const mapped = new Map(Object.entries(mappings.data ?? {}));
  /** @param {[string, Role]} entry */
  const entryOf = ([name, role]) => {
    const mapping = mapped.get(name);
    const holders = labelled(Object.fromEntries(MAPPING_LISTS.map(([key, label]) => [`Mapped to ${label.toLowerCase()}`, mapping?.[key]])));
    const former = labelled({ "Not for new internal users named": mapping?.tandem?.former_users });
    const warning = role.static ? undefined : unknownActionsWarning(actionsOf(role), known);
    const actions = (
      <>
        {mappings.data && (
          <Button small label={`Map ${name}`} onClick={() => show(<MappingDialog {...{ cluster, name, mapping, onClose }} />)}>
            Map…
          </Button>
        )}
        {!role.static && (
          <Button small label={`Edit ${name}`} onClick={() => show(<RoleDialog {...{ cluster, name, role, onClose }} />)}>
            Edit…
          </Button>
        )}
        {!role.static &&
          removal("Delete", name, "Its users lose its permissions at once. They would get a new role of the same name.", () =>
            cluster.delete(entryPath("roles", name)),
          )}
      </>
    );
    return {
      name,
      badge: role.static ? <Badge>built in</Badge> : warning && <Badge tone="warn">unknown action</Badge>,
      lines: [warning, role.description, ...describePermissions(role), ...holders, ...former],
      actions,
    };
  };
  const ownFirst = Object.entries(roles.data ?? {}).sort((a, b) => a[1].static - b[1].static || a[0].localeCompare(b[0]));
  const create = (
    <Button kind="primary" icon="plus" onClick={() => show(<RoleDialog {...{ cluster, onClose }} />)}>
      Create a role
    </Button>
  );
  return (
    <>
      <Entries title="Roles" entries={roles.data && ownFirst.map(entryOf)} error={roles.error ?? mappings.error} action={create} />
      {dialog}
    </>
  );
}

/** @param {{cluster: SecuredMember, name?: string, role?: Role, onClose: () => void}} props */
function RoleDialog({ cluster, name = "", role, onClose }) {
  const known = useKnownActions(cluster);
  /** @param {Values} values */
  const save = async (values) => {
    const body = { ...permissionsOf(values), description: values.description };
    if (role) await saveEdit(cluster, "roles", name, role, body);
    else await cluster.put(entryPath("roles", newName(values.name, await cluster.get(`${API}/roles`))), body);
    const warning = unknownActionsWarning(actionsOf(body), known);
    if (warning) toast(`Saved the role. ${warning}`, "warn");
    else toast("Saved the role");
  };
  return (
    <FormDialog title={role ? `Edit ${name}` : "Create a role"} kind="wide" submit="Save" onSubmit={save} onClose={onClose}>
      {!role && (
        <Field label="Name">
          <input type="text" name="name" required autofocus autocomplete="off" />
        </Field>
      )}
      <Field label="Description">
        <input type="text" name="description" defaultValue={role?.description} />
      </Field>
      <PermissionFields role={role} known={known} hasRules />
    </FormDialog>
  );
}

/** @param {{cluster: SecuredMember, name: string, mapping?: Mapping, onClose: () => void}} props */
function MappingDialog({ cluster, name, mapping, onClose }) {
  const former = mapping?.tandem?.former_users ?? [];
  /** @param {Values} values */
  const save = async (values) => {
    const body = Object.fromEntries(MAPPING_LISTS.map(([key]) => [key, linesOf(values[key])]));
    const stated = former.length > 0 ? { tandem: { former_users: former.filter((user) => !values[`renew.${user}`]) } } : {};
    await saveEdit(cluster, "rolesmapping", name, mapping, { ...body, ...stated });
    toast("Saved the mapping");
  };
  return (
    <FormDialog title={`Map ${name}`} submit="Save" onSubmit={save} onClose={onClose}>
      <p>Whoever matches one of these lists gets the role, including users of LDAP or single sign-on.</p>
      {MAPPING_LISTS.map(([key, label]) => (
        <Lines key={key} label={label} name={key} items={mapping?.[key]} />
      ))}
      {former.map((user) => (
        <label key={user} class="check">
          <input type="checkbox" name={`renew.${user}`} />
          The listed user {user} was deleted. Give the role to a new internal user of that name
        </label>
      ))}
    </FormDialog>
  );
}
