// @ts-check
// What the Archive page says and sends, as pure functions.

import { path } from "../lib/api.js";
import { plural, seconds } from "../lib/format.js";

/** @import { Tone } from "../ui/index.js" */
/** @import { Event, Form, Status } from "./types.js" */

export const API = "/_plugins/_archive";
/** How much older than two intervals the newest restorable time may be, as for `tandem archive status`. */
const DELAY_MAX_MILLIS = 60_000;
/** @type {Form} */
export const EMPTY_FORM = { at: "latest", indices: "", definitions: "", prefix: "", key: "", overwrite: false };

/** @param {string} repository */
export const pathOf = (repository) => API + path`/_repository/${repository}`;

/** @param {number} millis */
export const iso = (millis) => new Date(millis).toISOString();

/**
 * Returns the headline. It is green only for an archive that is up to date, and whose last check has passed.
 *
 * @param {string} name of the cluster
 * @param {Status} [status]
 * @returns {{tone: Tone, title: string, detail: string}}
 */
export function verdictOf(name, status) {
  if (!status) return { tone: "info", title: `The archive of ${name} is not known`, detail: "" };
  const { state, repository, last_check: check, behind_millis: behind = 0, interval_millis: interval = 0 } = status;
  if (state === "off" || state === "stopped") {
    const title = state === "off" ? `${name} has no archive` : `The archive of ${name} is stopped`;
    return { tone: "warn", title, detail: `To start it, and get its key: tandem archive start ${repository ?? "REPOSITORY"}` };
  }
  if (state === "standby") return { tone: "info", title: "The leader writes the archive", detail: `${name} goes on when it takes over.` };
  if (status.error) return { tone: "bad", title: `The archive of ${name} is not written`, detail: status.error };
  if (status.missing_timeline) {
    const detail = "It is another folder or bucket, or was emptied. To see what to do: tandem archive status";
    return { tone: "bad", title: `${repository} lacks the earlier archive of ${name}`, detail };
  }
  if (check?.problem) return { tone: "bad", title: "The last check of the archive has failed", detail: check.problem };
  if (state !== "running") {
    const detail = (status.lacking ?? []).slice(0, 5).map(({ index, reason }) => `${index}: ${reason}`);
    return { tone: "warn", title: `The archive does not have all of ${name}`, detail: detail.join("; ") };
  }
  const title = `${name} can be restored to ${seconds(behind / 1000)} ago`;
  const options = `Every ${status.interval} to ${repository}, for ${status.retention}.`;
  if (behind > 2 * interval + DELAY_MAX_MILLIS) return { tone: "bad", title, detail: options };
  if (!check) return { tone: "info", title, detail: `${options} It has not been checked yet.` };
  return { tone: "ok", title, detail: `${options} The check at ${iso(check.at_millis)} found ${plural(check.shards, "shard")} equal.` };
}

/** @param {Event} event */
export function describe({ type, name, reason, documents, may_lack_writes: mayLack }) {
  if (type === "gap") return `A gap: ${reason}`;
  if (type === "documents") return `${plural(documents, "document")} of ${name} deleted`;
  return `The ${type.replaceAll("_", " ")} ${name} deleted${mayLack ? "; its last writes may be missing" : ""}`;
}

/**
 * Returns the restore that undoes a deletion. An index that still exists comes back beside itself.
 *
 * @param {Event} event
 * @returns {Form}
 */
export function undoOf({ type, name = "", before_millis }) {
  const form = { ...EMPTY_FORM, at: iso(before_millis) };
  if (type === "documents") return { ...form, indices: name, prefix: "restored-" };
  return type === "index" || type === "data_stream" ? { ...form, indices: name } : { ...form, definitions: `${type}/${name}` };
}

/** @param {string} text */
export const listOf = (text) =>
  text
    .split(",")
    .map((name) => name.trim())
    .filter(Boolean);

/** @param {string} prefix */
export const renaming = (prefix) => (prefix ? { rename_pattern: ".+", rename_replacement: `${prefix.replace(/[\\$]/g, "\\$&")}$0` } : {});

/**
 * @param {Form} form
 * @param {string} [timeline] left to the cluster if there is none
 */
export function bodyOf({ at, indices, definitions, prefix, key, overwrite }, timeline) {
  /** @param {string} text the cluster refuses an empty list */
  const some = (text) => (text.trim() ? listOf(text) : undefined);
  const parts = { indices: some(indices), definitions: some(definitions), overwrite };
  return { at: at.trim(), timeline, key: key.trim() || undefined, ...parts, ...renaming(prefix) };
}

/**
 * Returns where a time lies between two others, in percent and within them.
 *
 * @param {number} millis
 * @param {number} from
 * @param {number} to
 */
export const placeOf = (millis, from, to) => Math.max(0, Math.min(100, ((millis - from) / Math.max(1, to - from)) * 100));
