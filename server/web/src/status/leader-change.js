// @ts-check
// Decides how prominent the newest failover or switchover is. Pure.

/** @import { PairStatus } from "./types.js" */

/** After this time, a problem is no longer presented as the aftermath of a leader change. */
const RECENT_MILLIS = 3_600_000;

/**
 * Whether the newest leader change explains the present: it is recent, its leader takes the writes, and the pair has yet to recover. In
 * any other case, good news of the past must not stand above the server's headline.
 *
 * @param {Pick<PairStatus, "state" | "leader" | "events">} status
 * @param {number} nowMillis
 */
export function isAftermath({ state, leader, events: [newest] }, nowMillis) {
  if (!newest || state === "protected" || state === "split_brain") return false;
  return newest.leader === leader.name && leader.takes_writes === true && nowMillis - newest.at_millis < RECENT_MILLIS;
}
