// @ts-check
// What the Security page says and sends, as pure functions.

import { path } from "../lib/api.js";

/** @import { Mapping, Role, SecuredMember, User, Values } from "./types.js" */

export const API = "/_plugins/_security/api";

/**
 * @param {string} kind
 * @param {string} name
 */
export const entryPath = (kind, name) => API + path`/${kind}/${name}`;

/** Lists have one item on a line, because LDAP names and regular expressions contain commas. */
export const linesOf = (text = "") =>
  text
    .split("\n")
    .map((line) => line.trim())
    .filter(Boolean);

/**
 * Returns a JSON patch of the changed fields, so that the others stay as the cluster has them.
 *
 * @param {Record<string, unknown>} before
 * @param {Record<string, unknown>} after
 */
export function patchOf(before, after) {
  // The cluster would drop former users from `tandem` if the patch listed them in `users` and left that out.
  const changed = Object.entries(after).filter(
    ([key, value]) => key === "tandem" || JSON.stringify(value) !== JSON.stringify(before[key] ?? ""),
  );
  return changed.map(([key, value]) => ({ op: "add", path: `/${key}`, value }));
}

/**
 * Saves an edit. A list is replaced as a whole, so it refuses to write a field that has changed since the page read it.
 *
 * @param {Pick<SecuredMember, "get" | "call">} cluster
 * @param {string} kind
 * @param {string} name
 * @param {Record<string, unknown> | undefined} before absent if the entry did not exist
 * @param {Record<string, unknown>} after
 */
export async function saveEdit(cluster, kind, name, before, after) {
  const current = new Map(Object.entries(await cluster.get(`${API}/${kind}`))).get(name);
  const patch = patchOf(before ?? {}, after);
  const keys = patch.map((operation) => operation.path.slice(1));
  if (keys.some((key) => JSON.stringify(current?.[key]) !== JSON.stringify(before?.[key])))
    throw new Error(`Somebody has changed ${name} meanwhile. Cancel, and edit it again.`);
  await cluster.call(before ? "PATCH" : "PUT", entryPath(kind, name), before ? patch : after);
}

/**
 * Reads the fields of `PermissionFields`. Those of an index permission end with its number.
 *
 * @param {Values} values
 * @returns {Role}
 */
export function permissionsOf(values) {
  const numbers = Object.keys(values).flatMap((key) => /^patterns\.(\d+)$/.exec(key)?.[1] ?? []);
  const index_permissions = numbers.map((number) => ({
    index_patterns: linesOf(values[`patterns.${number}`]),
    dls: values[`dls.${number}`]?.trim() || undefined,
    fls: linesOf(values[`fls.${number}`]),
    masked_fields: linesOf(values[`masked.${number}`]),
    allowed_actions: linesOf(values[`actions.${number}`]),
  }));
  return { cluster_permissions: linesOf(values.cluster), index_permissions };
}

/** @param {Values} values */
export function tokenBodyOf(values) {
  const { cluster_permissions, index_permissions } = permissionsOf(values);
  if (cluster_permissions.length + index_permissions.length === 0) throw new Error("Give the token at least one permission.");
  return {
    name: values.name.trim(),
    duration_seconds: values.days ? Math.round(Number(values.days) * 86_400) : undefined,
    cluster_permissions,
    index_permissions: index_permissions.map(({ index_patterns, allowed_actions }) => ({ index_pattern: index_patterns, allowed_actions })),
  };
}

/** @param {Record<string, string[] | undefined>} lists by label */
export const labelled = (lists) => Object.entries(lists).flatMap(([label, list]) => (list?.length ? `${label}: ${list.join(", ")}` : []));

/** @param {Role} role */
export function describePermissions({ cluster_permissions, index_permissions }) {
  const indices = index_permissions.map(({ index_patterns, allowed_actions, dls, fls, masked_fields }) => {
    const limits = [dls && "some documents", fls?.length && "some fields", masked_fields?.length && "masked fields"].filter(Boolean);
    return `On ${index_patterns.join(", ")}: ${allowed_actions.join(", ")}${limits.length ? ` (${limits.join(", ")})` : ""}`;
  });
  return [...labelled({ Cluster: cluster_permissions }), ...indices];
}

/**
 * Returns the roles whose mappings name a user or its backend roles. Only the cluster evaluates patterns and addresses.
 *
 * @param {string} name
 * @param {User} user
 * @param {Record<string, Mapping>} mappings
 */
export function mappedRoles(name, user, mappings) {
  /** @param {string} role */
  const has = (role) => user.backend_roles.includes(role);
  return Object.keys(mappings).filter((role) => {
    const { users, backend_roles, and_backend_roles: all } = mappings[role];
    const isNamed = users.includes(name) && !mappings[role].tandem?.former_users.includes(name);
    return isNamed || users.includes("*") || backend_roles.some(has) || (all.length > 0 && all.every(has));
  });
}

/** @param {User} user */
export const isDisabled = (user) => user.attributes?.enabled?.toLowerCase() === "false";
