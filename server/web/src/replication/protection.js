// @ts-check
// Carries the introductions between the clusters that protect each other. Each cluster plans and does its own share.

import { API } from "./model.js";
import { PATIENT } from "./requests.js";

/** @import { Site } from "./types.js" */

/** @typedef {{leader: Site, standby: Site, witness?: Site}} Sites */
/** @typedef {{role: string, steps: string[], obstacles: string[], warnings: string[], needs_acceptance?: string}} SharePlan */
/** @typedef {SharePlan & {site: Site, authority?: string}} Share */
/** @typedef {{request: object, shares: Share[], presentChoice?: string, needsAcceptance?: string}} Protection */

const PATH = `${API}/_protection`;
/** The order of the shares. The standby's needs the others. */
const ORDER = ["witness", "leader", "standby"];

/**
 * Asks each cluster what it has left to do. Changes nothing.
 *
 * @param {Sites} sites
 * @param {string} choice "stop", "continue", "asynchronous", or "" for what the clusters do now
 * @returns {Promise<Protection>}
 */
export async function planProtection(sites, choice) {
  const named = Object.entries(sites).filter(([, site]) => site);
  const introductions = await Promise.all(named.map(([, site]) => introductionOf(site)));
  const mode = choice === "asynchronous" ? { asynchronous: true } : { without_standby: choice || undefined };
  const request = { ...Object.fromEntries(named.map(([role], at) => [role, introductions[at]])), ...mode };
  const shares = await Promise.all(
    named.map(async ([, site], at) => ({
      ...(await site.cluster.post(`${PATH}?dry_run=true`, request, PATIENT)),
      site,
      authority: introductions[at].authority,
    })),
  );
  shares.sort((one, other) => ORDER.indexOf(one.role) - ORDER.indexOf(other.role));
  const presentChoice = introductions.map((one) => (one.asynchronous ? "asynchronous" : one.without_standby)).find(Boolean);
  return { request, shares, presentChoice, needsAcceptance: shares.find((share) => share.needs_acceptance)?.needs_acceptance };
}

/** @param {Site} site */
function introductionOf(site) {
  return site.cluster.get(PATH).catch((error) => {
    const isUnknownRoute = [400, 405].includes(error.status) && !error.type;
    throw new Error(isUnknownRoute ? `${site.name} is not Tandem.` : `${site.name}: ${error.message}`);
  });
}

/**
 * Returns the lines of all clusters. What several of them say is listed once.
 *
 * @param {Protection} protection
 * @param {"steps" | "obstacles" | "warnings"} kind
 */
export const linesOf = ({ shares }, kind) => [...new Set(shares.flatMap((share) => share[kind]))];

/**
 * @param {Protection} protection
 * @param {{acceptsDataLoss?: boolean}} [consent]
 */
export async function applyProtection({ request, shares, needsAcceptance }, { acceptsDataLoss } = {}) {
  if (needsAcceptance && !acceptsDataLoss) throw new Error(needsAcceptance);
  for (const share of shares.filter(({ steps }) => steps.length)) {
    await share.site.cluster.post(PATH, share.needs_acceptance ? { ...request, accept_data_loss: true } : request, PATIENT);
  }
}
