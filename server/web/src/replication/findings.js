// @ts-check
// The kinds of problem in `_readiness`. Only this file knows the words of the API.

const WORDS = /** @type {const} */ ({
  leaderUnreachable: "leader",
  followerLag: "lag",
  metadataDiffers: "definitions",
  noTakeover: "takeover",
  notCovered: "not_covered",
});

/** @typedef {keyof typeof WORDS} FindingKind */

/**
 * @param {{kind: string, reason: string}[]} problems
 * @param {FindingKind} kind
 * @returns {string[]} the reasons of the problems of that kind
 */
export function reasonsOf(problems, kind) {
  return problems.filter((problem) => problem.kind === WORDS[kind]).map(({ reason }) => reason);
}
