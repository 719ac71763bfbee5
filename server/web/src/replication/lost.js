// @ts-check
// The answers about lost writes, and the requests that go on over several of them.

import { count } from "../lib/format.js";
import { PATIENT } from "./requests.js";

/** @import { Tone } from "../ui/index.js" */
/** @import { Client } from "./types.js" */
/** @typedef {{node: string}} NodeFailure */
/**
 * @typedef {{index: string, pending: number, replayed: number, discarded: number, unreadable_lines: number, rolled_back: boolean,
 *   saved_at: string}} LostIndex
 */
/**
 * @typedef {{id: string, type: string, name: string, deletion?: boolean, conflict: boolean, current_digest?: string, differs: string[],
 *   lost?: unknown, current?: unknown}} LostDefinition
 */
/** @typedef {{id: string, index: string, reason: string, pending?: boolean}} LostRetired */
/** @typedef {{indices: LostIndex[], retired?: LostRetired[], definitions: LostDefinition[], failures: NodeFailure[]}} LostListing */
/** @typedef {{_seq_no: number, _source?: object}} Version */
/** @typedef {{_id: string, status: string, conflict?: string, error?: {reason: string}, lost: Version | null, current?: Version}} LostWrite */
/** @typedef {{counts: Record<string, number>, silent: Set<string>}} Total */

/** @type {Record<string, [Tone, string]>} The words for the status of a write, or for its conflict. */
export const STATES = {
  ready: ["ok", "No conflict"],
  present: ["ok", "The leader has it"],
  failed: ["bad", "Not compared"],
  changed: ["warn", "Changed since"],
  deleted: ["warn", "May have been deleted since"],
  unknown: ["warn", "May have changed since"],
  index_missing: ["warn", "The index is gone"],
  field_type: ["warn", "A field has another type now"],
};

const COUNTS = { written: "written", present: "present already", discarded: "discarded", conflicts: "in conflict", failed: "failed" };

/**
 * Repeats a request from where each answer has ended, and adds the answers up.
 *
 * @param {Pick<Client, "post">} cluster
 * @param {string} target
 * @param {object} body
 * @param {AbortSignal} [signal]
 * @returns {Promise<Total>}
 */
export async function toTheEnd(cluster, target, body, signal) {
  /** @type {Total} */
  const total = { counts: {}, silent: new Set() };
  let after;
  do {
    const answer = await cluster.post(target, { ...body, after }, { ...PATIENT, signal });
    for (const key of Object.keys(COUNTS)) total.counts[key] = (total.counts[key] ?? 0) + (answer[key] ?? 0);
    for (const { node } of answer.failures) total.silent.add(node);
    after = answer.next;
  } while (after);
  return total;
}

/**
 * @param {Total} total
 * @returns {[string, Tone]}
 */
export function outcomeOf({ counts, silent }) {
  const parts = Object.entries(COUNTS).flatMap(([key, word]) => (counts[key] ? [`${count(counts[key])} ${word}`] : []));
  if (silent.size) parts.push(`no answer from ${[...silent].join(", ")}`);
  return [parts.join(", ") || "nothing to do", counts.conflicts || counts.failed || silent.size ? "warn" : "ok"];
}
