// @ts-check
// Finds the passwords, tokens and keys in the text of requests, so that the browser's storage does not keep them.

const NAME = String.raw`(?:[^"\n]*(?:password|secret|hash|token|_key|authorization|pairing_code)|code|key)`;
/** Also a string that is still being typed. */
const STRING = String.raw`(?:"""[^]*?(?:"""|$)|"(?:[^"\\\n]|\\.)*"?)`;
const FIELD = String.raw`"${NAME}"\s*:\s*`;
/** An operation of a JSON patch names the field in its path. */
const PATCHED_FIELD = String.raw`"path"\s*:\s*"${NAME}"\s*,\s*"value"\s*:\s*`;
const SECRET = new RegExp(`(${FIELD}|${PATCHED_FIELD})${STRING}`, "gi");

/**
 * Replaces each secret with a note. That is no JSON, so the request cannot be sent with it by mistake.
 *
 * @param {string} text
 */
export const withoutSecrets = (text) => text.replace(SECRET, "$1<not kept>");
