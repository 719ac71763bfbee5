// @ts-check
// Whether another cluster could go on with an index.
//
// A leader keeps a retention lease long after its follower is paused, promoted or lost. So a lease only says whom to ask, and an index is
// protected only on the word of that cluster.

import { failure as inWords } from "../lib/format.js";
import { API } from "../replication/model.js";

/** @import { Evidence, Index, Lease, Member, Other, Protection } from "./types.js" */

/** The words, the best first. */
export const WORDS = ["Protected", "Not ready", "Unknown", "Follower", "Unprotected"];
const PATIENCE_MILLIS = 10_000;

/**
 * Asks a cluster who follows it, and the others what they follow.
 *
 * @param {Member} cluster
 * @param {Member[]} all
 * @param {AbortSignal} signal
 * @returns {Promise<Evidence>}
 */
export async function gather(cluster, all, signal) {
  /** @type {(asked: Member, target: string) => ReturnType<Member["get"]>} */
  const ask = (asked, target) => asked.get(target, { signal, timeout: PATIENCE_MILLIS }).catch(() => undefined);
  /** @param {Member} other */
  const askOther = async (other) => {
    const [root, status, readiness] = await Promise.all(["/", `${API}/_status`, `${API}/_readiness`].map((target) => ask(other, target)));
    return root && status && readiness ? [{ uuid: root.cluster_uuid, follows: status.indices, leaders: readiness.leaders }] : [];
  };
  const [leases, status, others] = await Promise.all([
    ask(cluster, `${API}/_followers`),
    ask(cluster, `${API}/_status`),
    Promise.all(all.filter((other) => other !== cluster && other.state === "up").map(askOther)),
  ]);
  return { name: cluster.title, leases: leases?.indices, follows: status?.indices, others: others.flat() };
}

/**
 * @param {Pick<Index, "index" | "health" | "status">} index
 * @param {Evidence | undefined} evidence
 * @returns {Protection}
 */
export function protectionOf({ index, health, status }, evidence) {
  if (!evidence) return unknown("");
  const { name, leases, follows, others } = evidence;
  if (!leases || !follows) return unknown(`${name} does not tell about its replication.`);
  const all = (named(leases, index) ?? []).map((lease) => {
    const other = others.find(({ uuid }) => uuid === lease.follower_cluster_uuid);
    return other ? byFollower(index, name, lease, other) : unknown(`${lease.follower_cluster} has followed it, and cannot be asked here.`);
  });
  const followed = named(follows, index);
  if (followed) all.push({ tone: "info", word: "Follower", detail: `A copy of ${followed.leader_alias}:${followed.leader_index}.` });
  // Only an active primary reports its leases.
  else if (!all.length && (health === "red" || status !== "open")) return unknown("A closed or red index does not tell its followers.");
  return all.sort((a, b) => WORDS.indexOf(a.word) - WORDS.indexOf(b.word))[0] ?? unprotected("No follower is known.");
}

/**
 * @param {string} index
 * @param {string} name that of the index's cluster
 * @param {Lease} lease
 * @param {Other} other
 * @returns {Protection}
 */
function byFollower(index, name, { follower_cluster: cluster, follower_index: copy }, { follows, leaders }) {
  const status = named(follows, copy);
  if (status?.leader_index !== index) return unprotected(`${cluster} reports no follower of it any more.`);
  /** @type {(why: string) => Protection} */
  const notReady = (why) => ({ tone: "warn", word: "Not ready", detail: `In ${cluster}: ${inWords(why)}` });
  const leader = leaders.find(({ leader_alias: alias }) => alias === status.leader_alias);
  const group = status.tandem?.group?.name;
  const readiness = group ? leader?.groups.find((one) => one.group === group) : leader;
  if (!leader || !readiness) return unknown(`${cluster} does not tell whether it is ready.`);
  const own = named(readiness.not_followed ?? {}, copy);
  if (own) return notReady(`${copy} ${own}`);
  // That other indices have no follower takes nothing from this one.
  const problem = readiness.problems.find(({ kind }) => group || kind !== "not_covered");
  if (problem) return notReady(problem.reason);
  if (status.status !== "SYNCING" || status.tandem?.leader !== "reachable" || !readiness.reachable)
    return notReady(`${copy} is not following`);
  if (leader.cluster_name !== name) return unprotected(`${cluster} follows another cluster now.`);
  return { tone: "ok", word: "Protected", detail: `${cluster} follows it${group ? ` in the group ${group}` : ""}, and is ready.` };
}

/** @type {(detail: string) => Protection} */
const unknown = (detail) => ({ tone: "muted", word: "Unknown", detail });
/** @type {(detail: string) => Protection} */
const unprotected = (detail) => ({ tone: "warn", word: "Unprotected", detail });

/**
 * An index may be named `constructor`.
 *
 * @template T
 * @param {Record<string, T>} byName
 * @param {string} name
 */
function named(byName, name) {
  return Object.hasOwn(byName, name) ? byName[name] : undefined;
}
