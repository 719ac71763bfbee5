// @ts-check
// What the form of a group sends, and what the page concludes about a group.

import assert from "node:assert/strict";
import { test } from "node:test";
import { edited, valuesOf } from "../src/replication/group-form.js";
import { missingOf } from "../src/replication/missing.js";
import { overview } from "../src/replication/model.js";
import { summary } from "../src/replication/summary.js";

/** @import { Values } from "../src/replication/group-form.js" */
/** @import { Definition } from "../src/replication/types.js" */

const STORED = {
  leader_alias: "east",
  pattern: "shop-*",
  filters: { exclude_index: ["shop-tmp"] },
  settings: { "index.priority": "2" },
  use_roles: { leader_cluster_role: "l", follower_cluster_role: "f" },
  pipelines: ["with, comma"],
  synchronous: true,
  failover: { mode: "observe", witnesses: ["w"], lease: "6s", rejoin: false, later_option: 1 },
  later_option: { a: 1 },
};

/**
 * @param {Definition} definition
 * @param {Partial<Values>} changes
 */
const edit = (definition, changes, stored = definition) => edited(stored, valuesOf(definition), { ...valuesOf(definition), ...changes });

test("an edit keeps what the form does not show, or has not changed", () => {
  assert.deepEqual(edit(STORED, {}), STORED);
  assert.deepEqual(edit(STORED, { "failover.lease": " 9s " }), { ...STORED, failover: { ...STORED.failover, lease: "9s" } });
  const meanwhile = { ...STORED, pattern: "store-*" };
  assert.deepEqual(edit(STORED, { forward_writes: true }, meanwhile), { ...meanwhile, forward_writes: true });
  const { pipelines, ...rest } = STORED;
  assert.deepEqual(edit(STORED, { standby: true }), { ...rest, standby: true });
});

test("an emptied field is left out, so that it gets its default", () => {
  const { filters, settings, use_roles, failover, ...rest } = STORED;
  const roles = { "use_roles.leader_cluster_role": "", "use_roles.follower_cluster_role": "" };
  assert.deepEqual(edit(STORED, { "filters.exclude_index": " , ", settings: "", ...roles, failover: false, "failover.lease": "9s" }), rest);
});

test("a new group has what was typed, and failover only if that is ticked", () => {
  const typed = { pattern: "a*", templates: "x, y*", settings: '{"a": 1}', "failover.witnesses": "w", "failover.rejoin": false };
  const plain = { pattern: "a*", templates: ["x", "y*"], settings: { a: 1 } };
  assert.deepEqual(edit({}, typed), plain);
  assert.deepEqual(edit({}, { ...typed, failover: true }), { ...plain, failover: { witnesses: ["w"], rejoin: false } });
  assert.throws(() => edit({}, { settings: "a=1" }), /not JSON/);
});

const READY = {
  ready: true,
  reachable: true,
  problems: [],
  lag: { operations: 0, seconds: 0 },
  definitions: {},
  takeover: { automatic: true, would_happen: true, reason: "it has every acknowledged write" },
};

/**
 * @param {string} name
 * @param {object} answers
 */
function view(name, answers, { state = "up", errors = {} } = {}) {
  const cluster = { id: name, title: name, state, urls: [`http://${name}`] };
  return { cluster, answers: { status: { indices: {} }, groups: [], indices: { indices: [] }, ...answers }, errors, rates: {} };
}

/** West follows the group shop of two indices. `second` changes the status of one, and `said` what `_readiness` says of the group. */
function following({ second = {}, said = {}, answers = {}, state = "up", errors = {} } = {}) {
  const protection = { state: "following", health: "ok" };
  const tandem = { protection, group: { name: "shop" }, leader: "reachable", lag: { operations: 0, seconds: 0 } };
  const member = { status: "SYNCING", leader_alias: "east", tandem };
  const group = {
    name: "shop",
    role: "follower",
    definition: STORED,
    indices: ["a", "b"],
    status: { status: "SYNCING", tandem: { protection } },
  };
  const readiness = { leaders: [{ ...READY, takeover: undefined, leader_alias: "east", groups: [{ ...READY, group: "shop", ...said }] }] };
  const status = { indices: { a: member, b: { ...member, ...second } } };
  return overview([view("west", { status, groups: [group], readiness, ...answers }, { state, errors })]);
}

