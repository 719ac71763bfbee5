// @ts-check
// The format of times.

import assert from "node:assert/strict";
import { test } from "node:test";
import { clock, dateTime, exactDateTime } from "../src/lib/format.js";

test("times are in UTC, and an unknown one is a dash", () => {
  assert.equal(dateTime("2026-05-04T16:04:59.5+02:00"), "2026-05-04 14:04:59 UTC");
  assert.equal(exactDateTime(1500), "1970-01-01 00:00:01.500 UTC");
  assert.deepEqual([0, null, "soon"].map(clock), ["00:00:00 UTC", "–", "–"]);
});
