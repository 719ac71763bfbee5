// @ts-check
// The labels of the assessment, and the requests that operate a pair.

import assert from "node:assert/strict";
import { test } from "node:test";
import { failoverLabel, pairTone, roleLabel, toneFor } from "../src/status/labels.js";
import { isSamePlan, runOperation } from "../src/status/requests.js";

/** @type {import("../src/status/types.js").PairOperation} */
const PLAN = { state: "planned", summary: "", steps: [], warnings: [], must_accept: [], follow_up: [], to: "west" };

/** @type {(name: string, takesWrites: boolean) => import("../src/status/types.js").PairSite} */
const site = (name, takesWrites) => ({ name, uuid: name, reachable: true, takes_writes: takesWrites });

test("the role is that of the cluster that answers, and none outside a pair", () => {
  /** @type {Parameters<typeof roleLabel>[0]} */
  const pair = { group: "standby", state: "protected", answered_by: "east", leader: site("east", true), standby: site("west", false) };
  assert.equal(roleLabel(pair)?.text, "Leader");
  assert.equal(roleLabel({ ...pair, answered_by: "west" })?.text, "Standby");
  assert.equal(roleLabel({ ...pair, leader: site("east", false) })?.text, "Leader, takes no writes");
  assert.equal(roleLabel({ ...pair, answered_by: "west", state: "split_brain" })?.text, "Split brain");
  assert.equal(roleLabel({ ...pair, group: null, standby: null }), undefined);
});

test("a pair that recovers is not red while it takes writes", () => {
  /** @type {(phase: string | undefined, takesWrites: boolean) => string} */
  const tone = (phase, takesWrites) => pairTone({ state: "unprotected", phase, leader: site("west", takesWrites) });
  assert.deepEqual([tone("failed_over", true), tone("rejoining", true), tone("switching_over", false)], ["warn", "info", "info"]);
  assert.deepEqual([tone("failed_over", false), tone("standby_down", true), tone(undefined, true)], ["bad", "bad", "bad"]);
});

test("a note, and what is unknown, missing or new, are neutral", () => {
  for (const word of ["note", "unknown", "of_a_later_release", undefined]) assert.equal(toneFor(word), "muted");
  assert.equal(failoverLabel({ automatic: true, would_happen: null, reason: "" }).text, "Unknown");
});

test("a switchover sends the planned leader, and then its operation until it is done", async () => {
  /** @type {string[]} */
  const sent = [];
  /** @type {(target: string, body: unknown) => Promise<object>} */
  const post = async (_, body) => ({ ...PLAN, operation: "7", state: sent.push(JSON.stringify(body)) < 2 ? "running" : "done" });
  await runOperation(
    { post, delete: post },
    { method: "post", route: "_switchover", body: {} },
    PLAN,
    () => {},
    new AbortController().signal,
  );
  assert.deepEqual(sent, ['{"to":"west"}', '{"to":"west","operation":"7"}']);
});

test("a new risk or loss needs new consent", () => {
  assert.equal(isSamePlan(PLAN, { ...PLAN, summary: "a second later" }), true);
  assert.equal(isSamePlan(PLAN, { ...PLAN, warnings: ["a disk is full"] }), false);
  assert.equal(isSamePlan(PLAN, { ...PLAN, must_accept: ["accept_data_loss"] }), false);
  assert.equal(isSamePlan(PLAN, { ...PLAN, data_loss: { extent: "unknown", description: "" } }), false);
});