test("nothing is green unless the server says so now", () => {
  /** @param {Parameters<typeof following>[0]} [options] */
  const greens = (options) => {
    const model = following(options);
    const cells = missingOf(model)[0].rows.flatMap(({ verdict, takeover }) => [verdict, takeover]);
    return [...cells, summary(model)].filter(({ tone }) => tone === "ok").length;
  };
  assert.equal(greens(), 4);
  assert.equal(summary(following({ second: { tandem: { protection: { state: "paused", health: "critical" } } } })).title, "b: paused");
  assert.equal(greens({ said: { ready: false, problems: [{ kind: "not_followed", reason: "[c] has no follower yet" }] } }), 0);
  assert.equal(greens({ state: "down" }), 0);
  assert.equal(greens({ answers: { readiness: undefined } }), 0);
  const [{ rows }] = missingOf(following({ errors: { readiness: new Error("no handler found") } }));
  assert.deepEqual(
    rows.map(({ verdict }) => verdict.text),
    ["Unknown", "Unknown"],
  );
});

test("a row names what is missing, and does not call the unknown none", () => {
  const definitions = { ingest_pipelines: { missing: ["geo"], different: ["x"], extra: ["y"] }, users: { extra: ["admin"] } };
  const [group, whole] = missingOf(following({ said: { not_followed: { c: "has no follower yet" }, definitions } }))[0].rows;
  assert.deepEqual([group.indices.detail, whole.indices.detail], ["c", "c"]);
  assert.deepEqual([group.definitions.text, group.definitions.detail], ["2 definitions", "ingest pipelines: geo (missing), x"]);
  const [limited] = missingOf(following({ said: { definitions: { users: { missing: [], withheld: 2 } } } }))[0].rows;
  assert.equal(limited.definitions.detail, "users: 2 that you may not see");
  const said = { ready: false, reachable: false, definitions: null, problems: [{ kind: "leader", reason: "east does not answer" }] };
  const [blind] = missingOf(following({ said }))[0].rows;
  assert.deepEqual([blind.indices.text, blind.definitions.text, blind.lag.detail], ["Unknown", "Unknown", "0 operations or more"]);
});

test("the first line is not green above a leader that is not ready", () => {
  const problems = [{ kind: "not_covered", reason: "[stray] has no follower" }];
  const leaders = [{ ...READY, ready: false, problems, leader_alias: "east", groups: [{ ...READY, group: "shop" }] }];
  const { tone, text, isFollowing } = summary(following({ answers: { readiness: { leaders } } }));
  assert.deepEqual([tone, text, isFollowing], ["warn", "[stray] has no follower", true]);
});

test("without the leader, the page names the index that is lost and not those that are safe", () => {
  const silent = { ...READY, ready: false, reachable: false, not_followed: { a: "does not reach its leader index" }, will_be_missing: [] };
  const known = { at: "2026-05-04T14:04:59Z", ready: true, problems: [] };
  const lost = { last_known: { ...known, ready: false, not_covered: ["stray"] }, will_be_missing: ["[stray] has no follower"] };
  const late = { late_writes: "writes may be missing", will_be_missing: ["writes may be missing"] };
  const leaders = [{ ...silent, ...lost, leader_alias: "east", groups: [{ ...silent, ...late, group: "shop", last_known: known }] }];
  const model = following({ second: { tandem: { leader: "unreachable" } }, answers: { readiness: { leaders } } });
  const [group, whole] = missingOf(model)[0].rows;
  assert.deepEqual([group.verdict.text, group.indices.text, whole.indices.detail, whole.asOf], ["Was ready", "None", "stray", known.at]);
  assert.match(summary(model).text, /will be missing: \[stray\] has no follower\. The writes may be missing\.$/);
});

