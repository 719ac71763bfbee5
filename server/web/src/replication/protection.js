// @ts-check
// Carries the introductions between the clusters that protect each other. Each cluster plans and does its own share.

import { API } from "./model.js";
import { PATIENT } from "./requests.js";

/** @import { LeaderReadiness, Site } from "./types.js" */

/** @typedef {{leader: Site, standby: Site, witness?: Site}} Sites */
/** @typedef {{site: Site, authority?: string, role: string, steps: string[], obstacles: string[], warnings: string[]}} Share */
/** @typedef {{request: object, shares: Share[], withoutStandby?: string}} Protection */

const PATH = `${API}/_protection`;
/** The order of the shares. The standby's needs the others. */
const ORDER = ["witness", "leader", "standby"];

/**
 * Asks each cluster what it has left to do. Changes nothing.
 *
 * @param {Sites} sites
 * @param {string} choice "stop", "continue", or "" for what the clusters do now
 * @returns {Promise<Protection>}
 */
export async function planProtection(sites, choice) {
  const named = Object.entries(sites).filter(([, site]) => site);
  const introductions = await Promise.all(named.map(([, site]) => introductionOf(site)));
  const request = { ...Object.fromEntries(named.map(([role], at) => [role, introductions[at]])), without_standby: choice || undefined };
  const shares = await Promise.all(
    named.map(async ([, site], at) => ({
      ...(await site.cluster.post(`${PATH}?dry_run=true`, request, PATIENT)),
      site,
      authority: introductions[at].authority,
    })),
  );
  shares.sort((one, other) => ORDER.indexOf(one.role) - ORDER.indexOf(other.role));
  return { request, shares, withoutStandby: introductions.find((one) => one.without_standby)?.without_standby };
}

/** @param {Site} site */
function introductionOf(site) {
  return site.cluster.get(PATH).catch((error) => {
    const isUnknownRoute = [400, 405].includes(error.status) && !error.type;
    throw new Error(isUnknownRoute ? `${site.name} is not Tandem 0.11 or newer; upgrade it.` : `${site.name}: ${error.message}`);
  });
}

/**
 * Returns the lines of all clusters. What several of them say is listed once.
 *
 * @param {Protection} protection
 * @param {"steps" | "obstacles" | "warnings"} kind
 */
export const linesOf = ({ shares }, kind) => [...new Set(shares.flatMap((share) => share[kind]))];

/** @param {Protection} protection */
export async function applyProtection({ request, shares }) {
  for (const { site, steps } of shares) if (steps.length) await site.cluster.post(PATH, request, PATIENT);
}

/**
 * Returns why the standby is not ready for the loss of its leader. Nothing only if it says that it is.
 *
 * @param {{leaders: LeaderReadiness[]}} readiness
 */
export function problemsOf({ leaders }) {
  const leader = leaders.find(({ groups }) => groups.some(({ group }) => group === "standby"));
  if (!leader) return ["It does not follow the group standby."];
  const reasons = new Set([...leader.groups, leader].flatMap(({ problems }) => problems.map(({ reason }) => reason)));
  return reasons.size || leader.ready ? [...reasons] : ["It gives no reason."];
}
