// @ts-check
// Converts between the definition of a group and the values of its form. Pure.
//
// `PUT` replaces a whole definition. So only the values that the user has changed are written, onto the stored definition: whatever
// the form does not show, or cannot show exactly, is sent back as it came.

/** @import { Definition } from "./types.js" */

/** @typedef {Record<keyof typeof TEXTS, string> & Record<keyof typeof FLAGS | "failover", boolean>} Values */
/** @typedef {{show: (value: any) => string, read: (text: string) => unknown}} Codec An empty text reads as `undefined`. */

/** @type {Codec} */
const TEXT = { show: (value) => value ?? "", read: (text) => text.trim() || undefined };

/** @type {Codec} */
const LIST = {
  show: (value) => (value ?? []).join(", "),
  read(text) {
    const names = text.split(",").flatMap((name) => name.trim() || []);
    return names.length ? names : undefined;
  },
};

/** @type {Codec} */
const SETTINGS = {
  show: (value) => (Object.keys(value ?? {}).length ? JSON.stringify(value, null, 2) : ""),
  read(text) {
    try {
      return text.trim() ? JSON.parse(text) : undefined;
    } catch (error) {
      throw new Error(`The index settings are not JSON: ${/** @type {Error} */ (error).message}`);
    }
  },
};

/** The text fields, by their path in the definition. */
const TEXTS = {
  pattern: TEXT,
  "filters.exclude_index": LIST,
  follower_index_pattern: TEXT,
  settings: SETTINGS,
  "use_roles.leader_cluster_role": TEXT,
  "use_roles.follower_cluster_role": TEXT,
  templates: LIST,
  pipelines: LIST,
  scripts: LIST,
  policies: LIST,
  alone_after: TEXT,
  apply_delay: TEXT,
  "failover.mode": TEXT,
  "failover.witnesses": LIST,
  "failover.lease": TEXT,
  "failover.max_loss": TEXT,
};

/** The check boxes, by their path, with the server's defaults. */
const FLAGS = { synchronous: false, forward_writes: false, forward_requests: false, standby: false, "failover.rejoin": true };

/**
 * @param {Definition} definition
 * @returns {Values}
 */
export function valuesOf(definition) {
  /** @param {string} path */
  const at = (path) => path.split(".").reduce((/** @type {any} */ parent, key) => parent?.[key], definition);
  return Object.fromEntries([
    ...Object.entries(TEXTS).map(([path, codec]) => [path, codec.show(at(path))]),
    ...Object.entries(FLAGS).map(([path, fallback]) => [path, at(path) ?? fallback]),
    ["failover", Boolean(definition.failover)],
  ]);
}

/**
 * Returns `stored` with the changes that lead from the values `before` to `after`.
 *
 * @param {Definition} stored
 * @param {Values} before
 * @param {Values} after
 * @returns {Definition}
 * @throws {Error} if the settings are not JSON
 */
export function edited(stored, before, after) {
  const definition = structuredClone(stored);
  const paths = /** @type {(keyof Values)[]} */ ([...Object.keys(TEXTS), ...Object.keys(FLAGS)]);
  for (const path of paths.filter((path) => after[path] !== before[path] && (after.failover || !path.startsWith("failover.")))) {
    const value = after[path];
    assign(definition, path, typeof value === "string" ? TEXTS[/** @type {keyof typeof TEXTS} */ (path)].read(value) : value);
  }
  // A standby takes all definitions, and the server refuses lists of them.
  if (after.standby && !before.standby) for (const kept of ["templates", "pipelines", "scripts", "policies"]) delete definition[kept];
  if (!after.synchronous) delete definition.alone_after;
  if (before.failover && !after.failover) delete definition.failover;
  if (after.failover && !before.failover) definition.failover ??= {};
  return definition;
}

/**
 * Sets the value at a path. `undefined` removes it, together with an object that it leaves empty.
 *
 * @param {Record<string, any>} object
 * @param {string} path
 * @param {unknown} value
 */
function assign(object, path, value) {
  const [key, inner] = path.split(".");
  if (inner) {
    object[key] ??= {};
    assign(object[key], inner, value);
    if (!Object.keys(object[key]).length) delete object[key];
  } else if (value === undefined) delete object[key];
  else object[key] = value;
}
