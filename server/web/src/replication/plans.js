// Promotion, switchover and failback as lists of steps, which the user reads before they run.
//
// A step is `{title, call, run, undo}`. `run({signal, tell})` may be called again after it has failed, and `tell(text, tone)` reports what
// it found. `undo` is called if the plan is given up later. A pair is `{index, leaderIndex}`: the follower's name and the leader's.

import { path } from "../lib/api.js";
import { bytes, plural } from "../lib/format.js";
import { sleep } from "../lib/live.js";
import { API } from "./model.js";

const POLL_MILLIS = 300;
/** These calls wait for the cluster's own timeouts, and are not to be given up half-way. */
export const PATIENT = { timeout: 0 };
/** A follower with at most this lag is close enough to stop the writes for the rest. */
const CLOSE_SECONDS = 2;

export const DEFAULT_ROLES = {
  leader_cluster_role: "cross_cluster_replication_leader_full_access",
  follower_cluster_role: "cross_cluster_replication_follower_full_access",
};

const reversed = (pairs) => pairs.map(({ index, leaderIndex }) => ({ index: leaderIndex, leaderIndex: index }));
const named = (pairs) => (pairs.length === 1 ? pairs[0].index : plural(pairs.length, "index", "indices"));
const single = (pairs, key = "index") => (pairs.length === 1 ? pairs[0][key] : "{index}");

/** Returns the alias that `site` has for `leader`, and the step that makes one if it has none. */
export function connecting(site, leader, connections) {
  const known = connections.find((connection) => connection.site.id === site.id && connection.target.id === leader.id);
  if (known) return { alias: known.alias, steps: [] };
  const alias = leader.name.replace(/[.:*, ]/g, "-");
  const run = () => {
    if (site.answers.remotes?.[alias])
      throw new Error(`The connection ${alias} of ${site.name} leads elsewhere. Connect under another name first.`);
    return site.cluster.post("/_remote/_add", { alias, seeds: leader.seeds.slice(0, 3) }, PATIENT);
  };
  return { alias, steps: [{ title: `Connect ${site.name} to ${leader.name}`, call: `${site.name}: POST /_remote/_add`, run }] };
}

/** Polls until `look` resolves to nothing. Until then it resolves to what is being waited for. */
export async function waitFor({ signal, tell }, look) {
  for (;;) {
    const waiting = await look().catch((error) => {
      if (error.status === 0 || error.status === 503) return error.message;
      throw error;
    });
    if (!waiting) return tell("");
    tell(waiting, "muted");
    await sleep(POLL_MILLIS, signal);
  }
}

async function statusesOf(site, pairs) {
  const { indices } = await site.cluster.get(`${API}/_status`);
  return pairs.map(({ index }) => ({ index, ...indices[index] }));
}

/** Returns why a follower is not level yet, or nothing. Throws if waiting will not help. */
function behind({ index, status, reason, tandem, bootstrap_details: copy }, isClose) {
  if (status === "PAUSED" || status === "FAILED") throw new Error(`${index} is ${status.toLowerCase()}: ${reason}`);
  if (!status) return `${index} does not follow yet`;
  if (status !== "SYNCING" || tandem?.delta?.state === "running") {
    return `${index} is being copied: ${tandem?.last_failure?.reason ?? `${bytes(copy?.bytes_recovered ?? 0)} so far`}`;
  }
  if (tandem?.leader !== "reachable") return `${index} does not reach its leader`;
  return isClose(tandem.lag) ? undefined : `${index} is ${plural(tandem.lag.operations, "operation")} behind`;
}

export const isLevel = (lag) => lag.operations === 0;
export const isClose = (lag) => isLevel(lag) || lag.seconds <= CLOSE_SECONDS;

