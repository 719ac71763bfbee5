// @ts-check
// The first line of the page: `headline`, unless two leaders, an operation, an empty cluster or the readiness has more to say. Pure.

import { missingOf, outlookOf, some, timeOf } from "./missing.js";
import { headline } from "./model.js";
import { isRunning, operationsOf, progressOf, titleOf } from "./operations.js";

/** @import { Link, Model, Operation, Site, Split, StoredSplit } from "./types.js" */

/**
 * @typedef {object} Summary
 * @property {string} tone
 * @property {string} title
 * @property {string} text
 * @property {Link} [link] what to promote
 * @property {Split[]} [splits] what to fail back
 * @property {{site: Site, splits: StoredSplit[]}} [twoLeaders] what to separate
 * @property {boolean} [isFollowing] whether every follower is well, whatever else is missing
 * @property {Split} [rebuilt] a group whose other cluster has nothing of it
 * @property {{site: Site, operation: Operation}} [running]
 */

/**
 * @param {Model} model
 * @returns {Summary}
 */
export function summary(model) {
  /** @type {Summary} */
  const news = headline(model);
  const twoLeaders = twoLeadersOf(model);
  if (twoLeaders) return twoLeaders;
  if (news.link) return { ...news, text: `${news.text} ${lossOf(news.link)}`.trim() };
  // A lost cluster matters more than the operation that waits for it.
  if (model.sites.some(({ cluster }) => cluster?.state === "down")) return news;
  const running = operationsOf(model.sites).find(({ operation }) => isRunning(operation));
  if (running) return { tone: "info", title: titleOf(running.site, running.operation), text: progressOf(running.operation), running };
  if (news.tone === "bad") return news;

  const empty = model.groups.find(
    ({ name, site, peer, isFollowed, indices }) =>
      !isFollowed &&
      site.isLive &&
      peer.isLive &&
      /** @type {const} */ (["groups", "indices"]).every((answer) => peer.answers[answer] && !peer.errors[answer]) &&
      !model.groups.some((twin) => twin.site.id === peer.id && twin.name === name) &&
      !indices.some((index) => peer.indices.has(index)),
  );
  if (empty) {
    const { name, site, peer } = empty;
    const text = `Only ${site.name} has it. If ${peer.name} was rebuilt, let it rejoin.`;
    return { tone: "warn", title: `${peer.name} has nothing of the group ${name}`, text, rebuilt: { site, leader: peer, group: empty } };
  }

  if (news.tone !== "ok") return news;
  const rows = missingOf(model).flatMap(({ leader, rows }) => rows.map((row) => ({ ...row, leader })));
  const unready = rows.find(({ group, problems, verdict }) => (group ? problems.length : !["ok", "muted"].includes(verdict.tone)));
  if (!unready) {
    const isKnown = rows.every(({ verdict }) => verdict.tone === "ok");
    return { ...news, ...(isKnown ? {} : { tone: "info", title: "Replication runs, but its readiness is not known" }), isFollowing: true };
  }
  const title = unready.group
    ? `The group ${unready.group} is not ready for a failover`
    : `Replication runs, but something would be missing if ${unready.leader.name} were lost`;
  return { tone: "warn", title, text: unready.problems.join("; "), isFollowing: !unready.group };
}

/**
 * Says what will be missing if a leader that does not answer is lost.
 *
 * @param {Link} link
 */
function lossOf({ site, leader, followers }) {
  const groups = followers.map(({ group }) => group);
  const outlook = outlookOf(site, followers[0].raw.leader_alias, groups);
  if (!outlook) return "";
  const { sentences, lateWrites, asOf } = outlook;
  const before = asOf ? `When ${leader.name} last answered, at ${timeOf(asOf)}, nothing was missing beyond the lag.` : "";
  return [sentences.length ? `Something will be missing: ${sentences.join("; ")}.` : before, ...lateWrites].join(" ").trim();
}

/**
 * Returns what a cluster says of two leaders. The other need not answer this browser.
 *
 * @param {Model} model
 * @returns {Summary | undefined}
 */
function twoLeadersOf(model) {
  const found = model.sites
    .filter(({ isLive, errors }) => isLive && !errors.promotions)
    .flatMap((site) => (site.answers.promotions?.splits ?? []).filter((split) => split.two_leaders).map((split) => ({ site, split })));
  // A rejoin that runs is about to end it.
  if (!found.length || operationsOf(model.sites).some(({ operation }) => isRunning(operation))) return undefined;
  const [{ site, split: first }] = found;
  const other = first.peer.cluster_name;
  const splits = found
    .filter((one) => one.site === site)
    .map(({ split }) => split)
    .filter(({ peer, group, promoted_here: here }) => peer.cluster_name === other && group === first.group && here === first.promoted_here);
  const [former, promoted] = first.promoted_here ? [other, site.name] : [site.name, other];
  const what = first.group ? `the group ${first.group}` : some(splits.map(({ index }) => `${index}`));
  const toFailBack = model.splits.filter(
    ({ site, leader, group }) => site.name === promoted && leader.name === former && leader.isLive && group?.name === first.group,
  );
  return {
    tone: "bad",
    title: `Both ${former} and ${promoted} take writes to ${what}`,
    text: `There are two leaders, and neither gets the writes of the other. Point all writers at ${promoted}, and let ${former} follow.`,
    splits: toFailBack.length ? toFailBack : undefined,
    twoLeaders: { site, splits },
  };
}
