// @ts-check
// The requests for operations, against clusters that only note what they are asked, and the words for their answers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { callOf, operationsOf, outcomeOf, start } from "../src/replication/operations.js";
import { reportOf } from "../src/replication/requests.js";

/** @import { Operation, Site } from "../src/replication/types.js" */

const API = "/_plugins/_replication";
const PAIRS = [{ index: "orders", leaderIndex: "copy" }];

/**
 * @param {string} name
 * @param {{post?: Site["cluster"]["post"], operations?: Operation[], isLive?: boolean}} [options]
 * @returns {Site}
 */
function site(name, { post = async () => ({}), operations = [], isLive = true } = {}) {
  const get = async () => ({ cluster_uuid: `uuid of ${name}` });
  const cluster = { state: /** @type {const} */ ("up"), secured: true, get, post, put: post, delete: post };
  return { id: name, name, cluster, isLive, seeds: [], indices: new Set(), answers: { operations: { operations } }, errors: {} };
}

/**
 * @param {Partial<Operation>} fields
 * @returns {Operation}
 */
const operation = (fields) => ({ id: "1", type: "switchover", state: "done", peer: { cluster_name: "west" }, steps: [], ...fields });

test("a cluster that does not follow yet is told its connection and the leader's names", () => {
  const [east, west] = [site("east"), site("west")];
  const connections = [{ site: east, target: west, alias: "w" }];
  /** @param {Parameters<typeof callOf>} args */
  const sent = (...args) => JSON.parse(JSON.stringify(callOf(...args)));
  const ends = { site: east, leader: west };
  assert.deepEqual(sent({ type: "failback", ...ends, pairs: PAIRS }, connections), {
    target: `${API}/_failback`,
    body: { indices: ["orders"], leader_alias: "w", leader_indices: { orders: "copy" } },
  });
  const group = { name: "a&b", definition: {} };
  assert.deepEqual(sent({ type: "switchover", ...ends, group }, []), { target: `${API}/_group/a%26b/_switchover`, body: {} });
  assert.equal(callOf({ type: "rejoin", ...ends, group }, []), undefined);
});

test("the leader is asked for its consent only when the operation is refused for the lack of it", async () => {
  /** @param {string} type */
  const consentsAfter = async (type) => {
    /** @type {unknown[]} */
    const consents = [];
    const leader = site("west", { post: async (_, body) => consents.push(body) });
    const follower = site("east", { post: async () => (consents.length ? operation({}) : Promise.reject({ type })) });
    const started = start({ type: "switchover", site: follower, leader, pairs: PAIRS }, { target: "", body: {} });
    return [await started.then(({ id }) => id).catch(({ type }) => type), ...consents];
  };
  assert.deepEqual(await consentsAfter("switchover_not_allowed_exception"), ["1", { cluster_uuid: "uuid of east", indices: ["copy"] }]);
  assert.deepEqual(await consentsAfter("security_exception"), ["security_exception"]);
});

test("a switch is listed once, and by the old leader while the other cluster is silent", () => {
  const west = site("west", { operations: [operation({ id: "0" }), operation({ type: "handover", state: "running" })] });
  /** @param {boolean} isLive */
  const listed = (isLive) =>
    operationsOf([west, site("east", { operations: [operation({ state: "running" })], isLive })]).map(
      ({ site, operation }) => `${site.name} ${operation.id}`,
    );
  assert.deepEqual(listed(true), ["east 1", "west 0"]);
  assert.deepEqual(listed(false), ["west 1", "west 0"]);
});

test("an operation that fails after the promotion says where the writes go", () => {
  /** @param {string} state */
  const failed = (state) =>
    outcomeOf(
      { name: "east" },
      operation({ state: "failed", error: { type: "", reason: "no" }, steps: [{ name: "promote", description: "", state }] }),
    );
  assert.equal(failed("pending")?.text, "Failed: no.");
  assert.match(failed("done")?.text ?? "", /east takes the writes now, but west may not follow it/);
  assert.equal(outcomeOf({ name: "east" }, operation({ state: "running" })), undefined);
});

test("a promotion is reported as clean only if it is so for every index", () => {
  const clean = { shards: [{ missing_operations: 0 }] };
  assert.deepEqual(reportOf({ indices: { a: clean } }), { tone: "ok", text: "Nothing is missing.", isWhole: true });
  const others = [
    { shards: [{ missing_operations: 2 }] },
    { leader: "unreachable" },
    { lacks: { pipelines: ["p"] } },
    { error: { reason: "no" } },
  ];
  assert.deepEqual(
    others.map((b) => reportOf({ indices: { a: clean, b } })).map(({ tone, isWhole }) => `${tone} ${isWhole}`),
    ["warn true", "warn true", "warn true", "bad false"],
  );
  assert.equal(reportOf({ indices: { a: clean }, not_promoted: { b: "closed" } }).isWhole, false);
});
