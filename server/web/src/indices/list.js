// @ts-check
// The order of the list of indices, and the deletion of one.

import { path } from "../lib/api.js";
import { WORST_FIRST } from "../status/labels.js";

/** @import { Index, Member, Row } from "./types.js" */

export const LIST = "/_cat/indices?format=json&bytes=b&expand_wildcards=all&h=index,uuid,health,status,pri,rep,docs.count,store.size";

/**
 * What each column sorts by, the smallest first: so the worst and the largest lead.
 *
 * @type {Record<string, (row: Row) => number>}
 */
const RANKS = {
  index: ({ index }) => Number(index.startsWith(".")),
  health: ({ health }) => ["red", "yellow", "green"].indexOf(health),
  documents: (row) => -Number(row["docs.count"]),
  size: (row) => -Number(row["store.size"]),
  protection: ({ protection }) => WORST_FIRST.indexOf(protection.tone),
};
const names = new Intl.Collator("en", { numeric: true });

/**
 * @param {Row[]} rows
 * @param {string} column
 */
export function sorted(rows, column) {
  return rows.toSorted((a, b) => RANKS[column](a) - RANKS[column](b) || names.compare(a.index, b.index));
}

/**
 * Deletes an index, unless its name has come to mean another since it was shown. Resolves to whether all nodes have confirmed it.
 *
 * @param {Pick<Member, "get" | "delete">} cluster
 * @param {Pick<Index, "index" | "uuid">} shown
 * @returns {Promise<boolean>}
 */
export async function remove(cluster, { index, uuid }) {
  const now = await cluster.get(path`/_cat/indices/${index}?format=json&expand_wildcards=all&h=uuid`);
  if (now.length !== 1 || now[0].uuid !== uuid) throw new Error(`${index} is another index by now, so nothing was deleted.`);
  return (await cluster.delete(path`/${index}`, undefined, { timeout: 0 })).acknowledged;
}
