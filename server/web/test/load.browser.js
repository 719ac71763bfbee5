// @ts-check
// The Load page against a real node.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { api, browserTest, checkLooks, MARKUP, open } from "./harness.js";

/** @typedef {import("playwright-core").Page} Page */

browserTest("a dropped file shows its mapping, asks about its dates, and is loaded", async (/** @type {Page} */ page) => {
  await api.delete("/load-orders?ignore_unavailable");
  const rows = Array.from({ length: 3000 }, (_, n) => `${"Zoë ".repeat(100)};${n},5;01/02/2024`);
  const file = gzipSync(Buffer.from(["name;total;day", ...rows, `x;1;01/02/2024;${MARKUP}`].join("\r\n"), "latin1"));
  await open(page, "load");
  const dataTransfer = await page.evaluateHandle(
    (bytes) => {
      const transfer = new DataTransfer();
      transfer.items.add(new File([new Uint8Array(bytes)], "Load Orders.csv.gz"));
      return transfer;
    },
    [...file],
  );
  await page.getByText("Drop files here").dispatchEvent("drop", { dataTransfer });
  await page.getByText("the ambiguous date [01/02/2024] in line 2").waitFor();
  assert.equal(await page.getByLabel("Type of total").inputValue(), "double");
  assert.equal(await page.getByRole("button", { name: "Load 3,001 rows" }).isDisabled(), true);
  await checkLooks(page, "load");
  await page.getByRole("button", { name: "dd/MM/yyyy" }).click();
  await page.getByText('"total":0.5,"day":"2024-02-01"').waitFor();
  await page.getByRole("button", { name: "Load 3,001 rows", disabled: false }).click();
  await page.getByText("3,000 rows loaded").waitFor();
  const found = await api.post("/load-orders/_search", { query: { term: { total: 2999.5 } } });
  assert.deepEqual(found.hits.hits[0]._source, { name: "Zoë ".repeat(100).trim(), total: 2999.5, day: "2024-02-01" });
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Download" }).click()]);
  assert.equal(JSON.parse(readFileSync(await download.path(), "utf8")).line, 3002);
  await page.getByRole("button", { name: "Undo…" }).click();
  await page.getByRole("button", { name: "Delete", exact: true }).click();
  await page.getByText("3,000 documents deleted, and so is load-orders.").waitFor();
});
