// Turns the answers of all clusters into sites, followers and links. Pure.
//
// A site is a cluster as this page shows it. It has no `cluster` if it is known only as a connection of another one.

import { bytes, failure as inWords, seconds } from "../lib/format.js";
import { lossLabel, replicaLabel, toneFor, worstFirst } from "../status/labels.js";

export const API = "/_plugins/_replication";

const sum = (values) => values.reduce((total, value) => total + (value ?? 0), 0);
const worstOf = (things) => things.map(({ state }) => state).sort(worstFirst)[0];

/**
 * @param views for each cluster `{cluster, answers, errors, rates}`
 */
export function overview(views) {
  const sites = views.map(siteOf);
  const connections = sites
    .slice()
    .flatMap((site) =>
      Object.entries(site.answers.remotes ?? {}).map(([alias, info]) => ({ site, alias, info, target: resolve(sites, site, alias) })),
    );
  const groups = sites.slice().flatMap((site) => groupsOf(sites, site));
  const followers = sites
    .slice()
    .flatMap((site) => followedBy(site).map(([index, raw]) => followerOf(sites, site, index, raw)))
    .sort((a, b) => a.index.localeCompare(b.index) || a.site.name.localeCompare(b.site.name));
  const splits = sites.slice().flatMap((site) => recordedSplits(sites, site, groups));
  sites.sort((a, b) => a.name.localeCompare(b.name));
  const links = gather(followers, (follower) => `${follower.leader.id}>${follower.site.id}`).map(linkOf);
  return {
    sites,
    connections,
    groups,
    followers,
    links,
    splits,
    pairs: reportedPairs(sites),
  };
}

/** Returns the name of the cluster that a connection of `site` leads to. */
export function nameBehind({ connections }, site, alias) {
  return connections.find((connection) => connection.site === site && connection.alias === alias)?.target.name ?? alias;
}

/** Returns lists of the things that have the same key. */
export function gather(things, keyOf) {
  const lists = new Map();
  for (const thing of things) {
    if (!lists.has(keyOf(thing))) lists.set(keyOf(thing), []);
    lists.get(keyOf(thing)).push(thing);
  }
  return [...lists.values()];
}

function siteOf({ cluster, answers, errors, rates }) {
  return {
    id: cluster.id,
    name: cluster.title,
    cluster,
    answers,
    errors,
    rates,
    /** Whether what it says about its followers is current. */
    isLive: cluster.state === "up" && Boolean(answers.status) && !errors.status,
    seeds: Object.values(answers.nodes?.nodes ?? {}).map((node) => node.transport_address),
    indices: new Set(answers.indices?.indices.map(({ name }) => name)),
  };
}

/** Returns the name of the cluster behind a connection, if `site` has reported it. */
function remoteName({ answers }, alias) {
  const leader = answers.readiness?.leaders.find((leader) => leader.leader_alias === alias);
  const group = answers.groups?.find(({ definition }) => definition.leader_alias === alias);
  const promotion = answers.promotions?.promotions?.find((record) => record.leader_alias === alias);
  const split = promotion && answers.promotions.splits.find(({ peer }) => peer.cluster_uuid === promotion.leader_cluster_uuid);
  return leader?.cluster_name ?? group?.peer?.cluster_name ?? split?.peer.cluster_name;
}

/** Returns the site that `site` knows as the cluster `name`, through a connection if it has one. */
function resolvePeer(sites, site, name) {
  const alias = Object.keys(site.answers.remotes ?? {}).find((alias) => (remoteName(site, alias) ?? alias) === name);
  return resolve(sites, site, alias, name);
}

/** Returns the site that `alias` means in `site`: by address, by name, or by the leases that it keeps. Adds one if there is none. */
function resolve(sites, site, alias, name = remoteName(site, alias) ?? standInName(site, alias)) {
  const info = site.answers.remotes?.[alias];
  const addresses = info?.seeds ?? [info?.proxy_address];
  const others = sites.filter((other) => other !== site);
  const hasLease = (other) =>
    leasesOf(other).some(
      (lease) =>
        alias && lease.follower_cluster === site.name && site.answers.status?.indices[lease.follower_index]?.leader_alias === alias,
    );
  const found =
    others.find((other) => other.seeds.some((seed) => addresses.includes(seed))) ??
    others.find((other) => other.name === name) ??
    others.find(hasLease);
  if (found) return found;
  sites.push({ id: `remote:${name}`, name, answers: {}, errors: {}, rates: {}, isLive: false, seeds: [], indices: new Set() });
  return sites.at(-1);
}

/** A connection's name stands in for that of its cluster, unless it would pass for `site` itself. */
function standInName(site, alias) {
  return alias === site.name ? `the remote of ${alias}` : alias;
}

