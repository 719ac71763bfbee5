// @ts-check
// A failback of everything that one cluster has taken over from another: an operation for each group, and one for the other indices.

import { plural } from "../lib/format.js";
import { sleep } from "../lib/live.js";
import { isRunning, operationPath } from "./operations.js";

/** @import { Request } from "./operations.js" */
/** @import { Model, Operation, Site, Split } from "./types.js" */

/** @typedef {Pick<Request, "group" | "pairs"> & {title: string}} Part */

const POLL_MILLIS = 400;

/**
 * Returns what the `site` of a split has taken over from its `leader`. That includes the groups that `leader` has rejoined since.
 *
 * @param {Pick<Model, "splits" | "groups">} model
 * @param {Split} split
 * @returns {Part[]}
 */
export function partsOf({ splits, groups }, { site, leader }) {
  const between = splits.filter((split) => split.site.id === site.id && split.leader.id === leader.id);
  // In a split `index` is the name in the cluster that leads now, and in a request the name in the one that is to lead.
  const pairs = between.flatMap(({ group, index, leaderIndex }) =>
    !group && index && leaderIndex ? [{ index: leaderIndex, leaderIndex: index }] : [],
  );
  const rejoined = groups.filter(
    (group) => group.isFollowed && group.promotions && group.site.id === leader.id && group.peer.id === site.id,
  );
  const byName = new Map([...rejoined, ...between.flatMap(({ group }) => group ?? [])].map((group) => [group.name, group]));
  return [
    ...(pairs.length ? [{ title: `${plural(pairs.length, "index", "indices")} outside groups`, pairs }] : []),
    ...[...byName].map(([name, group]) => ({ title: `The group ${name}`, group })),
  ];
}

/**
 * Runs operations one after the other, because a secured leader keeps only one consent for a cluster. None begins after one that was not
 * done, or once `signal` aborts.
 *
 * @param {Pick<Site["cluster"], "get">} cluster
 * @param {(() => Promise<Operation>)[]} starts
 * @param {(position: number, operation: Operation) => void} show
 * @param {AbortSignal} signal
 */
export async function runInTurn(cluster, starts, show, signal) {
  for (const [position, start] of starts.entries()) {
    signal.throwIfAborted();
    let operation = await start();
    show(position, operation);
    while (isRunning(operation)) {
      await sleep(POLL_MILLIS, signal);
      const known = operation;
      // The operation outlives an election, and so does the wait for it.
      operation = await cluster.get(operationPath(known), { signal }).catch((error) => {
        if (error.status >= 400 && error.status < 429) throw error;
        return known;
      });
      show(position, operation);
    }
    if (operation.state !== "done") return;
  }
}
