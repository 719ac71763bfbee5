// @ts-check
// What the Archive page says and sends, as pure functions.

import { path } from "../lib/api.js";
import { dateTime, plural, seconds } from "../lib/format.js";
import { NO_ASSESSMENT, toneFor, worstFirst } from "../status/labels.js";

/** @import { Tone } from "../ui/index.js" */
/** @import { Event, Form, Range, StartPlan, Status, Timeline } from "./types.js" */

export const API = "/_plugins/_archive";
/** @type {Form} */
export const EMPTY_FORM = { at: "latest", indices: "", definitions: "", prefix: "", key: "", overwrite: false };

/** @param {string} repository */
export const pathOf = (repository) => API + path`/_repository/${repository}`;

/** @param {number} millis */
export const iso = (millis) => new Date(millis).toISOString();

/**
 * Returns the headline. Its colour is that of the server's worst problem.
 *
 * @param {string} name of the cluster
 * @param {Status} [status]
 * @returns {{tone: Tone, title: string, detail: string}}
 */
export function describeArchive(name, status) {
  const unknown = `The condition of the archive of ${name} is unknown`;
  if (!status) return { tone: "muted", title: unknown, detail: "" };
  const { state, repository, problems, last_check: check, behind_millis: behind = 0 } = status;
  if (state === "off")
    return {
      tone: "warn",
      title: `${name} has no archive`,
      detail: "The archive is a continuous backup in a repository, from which you can restore to any second.",
    };
  if (state === "standby") return { tone: "info", title: "The leader writes the archive", detail: `${name} goes on when it takes over.` };
  if (!problems)
    return { tone: "muted", title: unknown, detail: `${NO_ASSESSMENT} Its state is ${state}. ${status.error ?? check?.problem ?? ""}` };
  const encryption = status.encrypted
    ? "It is encrypted, and cannot be restored without its key."
    : "Its documents are readable in the repository; start it with --encrypt to change that.";
  const options = `Every ${status.interval} to ${repository}, for ${status.retention}. ${encryption}`;
  const [worst] = problems
    .filter(({ severity }) => severity !== "note")
    .map(({ severity }) => ({ tone: toneFor(severity) }))
    .sort(worstFirst);
  if (worst) return { ...worst, title: `The archive of ${name} has ${plural(problems.length, "problem")}`, detail: options };
  const checked = check
    ? `The check at ${dateTime(check.at_millis)} found ${plural(check.shards, "shard")} equal.`
    : "It has not been checked yet.";
  return { tone: "ok", title: `${name} can be restored to ${seconds(behind / 1000)} ago`, detail: `${options} ${checked}` };
}

/** @param {Event} event */
export function describe({ type, name, reason, documents, user, target, may_lack_writes: mayLack }) {
  if (type === "gap") return `A gap: ${reason}`;
  if (target != null) {
    const count = documents == null ? "Documents" : plural(documents, "document");
    return `${count} of ${name} ${type === "documents" ? "deleted" : "updated"} by ${user ? `${user}'s` : "a"} query on ${target}`;
  }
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
  if (type === "documents" || type === "updated_documents") return { ...form, indices: name, prefix: "restored-" };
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

/** @param {Record<string, string>} values of the form that starts the archive */
export function startBodyOf({ repository, interval, retention, key, encrypt }) {
  return { repository, interval: interval.trim(), retention: retention.trim(), key: key.trim() || undefined, encrypt: Boolean(encrypt) };
}

/**
 * @param {Status} before
 * @param {StartPlan} plan
 */
export function startWarnings({ key_id, repository, retention, retention_millis = 0 }, plan) {
  const warnings = [...(plan.notes ?? [])];
  if (key_id && key_id !== plan.key_id) warnings.push(`The key changes. Keep the former one, ${key_id}: the times until now need it.`);
  if (repository && repository !== plan.repository) warnings.push(`The archive leaves ${repository}. What it has there no longer expires.`);
  if (retention_millis > plan.retention_millis) warnings.push(`The retention was ${retention}. Older times will be deleted.`);
  if (plan.other_key_ids.length > 0)
    warnings.push(`Earlier timelines in ${plan.repository} need other keys: ${plan.other_key_ids.join(", ")}.`);
  return warnings;
}

/**
 * Joins the timelines that the server gives the same restorable range.
 *
 * @param {Timeline[]} timelines
 * @returns {Range[]}
 */
export function rangesOf(timelines) {
  /** @type {Range[]} */
  const ranges = [];
  for (const timeline of timelines.toSorted((a, b) => (a.from_millis ?? 0) - (b.from_millis ?? 0))) {
    const from = timeline.restorable_from_millis ?? timeline.from_millis;
    const to = timeline.restorable_to_millis ?? timeline.to_millis;
    if (from == null || to == null) continue;
    const same = ranges.find((range) => range.from === from && range.to === to);
    if (same) same.timelines.push(timeline);
    else ranges.push({ from, to, timelines: [timeline] });
  }
  return ranges;
}

/**
 * @param {Range} range
 * @param {string} at a time in ISO 8601, or `latest`
 * @returns {string} the id of the timeline that was written then
 */
export function timelineAt({ timelines }, at) {
  return (timelines.findLast(({ from_millis = 0 }) => !(Date.parse(at) < from_millis)) ?? timelines[0]).id;
}
