// @ts-check
// The headline of the Archive page, and the requests of its dialog.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  bodyOf,
  describeArchive,
  EMPTY_FORM,
  placeOf,
  rangesOf,
  startBodyOf,
  startWarnings,
  timelineAt,
  undoOf,
} from "../src/archive/model.js";

/** @import { Status } from "../src/archive/types.js" */

test("the archive has the colour of the server's worst problem", () => {
  const problem = { kind: "", cluster: "east", message: "", remedy: { advice: "", commands: [] } };
  /** @type {Status} */
  const good = { state: "running", problems: [] };
  /** @type {[Partial<Status>, string][]} */
  const cases = [
    [{}, "ok"],
    [{ problems: undefined }, "muted"],
    [
      {
        problems: [
          { ...problem, severity: "warning" },
          { ...problem, severity: "critical" },
        ],
      },
      "bad",
    ],
    [{ state: "off" }, "warn"],
    [{ state: "standby" }, "info"],
  ];
  for (const [changes, tone] of cases) assert.equal(describeArchive("east", { ...good, ...changes }).tone, tone, JSON.stringify(changes));
  assert.equal(describeArchive("east", undefined).tone, "muted");
});

test("an undo goes back to just before the deletion, and beside an index that still exists", () => {
  const undo = (/** @type {string} */ type) => bodyOf(undoOf({ type, name: "a", before_millis: 1500, at_millis: 2500 }), "t");
  const plain = { at: "1970-01-01T00:00:01.500Z", timeline: "t", key: undefined, indices: ["a"], definitions: undefined, overwrite: false };
  assert.deepEqual(undo("index"), plain);
  assert.deepEqual(undo("documents"), { ...plain, rename_pattern: ".+", rename_replacement: "restored-$0" });
  assert.deepEqual(undo("updated_documents"), undo("documents"));
  assert.deepEqual(undo("script"), { ...plain, indices: undefined, definitions: ["script/a"] });
  assert.equal(bodyOf({ ...EMPTY_FORM, prefix: "$1\\" }).rename_replacement, "\\$1\\\\$0");
  assert.deepEqual([placeOf(5, 0, 20), placeOf(-1, 0, 20), placeOf(7, 7, 7)], [25, 0, 0]);
});

test("a start never drops the encryption silently, and names what is given up", () => {
  const values = { repository: "b", interval: "1s", retention: "1d", key: "", encrypt: "on" };
  assert.deepEqual(startBodyOf(values), { ...values, key: undefined, encrypt: true });
  const plan = { ...values, retention_millis: 1, key_id: "2", other_key_ids: [] };
  assert.deepEqual(startWarnings({ state: "off" }, plan), []);
  assert.equal(startWarnings({ state: "stopped", repository: "a", key_id: "1", retention_millis: 7 }, plan).length, 3);
});

test("timelines that lossless failovers have joined are one range", () => {
  const joined = { cluster_name: "", is_live: false, restorable_from_millis: 1000, restorable_to_millis: 9000 };
  const ranges = rangesOf([
    { ...joined, id: "west", from_millis: 5000, to_millis: 9000 },
    { ...joined, id: "east", from_millis: 1000, to_millis: 6000 },
    { cluster_name: "", is_live: true, id: "copy", from_millis: 7000, to_millis: 8000 },
    { cluster_name: "", is_live: true, id: "empty" },
  ]);
  assert.deepEqual(
    ranges.map(({ from, to, timelines }) => [from, to, timelines.map(({ id }) => id)]),
    [
      [1000, 9000, ["east", "west"]],
      [7000, 8000, ["copy"]],
    ],
  );
  const times = ["1970-01-01T00:00:04Z", "1970-01-01T00:00:05.500Z", "latest"];
  assert.deepEqual(
    times.map((at) => timelineAt(ranges[0], at)),
    ["east", "west", "west"],
  );
});
