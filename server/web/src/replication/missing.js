// @ts-check
// "If the leader were lost now, what would be missing?" for each group and for each leader as a whole. Pure.

import { count, plural, seconds } from "../lib/format.js";
import { reasonsOf } from "./findings.js";

/** @import { Tone } from "../ui/index.js" */
/** @import { Model, Peer, Readiness, Site } from "./types.js" */

/** @typedef {{tone: Tone, text: string, detail?: string}} Cell */
/**
 * @typedef {object} Row
 * @property {string} [group] absent in the row of the whole leader
 * @property {Cell} verdict
 * @property {string[]} problems
 * @property {string} [asOf] when the leader last answered, if the row tells of that time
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
        return { group: group.name, ...rowOf(answer) };
      });
    return { key, site, leader, error, rows: [...rows, rowOf(whole && together(whole))] };
  });
}

/**
 * Returns what is said of a leader, with the indices that its groups do not follow.
 *
 * @param {import("./types.js").LeaderReadiness} leader
 * @returns {Readiness}
 */
function together(leader) {
  const all = [leader, ...leader.groups];
  /** @param {(Pick<Readiness, "not_followed"> | undefined)[]} parts */
  const notFollowed = (parts) => Object.fromEntries(parts.flatMap((one) => Object.entries(one?.not_followed ?? {})));
  return {
    ...leader,
    ready: all.every((one) => one.ready),
    not_followed: notFollowed(all),
    last_known: leader.last_known && {
      ...leader.last_known,
      ready: all.every((one) => one.last_known?.ready),
      not_followed: notFollowed(all.map((one) => one.last_known)),
    },
  };
}

/**
 * Returns what `site` will be without once it has promoted these followers, and when their leader last answered if it is silent.
 *
 * @param {Site} site
 * @param {string} alias the connection to the leader
 * @param {(string | undefined)[]} groups
 * @returns {{sentences: string[], lateWrites: string[], asOf?: string} | undefined} nothing while it is not known
 */
export function outlookOf(site, alias, groups) {
  const leader = site.errors.readiness ? undefined : site.answers.readiness?.leaders.find((one) => one.leader_alias === alias);
  if (!leader?.will_be_missing) return undefined;
  const all = [...leader.groups.filter(({ group }) => groups.includes(group)), leader];
  const sentences = all.flatMap((one) => (one.will_be_missing ?? []).filter((sentence) => sentence !== one.late_writes));
  const lateWrites = all.flatMap((one) => (one.late_writes ? [`The ${one.late_writes}.`] : []));
  return { sentences: [...new Set(sentences)], lateWrites, asOf: leader.last_known?.at };
}

/**
 * @param {Readiness | undefined} answer
 * @returns {Row}
 */
function rowOf(answer) {
  if (!answer) return { verdict: UNKNOWN, problems: [], lag: UNKNOWN, indices: UNKNOWN, definitions: UNKNOWN, takeover: UNKNOWN };
  if (!answer.reachable && answer.last_known) return lastKnownRow(answer, answer.last_known);
  const isReady = answer.ready;
  /** @param {import("./findings.js").FindingKind} kind */
  const toneOf = (kind) => (reasonsOf(answer.problems, kind).length ? "warn" : "muted");
  return {
    verdict: isReady ? { tone: "ok", text: "Ready" } : { tone: answer.reachable ? "warn" : "bad", text: "Not ready" },
    problems: answer.problems.map(({ reason }) => reason),
    lag: lagOf(answer, toneOf("followerLag")),
    indices: indicesOf(answer),
    definitions: definitionsOf(answer, toneOf("metadataDiffers")),
    takeover: takeoverOf(answer, isReady, toneOf("noTakeover")),
  };
}

/**
 * Returns the row of a leader that does not answer. Only the lag and the takeover are of the present.
 *
 * @param {Readiness} answer
 * @param {NonNullable<Readiness["last_known"]>} known
 * @returns {Row}
 */
function lastKnownRow(answer, known) {
  const differing = reasonsOf(known.problems, "metadataDiffers");
  return {
    verdict: known.ready ? { tone: "info", text: "Was ready" } : { tone: "bad", text: "Was not ready" },
    asOf: known.at,
    problems: known.problems.map(({ reason }) => reason),
    lag: lagOf(answer, "warn"),
    indices: indicesOf({ ...known, reachable: true }),
    definitions: differing.length ? { tone: "warn", text: "Some", detail: differing.join("; ") } : { tone: "muted", text: "None" },
    takeover: takeoverOf(answer, false, "warn"),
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
function indicesOf({ not_covered: uncovered, not_followed: unfollowed = {}, problems, reachable }) {
  // Without the leader, `not_followed` names the followers that wait for it, which are the safe ones.
  if (!reachable) return UNKNOWN;
  const names = [...new Set([...(uncovered ?? []), ...Object.keys(unfollowed)])];
  if (names.length) return { tone: "warn", text: plural(names.length, "index", "indices"), detail: some(names) };
  // Only the leader knows which indices it has.
  return reasonsOf(problems, "leaderUnreachable").length ? UNKNOWN : { tone: "muted", text: "None" };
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
export function some(names) {
  const more = names.length - NAMES_MAX;
  return names.slice(0, NAMES_MAX).join(", ") + (more > 0 ? ` and ${count(more)} more` : "");
}
