// @ts-check
// The colours and words for the server's assessment. What a server leaves out is shown as unknown.

import { dateTime } from "../lib/format.js";
/** @import { Tone } from "../ui/index.js" */
/** @import { DataLoss, IndexProtection, PairStatus } from "./types.js" */

export const NO_ASSESSMENT = "The cluster gives no assessment.";

/** @type {Record<string, Tone>} */
const TONES = {
  protected: "ok",
  degraded: "warn",
  unprotected: "bad",
  split_brain: "bad",
  ok: "ok",
  pending: "info",
  warning: "warn",
  critical: "bad",
  problem: "bad",
};
/** @type {Record<string, Tone>} */
const LOSS_TONES = { none: "ok", bounded: "info", all: "bad" };
/** @type {Tone[]} */
export const WORST_FIRST = ["bad", "warn", "muted", "info", "ok"];

/** @param {string} [word] the state of a pair, a health, or a severity */
export const toneFor = (word = "unknown") => TONES[word] ?? "muted";

/**
 * A pair that recovers as it was built to is not protected, but it is no emergency either.
 *
 * @param {Pick<PairStatus, "state" | "phase" | "leader">} status
 * @returns {Tone}
 */
export function pairTone({ state, phase, leader }) {
  if (phase === "switching_over") return "info";
  if (leader.takes_writes && (phase === "rejoining" || phase === "catching_up")) return "info";
  return leader.takes_writes && phase === "failed_over" ? "warn" : toneFor(state);
}

/** @type {(one: {tone: Tone}, other: {tone: Tone}) => number} */
export const worstFirst = (one, other) => WORST_FIRST.indexOf(one.tone) - WORST_FIRST.indexOf(other.tone);

/** @param {string} word such as `split_brain` */
export const labelFor = (word) => word.charAt(0).toUpperCase() + word.slice(1).replaceAll("_", " ");

/**
 * Returns the role of the cluster that has given a status.
 *
 * @param {Pick<PairStatus, "group" | "state" | "answered_by" | "leader" | "standby">} status
 * @returns {{tone: Tone, text: string} | undefined}
 */
export function roleLabel({ group, state, answered_by: here, leader, standby }) {
  if (!group) return undefined;
  if (state === "split_brain") return { tone: "bad", text: "Split brain" };
  if (standby?.name === here) return { tone: "muted", text: "Standby" };
  if (leader.name !== here) return undefined;
  // A leader that is cut off may have been replaced without knowing it.
  return leader.takes_writes === false ? { tone: "warn", text: "Leader, takes no writes" } : { tone: "info", text: "Leader" };
}

/**
 * @param {string} index
 * @param {IndexProtection} [protection]
 * @returns {{tone: Tone, word: string, detail?: string}}
 */
export function replicaLabel(index, protection) {
  if (!protection) return { tone: "muted", word: "Unknown", detail: NO_ASSESSMENT };
  const { health, state, reason } = protection;
  return { tone: toneFor(health), word: labelFor(state), detail: reason && `${index} ${reason}` };
}

/**
 * @param {DataLoss} [loss]
 * @returns {{tone: Tone, text: string, detail?: string}}
 */
export function lossLabel(loss) {
  if (!loss) return { tone: "muted", text: "Unknown" };
  const detail = loss.description.replace(/^(none|unknown|everything): /, "");
  return { tone: LOSS_TONES[loss.extent] ?? "muted", text: labelFor(loss.extent), detail };
}

/**
 * @param {PairStatus["failover"]} failover
 * @returns {{tone: Tone, text: string, detail: string}}
 */
export function failoverLabel({ automatic, would_happen: wouldHappen, reason, maintenance_until: until }) {
  if (until) return { tone: "warn", text: "Suspended", detail: `for maintenance, until ${dateTime(until)}` };
  if (!automatic) return { tone: "muted", text: "Not set up", detail: reason };
  if (wouldHappen) return { tone: "ok", text: "Standby would take over", detail: reason };
  if (wouldHappen === false) return { tone: "warn", text: "Would not happen", detail: reason };
  return { tone: "muted", text: "Unknown", detail: reason };
}
