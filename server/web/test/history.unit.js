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
