// What the Replication and Cluster pages conclude from the clusters' answers.

import assert from "node:assert/strict";
import { test } from "node:test";
import { settingsOf } from "../src/cluster/catalogue.js";
import { columnsOf, hotThreadsOf, NOWHERE, rowsOf } from "../src/cluster/layout.js";
import { bytes, seconds } from "../src/lib/format.js";
import { History } from "../src/replication/history.js";
import { overview } from "../src/replication/model.js";
import { summary } from "../src/replication/summary.js";

function view(name, { state = "up", follows = {}, ...answers } = {}) {
  const nodes = { nodes: { a: { transport_address: `${name}:9300` } } };
  return {
    cluster: { id: name, title: name, state, urls: [`http://${name}`] },
    answers: { status: { indices: follows }, indices: { indices: [{ name: "orders" }] }, nodes, ...answers },
    errors: {},
    rates: {},
  };
}

function follower(tandem = {}, fields = {}) {
  const own = { lag: { operations: 0, bytes: 0, seconds: 0 }, leader: "reachable", ...tandem };
  return { orders: { status: "SYNCING", leader_alias: "east", leader_index: "orders", tandem: own, ...fields } };
}

test("a connection is matched to a cluster by address before name", () => {
  const remotes = { east: { seeds: ["south:9300"] } };
  const { followers } = overview([view("east"), view("south"), view("west", { follows: follower(), remotes })]);
  assert.equal(followers[0].leader.name, "south");
});

test("a leader that the browser does not know is still shown", () => {
  const { sites } = overview([view("west", { follows: follower() })]);
  assert.deepEqual(
    sites.map(({ name, cluster }) => [name, Boolean(cluster)]),
    [
      ["east", false],
      ["west", true],
    ],
  );
});

test("a remote has the name of its cluster, whatever its connection is called", () => {
  const follows = follower({ protection: { state: "following", health: "ok" } }, { leader_alias: "west" });
  const leaders = [{ leader_alias: "west", cluster_name: "east", ready: true, reachable: true, problems: [], groups: [] }];
  const answers = { follows, remotes: { west: {} }, groups: [] };
  const model = overview([view("west", { ...answers, readiness: { leaders } })]);
  assert.equal(summary(model).text, "west follows 1 index of east.");
  assert.equal(overview([view("west", answers)]).followers[0].leader.name, "the remote of west");

  const promotions = {
    promotions: [{ leader_alias: "old", leader_cluster_uuid: "e" }],
    splits: [{ index: "orders", peer: { cluster_name: "east", cluster_uuid: "e" }, promoted_here: true }],
  };
  const { sites } = overview([view("west", { remotes: { old: {} }, promotions })]);
  assert.deepEqual(
    sites.map(({ name }) => name),
    ["east", "west"],
  );
});

test("a follower shows the server's assessment, and is unknown without one", () => {
  const shown = (protection) => {
    const [{ state, loss }] = overview([view("west", { follows: follower({ protection }) })]).followers;
    return [state.tone, state.word, loss.text];
  };
  assert.deepEqual(shown({ state: "out_of_sync", health: "warning", data_loss: { extent: "bounded", description: "" } }), [
    "warn",
    "Out of sync",
    "Bounded",
  ]);
  assert.deepEqual(shown(undefined), ["muted", "Unknown", "Unknown"]);
});

test("old answers of a cluster that is down are not shown as healthy", () => {
  const model = overview([view("east"), view("west", { state: "down", follows: follower() })]);
  assert.deepEqual([model.followers[0].state.word, summary(model).title], ["Unknown", "west does not answer"]);
});

test("a failback is offered for a recorded promotion, once the former leader answers", () => {
  const splits = [{ index: "orders", peer_index: "orders", peer: { cluster_name: "east" }, promoted_here: true }];
  const west = view("west", { promotions: { splits } });
  assert.equal(summary(overview([view("east", { state: "down" }), west])).splits, undefined);
  assert.equal(summary(overview([view("east"), west])).splits[0].leader.name, "east");
});

test("a leader that does not hear its follower is neither green nor said to have none", () => {
  const leases = { indices: { orders: [{ follower_cluster: "west" }] } };
  const status = { tandem: { protection: { health: "ok" } } };
  const groups = [{ name: "g", role: "leader", peer: { cluster_name: "west" }, definition: {}, indices: [], status }];
  for (const answers of [{ leases, groups: [] }, { groups }]) assert.equal(summary(overview([view("east", answers)])).tone, "muted");
});

test("a time without samples is a gap in the curve", () => {
  const history = new History();
  for (const millis of [1000, 2000, 60_000]) history.record(millis, { followers: [{ key: "a", lag: { seconds: 1 } }], links: [] });
  assert.deepEqual(history.of("a").seconds, [1, 1, null, 1]);
});

test("the map keeps a node that has left, puts problems first, and shows both ends of a move", () => {
  const earlier = columnsOf({ nodes: { a: { name: "n1" }, b: { name: "n2" } } });
  assert.deepEqual(
    columnsOf({ nodes: { b: { name: "n2" } } }, earlier).map(({ isGone }) => isGone),
    [true, undefined],
  );
  const moving = { shards: { 0: [{ state: "RELOCATING", primary: true, node: "a", relocating_node: "b" }] } };
  const lost = { shards: { 0: [{ state: "UNASSIGNED", primary: true, node: null }] } };
  const rows = rowsOf({ routing_table: { indices: { a: moving, z: lost } } });
  assert.deepEqual(
    rows.map(({ health, cells }) => [health, ...cells.keys()]),
    [
      ["red", NOWHERE],
      ["green", "a", "b"],
    ],
  );
});

test("a setting's value comes from the place that wins", () => {
  const definitions = ["a", "b", "c", "r.*.s"].map((key) => ({ key, default: "1" }));
  const values = { transient: { a: "3" }, persistent: { a: "2", "r.x.s": ["p", "q"] }, defaults: { b: "4", c: "1", ignored: "1" } };
  const shown = settingsOf(definitions, values).map(({ key, value, source }) => `${key} ${value} ${source}`);
  assert.deepEqual(shown, ["a 3 transient", "r.x.s p,q persistent", "b 4 node", "c 1 default"]);
});

test("hot threads, sizes and times read as people write them", () => {
  const text = "::: {n1}{id}\n   Hot threads at\n   12.5% (62ms out of 500ms) cpu usage by thread 'search'\n";
  assert.deepEqual(hotThreadsOf(text), [{ name: "n1", threads: [{ percent: 12.5, name: "search" }] }]);
  assert.deepEqual(
    [bytes(0), bytes(1536), bytes(null), seconds(0.26), seconds(59.7), seconds(3725)],
    ["0 B", "1.5 KiB", "–", "0.3 s", "1 min", "1 h 2 min"],
  );
});
