// @ts-check
// Groups the searches that differ only in their values. Pure.

import { OWN_REQUEST } from "../lib/api.js";

/**
 * @typedef {object} TopQuery
 * @property {string} id
 * @property {number} timestamp
 * @property {string} node_id
 * @property {string[]} indices
 * @property {number} total_shards
 * @property {Record<string, string>} labels
 * @property {object} [source]
 * @property {Record<string, number>} phase_latency_map
 * @property {{latency: {number: number}}} measurements
 * @property {{user?: string, source_excerpt?: string}} tandem
 */
/** @typedef {{key: string, shape: string, queries: TopQuery[]}} Group its queries are the slowest first */

/** The values of these keys name fields, so they belong to the shape. */
const FIELD_KEYS = ["field", "fields", "default_field", "path", "sort"];

/** @param {TopQuery} query */
export const millisOf = (query) => query.measurements.latency.number;

/** @param {TopQuery} query */
export const isConsoles = (query) => query.labels["X-Opaque-Id"] === OWN_REQUEST.opaqueId;

/**
 * Returns a group for each shape and list of indices, the one with the slowest search first.
 *
 * @param {TopQuery[]} queries
 */
export function groupByShape(queries) {
  /** @type {Map<string, Group>} */
  const groups = new Map();
  for (const query of queries.toSorted((a, b) => millisOf(b) - millisOf(a))) {
    const shape = query.source ? shapeOf(query.source) : shapeOfExcerpt(query.tandem.source_excerpt ?? "");
    const key = `${query.indices.toSorted()} ${shape}`;
    const group = groups.get(key) ?? { key, shape, queries: [] };
    group.queries.push(query);
    groups.set(key, group);
  }
  return [...groups.values()];
}

/**
 * Returns JSON with `?` for each value, sorted keys, and no repetitions in a list.
 *
 * @param {unknown} value
 * @param {string} [key] that of the value, or of its list
 * @returns {string}
 */
function shapeOf(value, key = "") {
  if (Array.isArray(value)) return `[${[...new Set(value.map((item) => shapeOf(item, key)))].join(",")}]`;
  if (typeof value === "string" && FIELD_KEYS.includes(key)) return JSON.stringify(value);
  // `exactJsonOf` keeps a long integer as an object without a prototype.
  if (value === null || typeof value !== "object" || Object.getPrototypeOf(value) === null) return "?";
  const members = Object.entries(value).map(([name, member]) => `${JSON.stringify(name)}:${shapeOf(member, name)}`);
  return `{${members.sort().join(",")}}`;
}

/**
 * The beginning of a large body cannot be parsed, so its values are replaced in the text.
 *
 * @param {string} excerpt
 */
function shapeOfExcerpt(excerpt) {
  const masked = excerpt.replace(/"(?:[^"\\]|\\.?)*(?:"(:)?|$)|[\w.+-]+/g, (token, colon) => (colon ? token : "?"));
  return `${masked.replace(/\?(,\??)+(?=\]|$)/g, "?")}…`;
}
