// @ts-check

import assert from "node:assert/strict";
import { test } from "node:test";
import { outcomeOf, toTheEnd } from "../src/replication/lost.js";

test("a replay goes on from each cursor, and names a silent node once", async () => {
  const failures = [{ node: "east-2" }];
  const post = async (/** @type {string} */ _, /** @type {{after?: string}} */ { after }) =>
    after === "more" ? { written: 2, conflicts: 1, next: null, failures } : { written: 1000, next: "more", failures };
  const total = await toTheEnd({ post }, "/", {});
  assert.deepEqual(outcomeOf(total), ["1,002 written, 1 in conflict, no answer from east-2", "warn"]);
});
