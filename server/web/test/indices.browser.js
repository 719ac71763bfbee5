// @ts-check
// One cluster with its doctor and its indices, and then a second that protects it. Each test goes on where the one before has ended.

import assert from "node:assert/strict";
import { Cluster, path } from "../src/lib/api.js";
import { browserTest, checkLooks, MARKUP, open, until } from "./harness.js";
import { start } from "./nodes.js";

/** @import { Page } from "playwright-core" */

const API = "/_plugins/_replication";
const ODD = "it's&amp;%2a+é";
const ONE_COPY = { settings: { number_of_replicas: 0 } };

const nodes = await Promise.all(["east", "west"].map((name) => start(name)));
const [east, west] = nodes.map(({ url, name }) => new Cluster([url], name));

/** @type {(page: Page, name: string) => import("playwright-core").Locator} */
const rowOf = (page, name) => page.getByRole("row").filter({ has: page.getByRole("link", { name, exact: true }) });

browserTest("one cluster opens on the doctor, and an index with an odd name is shown and deleted", async (/** @type {Page} */ page) => {
  const dialog = page.getByRole("dialog");
  const definition = { aliases: { current: {} }, mappings: { _meta: { note: MARKUP } } };
  await until("east has formed", () => east.put(path`/${ODD}`, definition));
  await east.put("/constructor", ONE_COPY);
  await open(page, "", east.url);
  await page.getByRole("region", { name: "Findings" }).getByText(`${ODD} is yellow`).waitFor();
  await checkLooks(page, "doctor");

  await page.getByRole("link", { name: "Show the indices" }).click();
  await rowOf(page, "constructor").getByText("Unprotected").waitFor();
  await checkLooks(page, "indices");
  await page.getByRole("link", { name: ODD }).click();
  await dialog.getByRole("region", { name: "Aliases" }).getByText("current").waitFor();
  await dialog.getByRole("region", { name: "Mapping" }).getByText("onerror").waitFor();
  await dialog.getByRole("region", { name: "Settings" }).getByText("index.number_of_shards").waitFor();
  await checkLooks(page, "index");
  await page.keyboard.press("Escape");

  await page.getByRole("button", { name: `Delete ${ODD}` }).click();
  await dialog.getByLabel("Name of the index").fill("constructor");
  assert.equal(await dialog.getByRole("button", { name: "Delete the index" }).isDisabled(), true);
  await dialog.getByLabel("Name of the index").fill(ODD);
  await checkLooks(page, "delete-index");
  await dialog.getByRole("button", { name: "Delete the index" }).click();
  await rowOf(page, ODD).waitFor({ state: "detached" });
  assert.deepEqual(await east.get("/_cat/indices?format=json&h=index"), [{ index: "constructor" }]);
});

browserTest("thousands of indices are shown a page at a time, and the filter finds any", async (/** @type {Page} */ page) => {
  const json = Array.from({ length: 5000 }, (_, i) => ({ index: `logs-${i}`, uuid: `${i}`, health: "green", status: "open" }));
  await page.route(/\/_cat\/indices/, (route) => route.fulfill({ json }));
  await open(page, "indices", east.url);
  await page.getByRole("button", { name: "Show more of 5,000" }).waitFor();
  assert.equal(await page.locator("tbody tr").count(), 50);
  await page.getByLabel("Filter indices").fill("logs-4999");
  await rowOf(page, "logs-4999").waitFor();
});

browserTest("an index shows the state of its follower, and one button fails all back", async (/** @type {Page} */ page) => {
  const dialog = page.getByRole("dialog");
  for (const [cluster, other] of [
    [east, west],
    [west, east],
  ]) {
    const answer = await until(`${other.name} has formed`, () => other.get("/_nodes/_local"));
    const seeds = Object.values(answer.nodes).map((node) => node.transport_address);
    const persistent = { "console.clusters": [east.url, west.url], [`cluster.remote.${other.name}.seeds`]: seeds };
    await cluster.put("/_cluster/settings", { persistent });
  }
  await Promise.all(["orders", "shop-1"].map((index) => east.put(`/${index}`, ONE_COPY)));
  await west.put(`${API}/orders/_start`, { leader_alias: "east", leader_index: "orders" });
  await west.put(`${API}/_group/shop`, { leader_alias: "east", pattern: "shop-*" });
  await open(page, "indices", east.url);
  for (const index of ["orders", "shop-1"]) await rowOf(page, index).getByText("Following", { exact: true }).waitFor();
  await west.post(`${API}/orders/_pause`, {});
  await rowOf(page, "orders").getByText("Paused", { exact: true }).waitFor();
  await west.post(`${API}/orders/_resume`, {});

  await page.getByRole("link", { name: "Status", exact: true }).click();
  await page.getByRole("link", { name: "Replication", exact: true }).click();
  await page.getByRole("button", { name: "Pause orders" }).waitFor();
  await west.post(`${API}/_promote`, { indices: ["orders"] });
  await west.post(`${API}/_group/shop/_promote`, {});
  for (const name of ["Fail back orders", "Fail back shop"]) await page.getByRole("button", { name }).waitFor();
  await page.getByRole("region", { name: "Summary" }).getByRole("button", { name: "Fail back to east" }).click();
  await until("both parts are planned", () => dialog.getByRole("button", { name: "Fail back" }).isEnabled());
  await checkLooks(page, "failback-all");
  await dialog.getByRole("button", { name: "Fail back" }).click();
  await dialog.getByRole("region", { name: "The group shop" }).getByText("east leads again").waitFor();
  assert.equal((await west.get(`${API}/_group/shop`)).role, "follower");
  assert.equal((await west.get(`${API}/orders/_status`)).leader_alias, "east");
});
