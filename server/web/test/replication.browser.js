// The Replication page while both clusters live, and the shell around it.

import assert from "node:assert/strict";
import { API, arrived, create, east, urlOf, west, write } from "./demo.js";
import { browserTest, checkLooks, MARKUP, open, until } from "./harness.js";

browserTest("the curves move, and names full of markup stay text", async (page) => {
  const dialog = page.getByRole("dialog");
  await open(page, "", urlOf("west-1"));
  await page.getByText(/Replication is healthy|Something would be missing/).waitFor();
  await page.getByRole("article", { name: "east" }).getByText("Leader").waitFor();
  const curve = page.getByRole("img", { name: "Operations replicated" }).locator("canvas");
  const drawn = () => curve.evaluate((canvas) => canvas.toDataURL());
  const before = await drawn();
  await page.getByRole("button", { name: "Add 1,000 documents" }).click();
  await until("the curve has moved", async () => (await drawn()) !== before);
  await checkLooks(page, "replication");

  await page.keyboard.press("r");
  await dialog.getByLabel("Name", { exact: true }).fill(MARKUP);
  await dialog.getByLabel("Pattern").fill("none-*");
  await page.keyboard.press("Enter");
  await dialog.getByRole("alert").waitFor();
  await checkLooks(page, "rule");
  await dialog.getByLabel("Name", { exact: true }).fill("a&amp;b");
  await dialog.getByRole("button", { name: "Add the rule" }).click();
  await page.getByRole("button", { name: "Delete the rule a&amp;b" }).click();
  await dialog.getByRole("button", { name: "Delete the rule" }).click();
  await dialog.waitFor({ state: "detached" });

  await west.post(`${API}/orders/_pause`, { reason: MARKUP });
  await page.getByRole("region", { name: "Summary" }).getByText(MARKUP).waitFor();
  await page.getByRole("button", { name: "Resume orders" }).click();
  await page.getByRole("button", { name: "orders", exact: true }).click();
  await page.getByRole("button", { name: "Pause orders", includeHidden: true }).waitFor();
  await dialog.getByRole("region", { name: "Shards" }).waitFor();
  await checkLooks(page, "follower");
  await page.keyboard.press("Escape");
  assert.equal(await page.locator(":focus").innerText(), "orders");

  await page.keyboard.press("?");
  await dialog.getByText("Plan a promotion").waitFor();
  await page.keyboard.press("Escape");
  await page.keyboard.press("t");
  await page.reload();
  await page.locator("html[data-theme=dark]").waitFor();
});

browserTest("a group is added and switched over from the leader's console", async (page) => {
  const dialog = page.getByRole("dialog");
  const groups = page.getByRole("region", { name: "Groups" });
  await create(east, "shop-1");
  await open(page, "replication", urlOf("east-1"));
  await page.getByRole("button", { name: "Switch over" }).waitFor();
  await page.getByRole("button", { name: "Add a group" }).click();
  await dialog.getByLabel("Name", { exact: true }).fill("shop");
  await dialog.getByLabel("Pattern", { exact: true }).fill("shop-*");
  await dialog.getByRole("button", { name: "Add the group" }).click();
  await groups.getByText("east → west, 1 index").waitFor();
  await groups.getByText("Following").waitFor();
  await write(east, "shop-1", "last");

  await groups.getByRole("button", { name: "Promote the group shop" }).click();
  await dialog.getByText("Stop writes in east").waitFor();
  await dialog.getByRole("button", { name: "Switch over" }).click();
  await dialog.getByText("west takes the writes now").waitFor();
  await dialog.getByRole("button", { name: "Done" }).click();
  await groups.getByText("west → east, 1 index").waitFor();
  await checkLooks(page, "group");
  await arrived(west, "shop-1", "last");
  await write(west, "shop-1", "back");
  await arrived(east, "shop-1", "back");

  await east.delete(`${API}/_group/shop`);
  await east.post(`${API}/shop-1/_stop`, {});
  await Promise.all([east.delete("/shop-1"), west.delete("/shop-1")]);
});
