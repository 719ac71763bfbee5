// The requests that a user has sent from this browser, the newest first.

import { store, stored } from "../lib/hooks.js";
import { withoutSecrets } from "./secrets.js";

const ENTRIES_MAX = 500;
/** The history shares the browser's storage with the tabs, which matter more. */
const CHARS_MAX = 1_000_000;
const ENTRY_CHARS_MAX = 50_000;

const keyOf = (user = "") => `console.history.${user}`;

export function readHistory(user) {
  return [stored(keyOf(user), [])].flat().filter((entry) => typeof entry?.text === "string");
}

export function clearHistory(user) {
  store(keyOf(user), []);
}

/** Returns the history with `entry` first, within its limits. */
export function withEntry(history, entry) {
  const hasSecret = withoutSecrets(entry.text) !== entry.text;
  const why = (hasSecret && "it may hold a secret") || (entry.text.length > ENTRY_CHARS_MAX && "it is too long");
  const text = why ? `${entry.text.split("\n")[0].slice(0, ENTRY_CHARS_MAX)}\n# The body is not kept: ${why}.` : entry.text;
  let chars = 0;
  const fits = (one) => {
    chars += one.text.length;
    return chars <= CHARS_MAX;
  };
  return [{ ...entry, text }, ...history.filter((other) => other.text !== text)].slice(0, ENTRIES_MAX).filter(fits);
}

/** Records `{text, status, cluster}`. */
export function remember(user, entry) {
  store(keyOf(user), withEntry(readHistory(user), { ...entry, millis: Date.now() }));
}
