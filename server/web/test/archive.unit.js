// @ts-check
// The headline of the Archive page, and the requests of its dialog.

import assert from "node:assert/strict";
import { test } from "node:test";
import { bodyOf, EMPTY_FORM, placeOf, undoOf, verdictOf } from "../src/archive/model.js";

/** @import { Status } from "../src/archive/types.js" */

test("the archive is green only if it is up to date and has passed a check", () => {
  const check = { at_millis: 0, shards: 1, documents: 1 };
  /** @type {Status} */
  const good = { state: "running", interval_millis: 1000, behind_millis: 900, last_check: check };
  /** @type {[Partial<Status>, string][]} */
  const cases = [
    [{}, "ok"],
    [{ last_check: undefined }, "info"],
    [{ last_check: { ...check, problem: "missing" } }, "bad"],
    [{ behind_millis: 120_000 }, "bad"],
    [{ state: "failing", error: "no route" }, "bad"],
    [{ state: "incomplete" }, "warn"],
    [{ state: "stopped" }, "warn"],
    [{ state: "standby" }, "info"],
  ];
  for (const [changes, tone] of cases) assert.equal(verdictOf("east", { ...good, ...changes }).tone, tone, JSON.stringify(changes));
  assert.equal(verdictOf("east", undefined).tone, "info");
});

test("an undo goes back to just before the deletion, and beside an index that still exists", () => {
  const undo = (/** @type {string} */ type) => bodyOf(undoOf({ type, name: "a", before_millis: 1500, at_millis: 2500 }), "t");
  const plain = { at: "1970-01-01T00:00:01.500Z", timeline: "t", key: undefined, indices: ["a"], definitions: undefined, overwrite: false };
  assert.deepEqual(undo("index"), plain);
  assert.deepEqual(undo("documents"), { ...plain, rename_pattern: ".+", rename_replacement: "restored-$0" });
  assert.deepEqual(undo("script"), { ...plain, indices: undefined, definitions: ["script/a"] });
  assert.equal(bodyOf({ ...EMPTY_FORM, prefix: "$1\\" }).rename_replacement, "\\$1\\\\$0");
  assert.deepEqual([placeOf(5, 0, 20), placeOf(-1, 0, 20), placeOf(7, 7, 7)], [25, 0, 0]);
});
