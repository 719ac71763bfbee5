// @ts-check
// The first line of the Replication page: the worst of what the servers report, and the next steps to offer. Pure.

import { dateTime, plural } from "../lib/format.js";
import { conditionOf } from "../shell/fleet.js";
import { NO_ASSESSMENT, pairTone, toneFor, worstFirst } from "../status/labels.js";
import { missingOf, outlookOf, some } from "./missing.js";
import { isRunning, operationsOf, progressOf, titleOf } from "./operations.js";

/** @import { Group, Link, Model, Operation, Site, Split, StoredSplit } from "./types.js" */

/**
 * @typedef {object} Summary
 * @property {import("../ui/index.js").Tone} tone
 * @property {string} title
 * @property {string} text
 * @property {import("../status/types.js").PairStatus} [status] that of the pair whose headline this is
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
  const withoutStatus = missingPairStatus(model);
  if (withoutStatus) return withoutStatus;

  const twoLeaders = twoLeadersOf(model);
  if (twoLeaders) {
    const verdict = pairReports(model).find(({ status }) => status?.state === "split_brain");
    return { ...twoLeaders, ...verdict };
  }
  const link = model.links.find(isDisconnected);
  // A lost cluster matters more than the operation that waits for it.
  if (!link && !model.sites.some(({ cluster }) => cluster?.state === "down")) {
    const running = operationsOf(model.sites).find(({ operation }) => isRunning(operation));
    if (running) return operationReport(model, running);
  }
  const reports = [pairReports, outageReports, groupReports, followerReports, readinessReports].flatMap((collect) => collect(model));
  const returned = model.splits.find(({ leader, group }) => leader.isLive && !group?.definition.failover?.rejoin);
  const rebuilt = model.groups.find((group) => isPeerEmpty(model, group));
  const first = reports.sort(worstFirst)[0] ?? withoutFollowers(model);
  if (rebuilt && !link) {
    const { name, site, peer } = rebuilt;
    const text = `${peer.name} has nothing of the group ${name}. If it was rebuilt, let it rejoin.`;
    return { ...first, text, rebuilt: { site, leader: peer, group: rebuilt } };
  }
  return {
    ...first,
    link,
    splits:
      returned &&
      model.splits.filter(({ site, leader, group }) => site === returned.site && leader === returned.leader && group === returned.group),
    isFollowing: model.followers.every(({ state }) => state.tone === "ok"),
  };
}

/** @param {Link} link */
const isDisconnected = ({ site, followers }) => site.isLive && followers.some(({ isCutOff, isRunning }) => isCutOff && isRunning);

/**
 * Whether the status of a pair speaks for this group.
 *
 * @type {(model: Model, site: Site, group?: string) => boolean}
 */
const isInPair = ({ pairs }, site, group) => pairs.some(({ sites, status }) => sites.includes(site) && status.group === group);

/** @type {(model: Model, group: Group) => boolean} */
const isPeerEmpty = (model, { name, site, peer, isFollowed, indices }) =>
  !isFollowed &&
  site.isLive &&
  peer.isLive &&
  /** @type {const} */ (["groups", "indices"]).every((answer) => peer.answers[answer] && !peer.errors[answer]) &&
  !model.groups.some((twin) => twin.site.id === peer.id && twin.name === name) &&
  !indices.some((index) => peer.indices.has(index));

/** @type {(model: Model, running: NonNullable<Summary["running"]>) => Summary} */
function operationReport(model, running) {
  const { site, operation } = running;
  const title = titleOf(site, operation);
  const pairs = model.pairs.filter(({ sites, status }) => sites.includes(site) && status.group === operation.group);
  const [verdict] = pairReports({ ...model, pairs });
  if (verdict) return { ...verdict, text: `${title}. ${progressOf(operation)}`, running };
  return { tone: "info", title, text: progressOf(operation), running };
}

/** @type {(model: Model) => Summary[]} */
function pairReports({ pairs }) {
  return pairs.map(({ status }) => ({
    tone: pairTone(status),
    title: status.headline,
    text: `Reported by ${status.answered_by}`,
    status,
  }));
}

/**
 * Tells of the outages that no pair's status covers. What this browser can reach does not overrule a server's verdict.
 *
 * @type {(model: Model) => Summary[]}
 */
function outageReports(model) {
  const links = model.links.filter(({ site, followers }) => !followers.every(({ group }) => isInPair(model, site, group)));
  const splits = model.splits.filter(({ site, group }) => !isInPair(model, site, group?.name));
  const assessed = model.groups.filter(({ site, name }) => isInPair(model, site, name)).map(({ peer }) => peer.id);
  const sites = model.sites.filter(({ id, cluster }) => cluster?.state !== "down" || !assessed.includes(id));
  /** @type {Summary[]} */
  const reports = [];
  for (const link of links.filter(isDisconnected)) {
    const { site, leader } = link;
    const advice =
      leader.cluster?.state === "up"
        ? `${leader.name} still answers this browser, so it may still take writes. Look at the network between them before you promote.`
        : `Wait, or promote ${site.name} if ${leader.name} is lost.`;
    reports.push({ tone: "bad", title: `${site.name} cannot reach ${leader.name}`, text: `${advice} ${describeOutlook(link)}`.trim() });
  }
  if (splits.length) {
    const [{ site, leader }] = splits;
    const names = splits.filter((split) => split.site === site).map(({ group, index }) => (group ? `the group ${group.name}` : `${index}`));
    reports.push({
      tone: "warn",
      title: `${site.name} has taken over ${some(names)}`,
      text: `Point the writers at ${site.name}. ${leader.name} does not follow it yet.`,
    });
  }
  for (const { id, name, cluster, isLive, errors, answers } of sites) {
    const condition = conditionOf({ state: cluster?.state, health: cluster?.health });
    if (cluster?.state === "down" && !splits.some(({ leader }) => leader.id === id))
      reports.push({ tone: "bad", title: `${name} does not answer`, text: "The console keeps trying." });
    if (cluster?.state === "up" && condition.tone === "bad")
      reports.push({ tone: "bad", title: `Health of ${name}: ${condition.word}`, text: "Its Cluster page shows which nodes are missing." });
    if (cluster?.state === "up" && (!isLive || !answers.groups || errors.groups))
      reports.push({
        tone: "muted",
        title: `Unknown: ${name} has not reported its replication`,
        text: (errors.status ?? errors.groups)?.message ?? "",
      });
  }
  return reports;
}

