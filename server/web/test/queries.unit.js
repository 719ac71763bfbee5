// @ts-check
// The shapes of slow searches.

import assert from "node:assert/strict";
import { test } from "node:test";
import { exactJsonOf } from "../src/lib/api.js";
import { groupByShape, millisOf } from "../src/queries/shapes.js";

/** @type {(millis: number, body: object | string, index?: string) => import("../src/queries/shapes.js").TopQuery} */
const search = (millis, body, index = "orders") => ({
  id: String(millis),
  timestamp: 0,
  node_id: "a",
  indices: [index],
  total_shards: 1,
  labels: {},
  source: typeof body === "string" ? undefined : body,
  phase_latency_map: {},
  measurements: { latency: { number: millis } },
  tandem: typeof body === "string" ? { source_excerpt: body } : {},
});

/** @param {ReturnType<typeof search>[]} queries */
const grouped = (...queries) => groupByShape(queries).map(({ shape, queries }) => [shape, ...queries.map(millisOf)]);

test("values, the order of keys and the length of a list do not change a shape", () => {
  const long = exactJsonOf({ ok: true, text: '{"query": {"terms": {"id": [9007199254740993]}}, "size": 1}' });
  assert.deepEqual(grouped(search(1, { size: 5, query: { terms: { id: [1, 2] } } }), search(2, long)), [
    ['{"query":{"terms":{"id":[?]}},"size":?}', 2, 1],
  ]);
});

test("another field or index is another group, and the slowest group is first", () => {
  const [byUser, byCity] = ["user", "city"].map((field) => ({ aggs: { top: { terms: { field } } } }));
  const groups = grouped(search(1, byUser), search(3, byCity), search(2, byUser, "logs"), search(4, byUser));
  assert.deepEqual(
    groups.map(([, ...millis]) => millis),
    [[4, 1], [3], [2]],
  );
});

test("bodies that were cut off are grouped by their beginning", () => {
  const cut = ['"a","b\\":","c', '"d",', "1,2"].map((values, i) => search(i, `{"size":${i},"query":{"ids":{"values":[${values}`));
  assert.deepEqual(grouped(...cut), [['{"size":?,"query":{"ids":{"values":[?…', 2, 1, 0]]);
});
