// @ts-check
// The single requests that several dialogs send: connect, follow and promote.

import { path } from "../lib/api.js";
import { plural } from "../lib/format.js";
import { API } from "./model.js";

/** @import { Tone } from "../ui/index.js" */
/** @import { Peer, Promotion, Roles, Site } from "./types.js" */

/** These calls wait for the cluster's own timeouts, and are not to be given up half-way. */
export const PATIENT = { timeout: 0 };

export const DEFAULT_ROLES = {
  leader_cluster_role: "cross_cluster_replication_leader_full_access",
  follower_cluster_role: "cross_cluster_replication_follower_full_access",
};

/** @param {string} name */
export const groupPath = (name, verb = "") => API + path`/_group/${name}` + verb;

/**
 * Gives `site` a connection to `other`, under the name of that cluster.
 *
 * @param {Peer} site
 * @param {Peer} other
 */
export async function connect(site, other) {
  const alias = other.name.replace(/[.:*, ]/g, "-");
  if (site.answers.remotes?.[alias])
    throw new Error(`The connection ${alias} of ${site.name} leads elsewhere. Connect under another name first.`);
  await site.cluster?.post("/_remote/_add", { alias, seeds: other.seeds.slice(0, 3) }, PATIENT);
}

/**
 * Starts followers. An index that follows already is left alone, so that this can be repeated.
 *
 * @param {Site} site
 * @param {{index: string, leaderIndex: string}[]} pairs
 * @param {string} alias
 * @param {Roles} [roles]
 */
export async function follow(site, pairs, alias, roles) {
  const { indices } = await site.cluster.get(`${API}/_status`);
  for (const { index, leaderIndex } of pairs) {
    const present = indices[index];
    if (present?.leader_alias === alias && present.leader_index === leaderIndex && present.status !== "FAILED") continue;
    await site.cluster.put(API + path`/${index}/_start`, { leader_alias: alias, leader_index: leaderIndex, use_roles: roles }, PATIENT);
  }
}

/**
 * Sums up the answer of a promotion. `isWhole` says that every index was promoted.
 *
 * @param {Promotion} answer
 * @returns {{tone: Tone, text: string, isWhole: boolean}}
 */
export function reportOf(answer) {
  const indices = Object.entries(answer.indices ?? {});
  const left = [
    ...indices.flatMap(([index, { error }]) => (error ? [[index, error.reason]] : [])),
    ...Object.entries(answer.not_promoted ?? {}),
  ];
  const missing = indices.flatMap(([, { shards = [] }]) => shards).reduce((sum, shard) => sum + (shard.missing_operations ?? 0), 0);
  const dropped = answer.way_back?.dropped_operations;
  const isBlind = indices.some(([, { leader }]) => leader === "unreachable");
  const findings = [
    ...left.map(([index, why]) => `${index} is not promoted: ${why}.`),
    dropped
      ? `${plural(dropped, "later operation")} given up, and kept under Lost writes.`
      : missing > 0 && `Missing: ${plural(missing, "operation")}.`,
    ...new Set(indices.flatMap(([, { warning }]) => (warning ? [`Warning: ${warning}.`] : []))),
    isBlind && "What the leader took after its last answer is not counted.",
    ...indices.flatMap(([index, { lacks = {} }]) => Object.entries(lacks).map(([kind, names]) => `${index} lacks ${kind} ${names}.`)),
  ].filter(Boolean);
  if (!findings.length) return { tone: "ok", text: "Nothing is missing.", isWhole: true };
  const known = isBlind && findings.length === 1 ? "Nothing that is known here is missing. " : "";
  return { tone: left.length ? "bad" : "warn", text: known + findings.join(" "), isWhole: !left.length };
}