/** The step that waits for followers. With `tellsDrops` it reports what their delta resync has dropped. */
export function catchingUp(site, pairs, title, enough, { tellsDrops } = {}) {
  const run = async (step) => {
    let statuses;
    await waitFor(step, async () => {
      statuses = await statusesOf(site, pairs);
      return statuses.map((status) => behind(status, enough)).find(Boolean);
    });
    if (tellsDrops) step.tell(...dropsOf(site, statuses));
  };
  return { title, call: `${site.name}: GET ${API}/_status`, run };
}

function dropsOf(site, statuses) {
  const shards = statuses.flatMap(({ tandem }) => tandem.delta?.shards ?? []);
  const total = (figure) => shards.reduce((sum, shard) => sum + figure(shard), 0);
  const moved = `${bytes(total((shard) => shard.bytes_moved))} moved.`;
  const dropped = total(({ documents }) => documents.dropped + documents.brought_back);
  if (!dropped) return [`${moved} Nothing was dropped.`, "ok"];
  const files = shards.filter(({ saved }) => saved).map(({ saved, node }) => `${saved} on ${node}`);
  return [`${moved} Changes to ${plural(dropped, "document")} that only ${site.name} had are saved in ${files.join(", ")}.`, "warn"];
}

/** The step that starts followers. An index that follows already is left alone, so that the step can be repeated. */
export function following(site, leader, pairs, alias, roles = site.cluster.secured ? DEFAULT_ROLES : undefined) {
  const run = async () => {
    for (const [i, present] of (await statusesOf(site, pairs)).entries()) {
      const { index, leaderIndex } = pairs[i];
      if (present.leader_alias === alias && present.leader_index === leaderIndex && present.status !== "FAILED") continue;
      const body = { leader_alias: alias, leader_index: leaderIndex, use_roles: roles };
      await site.cluster.put(API + path`/${index}/_start`, body, PATIENT);
    }
  };
  return {
    title: `Make ${named(pairs)} in ${site.name} follow ${leader.name}`,
    call: `${site.name}: PUT ${API}/${single(pairs)}/_start`,
    run,
  };
}

/** Returns the number of operations that the answer of a promotion reports as missing, and throws if an index was not promoted. */
export function missingOf(answer) {
  const indices = Object.entries(answer.indices ?? {});
  const failed = indices.filter(([, { error }]) => error);
  if (failed.length) throw new Error(failed.map(([index, { error }]) => `${index}: ${error.reason}`).join("; "));
  return indices.flatMap(([, { shards = [] }]) => shards).reduce((sum, shard) => sum + shard.missing_operations, 0);
}

/** Returns the text and the tone that sum up the answer of a promotion. */
export function reportOf(answer) {
  const indices = Object.entries(answer.indices ?? {});
  const missing = missingOf(answer);
  const isBlind = indices.some(([, { leader }]) => leader === "unreachable");
  const lacks = indices.flatMap(([index, { lacks = {} }]) =>
    Object.entries(lacks).map(([kind, names]) => `${index} lacks ${kind} ${names}.`),
  );
  const known = missing
    ? `Missing: ${plural(missing, "operation")}.`
    : isBlind
      ? "Nothing that is known here is missing."
      : "Nothing is missing.";
  const unknown = isBlind ? ["What the leader took after its last answer is not counted."] : [];
  return [[known, ...unknown, ...lacks].join(" "), missing || isBlind || lacks.length ? "warn" : "ok"];
}

/** The step that promotes followers. Its `answer` is the cluster's. */
export function promoting(site, pairs) {
  const step = {
    title: `Open ${named(pairs)} in ${site.name} for writes`,
    call: `${site.name}: POST ${API}/_promote`,
    async run({ tell }) {
      const left = (await statusesOf(site, pairs)).filter(({ status }) => status).map(({ index }) => index);
      step.hasBegun = true;
      const answer = left.length ? await site.cluster.post(`${API}/_promote`, { indices: left }, PATIENT) : {};
      step.answer = { indices: { ...step.answer?.indices, ...answer.indices } };
      if (Object.keys(step.answer.indices).length) tell(...reportOf(step.answer));
      else tell("This was done already; what is missing is not known here.", "warn");
    },
  };
  return step;
}

