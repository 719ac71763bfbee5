// @ts-check
// Joins the histories of the nodes. Pure.

import { plural } from "../lib/format.js";
import { labelByCause } from "./causes.js";

/**
 * @typedef {{time_millis: number, kind: string, names: string[], count: number}} HistoryEvent
 * @typedef {{id: string, name: string, times_millis: number[], figures: Record<string, (number | null)[]>, events: HistoryEvent[]}} NodeHistory
 * @typedef {{interval_millis: number, nodes: NodeHistory[], failures: unknown[]}} History
 * @typedef {{millis: number, title: string, tone: import("../ui/index.js").Tone, subject: string, seenBy: Set<string>}} Mark
 */

/** Nodes that report the same within this time have seen one event. */
const SAME_EVENT_MILLIS = 10_000;
const DAY_MILLIS = 86_400_000;

/** @type {Record<string, [string, Mark["tone"]]>} */
const KINDS = {
  node_started: ["Node started", "info"],
  node_left: ["Node left", "bad"],
  group_promoted: ["Failover or switchover to this cluster", "bad"],
  group_demoted: ["This cluster became the standby", "bad"],
  index_promoted: ["Follower promoted or stopped", "bad"],
  index_altered: ["Index altered", "info"],
  index_deleted: ["Index deleted", "warn"],
};

/**
 * Returns the events of all nodes, each once, the latest first.
 *
 * @param {NodeHistory[]} nodes
 * @param {import("./causes.js").Causes} [causes]
 */
export function marksOf(nodes, causes = {}) {
  /** @type {Mark[]} */
  const marks = [];
  for (const { id, events } of nodes) {
    for (const event of events) {
      const { time_millis: millis, kind, names, count } = event;
      const [title, tone] = labelByCause(event, causes) ?? KINDS[kind] ?? [kind, "info"];
      const more = count > names.length ? ` and ${count - names.length} more` : "";
      const prefix = kind.startsWith("group_") ? "for group " : "";
      const subject = names.length > 0 ? prefix + names.join(", ") + more : plural(count, "index", "indices");
      const same = marks.find(
        (mark) =>
          Math.abs(mark.millis - millis) < SAME_EVENT_MILLIS && mark.title === title && mark.subject === subject && !mark.seenBy.has(id),
      );
      if (same) same.seenBy.add(id);
      else marks.push({ millis, title, tone, subject, seenBy: new Set([id]) });
    }
  }
  return marks.sort((a, b) => b.millis - a.millis);
}

/**
 * Returns every time of sampling that the samples and events span, so that an outage is a gap.
 *
 * @param {History} history
 */
export function timesOf({ nodes, interval_millis: step }) {
  if (nodes.every((node) => node.times_millis.length === 0)) return [];
  const known = nodes.flatMap((node) => [...node.times_millis, ...node.events.map((event) => event.time_millis)]);
  const last = Math.ceil(known.reduce((a, b) => Math.max(a, b)) / step);
  const first = Math.max(Math.floor(known.reduce((a, b) => Math.min(a, b)) / step), last - DAY_MILLIS / step);
  return Array.from({ length: last - first + 1 }, (_, i) => (first + i) * step);
}

/** @type {(node: NodeHistory, figure: string, times: number[]) => (number | null)[]} */
export const valuesAt = (node, figure, times) => {
  const values = new Map(node.times_millis.map((time, i) => [time, node.figures[figure]?.[i]]));
  return times.map((time) => values.get(time) ?? null);
};