test("a browser that saw nothing learns of a promotion and of two leaders from one cluster", () => {
  /** @param {boolean} both */
  const first = (both) => {
    const splits = [{ index: "a", peer_index: "a", peer: { cluster_name: "east" }, promoted_here: true, two_leaders: both }];
    const answers = { remotes: { east: {} }, indices: { indices: [{ name: "a" }] }, promotions: { promotions: [], splits } };
    const { tone, title } = summary(overview([view("west", answers)]));
    return [tone, title];
  };
  assert.deepEqual(first(false), ["warn", "west has taken over a"]);
  assert.deepEqual(first(true), ["bad", "Both east and west take writes to a"]);
});

test("the first line shows an operation that this page has not started", () => {
  const steps = [
    { description: "Follow", state: "done" },
    { description: "Catch up", state: "running", detail: "[a] is behind" },
  ];
  const operations = [{ id: "1", type: "failback", group: "shop", state: "running", peer: { cluster_name: "east" }, steps }];
  const { title, text, running } = summary(following({ answers: { operations: { operations } } }));
  assert.deepEqual(
    [title, text, running?.operation.id],
    ["Failback of the group shop to west", "Step 2 of 2: Catch up: [a] is behind", "1"],
  );
});

test("a pair's headline is the server's, whatever this browser reaches", () => {
  const pair = { group: "shop", state: "degraded", headline: "As the server says", leader: { uuid: "w" }, standby: { uuid: "e" } };
  const groups = [{ name: "shop", role: "leader", peer: { cluster_name: "east" }, definition: {}, indices: ["a"] }];
  /** @type {(answers: object, state: string) => string[]} */
  const first = (answers, state) => {
    const east = view("east", { indices: { indices: [{ name: "a" }] } }, { state });
    const { tone, title } = summary(overview([east, view("west", { pair, groups, ...answers })]));
    return [tone, title];
  };
  assert.deepEqual(first({}, "down"), ["warn", pair.headline]);

  const operations = [{ id: "1", type: "rejoin", group: "shop", state: "running", peer: { cluster_name: "east" }, steps: [] }];
  assert.deepEqual(first({ operations: { operations } }, "up"), ["warn", pair.headline]);

  const splits = [{ group: "shop", peer: { cluster_name: "east" }, promoted_here: true, two_leaders: true }];
  assert.deepEqual(first({ pair: { ...pair, state: "split_brain" }, promotions: { splits } }, "up"), ["bad", pair.headline]);
});

test("an empty cluster is offered a rejoin, and a former leader a failback", () => {
  const groups = [{ name: "shop", role: "leader", peer: { cluster_name: "east" }, definition: {}, indices: ["a"], promotions: 1 }];
  const promotions = { splits: [{ group: "shop", promoted_here: true }] };
  /** @param {object} answers */
  const offer = (answers) => summary(overview([view("east", answers), view("west", { groups, promotions })]));
  assert.equal(offer({}).rebuilt?.leader.name, "east");
  assert.equal(offer({ indices: undefined }).rebuilt, undefined);
  const returned = offer({ indices: { indices: [{ name: "a" }] } });
  assert.deepEqual([returned.rebuilt, returned.splits?.length], [undefined, 1]);
});

test("the page tells no story of its own while the status of a pair is too old or refused, and says why", () => {
  for (const reason of ["Its last answer is too old.", "no permissions"]) {
    const { title, text } = summary(following({ answers: { pair: { group: "standby" } }, errors: { pair: new Error(reason) } }));
    assert.deepEqual([title, text], ["Unknown: west gives no status", reason]);
  }
});

test("an index that was promoted while the statuses were gathered is no follower", () => {
  const model = following({ answers: { status: { indices: { a: { status: "REPLICATION NOT IN PROGRESS" } } } } });
  assert.deepEqual(model.followers, []);
  assert.equal(model.sites.length, 2);
});
