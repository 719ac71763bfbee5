// The Cluster page, on three real nodes.

import assert from "node:assert/strict";
import { control, create, east, settled, urlOf } from "./demo.js";
import { browserTest, checkLooks, MARKUP, open, tabTo, until } from "./harness.js";

browserTest("nodes, threads, settings and tasks are shown and changed, in the cluster that did not serve the page", async (page) => {
  const go = (name) => page.getByRole("navigation", { name: "Views of the cluster" }).getByRole("link", { name }).click();
  const dialog = page.getByRole("dialog");
  await open(page, "cluster?cluster=east&view=nodes", urlOf("west-1"));
  await page.getByRole("row", { name: /east-3.*free/ }).waitFor();
  await checkLooks(page, "nodes");
  await go("Hot threads");
  await page.getByRole("heading", { name: "east-2" }).waitFor();
  await checkLooks(page, "threads");

  await east.put("/_cluster/settings", { persistent: { "cluster.metadata.note": MARKUP } });
  await go("Settings");
  await page.getByText(MARKUP).waitFor();
  await page.keyboard.press("/");
  await page.keyboard.type("max_buckets");
  await page.getByRole("button", { name: "Change search.max_buckets" }).click();
  await dialog.getByLabel("Value").fill("many");
  await page.keyboard.press("Enter");
  await dialog.getByRole("alert").getByText("Failed to parse value [many]").waitFor();
  await checkLooks(page, "settings");
  await dialog.getByLabel("Value").fill("70000");
  await dialog.getByRole("button", { name: "Save in east" }).click();
  await page.getByRole("listitem").getByText("70000").waitFor();

  const { task } = await east.post("/_reindex?wait_for_completion=false&requests_per_second=0.01", {
    source: { index: "orders", size: 1 },
    dest: { index: "slow-copy" },
  });
  await go("Tasks");
  const cancel = page.getByRole("button", { name: "Cancel indices:data/write/reindex" });
  await cancel.waitFor();
  await checkLooks(page, "tasks");
  await cancel.click();
  await dialog.getByRole("button", { name: "Cancel the task" }).click();
  await until("the task has ended", async () => (await east.get(`/_tasks/${task}`)).completed);
  await east.delete("/slow-copy?ignore_unavailable=true");
});

browserTest("the map shows the death of the node that served it, and why a shard has no place", async (page) => {
  // With a copy on every node, one of them has nowhere to go for as long as the node is away.
  await create(east, "everywhere", { settings: { number_of_shards: 3, number_of_replicas: 2 } });
  await settled(east);
  const shards = (name) => page.getByRole("button", { name });
  const probed = Promise.all(["east-1", "east-2"].map((name) => page.waitForResponse(`${urlOf(name)}/_console/config`)));
  await open(page, "cluster", urlOf("east-3"));
  await probed;
  await shards(/everywhere shard 2.*started on east-3/).waitFor();

  await control.post("/nodes/east-3/stop");
  await page.getByRole("columnheader", { name: /east-3.*left the cluster/ }).waitFor();
  await until("three copies are unassigned", async () => (await shards(/everywhere.*replica, unassigned/).count()) === 3);
  await checkLooks(page, "map");
  await tabTo(page, page.locator(".shard[tabindex='0']"));
  await page.keyboard.press("Home");
  await page.keyboard.press("ArrowRight");
  assert.equal(await page.locator(":focus").getAttribute("aria-label"), "everywhere shard 1, replica, unassigned");
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").getByText("a copy of this shard is already allocated").first().waitFor();
  await checkLooks(page, "explanation");
  await page.keyboard.press("Escape");

  await control.post("/nodes/east-3/start");
  await shards(/everywhere shard 2.*started on east-3/).waitFor();
  await east.delete("/everywhere");
});
