// @ts-check
// The links to the pages.

import assert from "node:assert/strict";
import { browserTest, open } from "./harness.js";

browserTest(
  "all pages fit one row of 1,366 pixels, and a link opens a request in Dev Tools",
  async (/** @type {import("playwright-core").Page} */ page) => {
    await page.setViewportSize({ width: 1366, height: 768 });
    await open(page, `devtools?${new URLSearchParams({ request: "GET /from-a-link" })}`);
    await page.locator(".cm-content").getByText("from-a-link").waitFor();
    assert.equal(await page.locator(".pages [aria-current]").innerText(), "Dev Tools");
    const boxes = await page.locator(".pages a").evaluateAll((links) => links.map((link) => link.getBoundingClientRect().toJSON()));
    assert.ok(boxes.every(({ top, right }) => top === boxes[0].top && right <= 1366));
    assert.ok(await page.evaluate(() => document.documentElement.scrollHeight <= innerHeight));
    await page.getByRole("link", { name: "Security" }).click();
    await page.getByText("Security is off").waitFor();
  },
);

browserTest("each page opens at its address, under one of seven tabs", async (/** @type {import("playwright-core").Page} */ page) => {
  const tabs = {
    Status: { status: "Overview", replication: "Replication", doctor: "Doctor" },
    Cluster: { cluster: "Overview", history: "History", queries: "Slow queries" },
    Indices: { indices: "Overview", load: "Load", migrate: "Migrate" },
    Search: { search: "" },
    "Dev Tools": { devtools: "" },
    Backup: { archive: "Archive", snapshots: "Snapshots" },
    Security: { security: "" },
  };
  await open(page, "status");
  assert.deepEqual(await page.locator(".pages a").allInnerTexts(), Object.keys(tabs));
  for (const [tab, pages] of Object.entries(tabs)) {
    for (const [route, title] of Object.entries(pages)) {
      await open(page, route);
      await page.locator(".pages [aria-current]").getByText(tab).waitFor();
      const current = page.getByRole("navigation", { name: `Pages of ${tab}` }).locator("[aria-current]");
      if (title) await current.getByText(title).waitFor();
    }
  }
  await page.keyboard.press("5");
  await page.waitForURL(/#\/archive$/);
});
