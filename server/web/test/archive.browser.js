// @ts-check
// One cluster with an archive: its check, its time line, and the undoing of a deletion.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { Cluster } from "../src/lib/api.js";
import { fillDialog, submit } from "./forms.js";
import { browserTest, checkLooks, open, until } from "./harness.js";
import { start } from "./nodes.js";

const API = "/_plugins/_archive";

const data = mkdtempSync(`${tmpdir()}/console-`);
const east = new Cluster([(await start("east", { data, more: [`path.repo=${data}/backups`] })).url], "east");

browserTest(
  "the archive is started and checked, and a deleted index comes back",
  async (/** @type {import("playwright-core").Page} */ page) => {
    const [dialog, summary] = [page.getByRole("dialog"), page.getByRole("region", { name: "Summary" })];
    await until("east has formed", () => east.put("/orders/_doc/1", { total: 5 }));
    await east.put("/_snapshot/vault", { type: "fs", settings: { location: "vault" } });
    await east.put("/_snapshot/vault/monday?wait_for_completion=true");
    await open(page, "archive", east.url);
    await summary.getByText("east has no archive").waitFor();

    await fillDialog(page, "Start the archive", { Interval: "200ms" });
    await submit(page);
    const [file] = await Promise.all([page.waitForEvent("download"), dialog.getByRole("button", { name: "Download the key" }).click()]);
    assert.equal(await dialog.getByRole("button", { name: "Start" }).isDisabled(), true);
    assert.equal((await east.get(API)).state, "off");
    await checkLooks(page, "archive-key");
    await dialog.getByLabel("I have saved this key").check();
    await submit(page);
    await summary.getByText("It is encrypted").waitFor();
    const key = readFileSync(await file.path(), "utf8").trim();
    assert.equal((await east.put(API, { repository: "vault", key, dry_run: true })).key_id, (await east.get(API)).key_id);
    await summary.getByText("It has not been checked yet.").waitFor();
    await page.getByRole("button", { name: "Check now" }).click();
    await summary.getByText("found 1 shard equal").waitFor();

    await east.delete("/orders");
    await until("the deletion is listed", async () => (await east.get(`${API}/_repository/vault/_events`)).events.length > 0);
    await page.getByRole("button", { name: "Read the repository again" }).click();
    await page.getByRole("button", { name: "Restore from monday" }).waitFor();
    await page.getByRole("button", { name: "Undo: The index orders deleted" }).waitFor();
    await checkLooks(page, "archive");
    await page.getByRole("button", { name: "Undo: The index orders deleted" }).click();
    assert.equal(await dialog.getByRole("button", { name: "Restore", exact: true }).isDisabled(), true);
    await dialog.getByRole("button", { name: "Show the plan" }).click();
    await dialog.getByRole("region", { name: "What is restored" }).getByText("orders").waitFor();
    await checkLooks(page, "archive-restore");
    await dialog.getByRole("button", { name: "Restore", exact: true }).click();
    await page.getByRole("region", { name: "Restores" }).getByText("done").waitFor();
    assert.deepEqual((await east.get("/orders/_doc/1"))._source, { total: 5 });
  },
);
