// @ts-check
// Two clusters of one node become an asynchronous pair without a witness.

import assert from "node:assert/strict";
import { Cluster } from "../src/lib/api.js";
import { browserTest, checkLooks, open, until } from "./harness.js";
import { start } from "./nodes.js";

/** @import { Page } from "playwright-core" */

const nodes = await Promise.all(["east", "west"].map((name) => start(name)));
const [east, west] = nodes.map(({ url, name }) => new Cluster([url], name));

browserTest("a set-up that retires more than the leader has needs its own tick", async (/** @type {Page} */ page) => {
  const dialog = page.getByRole("dialog");
  const persistent = { "console.clusters": [east.url, west.url] };
  for (const cluster of [east, west]) await until(`${cluster.name} has formed`, () => cluster.put("/_cluster/settings", { persistent }));
  await east.put("/orders");
  for (const index of ["old-1", "old-2", "kept"]) await west.put(`/${index}/_doc/1?refresh=true`, { index });
  await open(page, "", east.url);
  await page.getByRole("button", { name: "Protect…" }).click();
  await dialog.getByLabel("Leader", { exact: true }).selectOption("east");
  await dialog.getByLabel("Standby", { exact: true }).selectOption("west");
  await dialog.getByLabel("Writes never wait").check();
  await dialog.getByText(/west would retire .*b in 3 indices/).waitFor();
  await checkLooks(page, "protect");
  assert.equal(await dialog.getByRole("button", { name: "Protect" }).isDisabled(), true);
  await dialog.getByLabel("The order is right").check();
  await dialog.getByRole("button", { name: "Protect" }).click();
  await dialog.getByText("Protected: east leads").waitFor();
  await dialog.getByRole("button", { name: "OK" }).click();

  await page.getByRole("button", { name: "Purge by pattern in west" }).click();
  await dialog.getByLabel("Pattern").fill("old-*");
  await dialog.getByText("This deletes 2 indices").waitFor();
  await dialog.getByRole("button", { name: "Purge" }).click();
  await dialog.waitFor({ state: "detached" });
  assert.deepEqual(await west.get("/_plugins/_replication/_retired?filter_path=retired.index"), { retired: [{ index: "kept" }] });

  await page.getByRole("link", { name: "Show the status" }).click();
  await page.getByRole("region", { name: "Automatic failover" }).getByText("Not set up").waitFor();
  await page.getByRole("region", { name: "Sites" }).getByText("Asynchronous").waitFor();
  await checkLooks(page, "status-asynchronous");
});

browserTest("the leader leaves the pair without its lost standby", async (/** @type {Page} */ page) => {
  await nodes[1].destroy();
  await open(page, "", east.url);
  await page.getByRole("button", { name: "Remove the pair" }).click();
  await page.getByLabel("writes may be lost").check();
  await page.getByRole("dialog").getByRole("button", { name: "Remove the pair" }).click();
  await page.getByText("east has left its pair with west").waitFor();
});
