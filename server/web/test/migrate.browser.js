// @ts-check
// The Migrate page, with another node as the old cluster.

import assert from "node:assert/strict";
import { Cluster } from "../src/lib/api.js";
import { browserTest, checkLooks, open } from "./harness.js";
import { start } from "./nodes.js";

/** @typedef {import("playwright-core").Page} Page */

browserTest("an index is planned, followed, compared, cut over and rolled back", async (/** @type {Page} */ page) => {
  const old = await start("old");
  const node = await start("new", { more: ["cluster.remote.old.mode=rest", `cluster.remote.old.url=${old.url}`] });
  const [there, here] = [new Cluster([old.url]), new Cluster([node.url])];
  await there.put("/orders/_doc/1?refresh", { total: 5 });
  await there.put("/bare", { mappings: { _source: { enabled: false } } });
  const take = async (/** @type {string} */ step, /** @type {string} */ phase) => {
    await page.getByRole("button", { name: `${step}…` }).click();
    await page.getByRole("dialog").getByRole("button", { name: step, exact: true }).click();
    await page.getByText(phase, { exact: true }).waitFor();
  };
  await open(page, "migrate", node.url);
  await page.getByRole("button", { name: "Plan" }).click();
  await page.getByText("it is disabled, so searches do not return the documents").waitFor();
  await checkLooks(page, "migrate-plan");
  await page.getByRole("button", { name: "Start without the 1 refused" }).click();
  await page.getByRole("row", { name: "orders following" }).waitFor();
  await page.getByText("Compare searches").click();
  await page.getByLabel("Searches").fill('{"index": "orders"}');
  await page.getByRole("button", { name: "Compare", exact: true }).click();
  await page.getByRole("cell", { name: "Same" }).waitFor();
  await checkLooks(page, "migrate-following");
  await take("Cut over", "moved");
  await here.put("/orders/_doc/2", { total: 7 });
  await take("Roll back", "rolled back");
  assert.equal((await there.get("/orders/_doc/2")).found, true);
  await Promise.all([old.destroy(), node.destroy()]);
});
