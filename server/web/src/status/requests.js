// @ts-check
// The requests that read and operate a pair. Either cluster answers them.

import { sleep } from "../lib/live.js";

/** @import { Client } from "../replication/types.js" */
/** @import { PairOperation, PairStatus } from "./types.js" */

/** @typedef {{method: "post" | "delete", route: string, body?: object}} PairRequest */

const PATH = "/_plugins/_replication/_protection";
export const STATUS_PATH = `${PATH}/_status`;
/** An older assessment is shown as unknown. A new one takes several seconds while the other cluster is silent. */
export const STALE_MILLIS = 15_000;
const OPERATION_TIMEOUT_MILLIS = 300_000;
const POLL_MILLIS = 300;

/**
 * @param {Pick<Client, "get">} cluster
 * @param {AbortSignal} [signal]
 * @returns {Promise<PairStatus>}
 */
export function readStatus(cluster, signal) {
  return cluster.get(STATUS_PATH, { signal });
}

/**
 * @param {Pick<Client, "post" | "delete">} cluster
 * @param {PairRequest} request
 * @returns {Promise<PairOperation>}
 */
export function planOperation(cluster, { method, route, body }) {
  return cluster[method](`${PATH}/${route}?dry_run=true`, body, { timeout: OPERATION_TIMEOUT_MILLIS });
}

/**
 * Whether consent to one plan covers the other. Summaries and sizes of a loss are left out, because they change every second.
 *
 * @param {PairOperation} shown
 * @param {PairOperation} fresh
 */
export function isSamePlan(shown, fresh) {
  /** @param {PairOperation} plan */
  const terms = (plan) => JSON.stringify([plan.state, plan.to, plan.steps, plan.must_accept, plan.data_loss?.extent]);
  /** @param {string} text */
  const withoutNumbers = (text) => text.replace(/[\d.]+/g, "");
  const known = shown.warnings.map(withoutNumbers);
  return terms(shown) === terms(fresh) && fresh.warnings.every((warning) => known.includes(withoutNumbers(warning)));
}

/**
 * Carries out a plan, or waits further for a running operation. It names the new leader, so a repetition cannot change the leader back.
 * The server bounds the operation, and `signal` ends only the wait.
 *
 * @param {Pick<Client, "post" | "delete">} cluster
 * @param {PairRequest} request
 * @param {PairOperation} plan
 * @param {(progress: PairOperation) => void} show
 * @param {AbortSignal} signal
 */
export async function runOperation(cluster, { method, route, body }, plan, show, signal) {
  let { operation } = plan;
  while (!signal.aborted) {
    /** @type {PairOperation} */
    const progress = await cluster[method](`${PATH}/${route}`, body && { ...body, to: plan.to, operation }, {
      timeout: OPERATION_TIMEOUT_MILLIS,
    });
    show(progress);
    if (progress.state !== "running") return;
    operation = progress.operation;
    await sleep(POLL_MILLIS);
  }
}
