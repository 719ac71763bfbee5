// @ts-check
// What a failback of everything covers, and the order of its operations.

import assert from "node:assert/strict";
import { test } from "node:test";
import { partsOf, runInTurn } from "../src/replication/failback.js";

/** @import { Group, Operation, Site } from "../src/replication/types.js" */

const [east, west, north] = ["east", "west", "north"].map((id) => /** @type {Site} */ ({ id }));

test("a failback covers the indices and every group that the other cluster has taken over", () => {
  /** @type {(name: string, fields?: Partial<Group>) => Group} */
  const group = (name, fields) => /** @type {Group} */ ({ name, site: east, peer: west, isFollowed: true, promotions: 1, ...fields });
  const split = { site: west, leader: east, index: "copy", leaderIndex: "orders" };
  const splits = [split, { ...split, group: group("shop") }, { ...split, site: north, group: group("elsewhere") }];
  const parts = partsOf({ splits, groups: [group("rejoined"), group("of-west", { promotions: 0 }), group("far", { peer: north })] }, split);
  assert.deepEqual(
    parts.map(({ title }) => title),
    ["1 index outside groups", "The group rejoined", "The group shop"],
  );
  assert.deepEqual(parts[0].pairs, [{ index: "orders", leaderIndex: "copy" }]);
});

test("an operation begins when the one before is done, and none after a failure", async () => {
  /** @type {string[]} */
  const seen = [];
  const starts = ["running", "failed", "done"].map((state) => async () => /** @type {Operation} */ ({ id: "1", state }));
  const cluster = { get: async () => ({ state: "done" }) };
  await runInTurn(cluster, starts, (position, { state }) => seen.push(`${position} ${state}`), new AbortController().signal);
  assert.deepEqual(seen, ["0 running", "0 done", "1 failed"]);
});
