// @ts-check
// Puts the answer of `/_console/doctor` in words. The checks are the server's. Pure.

import { plural } from "../lib/format.js";

/** @import { Tone } from "../ui/index.js" */

/** @typedef {{severity: "problem" | "warning" | "note", check: string, message: string, advice: string[], commands: string[]}} Finding */
/** @typedef {{problems: number, warnings: number, findings: Finding[], not_checked: Record<string, string>}} Report */

/**
 * Returns the first line. It is green only for a current answer in which everything was checked.
 *
 * @param {string} name the cluster's
 * @param {Report | undefined} report
 * @param {unknown} [error] why the last request has failed
 * @returns {{tone: Tone, title: string}}
 */
export function verdictOf(name, report, error) {
  if (error) return { tone: "warn", title: `${name} could not be examined` };
  if (!report) return { tone: "info", title: `Examining ${name}…` };
  const { problems, warnings } = report;
  if (problems + warnings > 0)
    return { tone: problems ? "bad" : "warn", title: `${name} has ${plural(problems, "problem")} and ${plural(warnings, "warning")}` };
  if (Object.keys(report.not_checked).length) return { tone: "info", title: `Nothing is wrong with ${name}, as far as it was checked` };
  return { tone: "ok", title: `Nothing is wrong with ${name}` };
}

/**
 * Makes a command of a finding reach the node at `url`.
 *
 * @param {string} command
 * @param {string} url
 */
export function commandFor(command, url) {
  return `${command} --url ${shellQuoted(url)}`;
}

/** @param {string} word */
export function shellQuoted(word) {
  return /^[\w./:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
