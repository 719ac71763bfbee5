// Plans against clusters that only note what they are asked.

import assert from "node:assert/strict";
import { test } from "node:test";
import { switchover } from "../src/replication/plans.js";

const LEVEL = { status: "SYNCING", tandem: { leader: "reachable", lag: { operations: 0 } } };
const QUIET = { tell() {} };

/** Returns a switchover from east to west in which the promotion reports `missing` operations, and the changes that it has made. */
function plan(missing, settings = {}) {
  const changes = [];
  const site = (name, indices) => {
    const change = (target) => {
      changes.push(`${name} ${target.split("/").at(-1)}`);
      if (target.endsWith("_start")) indices.a = LEVEL;
      return { indices: { a: { shards: [{ missing_operations: missing }] } } };
    };
    return { id: name, name, cluster: { get: async () => ({ indices, a: { settings } }), put: change, post: change } };
  };
  const [east, west] = [site("east", {}), site("west", { a: LEVEL })];
  const connections = [{ site: east, target: west, alias: "west" }];
  return { changes, steps: switchover({ site: west, leader: east, pairs: [{ index: "a", leaderIndex: "a" }], connections }) };
}

async function run(steps) {
  for (const step of steps) await step.run(QUIET);
}

test("a switchover stops the writes before it promotes, and follows last", async () => {
  const { steps, changes } = plan(0);
  assert.deepEqual(changes, []);
  await run(steps);
  assert.deepEqual(changes, ["east write", "west _promote", "east _start"]);
});

test("a leader that has more than the promoted follower keeps it, and stays blocked", async () => {
  const { steps, changes } = plan(2);
  await assert.rejects(run(steps), /east has writes that west lacks/);
  await steps[0].undo();
  assert.deepEqual(changes, ["east write", "west _promote"]);
});

test("giving up before the promotion lifts the plan's own block and no other", async () => {
  for (const [settings, expected] of [
    [{}, ["east write", "east _settings"]],
    [{ "index.blocks.write": "true" }, ["east write"]],
  ]) {
    const { steps, changes } = plan(0, settings);
    await steps[0].run(QUIET);
    await steps[0].undo();
    assert.deepEqual(changes, expected);
  }
});
