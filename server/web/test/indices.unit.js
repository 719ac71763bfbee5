// @ts-check
// What the Indices page concludes, and what it deletes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { remove, sorted } from "../src/indices/list.js";
import { protectionOf } from "../src/indices/protection.js";

/** @import { Evidence, Row } from "../src/indices/types.js" */

const ORDERS = { index: "orders", health: "green", status: "open" };
const LEASE = { follower_cluster: "west", follower_cluster_uuid: "w", follower_index: "copy" };
const STATUS = { status: "SYNCING", leader_alias: "e", leader_index: "orders", tandem: { leader: "reachable" } };
const READY = { ready: true, reachable: true, problems: [] };
const IN_GROUP = { tandem: { leader: "reachable", group: { name: "shop" } } };

/** @returns {Evidence} */
function evidence({ status = {}, leader = {}, uuid = "w", leases = [LEASE] } = {}) {
  const leaders = [{ ...READY, leader_alias: "e", cluster_name: "east", groups: [], ...leader }];
  return {
    name: "east",
    leases: { orders: leases },
    follows: {},
    others: [{ uuid, follows: { copy: { ...STATUS, ...status } }, leaders }],
  };
}

test("an index is green only on the word of a follower that is ready", () => {
  /** @param {string} kind */
  const failing = (kind) => ({ ready: false, problems: [{ kind, reason: "why" }] });
  /** @type {[string, Evidence | undefined, string][]} */
  const cases = [
    ["all is well", evidence(), "Protected"],
    ["another index has no follower", evidence({ leader: failing("not_covered") }), "Protected"],
    [
      "its group is ready",
      evidence({ status: IN_GROUP, leader: { ...failing("lag"), groups: [{ ...READY, group: "shop" }] } }),
      "Protected",
    ],
    ["one of two followers is lost", evidence({ leases: [{ ...LEASE, follower_cluster_uuid: "lost" }, LEASE] }), "Protected"],
    ["its group is not", evidence({ status: IN_GROUP, leader: { groups: [{ ...READY, ...failing("new"), group: "shop" }] } }), "Not ready"],
    ["a pipeline is missing", evidence({ leader: failing("definitions") }), "Not ready"],
    ["it was paused a moment ago", evidence({ status: { status: "PAUSED" } }), "Not ready"],
    ["it is disconnected", evidence({ status: { tandem: { leader: "unreachable" } } }), "Not ready"],
    ["its group is not reported", evidence({ status: IN_GROUP }), "Unknown"],
    ["only a namesake of the follower answers", evidence({ uuid: "rebuilt" }), "Unknown"],
    ["the leases are refused", { ...evidence(), leases: undefined }, "Unknown"],
    ["nothing has answered", undefined, "Unknown"],
    ["the lease is of a former follower", evidence({ status: { leader_index: "other" } }), "Unprotected"],
    ["the follower has another leader", evidence({ leader: { cluster_name: "north" } }), "Unprotected"],
    ["it was made again under its name", evidence({ leases: [] }), "Unprotected"],
    ["it is a copy itself", { ...evidence({ leases: [] }), follows: { orders: STATUS } }, "Follower"],
  ];
  for (const [when, known, word] of cases) {
    const protection = protectionOf(ORDERS, known);
    assert.deepEqual([protection.word, protection.tone === "ok"], [word, word === "Protected"], when);
  }
  assert.equal(protectionOf({ ...ORDERS, index: "constructor" }, evidence()).word, "Unprotected");
  assert.equal(protectionOf({ ...ORDERS, status: "close" }, evidence({ leases: [] })).word, "Unknown");
});

test("names sort by their numbers with system indices last, and sizes with the largest first", () => {
  const sizes = { ".system": "9", "logs-10": "100", "logs-9": null };
  const rows = Object.entries(sizes).map(([index, size]) => /** @type {Row} */ ({ index, "store.size": size }));
  /** @param {string} column */
  const order = (column) => sorted(rows, column).map(({ index }) => index);
  assert.deepEqual(order("index"), ["logs-9", "logs-10", ".system"]);
  assert.deepEqual(order("size"), ["logs-10", ".system", "logs-9"]);
});

test("a deletion reaches the index that was shown, and no later one of its name", async () => {
  const index = "a%2a&b";
  /** @type {string[]} */
  const deleted = [];
  const cluster = {
    get: async () => [{ uuid: "now" }],
    delete: async (/** @type {string} */ target) => ({ acknowledged: deleted.push(target) > 0 }),
  };
  await assert.rejects(remove(cluster, { index, uuid: "before" }), /another index/);
  assert.equal(await remove(cluster, { index, uuid: "now" }), true);
  assert.deepEqual(deleted, ["/a%252a%26b"]);
});
