// @ts-check
// Translates between a repository's definition and its location, as `tandem snapshot repositories` does.

import { linesOf } from "../security/model.js";

/** @typedef {{type: string, settings: Record<string, string>}} Repository */

/**
 * @param {string} location
 * @param {string} [further] lines of KEY=VALUE
 * @returns {Repository}
 */
export function definitionOf(location, further) {
  const pairs = linesOf(further).map((line, index) => {
    const [, key, value] = /^([^=]+)=(.*)$/.exec(line) ?? [];
    if (!key) throw new Error(`Write setting ${index + 1} as KEY=VALUE.`);
    return [key.trim(), value.trim()];
  });
  const settings = Object.fromEntries(pairs);
  const [, scheme, bucket, base_path] = /^(s3|gs|azure):\/\/([^/]*)\/?(.*?)\/*$/.exec(location) ?? [];
  if (scheme) {
    const place = { [scheme === "azure" ? "container" : "bucket"]: bucket, ...(base_path && { base_path }) };
    return { type: scheme === "gs" ? "gcs" : scheme, settings: { ...place, ...settings } };
  }
  return location.includes("://")
    ? { type: "url", settings: { url: location, ...settings } }
    : { type: "fs", settings: { location, ...settings } };
}

/** @param {Repository} repository */
export function locationOf({ type, settings: { location, url, bucket, container, base_path = "" } }) {
  return bucket || container ? `${type === "gcs" ? "gs" : type}://${bucket ?? container}/${base_path}` : (url ?? location);
}

/** @param {Repository} repository */
export const isWritable = ({ type, settings }) => type !== "url" && String(settings.readonly) !== "true";