/** Returns the followers that a site keeps history for, each with the leader's `index`. */
function leasesOf(site) {
  return Object.entries(site.answers.leases?.indices ?? {}).flatMap(([index, leases]) => leases.map((lease) => ({ index, ...lease })));
}

/** Returns what a follower's leader has last said about it. */
export function leaseOf({ site, index, leader }) {
  return Object.values(leader.answers.leases?.indices ?? {})
    .flat()
    .find((lease) => lease.follower_cluster === site.name && lease.follower_index === index);
}

function groupsOf(sites, site) {
  return (site.answers.groups ?? []).map(({ name, role, peer, definition, indices, promotions, paused, status }) => ({
    key: `${site.id}/_group/${name}`,
    name,
    site,
    peer: definition.leader_alias ? resolve(sites, site, definition.leader_alias) : resolvePeer(sites, site, peer.cluster_name),
    isFollowed: role === "follower",
    isPaused: paused,
    definition,
    indices,
    promotions,
    status: site.isLive && !site.errors.groups ? status : undefined,
  }));
}

/** Returns the current status of each pair, and the sites that gave it. Of two answers about one pair, the worse is shown. */
function reportedPairs(sites) {
  const reports = sites
    .filter(({ cluster, answers, errors }) => cluster?.state === "up" && answers.pair?.group && !errors.pair)
    .map((site) => ({ site, status: site.answers.pair, tone: toneFor(site.answers.pair.state) }));
  return gather(reports, ({ status }) => [status.leader.uuid, status.standby.uuid].sort().join()).map((same) => ({
    status: same.toSorted(worstFirst)[0].status,
    sites: same.map(({ site }) => site),
  }));
}

/** Returns the name and status of each follower. An index that stops following while the statuses are gathered is listed without a leader. */
function followedBy({ answers }) {
  return Object.entries(answers.status?.indices ?? {}).filter(([, { status }]) => status !== "REPLICATION NOT IN PROGRESS");
}

function followerOf(sites, site, index, raw) {
  const own = raw.tandem ?? {};
  const follower = {
    key: `${site.id}/${index}`,
    index,
    site,
    raw,
    leader: resolve(sites, site, raw.leader_alias),
    leaderIndex: raw.leader_index,
    group: own.group?.name,
    lag: site.isLive ? own.lag : undefined,
    rate: site.isLive ? site.rates[index] : undefined,
    isCutOff: own.leader === "unreachable",
    isRunning: !["PAUSED", "FAILED"].includes(raw.status),
    isCopying: raw.status === "BOOTSTRAPPING" || own.delta?.state === "running",
    synchronous: own.synchronous?.state,
  };
  if (!site.isLive) return { ...follower, state: { ...replicaLabel(index), detail: site.errors.status?.message }, loss: lossLabel() };
  const state = replicaLabel(index, own.protection);
  if (!own.protection && !follower.isRunning)
    Object.assign(state, { tone: "bad", word: raw.status === "FAILED" ? "Failed" : "Paused", detail: inWords(raw.reason) });
  if (follower.isCutOff && own.last_failure) state.detail = inWords(own.last_failure.reason);
  if (follower.isCopying) {
    state.percent = raw.bootstrap_details?.bytes_percent;
    if (own.bootstrap?.seconds_left && !own.last_failure)
      state.detail = `${bytes(own.bootstrap.bytes_per_second)}/s, ${seconds(own.bootstrap.seconds_left)} left`;
  }
  return { ...follower, state, loss: lossLabel(own.protection?.data_loss) };
}

function linkOf(followers) {
  const [{ leader, site }] = followers;
  const lags = followers.map(({ lag }) => lag).filter(Boolean);
  const lag = lags.length
    ? { seconds: Math.max(...lags.map((lag) => lag.seconds)), operations: sum(lags.map((lag) => lag.operations)) }
    : undefined;
  const rate = lag && sum(followers.map(({ rate }) => rate));
  return { key: `${leader.id}>${site.id}`, leader, site, followers, lag, rate, state: worstOf(followers) };
}

/** The same for both directions. */
export function pairKey({ site, index, leader, leaderIndex }) {
  return [`${site.id}/${index}`, `${leader.id}/${leaderIndex}`].sort().join(" ");
}

/** Returns what `site` has recorded as promoted there, and not yet followed by the former leader. */
function recordedSplits(sites, site, groups) {
  if (!site.isLive || site.errors.promotions) return [];
  return (site.answers.promotions?.splits ?? [])
    .filter((split) => split.promoted_here)
    .flatMap(({ group: name, index, peer, peer_index: leaderIndex, two_leaders: hasTwoLeaders }) => {
      if (index) return [{ site, index, leader: resolvePeer(sites, site, peer.cluster_name), leaderIndex, hasTwoLeaders }];
      const group = groups.find((group) => group.site === site && group.name === name);
      return group ? [{ site, group, index: name, leader: group.peer, leaderIndex: name, hasTwoLeaders }] : [];
    });
}
