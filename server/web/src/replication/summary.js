// @ts-check
// The first line of the page: `headline`, unless an operation, an empty cluster or an incomplete group has more to say. Pure.

import { missingOf } from "./missing.js";
import { headline } from "./model.js";
import { isRunning, operationsOf, progressOf, titleOf } from "./operations.js";

/** @import { Link, Model, Operation, Site, Split } from "./types.js" */

/**
 * @typedef {object} Summary
 * @property {string} tone
 * @property {string} title
 * @property {string} text
 * @property {Link} [link] what to promote
 * @property {Split[]} [splits] what to fail back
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
  // A lost cluster matters more than the operation that waits for it.
  if (news.link || model.sites.some(({ cluster }) => cluster?.state === "down")) return news;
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

  const rows = missingOf(model).flatMap(({ rows }) => rows);
  const unready = news.tone === "ok" && rows.find(({ group, problems }) => group && problems.length);
  return unready ? { tone: "warn", title: `The group ${unready.group} is not ready for a failover`, text: unready.problems[0] } : news;
}
