// @ts-check

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyProtection, linesOf, planProtection } from "../src/replication/protection.js";

/** @import { Site } from "../src/replication/types.js" */

test("the clusters do their shares in the order of their present roles, and one without steps is not asked", async () => {
  /** @type {string[]} */
  const applied = [];
  const site = (/** @type {string} */ name, /** @type {string} */ role, /** @type {string[]} */ steps) => {
    const get = async () => ({ cluster_name: name });
    const post = async (/** @type {string} */ target) =>
      target.endsWith("dry_run=true") ? { role, steps, obstacles: ["shared"], warnings: [] } : applied.push(name);
    return /** @type {Site} */ (/** @type {unknown} */ ({ name, cluster: { get, post } }));
  };
  const sites = { leader: site("east", "standby", ["b"]), standby: site("west", "leader", ["a"]), witness: site("north", "witness", []) };
  const protection = await planProtection(sites, "stop");
  assert.deepEqual([linesOf(protection, "steps"), linesOf(protection, "obstacles")], [["a", "b"], ["shared"]]);
  await applyProtection(protection);
  assert.deepEqual(applied, ["west", "east"]);
});
