// @ts-check

import assert from "node:assert/strict";
import { test } from "node:test";
import { marksOf, timesOf, valuesAt } from "../src/history/model.js";

/** @type {(id: string, times: number[], deletions: number[]) => import("../src/history/model.js").NodeHistory} */
const node = (id, times, deletions) => ({
  id,
  name: id,
  times_millis: times,
  figures: { rate: times.map((_, i) => i) },
  events: deletions.map((time) => ({ time_millis: time, kind: "index_deleted", names: ["logs"], count: 3 })),
});

test("an outage is a gap, and the times reach to the last event", () => {
  const nodes = [node("a", [30, 90], [100])];
  const times = timesOf({ nodes, interval_millis: 30, failures: [] });
  assert.deepEqual(times, [30, 60, 90, 120]);
  assert.deepEqual(valuesAt(nodes[0], "rate", times), [0, null, 1, null]);
});

test("an event is shown once however many nodes saw it, and again if it happened again", () => {
  const marks = marksOf([node("a", [], [10, 20]), node("b", [], [11, 21])]).map((mark) => `${mark.millis} ${mark.subject}`);
  assert.deepEqual(marks, ["20 logs and 2 more", "10 logs and 2 more"]);
});

test("a failover is told from a switchover, in the cluster that took over and in the former leader", () => {
  const minute = 60_000;
  /** @type {(kind: string, minutes: number) => import("../src/history/model.js").HistoryEvent} */
  const event = (kind, minutes) => ({ time_millis: minutes * minute + 40, kind, names: ["standby"], count: 1 });
  const events = [event("group_promoted", 1), event("group_demoted", 2), event("group_promoted", 3), event("group_demoted", 90)];
  /** @type {(cause: string, minutes: number) => {at: string, cause: string, group: string, indices: string[]}} */
  const record = (cause, minutes) => ({ at: new Date(minutes * minute).toISOString(), cause, group: "standby", indices: [] });
  /** @type {(kind: string, leader: string, minutes: number) => import("../src/status/types.js").LeaderChange} */
  const change = (kind, leader, minutes) => ({ at_millis: minutes * minute, kind, leader, lossless: true, description: "" });
  const changes = [
    change("manual_failover", "east", 4),
    change("switchover", "west", 3),
    change("switchover", "east", 2.01),
    change("automatic_failover", "west", 1),
  ];
  const pair = { group: "standby", answered_by: "west", events: changes };
  /** @param {import("../src/history/causes.js").Causes} causes */
  const titles = (causes) => marksOf([{ ...node("a", [], []), events }], causes).map(({ title }) => title);

  assert.deepEqual(titles({ promotions: [record("switchover", 3), record("takeover", 1)], pair }), [
    "Became the standby after a manual failover",
    "Switchover to this cluster",
    "Became the standby by a switchover",
    "Automatic failover to this cluster",
  ]);
  const ownOnly = { ...pair, events: changes.filter(({ leader }) => leader === "west") };
  assert.deepEqual(titles({ promotions: [record("takeover", 50)], pair: ownOnly }), titles({}));
});
