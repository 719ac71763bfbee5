// @ts-check
// Switchover, failback and rejoin are operations of the server. This asks for them, and puts their answers in words.

import { path } from "../lib/api.js";
import { plural } from "../lib/format.js";
import { API } from "./model.js";
import { groupPath, PATIENT } from "./requests.js";

/** @import { Tone } from "../ui/index.js" */
/** @import { Connection, Group, Operation, Peer, Roles, Site } from "./types.js" */

/**
 * @typedef {object} Request
 * @property {"switchover" | "failback" | "rejoin"} type
 * @property {Site} site the cluster that runs it: the one that is to lead or, in a rejoin, to follow
 * @property {Peer} leader the cluster that leads now
 * @property {Pick<Group, "name" | "definition">} [group]
 * @property {{index: string, leaderIndex: string}[]} [pairs] without a group: the name of each index in `site` and in `leader`
 * @property {Roles} [roles]
 */

/**
 * Returns the call that starts an operation, or nothing while `site` has no connection to `leader`.
 *
 * @param {Request} request
 * @param {Connection[]} connections
 * @returns {{target: string, body: object} | undefined}
 */
export function callOf({ type, site, leader, group, pairs = [], roles }, connections) {
  const target = group ? groupPath(group.name, `/_${type}`) : `${API}/_${type}`;
  const body = { indices: group ? undefined : pairs.map(({ index }) => index), use_roles: roles };
  // A follower knows its connection, and its leader's names.
  if (type === "switchover") return { target, body };
  const alias = connections.find((connection) => connection.site.id === site.id && connection.target.id === leader.id)?.alias;
  if (alias === undefined) return undefined;
  const names = group ? undefined : Object.fromEntries(pairs.map(({ index, leaderIndex }) => [index, leaderIndex]));
  return { target, body: { ...body, leader_alias: alias, leader_indices: names } };
}

/**
 * Starts an operation. If a secured leader has not consented to it, the user's own credentials there give the consent.
 *
 * @param {Request} request
 * @param {{target: string, body: object}} call
 * @returns {Promise<Operation>}
 */
export async function start({ site, leader, group, pairs = [] }, { target, body }) {
  try {
    return await site.cluster.post(target, body, PATIENT);
  } catch (error) {
    if (typeOf(error) !== "switchover_not_allowed_exception" || leader.cluster?.state !== "up") throw error;
    const { cluster_uuid: uuid } = await site.cluster.get("/");
    const indices = group ? [group.definition.pattern] : pairs.map(({ leaderIndex }) => leaderIndex);
    await leader.cluster.post(`${API}/_allow_switchover`, { cluster_uuid: uuid, indices }, PATIENT);
    return site.cluster.post(target, body, PATIENT);
  }
}

/** @param {unknown} error */
export const typeOf = (error) => /** @type {{type?: string} | undefined} */ (error)?.type;

/** @param {Operation} operation */
export const operationPath = ({ id }) => API + path`/_operations/${id}`;

/** @param {Operation} operation */
export const isRunning = ({ state }) => state === "running" || state === "cancelling";

/**
 * Returns the operations of all clusters, the running ones first and then the newest. Both clusters list a switch; the old leader's half
 * stands in only while the other cannot be seen.
 *
 * @param {Site[]} sites
 */
export function operationsOf(sites) {
  const all = sites
    .filter(({ isLive, errors }) => isLive && !errors.operations)
    .flatMap((site) => (site.answers.operations?.operations ?? []).map((operation) => ({ site, operation })));
  const whole = new Set(all.filter(({ operation }) => operation.type !== "handover").map(({ operation }) => operation.id));
  return all
    .filter(({ operation }) => operation.type !== "handover" || !whole.has(operation.id))
    .sort(
      ({ operation: a }, { operation: b }) =>
        Number(isRunning(b)) - Number(isRunning(a)) || (b.started_at ?? "").localeCompare(a.started_at ?? ""),
    );
}

/**
 * @param {Pick<Site, "name">} site
 * @param {Operation} operation
 */
export function titleOf({ name }, { type, group, indices = [], peer }) {
  const what = group ? `the group ${group}` : indices.length === 1 ? indices[0].index : plural(indices.length, "index", "indices");
  return {
    switchover: `Switchover of ${what} to ${name}`,
    failback: `Failback of ${what} to ${name}`,
    rejoin: `Rejoin of ${what} in ${name}`,
    handover: `Switchover of ${what} to ${peer.cluster_name}`,
  }[type];
}

/**
 * Returns the step that is under way or has failed, with what it waits for.
 *
 * @param {Operation} operation
 */
export function progressOf({ steps }) {
  const at = steps.findIndex(({ state }) => state === "running" || state === "failed");
  if (at < 0) return "";
  const { description, detail } = steps[at];
  return `Step ${at + 1} of ${steps.length}: ${description}${detail ? `: ${detail}` : ""}`;
}

/**
 * Returns what to say about an operation that has ended.
 *
 * @param {Pick<Site, "name">} site
 * @param {Operation} operation
 * @returns {{tone: Tone, text: string} | undefined}
 */
export function outcomeOf({ name }, { type, state, steps, peer, error }) {
  const isPromoted = steps.some((step) => step.name === "promote" && step.state === "done");
  const writes = isPromoted ? ` ${name} takes the writes now, but ${peer.cluster_name} may not follow it.` : "";
  if (state === "failed") return { tone: "bad", text: `Failed: ${error?.reason}.${writes}` };
  if (state === "cancelled") return { tone: "warn", text: `Cancelled.${writes}` };
  if (state !== "done") return undefined;
  if (type === "rejoin" || type === "handover") return { tone: "ok", text: `${name} follows ${peer.cluster_name}.` };
  return { tone: "ok", text: `${name} ${type === "failback" ? "leads again" : "takes the writes now"}. Point the writers at it.` };
}

/**
 * Returns where the writes are that the delta resync has given up, if there are any.
 *
 * @param {Pick<Site, "name">} site
 * @param {Operation} operation
 */
export function dropsOf({ name }, { resynced = {} }) {
  const shards = Object.values(resynced).flat();
  const dropped = shards.reduce((sum, shard) => sum + shard.dropped + shard.brought_back, 0);
  if (!dropped) return undefined;
  return `Changes to ${plural(dropped, "document")} that only ${name} had are under Lost writes, where they can be replayed.`;
}
