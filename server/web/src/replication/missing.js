// @ts-check
// "If the leader were lost now, what would be missing?" for each group and for each leader as a whole. Pure.
//
// The answer of `_readiness` is some seconds old. So it is shown as ready only while the newer status of every member agrees.

import { count, plural, seconds } from "../lib/format.js";

/** @import { Tone } from "../ui/index.js" */
/** @import { Follower, Group, Model, Peer, Readiness, Site } from "./types.js" */

/** @typedef {{tone: Tone, text: string, detail?: string}} Cell */
/**
 * @typedef {object} Row
 * @property {string} [group] absent in the row of the whole leader
 * @property {Cell} verdict
 * @property {string[]} problems
 * @property {Cell} lag
 * @property {Cell} indices
 * @property {Cell} definitions
 * @property {Cell} takeover
 */

/** How many names a cell lists. */
const NAMES_MAX = 5;
/** @type {Cell} */
const UNKNOWN = { tone: "muted", text: "Unknown" };

/**
 * @param {Pick<Group, "site" | "name">} group
 * @param {Pick<Model, "followers">} model
 */
export const membersOf = ({ site, name }, { followers }) =>
  followers.filter((follower) => follower.site === site && follower.group === name);

/**
 * Returns the rows for each connection through which a cluster follows.
 *
 * @param {Model} model
 * @returns {{key: string, site: Site, leader: Peer, error?: Error, rows: Row[]}[]}
 */
export function missingOf(model) {
  const followed = model.groups.filter(({ isFollowed }) => isFollowed);
  const ends = [
    ...followed.map(({ site, peer, definition }) => ({ site, leader: peer, alias: definition.leader_alias })),
    ...model.followers.map(({ site, leader, raw }) => ({ site, leader, alias: raw.leader_alias })),
  ];
  const connections = new Map(ends.map((end) => [`${end.site.id} ${end.alias}`, end]));
  return [...connections].map(([key, { site, leader, alias }]) => {
    const error = site.errors.readiness;
    const whole = site.isLive && !error ? site.answers.readiness?.leaders.find((one) => one.leader_alias === alias) : undefined;
    const rows = followed
      .filter((group) => group.site === site && group.definition.leader_alias === alias)
      .map((group) => {
        const answer = whole?.groups.find((one) => one.group === group.name);
        const status = group.status?.status;
        const doubts = [
          ...doubtsOf(membersOf(group, model)),
          ...(status === "DEGRADED" || status === "PAUSED" ? [`The group is ${status.toLowerCase()}.`] : []),
        ];
        return { group: group.name, ...rowOf(answer, doubts) };
      });
    const doubts = [
      ...rows.filter(({ verdict }) => verdict.tone !== "ok").map(({ group }) => `The group ${group} is not ready.`),
      ...doubtsOf(model.followers.filter((follower) => follower.site === site && follower.raw.leader_alias === alias)),
    ];
    return { key, site, leader, error, rows: [...rows, rowOf(whole && together(whole), doubts)] };
  });
}

/**
 * Returns what is said of a leader, with the indices that its groups do not follow.
 *
 * @param {import("./types.js").LeaderReadiness} leader
 * @returns {Readiness}
 */
function together(leader) {
  return {
    ...leader,
    not_followed: Object.fromEntries([leader, ...leader.groups].flatMap((one) => Object.entries(one.not_followed ?? {}))),
  };
}

/** @param {Follower[]} followers */
function doubtsOf(followers) {
  const ailing = followers.filter(({ site, state }) => site.isLive && state.tone !== "ok");
  return ailing.length ? [`${some(ailing.map(({ index, state }) => `${index}: ${state.word.toLowerCase()}`))}.`] : [];
}

/**
 * @param {Readiness | undefined} answer
 * @param {string[]} doubts what the page knows against it
 * @returns {Row}
 */
function rowOf(answer, doubts) {
  if (!answer) return { verdict: UNKNOWN, problems: doubts, lag: UNKNOWN, indices: UNKNOWN, definitions: UNKNOWN, takeover: UNKNOWN };
  const isReady = answer.ready && !doubts.length;
  /** @param {string} kind */
  const toneOf = (kind) => (answer.problems.some((problem) => problem.kind === kind) ? "warn" : "muted");
  return {
    verdict: isReady ? { tone: "ok", text: "Ready" } : { tone: answer.reachable ? "warn" : "bad", text: "Not ready" },
    problems: answer.problems.length ? answer.problems.map(({ reason }) => reason) : doubts,
    lag: lagOf(answer, toneOf("lag")),
    indices: indicesOf(answer),
    definitions: definitionsOf(answer, toneOf("definitions")),
    takeover: takeoverOf(answer, isReady, toneOf("takeover")),
  };
}

/**
 * @param {Readiness} answer
 * @param {Tone} tone
 * @returns {Cell}
 */
function lagOf({ lag, reachable }, tone) {
  if (lag?.seconds == null) return UNKNOWN;
  return { tone, text: seconds(lag.seconds), detail: `${plural(lag.operations, "operation")}${reachable ? "" : " or more"}` };
}

/**
 * @param {Readiness} answer
 * @returns {Cell}
 */
function indicesOf({ not_covered: uncovered, not_followed: unfollowed = {}, problems }) {
  const names = [...new Set([...(uncovered ?? []), ...Object.keys(unfollowed)])];
  if (names.length) return { tone: "warn", text: plural(names.length, "index", "indices"), detail: some(names) };
  // Only the leader knows which indices it has.
  return problems.some(({ kind }) => kind === "leader") ? UNKNOWN : { tone: "muted", text: "None" };
}

/**
 * @param {Readiness} answer
 * @param {Tone} tone
 * @returns {Cell}
 */
function definitionsOf({ definitions }, tone) {
  if (!definitions) return UNKNOWN;
  const kinds = Object.entries(definitions)
    .map(([kind, { missing = [], different = [], withheld = 0 }]) => ({
      kind: kind.replaceAll("_", " "),
      names: [...missing.map((name) => `${name} (missing)`), ...different],
      withheld,
    }))
    .filter(({ names, withheld }) => names.length + withheld > 0);
  if (!kinds.length) return { tone: "muted", text: "None" };
  const total = kinds.reduce((sum, { names, withheld }) => sum + names.length + withheld, 0);
  const details = kinds.map(
    ({ kind, names, withheld }) => `${kind}: ${withheld ? `${count(withheld)} that you may not see` : some(names)}`,
  );
  return { tone, text: plural(total, "definition"), detail: details.join("; ") };
}

/**
 * @param {Readiness} answer
 * @param {boolean} isReady
 * @param {Tone} tone
 * @returns {Cell}
 */
function takeoverOf({ takeover }, isReady, tone) {
  if (!takeover) return { tone: "muted", text: "–" };
  if (takeover.would_happen) return { tone: isReady ? "ok" : "warn", text: "Would happen", detail: takeover.reason };
  return { tone, text: takeover.automatic ? "Would not happen" : "Only by hand", detail: takeover.reason };
}

/** @param {string[]} names */
function some(names) {
  const more = names.length - NAMES_MAX;
  return names.slice(0, NAMES_MAX).join(", ") + (more > 0 ? ` and ${count(more)} more` : "");
}
