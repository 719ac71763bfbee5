// @ts-check
// Polls the status of a pair, and withdraws an answer as soon as it may be untrue.

import { useEffect, useState } from "preact/hooks";
import { useCurrent } from "../lib/hooks.js";
import { readStatus, STALE_MILLIS } from "./requests.js";

/** @import { Member } from "../indices/types.js" */
/** @import { PairStatus } from "./types.js" */

export const POLL_MILLIS = 2000;
const TICK_MILLIS = 1000;

/**
 * Returns the current `status`, or the `failure` that explains its absence, or neither while an answer is awaited.
 *
 * @param {Pick<Member, "get" | "state" | "title">} cluster
 * @param {number} [round] a change discards the answer and asks again
 * @param {number} [every] the milliseconds between two requests; 0 asks once
 * @returns {{status?: PairStatus, receivedAt?: number, failure?: string, isForbidden?: boolean}}
 */
export function usePairStatus(cluster, round = 0, every = POLL_MILLIS) {
  const { data, error } = useCurrent(
    async (signal) => ({ status: await readStatus(cluster, signal), receivedAt: Date.now() }),
    [cluster, cluster.state, round],
    every,
  );
  const [, setTick] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTick(Date.now()), TICK_MILLIS);
    return () => clearInterval(timer);
  }, []);
  if (cluster.state === "down") return { failure: `${cluster.title} does not answer this browser` };
  if (error instanceof Error) return { failure: error.message, isForbidden: "status" in error && error.status === 403 };
  if (data && Date.now() - data.receivedAt > STALE_MILLIS) return { failure: `the last answer is more than ${STALE_MILLIS / 1000} s old` };
  return data ?? {};
}
