// @ts-check
// From the form of an alter to its request.

/**
 * Returns JSON text. What the user has typed goes into it unchanged, because JavaScript would round large numbers.
 *
 * @param {Record<string, string>} values the form's, which are named as in the request
 */
export function alterBody(values) {
  const filled = Object.entries(values).filter(([, value]) => value.trim());
  return `{${filled.map(([name, value]) => `"${name}":${asJson(name, value.trim())}`).join()}}`;
}

/** @type {(name: string, text: string) => string} */
function asJson(name, text) {
  if (name === "pipeline") return JSON.stringify(text);
  if (name === "shards" || name === "documents_per_second") return String(Number(text));
  if (["again", "leave_followers", "accept_access_changes"].includes(name)) return "true";
  try {
    JSON.parse(text);
  } catch (error) {
    throw new Error(`The ${name === "mappings" ? "fields" : name} are not JSON: ${/** @type {Error} */ (error).message}`);
  }
  return text;
}