/** The step that blocks writes to the leader's indices. Following lifts the block; so does `undo`, unless the promotion has begun. */
export function blocking(leader, pairs, promotion) {
  const each = async (work) => {
    for (const { leaderIndex } of pairs) await work(leaderIndex);
  };
  const wasBlocked = new Map();
  const block = async (index) => {
    const settings = await leader.cluster.get(path`/${index}/_settings/index.blocks.write?flat_settings=true`);
    if (!wasBlocked.has(index)) wasBlocked.set(index, settings[index]?.settings["index.blocks.write"] === "true");
    await leader.cluster.put(path`/${index}/_block/write`, null, PATIENT);
  };
  const unblock = (index) =>
    wasBlocked.get(index) === false && leader.cluster.put(path`/${index}/_settings`, { "index.blocks.write": null });
  return {
    title: `Stop writes in ${leader.name}`,
    call: `${leader.name}: PUT /${single(pairs, "leaderIndex")}/_block/write`,
    run: () => each(block),
    undo: () => promotion.hasBegun || each(unblock),
  };
}

/** The write index of an alias is not replicated. Returns `note(site, pairs)`, which reads the flags there, and the step that sets them. */
function writeAliases(site) {
  const flagged = new Map();
  const note = async (from, pairs) => {
    for (const { index, leaderIndex } of pairs) {
      const answer = await from.cluster.get(path`/${leaderIndex}/_alias`);
      for (const [alias, options] of Object.entries(answer[leaderIndex]?.aliases ?? {})) {
        if (options.is_write_index) flagged.set(alias, { ...options, alias, index });
      }
    }
  };
  const run = async ({ tell }) => {
    if (flagged.size) await site.cluster.post("/_aliases", { actions: [...flagged.values()].map((add) => ({ add })) }, PATIENT);
    tell(flagged.size ? `Set for ${[...flagged.keys()].join(", ")}.` : "No alias has one.", "muted");
  };
  return { note, step: { title: `Set the write indices of aliases in ${site.name}`, call: `${site.name}: POST /_aliases`, run } };
}

/** Returns `step` with something done before it. */
export function preceded(first, step) {
  return { ...step, run: (context) => Promise.resolve(first()).then(() => step.run(context)) };
}

/** The follower takes the lead, and the leader follows it. No acknowledged write is lost. */
export function switchover({ site, leader, pairs, connections, roles }, aliases = writeAliases(site)) {
  const back = connecting(leader, site, connections);
  const promotion = promoting(site, pairs);
  const refuseLoss = () => {
    if (missingOf(promotion.answer))
      throw new Error(`${leader.name} has writes that ${site.name} lacks. It is left as it is, with writes blocked.`);
  };
  return [
    ...back.steps,
    preceded(() => aliases.note(leader, pairs), blocking(leader, pairs, promotion)),
    catchingUp(site, pairs, `Wait until ${site.name} has everything`, isLevel),
    promotion,
    aliases.step,
    preceded(refuseLoss, following(leader, site, reversed(pairs), back.alias, roles)),
    catchingUp(leader, reversed(pairs), `Wait until ${leader.name} follows`, isClose, { tellsDrops: true }),
  ];
}

/** The former leader follows the promoted indices by delta resync, and with `takesLead` then gets the lead back. */
export function failback({ site, leader, pairs, connections, roles, takesLead }) {
  const back = connecting(leader, site, connections);
  const aliases = writeAliases(leader);
  const own = pairs.map(({ leaderIndex }) => ({ index: leaderIndex, leaderIndex }));
  return [
    ...back.steps,
    preceded(() => aliases.note(leader, own), following(leader, site, reversed(pairs), back.alias, roles)),
    catchingUp(leader, reversed(pairs), `Wait until ${leader.name} has caught up`, isClose, { tellsDrops: true }),
    ...(takesLead ? switchover({ site: leader, leader: site, pairs: reversed(pairs), connections, roles }, aliases) : []),
  ];
}
