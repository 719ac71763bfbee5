// @ts-check
// The life of a group with failover, on two clusters and a witness of one node each. Each test goes on where the one before has ended.

import assert from "node:assert/strict";
import { Cluster } from "../src/lib/api.js";
import { browserTest, checkLooks, MARKUP, open, until } from "./harness.js";
import { start } from "./nodes.js";

/** @import { Page } from "playwright-core" */

const API = "/_plugins/_replication";
const GROUP = `${API}/_group/shop`;
const ONE_COPY = { settings: { number_of_replicas: 0 } };

const nodes = await Promise.all(["east", "west", "witness"].map((name) => start(name)));
const [east, west, witness] = nodes.map(({ url, name }) => new Cluster([url], name));
const [eastSeed, westSeed, witnessSeed] = await Promise.all([east, west, witness].map(seedOf));
await Promise.all([prepare(east, "west", westSeed), prepare(west, "east", eastSeed)]);

/**
 * @param {Cluster} cluster
 * @returns {Promise<string>}
 */
async function seedOf(cluster) {
  const { nodes } = await until(`${cluster.name} has formed`, () => cluster.get("/_nodes/_local"));
  return Object.values(nodes)[0].transport_address;
}

/**
 * Gives a cluster its connections and consents.
 *
 * @param {Cluster} cluster
 * @param {string} other
 * @param {string} seed
 */
function prepare(cluster, other, seed) {
  const persistent = {
    "console.clusters": [east.url, west.url],
    [`cluster.remote.${other}.seeds`]: [seed],
    "cluster.remote.witness.seeds": [witnessSeed],
    "plugins.replication.leader.may_hold_writes": [other],
    "plugins.replication.standby.allowed_clusters": [other],
  };
  return until(`${cluster.name} takes its settings`, () => cluster.put("/_cluster/settings", { persistent }));
}

/** @param {Page} page */
function partsOf(page) {
  const dialog = page.getByRole("dialog");
  /** @param {string} name */
  const submit = async (name) => {
    await dialog.getByRole("button", { name, exact: true }).click();
    await dialog.waitFor({ state: "detached" });
  };
  /** @param {string} name */
  const press = (name) => page.getByRole("button", { name }).click();
  /** @param {string} label */
  const field = (label) => dialog.getByLabel(label, { exact: true });
  return { dialog, submit, press, field, summary: page.getByRole("region", { name: "Summary" }) };
}

browserTest("a group is added with its options, and an edit keeps all that it does not change", async (/** @type {Page} */ page) => {
  const { dialog, submit, press, field } = partsOf(page);
  for (const index of ["shop-1", "shop-old", "shop-wrong", "shop-tmp"]) {
    await east.put(`/${index}`, ONE_COPY);
    await east.put(`/${index}/_doc/1`, { index });
  }
  await open(page, "replication", west.url);
  await page.getByText("west to east", { exact: true }).waitFor();
  await press("Add a group");
  await field("Direction").selectOption("west follows east");
  await field("Name").fill("shop");
  await field("Pattern").fill("shop-*");
  await field("Except").fill("shop-tmp, shop-scratch*");
  await dialog.getByLabel("Synchronous").check();
  await dialog.getByLabel("Failover").check();
  await field("Witness").fill("witness");
  await field("Lease").fill("20s");
  await dialog.getByText("Cluster metadata to keep").click();
  await field("Templates").fill("shop*");
  await dialog.getByText("Settings and roles").click();
  await field("Index settings").fill(MARKUP);
  await press("Add the group");
  await dialog.getByRole("alert").getByText("are not JSON").waitFor();
  await field("Index settings").fill('{"index.refresh_interval": "2s"}');
  await checkLooks(page, "group-add");
  await submit("Add the group");
  const added = {
    leader_alias: "east",
    pattern: "shop-*",
    filters: { exclude_index: ["shop-tmp", "shop-scratch*"] },
    settings: { "index.refresh_interval": "2s" },
    templates: ["shop*"],
    apply_delay: "0s",
    synchronous: true,
    forward_writes: false,
    failover: { mode: "automatic", witnesses: ["witness"], lease: "20s", max_loss: "0s", rejoin: true },
  };
  const { definition } = await west.get(GROUP);
  assert.deepEqual(definition, { ...definition, ...added });

  await press("Edit the group shop");
  await field("Lease").fill("30s");
  await checkLooks(page, "group-edit");
  // Somebody else changes the group while the form is open.
  await west.put(GROUP, { ...definition, scripts: ["shop*"] });
  await submit("Save");
  const changed = { ...definition, scripts: ["shop*"], failover: { ...added.failover, lease: "30s" } };
  assert.deepEqual((await west.get(GROUP)).definition, changed);
});