/** @type {(model: Model) => Summary[]} */
function groupReports(model) {
  return model.groups
    .filter(({ site, name }) => site.isLive && !isInPair(model, site, name))
    .flatMap(({ name, site, peer, definition, status, isFollowed }) => {
      const protection = status?.tandem?.protection;
      /** @type {(text?: string) => Summary[]} */
      const unknown = (text = "") => [{ tone: "muted", title: `Unknown: the protection of the group ${name}`, text }];
      if (!protection) return unknown(status && NO_ASSESSMENT);
      if (protection.health !== "ok") {
        const text = protection.problems.map(({ message }) => message).join("; ");
        return [{ tone: toneFor(protection.health), title: `The group ${name} in ${site.name}: ${protection.health}`, text }];
      }
      if (definition.standby) return unknown(site.errors.pair?.message);
      const isFollowerHeard = isFollowed || (peer.isLive && model.groups.some((twin) => twin.site.id === peer.id && twin.name === name));
      return isFollowerHeard ? [] : unknown(`${site.name} leads it. The console of ${peer.name} shows how it follows.`);
    });
}

/** @type {(model: Model) => Summary[]} */
function followerReports(model) {
  const followers = model.followers.filter(({ site, group }) => !isInPair(model, site, group));
  if (!followers.length) return [];
  const [{ tone, word, detail = "" }] = followers.map(({ state }) => state).sort(worstFirst);
  if (tone === "ok") {
    const sentences = model.links.map(
      (link) => `${link.site.name} follows ${plural(link.followers.length, "index", "indices")} of ${link.leader.name}.`,
    );
    return [{ tone, title: "Replication is healthy", text: sentences.join(" ") }];
  }
  const names = followers.filter(({ state }) => state.word === word).map(({ index }) => index);
  return [{ tone, title: `${some(names)}: ${word.toLowerCase()}`, text: detail }];
}

/** @type {(model: Model) => Summary[]} */
function readinessReports(model) {
  return missingOf(model)
    .filter(({ site, rows }) => !rows.some(({ group }) => isInPair(model, site, group)))
    .flatMap(({ leader, rows }) =>
      rows
        .filter(({ verdict }) => verdict.tone !== "ok")
        .map(({ verdict: { tone }, problems }) => ({
          tone,
          title: `${tone === "muted" ? "Unknown: what" : "Something"} would be missing if ${leader.name} were lost`,
          text: problems.join("; "),
        })),
    );
}

/** @type {(model: Model) => Summary} */
function withoutFollowers({ sites }) {
  const leases = sites.flatMap(({ answers }) => Object.values(answers.leases?.indices ?? {}).flat());
  const names = [...new Set(leases.map((lease) => lease.follower_cluster))];
  if (names.length)
    return {
      tone: "muted",
      title: `History is kept for followers in ${some(names)}`,
      text: "Only a follower's cluster reports whether it still follows.",
    };
  return { tone: "info", title: "No index follows yet", text: "Choose Protect… to pair two clusters, or follow single indices." };
}

/**
 * Says what will be missing if a leader that does not answer is lost.
 *
 * @param {Link} link
 */
function describeOutlook({ site, leader, followers }) {
  const groups = followers.map(({ group }) => group);
  const outlook = outlookOf(site, followers[0].raw.leader_alias, groups);
  if (!outlook) return "";
  const { sentences, lateWrites, asOf } = outlook;
  const before = asOf ? `When ${leader.name} last answered, at ${dateTime(asOf)}, nothing was missing beyond the lag.` : "";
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
    text: `Split brain: there are two leaders, and neither gets the writes of the other. Point all writers at ${promoted}, and let ${former} follow.`,
    splits: toFailBack.length ? toFailBack : undefined,
    twoLeaders: { site, splits },
  };
}

/**
 * Says why a pair has no current status. The other answers come sooner, and alone they tell of a routine failover as work for the operator.
 *
 * @param {Model} model
 * @returns {Summary | undefined}
 */
function missingPairStatus({ pairs, sites, groups }) {
  /** @param {Site} site */
  const isUnanswered = (site) =>
    site.answers.pair === undefined && !site.errors.pair && groups.some((group) => group.site === site && group.definition.standby);
  const awaited = sites.filter((site) => site.cluster?.state === "up" && (site.answers.pair?.group || isUnanswered(site)));
  if (pairs.length || !awaited.length) return undefined;

  const failed = awaited.find(({ errors }) => errors.pair);
  if (!failed) return { tone: "muted", title: "Waiting for the status of the pair", text: "" };
  return { tone: "muted", title: `Unknown: ${failed.name} gives no status`, text: failed.errors.pair?.message ?? "" };
}
