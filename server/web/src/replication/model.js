// Turns the answers of all clusters into sites, followers and links. Pure.
//
// A site is a cluster as this page shows it. It has no `cluster` if it is known only as a connection of another one.

import { bytes, failure as inWords, plural, seconds } from "../lib/format.js";

export const API = "/_plugins/_replication";
/** A follower with more lag than this is called behind. */
const BEHIND_SECONDS = 10;
const SEVERITY = { bad: 0, warn: 1, info: 2, muted: 3, ok: 4 };

const sum = (values) => values.reduce((total, value) => total + (value ?? 0), 0);
const worstOf = (things) => things.map(({ state }) => state).sort((a, b) => SEVERITY[a.tone] - SEVERITY[b.tone])[0];

/**
 * @param views for each cluster `{cluster, answers, errors, rates}`
 * @param memory the pairs of indices that were once seen to replicate, as `remembered` returns them
 */
export function overview(views, memory) {
  const sites = views.map(siteOf);
  const connections = sites
    .slice()
    .flatMap((site) =>
      Object.entries(site.answers.remotes ?? {}).map(([alias, info]) => ({ site, alias, info, target: resolve(sites, site, alias) })),
    );
  const groups = sites.slice().flatMap((site) => groupsOf(sites, site));
  const followers = sites
    .slice()
    .flatMap((site) => Object.entries(site.answers.status?.indices ?? {}).map(([index, raw]) => followerOf(sites, site, index, raw)))
    .sort((a, b) => a.index.localeCompare(b.index) || a.site.name.localeCompare(b.site.name));
  sites.sort((a, b) => a.name.localeCompare(b.name));
  const links = gather(followers, (follower) => `${follower.leader.id}>${follower.site.id}`).map(linkOf);
  return {
    sites,
    connections,
    groups,
    followers,
    links,
    splits: [...splitsOf(sites, followers, groups, memory), ...groupSplitsOf(groups)],
  };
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

/** Returns the site that `alias` means in `site`: by address, by name, or by the leases that it keeps. Adds one if there is none. */
function resolve(sites, site, alias) {
  const info = site.answers.remotes?.[alias];
  const addresses = info?.seeds ?? [info?.proxy_address];
  const others = sites.filter((other) => other !== site);
  const hasLease = (other) =>
    leasesOf(other).some(
      (lease) => lease.follower_cluster === site.name && site.answers.status?.indices[lease.follower_index]?.leader_alias === alias,
    );
  const found =
    others.find((other) => other.seeds.some((seed) => addresses.includes(seed))) ??
    others.find((other) => other.name === alias) ??
    others.find(hasLease);
  if (found) return found;
  sites.push({ id: `alias:${alias}`, name: alias, answers: {}, errors: {}, rates: {}, isLive: false, seeds: [], indices: new Set() });
  return sites.at(-1);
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
    peer: resolve(sites, site, definition.leader_alias ?? peer.cluster_name),
    isFollowed: role === "follower",
    isPaused: paused,
    definition,
    indices,
    promotions,
    status: site.isLive ? status : undefined,
  }));
}

/** Returns the groups that were promoted, and that their former leader does not follow yet. */
function groupSplitsOf(groups) {
  return groups
    .filter(({ name, site, peer, isFollowed, promotions }) => {
      const { promotions: records = [], splits = [] } = site.answers.promotions ?? {};
      // A recorded promotion whose split has ended: the former leader has followed, or the two were separated.
      if (records.some(({ group }) => group === name) && !splits.some(({ group }) => group === name)) return false;
      const there = groups.find((other) => other.site === peer && other.name === name);
      const followsBack = there?.isFollowed && there.promotions >= promotions;
      return site.isLive && !isFollowed && !followsBack && promotions > (there?.promotions ?? 0);
    })
    .map((group) => ({ group, site: group.site, leader: group.peer, index: group.name, leaderIndex: group.name }));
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
    // `_status` tells this only by the form of the reason, as OpenSearch does. Nothing else in the console decides by it.
    isAutoPaused: raw.status === "PAUSED" && Boolean(raw.reason?.startsWith("AutoPaused")),
    isCopying: raw.status === "BOOTSTRAPPING" || own.delta?.state === "running",
    synchronous: own.synchronous?.state,
  };
  return { ...follower, state: stateOf(follower), loss: lossOf(follower) };
}

