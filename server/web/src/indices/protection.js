// @ts-check
// Finds the server's assessment of each index: that of its pair, or else that of its follower.
//
// A leader keeps a retention lease long after its follower is paused, promoted or lost, so a lease only says whom to ask.

import { API } from "../replication/model.js";
import { labelFor, replicaLabel, toneFor, worstFirst } from "../status/labels.js";
import { STATUS_PATH } from "../status/requests.js";

/** @import { Evidence, Index, Lease, Member, Other, Protection } from "./types.js" */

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
  const [pair, groups, leases, status, others] = await Promise.all([
    ask(cluster, STATUS_PATH),
    ask(cluster, `${API}/_group`),
    ask(cluster, `${API}/_followers`),
    ask(cluster, `${API}/_status`),
    Promise.all(all.filter((other) => other !== cluster && other.state === "up").map(askOther)),
  ]);
  return { name: cluster.title, leases: leases?.indices, follows: status?.indices, others: others.flat(), pair, groups: groups?.groups };
}

/**
 * @param {Pick<Index, "index" | "health" | "status">} index
 * @param {Evidence | undefined} evidence
 * @returns {Protection}
 */
export function protectionOf({ index, health, status }, evidence) {
  if (!evidence) return unknown("");
  const { name, leases, follows, others, pair, groups } = evidence;
  if (!leases || !follows) return unknown(`${name} does not tell about its replication.`);
  const followed = named(follows, index);
  if (followed?.leader_alias) {
    const { tone, word } = replicaLabel(index, followed.tandem?.protection);
    return {
      tone: tone === "ok" ? "info" : tone,
      word: "Follower",
      detail: `A copy of ${followed.leader_alias}:${followed.leader_index}. ${word}.`,
    };
  }
  if (pair && groups?.some((group) => group.name === pair.group && group.indices.includes(index)))
    return { tone: toneFor(pair.state), word: labelFor(pair.state), detail: pair.headline.replace(`${labelFor(pair.state)}: `, "") };
  const all = (named(leases, index) ?? []).map((lease) => {
    const other = others.find(({ uuid }) => uuid === lease.follower_cluster_uuid);
    return other
      ? followerReport(index, name, lease, other)
      : unknown(`${lease.follower_cluster} has followed it, and cannot be asked here.`);
  });
  // Only an active primary reports its leases.
  if (!all.length && (health === "red" || status !== "open")) return unknown("A closed or red index does not tell its followers.");
  return all.sort(worstFirst).at(-1) ?? unprotected("No follower is known.");
}

/**
 * @param {string} index
 * @param {string} name that of the index's cluster
 * @param {Lease} lease
 * @param {Other} other
 * @returns {Protection}
 */
function followerReport(index, name, { follower_cluster: cluster, follower_index: copy }, { follows, leaders }) {
  const status = named(follows, copy);
  if (status?.leader_index !== index) return unprotected(`${cluster} reports no follower of it any more.`);
  const leader = leaders.find(({ leader_alias: alias }) => alias === status.leader_alias);
  if (leader?.cluster_name !== name) return unknown(`${cluster} does not name ${name} as its leader.`);
  const { tone, word, detail } = replicaLabel(copy, status.tandem?.protection);
  return { tone, word, detail: detail ? `In ${cluster}: ${detail}` : `Its follower is ${copy} in ${cluster}.` };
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
