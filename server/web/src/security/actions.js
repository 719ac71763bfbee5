// @ts-check
// Finds the actions of a role that the cluster does not know. The cluster accepts them, since they may be a plugin's. Pure.

/** @import { Role } from "./types.js" */

/** @typedef {{groups: Set<string>, actions: string[]}} KnownActions */
/** @typedef {{allowed_actions: string[], static?: boolean}} ActionGroup */
/** @typedef {{paths: Record<string, Record<string, {"x-action"?: string}>>}} OpenApi */

/** Documented permissions that are neither the action of a route nor in a static role. */
const FURTHER_ACTIONS = [
  "cluster:admin/plugins/replication/push",
  "cluster:admin/plugins/replication/rehearsal/open",
  "cluster:monitor/shards",
  "indices:admin/plugins/archive/restore",
  "system:admin/system_index",
];

/** @param {Role} role */
export const actionsOf = (role) => [...role.cluster_permissions, ...role.index_permissions.flatMap((one) => one.allowed_actions)];

/**
 * No route lists every action, so they are collected from the routes and from what is built in.
 *
 * @param {OpenApi} openApi
 * @param {Record<string, ActionGroup>} groups
 * @param {Record<string, Role>} roles
 * @returns {KnownActions}
 */
export function knownActions(openApi, groups, roles) {
  const ofRoutes = Object.values(openApi.paths).flatMap((methods) => Object.values(methods).flatMap((one) => one["x-action"] ?? []));
  const ofGroups = Object.values(groups).flatMap((group) => (group.static ? group.allowed_actions : []));
  const ofRoles = Object.values(roles).flatMap((role) => (role.static ? actionsOf(role) : []));
  const actions = [...ofRoutes, ...ofGroups, ...ofRoles, ...FURTHER_ACTIONS].filter((action) => action.includes(":"));
  return { groups: new Set(Object.keys(groups)), actions: [...new Set(actions)] };
}

/**
 * Returns a sentence about the unknown ones among `names`, or nothing.
 *
 * @param {string[]} names
 * @param {KnownActions} [known] absent while it loads, and if the user may not read it
 */
export function unknownActionsWarning(names, known) {
  const unknown = known ? [...new Set(names)].filter((name) => !isKnown(name, known)) : [];
  if (unknown.length === 0) return undefined;
  return `Unknown ${unknown.length > 1 ? "actions" : "action"}: ${unknown.join(", ")}. Check the spelling: an action that does not exist allows nothing.`;
}

/** @type {(name: string, known: KnownActions) => boolean} */
function isKnown(name, { groups, actions }) {
  // Only the cluster evaluates regular expressions.
  if (groups.has(name) || /^\/.*\/$/.test(name)) return true;
  // OpenSearch's roles also name the parts of an action, as in `indices:data/write/bulk[s]`.
  const pattern = name.replace(/\[.*$/, "");
  return actions.some((action) => matchesGlob(pattern, action));
}

/**
 * Matches `*` and `?` without a regular expression, which a name with many stars would keep busy.
 *
 * @type {(pattern: string, text: string) => boolean}
 */
function matchesGlob(pattern, text) {
  // The lengths of the beginnings of `text` that the pattern has matched so far, in ascending order.
  let ends = [0];
  for (const char of pattern) {
    const [shortest] = ends;
    if (char === "*") ends = Array.from({ length: text.length - shortest + 1 }, (_, i) => shortest + i);
    else ends = ends.filter((end) => end < text.length && (char === "?" || char === text[end])).map((end) => end + 1);
    if (ends.length === 0) return false;
  }
  return ends.includes(text.length);
}