function stateOf({ site, raw, lag, isCutOff, isAutoPaused, isCopying }) {
  const failure = inWords(raw.tandem?.last_failure?.reason);
  if (!site.isLive) return { tone: "muted", word: "Unknown", detail: site.errors.status?.message };
  if (raw.status === "FAILED") return { tone: "bad", word: "Failed", detail: raw.reason };
  if (raw.status === "PAUSED") return { tone: isAutoPaused ? "bad" : "warn", word: "Paused", detail: inWords(raw.reason) };
  if (isCopying) {
    const { bootstrap, delta } = raw.tandem ?? {};
    const left = bootstrap?.seconds_left ? `${bytes(bootstrap.bytes_per_second)}/s, ${seconds(bootstrap.seconds_left)} left` : undefined;
    const word = delta?.state === "running" ? "Resyncing" : "Copying";
    return { tone: "info", word, detail: failure ?? left, percent: raw.bootstrap_details?.bytes_percent };
  }
  if (isCutOff) return { tone: "bad", word: "Disconnected", detail: failure };
  if (raw.tandem?.synchronous?.state === "alone")
    return { tone: "warn", word: "Alone", detail: "The leader acknowledges writes without it." };
  if (raw.status !== "SYNCING") return { tone: "info", word: "Starting" };
  if (lag?.seconds > BEHIND_SECONDS) return { tone: "warn", word: "Behind", detail: failure };
  return { tone: "ok", word: "Following" };
}