browserTest("the page tells what the loss of the leader would cost", async (/** @type {Page} */ page) => {
  const { dialog, submit, press, summary } = partsOf(page);
  const table = page.getByRole("region", { name: "If east were lost now" });
  const [group, whole] = ["group shop", "all of east"].map((name) =>
    table.getByRole("row").filter({ has: page.getByRole("rowheader", { name }) }),
  );
  await east.put(`/_ingest/pipeline/${encodeURIComponent(MARKUP)}`, { processors: [] });
  await open(page, "replication", west.url);
  await group.getByText("Ready", { exact: true }).waitFor();
  await group.getByText("Would happen").waitFor();
  await whole.getByText("Not ready", { exact: true }).waitFor();
  await whole.getByText("shop-tmp", { exact: true }).waitFor();
  await whole.getByText(`ingest pipelines: ${MARKUP} (missing)`).waitFor();
  await table.scrollIntoViewIfNeeded();
  await checkLooks(page, "readiness");

  await press("Pause the group shop");
  await submit("Pause the whole group");
  await group.getByText("Would not happen").waitFor();
  assert.equal(await page.locator(".readiness .ok, .headline.ok").count(), 0);
  await press("Resume the group shop");
  await summary.getByText("Something would be missing").waitFor();

  await press("Edit the group shop");
  await dialog.getByLabel("Standby").check();
  await submit("Save");
  await whole.getByText(`${MARKUP} (missing)`).waitFor({ state: "detached" });
  await until("west has the pipeline", async () => MARKUP in (await west.get("/_ingest/pipeline")));
});

browserTest("a retired index is restored under another name, and another is purged", async (/** @type {Page} */ page) => {
  const { dialog, submit, press, field } = partsOf(page);
  const panel = page.getByRole("region", { name: "Retired indices" });
  const retired = async () => (await west.get(`${API}/_retired`)).retired.length;
  await east.delete("/shop-old,shop-wrong");
  await open(page, "replication", west.url);
  await panel.getByText(/^2 indices, [1-9][\d.]* K?i?B$/).scrollIntoViewIfNeeded();
  await checkLooks(page, "retired");

  await press("Restore shop-wrong in west");
  await field("Name").fill("shop-1");
  await dialog.getByRole("button", { name: "Restore" }).click();
  await dialog.getByRole("alert").waitFor();
  await checkLooks(page, "restore");
  await field("Name").fill("saved");
  await submit("Restore");
  const { _source: source } = await until("the restored index answers", () => west.get("/saved/_doc/1"));
  assert.deepEqual(source, { index: "shop-wrong" });

  await press("Purge shop-old in west");
  await checkLooks(page, "purge");
  await submit("Cancel");
  assert.equal(await retired(), 1);
  await press("Purge shop-old in west");
  await submit("Purge");
  await panel.waitFor({ state: "detached" });
  assert.equal(await retired(), 0);
});

browserTest("a rebuilt region rejoins, and its failback goes on without the tab that began it", async (/** @type {Page} */ page) => {
  const { dialog, submit, press, summary } = partsOf(page);
  await open(page, "replication", west.url);
  await press("Switch over");
  await dialog.getByText("Stop writes in east", { exact: true }).waitFor();
  assert.deepEqual((await west.get(`${API}/_operations`)).operations, [], "the plan alone starts nothing");
  await checkLooks(page, "switchover-plan");
  await dialog.getByRole("button", { name: "Switch over" }).click();
  await dialog.getByText("west takes the writes now").waitFor();
  await submit("Done");
  await west.put("/shop-1/_doc/2", {});

  await nodes[0].destroy();
  await start("east", { http: new URL(east.url).port, transport: eastSeed.split(":")[1] });
  await prepare(east, "west", westSeed);
  // This holds the first copy, and so the operation.
  /** @param {string | null} rate */
  const throttle = (rate) => east.put("/_cluster/settings", { transient: { "indices.recovery.max_bytes_per_sec": rate } });
  await throttle("100b");
  await page.reload();
  await summary.getByText("east has nothing of the group shop").waitFor();
  assert.equal(await page.locator(".group .badge.ok", { hasText: "synchronous" }).count(), 0);
  await summary.getByRole("button", { name: "Rejoin east" }).click();
  await dialog.getByText("Make east follow west").waitFor();
  await checkLooks(page, "rejoin-plan");
  await dialog.getByLabel("Then make east the leader").check();
  await dialog.getByText("Stop writes in west").waitFor();
  await dialog.getByRole("button", { name: "Fail back" }).click();
  await dialog.getByRole("button", { name: "Hide" }).waitFor();

  await page.goto("about:blank");
  await open(page, "replication", east.url);
  await summary.getByText("Failback of the group shop to east").waitFor();
  await press("Show the progress");
  await dialog.locator("li.running", { hasText: "has caught up" }).waitFor();
  await checkLooks(page, "progress");
  await throttle(null);
  await dialog.getByText("east leads again").waitFor();
  await submit("Done");
  await east.get("/shop-1/_doc/2");
  await east.put("/shop-1/_doc/3", {});
  await west.get("/shop-1/_doc/3");
  await page.getByRole("region", { name: "Operations", exact: true }).scrollIntoViewIfNeeded();
  await checkLooks(page, "operations");
});

browserTest("an operation is cancelled, and the leader goes on taking writes", async (/** @type {Page} */ page) => {
  const { dialog, press } = partsOf(page);
  await east.put("/slow", ONE_COPY);
  await east.put("/slow/_doc/1?refresh=true", {});
  await east.post("/slow/_flush");
  await west.put("/_cluster/settings", { transient: { "indices.recovery.max_bytes_per_sec": "1b" } });
  await west.post(`${API}/_failback`, { leader_alias: "east", indices: ["slow"] });
  await open(page, "replication", west.url);
  await press("Show the progress");
  await press("Cancel the operation");
  await dialog.getByText("Cancelled.").waitFor();
  await east.put("/slow/_doc/2", {});
});
