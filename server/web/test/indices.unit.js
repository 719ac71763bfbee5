// @ts-check
// What the Indices page concludes, and what it deletes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { remove, sorted } from "../src/indices/list.js";
import { protectionOf } from "../src/indices/protection.js";

/** @import { Evidence, Row } from "../src/indices/types.js" */

const ORDERS = { index: "orders", health: "green", status: "open" };
const LEASE = { follower_cluster: "west", follower_cluster_uuid: "w", follower_index: "copy" };
const FOLLOWING = /** @type {const} */ ({ state: "following", health: "ok", data_loss: { extent: "bounded", description: "" } });
const STATUS = { leader_alias: "e", leader_index: "orders", tandem: { protection: FOLLOWING } };

/** @returns {Evidence} */
function evidence({ status = {}, leader = {}, uuid = "w", leases = [LEASE] } = {}) {
  const leaders = [{ leader_alias: "e", cluster_name: "east", groups: [], ...leader }];
  return {
    name: "east",
    leases: { orders: leases },
    follows: {},
    others: [{ uuid, follows: { copy: { ...STATUS, ...status } }, leaders }],
  };
}

test("an index shows the assessment of its pair or of its follower", () => {
  /** @type {(state: "protected" | "degraded", member: string) => Evidence} */
  const paired = (state, member) => ({
    ...evidence({ uuid: "unlisted" }),
    pair: { state, headline: "", group: "standby" },
    groups: [{ name: "standby", indices: [member] }],
  });
  /** @type {[string, Evidence | undefined, string][]} */
  const cases = [
    ["its pair is protected", paired("protected", "orders"), "Protected"],
    ["its pair is degraded", paired("degraded", "orders"), "Degraded"],
    ["it is outside the pair", paired("protected", "other"), "Unknown"],
    ["it has a follower", evidence(), "Following"],
    ["one of two followers is lost", evidence({ leases: [{ ...LEASE, follower_cluster_uuid: "lost" }, LEASE] }), "Following"],
    ["it is paused", evidence({ status: { tandem: { protection: { state: "paused", health: "critical" } } } }), "Paused"],
    ["the follower gives no assessment", evidence({ status: { tandem: {} } }), "Unknown"],
    ["only a namesake of the follower answers", evidence({ uuid: "rebuilt" }), "Unknown"],
    ["the leases are refused", { ...evidence(), leases: undefined }, "Unknown"],
    ["nothing has answered", undefined, "Unknown"],
    ["the lease is of a former follower", evidence({ status: { leader_index: "other" } }), "Unprotected"],
    ["the follower has another leader", evidence({ leader: { cluster_name: "north" } }), "Unknown"],
    ["it was made again under its name", evidence({ leases: [] }), "Unprotected"],
    ["it is a copy itself", { ...evidence({ leases: [] }), follows: { orders: STATUS } }, "Follower"],
    ["it has just stopped following", { ...evidence({ leases: [] }), follows: { orders: {} } }, "Unprotected"],
  ];
  for (const [when, known, word] of cases) {
    const protection = protectionOf(ORDERS, known);
    assert.deepEqual([protection.word, protection.tone === "ok"], [word, ["Protected", "Following"].includes(word)], when);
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