/** What a promotion now would lose. Nobody here knows what a silent leader has taken since its last answer. */
function lossOf({ site, index, leader, raw, lag, isCutOff, isRunning, isCopying, synchronous }) {
  if (!site.isLive) return { tone: "muted", text: "Unknown" };
  if (isCopying || (!lag && raw.status !== "PAUSED")) return { tone: "muted", text: "Not ready" };
  if (isRunning && !isCutOff) return { tone: "ok", text: "Nothing", detail: "it catches up first" };
  if (synchronous === "complete") {
    // Only the leader knows whether it may go on without its follower.
    const isStrict = leaseOf({ site, index, leader })?.tandem?.synchronous?.alone_after === "-1";
    if (isStrict) return { tone: "ok", text: "Nothing", detail: "every acknowledged write is here" };
    return { tone: "warn", text: "Nothing known", detail: `synchronous, unless ${leader.name} has gone on alone` };
  }
  if (!lag) {
    const waiting = leaseOf({ site, index, leader })?.retained_operations;
    return {
      tone: "warn",
      text: "Writes since the pause",
      detail: waiting > 0 && `${leader.name} retains ${plural(waiting, "operation")}`,
    };
  }
  const since = `what ${leader.name} took in the last ${seconds(lag.seconds)}`;
  if (lag.operations > 0) return { tone: "bad", text: `${plural(lag.operations, "operation")} or more`, detail: `and ${since}` };
  return { tone: "warn", text: "Nothing known", detail: `except ${since}` };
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

/** Returns `memory` with the pairs that replicate now, and without deleted indices. Each pair of indices is in it once, in its latest direction. */
export function remembered(memory, { sites, followers }) {
  const lacks = (id, index) =>
    sites.some((site) => site.id === id && site.isLive && site.answers.indices && !site.errors.indices && !site.indices.has(index));
  const exists = (pair) => !lacks(pair.site, pair.index) && !lacks(pair.leader, pair.leaderIndex);
  const pairs = followers
    .filter(({ site, leader, group }) => site.isLive && leader.cluster && !group)
    .map(({ site, index, leader, leaderIndex }) => ({ site: site.id, index, leader: leader.id, leaderIndex }));
  const now = new Set(pairs.map(pairKey));
  return [...memory.filter((pair) => exists(pair) && !now.has(pairKey(pair))), ...pairs];
}

/** The same for both directions. */
export function pairKey({ site, index, leader, leaderIndex }) {
  return [`${site.id ?? site}/${index}`, `${leader.id ?? leader}/${leaderIndex}`].sort().join(" ");
}

/**
 * Returns the former followers that take writes while their former leader does not follow them. A cluster records what it has
 * promoted. Those that were stopped are known from this browser's memory, or from a lease that the leader still keeps.
 */
function splitsOf(sites, followers, groups, memory) {
  const byId = (id) => sites.find((site) => site.id === id);
  const leased = sites.flatMap((leader) =>
    leasesOf(leader).map((lease) => {
      const site = sites.find((site) => site !== leader && site.name === lease.follower_cluster);
      return { site, index: lease.follower_index, leader, leaderIndex: lease.index };
    }),
  );
  const recalled = memory.map((pair) => ({ ...pair, site: byId(pair.site), leader: byId(pair.leader) }));
  const recorded = sites.flatMap((site) =>
    (site.answers.promotions?.splits ?? [])
      .filter(({ index, promoted_here: isPromotedHere }) => index && isPromotedHere)
      .map(({ index, peer, peer_index: leaderIndex }) => {
        const leader =
          sites.find(({ name }) => name === peer.cluster_name) ??
          (site.answers.remotes?.[peer.cluster_name] && resolve(sites, site, peer.cluster_name));
        return { site, index, leader, leaderIndex, isRecorded: true };
      }),
  );
  const wasPromoted = ({ site, index }) => site?.answers.promotions?.promotions.some(({ indices }) => indices.includes(index));
  const guessed = [...leased, ...recalled].filter((pair) => !wasPromoted(pair));
  const pairs = new Map([...guessed, ...recorded].filter(({ site, leader }) => site && leader).map((pair) => [pairKey(pair), pair]));
  const taken = new Set(followers.map(({ key }) => key));
  for (const { site, indices } of groups) for (const index of indices) taken.add(`${site.id}/${index}`);
  return [...pairs.values()].filter(({ site, index, leader, leaderIndex, isDismissed, isRecorded }) => {
    const bothExist =
      site.indices.has(index) && (leader.isLive ? leader.indices.has(leaderIndex) : isRecorded || leader.cluster?.state === "down");
    return !isDismissed && site.isLive && bothExist && !taken.has(`${site.id}/${index}`) && !taken.has(`${leader.id}/${leaderIndex}`);
  });
}

/** Returns the one thing to say first: `{tone, title, text}`, with the `link` to promote, the `splits` to fail back, or the `ailing` site. */
export function headline({ sites, groups, followers, links, splits }) {
  const indices = (list) => plural(list.length, "index", "indices");
  const lost = links.find((link) => link.site.isLive && link.followers.some((follower) => follower.isCutOff && follower.isRunning));
  if (lost) {
    const { leader, site } = lost;
    const hasFailover = groups.some((group) => group.site === site && group.status?.tandem.lead?.takeover?.eligible);
    const advice = hasFailover ? "It takes over by itself if the witness agrees. Otherwise" : "Wait, or";
    const text =
      leader.cluster?.state === "up"
        ? `${leader.name} still answers this browser, so it may still take writes. Look at the network between them before you promote.`
        : `${site.name} answers searches on ${indices(lost.followers)}, and takes no writes. ${advice} promote if ${leader.name} is lost.`;
    return { tone: "bad", title: `${site.name} cannot reach ${leader.name}`, text, link: lost };
  }
  const stalled = groups.find(({ status }) => status?.tandem.lead?.state === "no_quorum");
  if (stalled) {
    const text = "It reaches neither the other cluster nor a witness, so it cannot renew its lease.";
    return { tone: "bad", title: `${stalled.site.name} takes no writes to the group ${stalled.name}`, text };
  }
  if (splits.length) {
    const some = gather(splits, ({ site, leader, group }) => group?.key ?? `${leader.id}>${site.id}`)[0];
    const [{ site, leader, group }] = some;
    const what = group ? `the group ${group.name}` : some.length === 1 ? some[0].index : indices(some);
    if (!leader.isLive) {
      const text = group?.definition.failover?.rejoin
        ? `${site.name} is unprotected until ${leader.name} is back, and follows it by itself.`
        : `Point the writers at ${site.name}. When ${leader.name} is back, fail back before any writer reaches it.`;
      return { tone: "warn", title: `${site.name} has taken over ${what}`, text };
    }
    if (group?.definition.failover?.rejoin) {
      return { tone: "info", title: `${site.name} has taken over ${what}`, text: `${leader.name} is back, and follows it by itself.` };
    }
    const text = `Nothing replicates between them. Failing back brings ${leader.name} up to date with what ${site.name} has taken.`;
    return { tone: "warn", title: `Both ${leader.name} and ${site.name} take writes to ${what}`, text, splits: some };
  }
  const down = sites.find(({ cluster }) => cluster?.state === "down");
  if (down)
    return {
      tone: "bad",
      title: `${down.name} does not answer`,
      text: `The console keeps trying ${down.cluster.urls.toSorted().join(", ")}.`,
    };
  const ailing = sites.find(({ cluster }) => cluster?.health?.discovered_cluster_manager === false || cluster?.health?.status === "red");
  if (ailing) {
    const lacking = ailing.cluster.health.discovered_cluster_manager === false ? "no cluster manager" : "primary shards without a node";
    return { tone: "bad", title: `${ailing.name} has ${lacking}`, text: "Its shard map shows which nodes are missing.", ailing };
  }
  const refused = sites.find(({ cluster, errors }) => cluster?.state === "up" && errors.status?.status > 0);
  if (refused) return { tone: "warn", title: `${refused.name} does not tell about its followers`, text: refused.errors.status.message };
  if (sites.some(({ cluster, isLive }) => cluster?.state === "up" && !isLive) && !followers.length) {
    return { tone: "info", title: "Asking the clusters…", text: "" };
  }
  if (!followers.length)
    return { tone: "info", title: "No index follows yet", text: "Connect two clusters, then follow an index or add a rule." };
  const worst = worstOf(followers);
  if (worst.tone === "ok") {
    const text = links.map((link) => `${link.site.name} follows ${indices(link.followers)} of ${link.leader.name}.`).join(" ");
    return { tone: "ok", title: "Replication is healthy", text };
  }
  const like = followers.filter(({ state }) => state.word === worst.word);
  const title = `${like.length === 1 ? like[0].index : indices(like)}: ${worst.word.toLowerCase()}`;
  return { tone: worst.tone === "muted" ? "warn" : worst.tone, title, text: worst.detail ?? "" };
}
