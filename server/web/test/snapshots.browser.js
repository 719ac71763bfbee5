// @ts-check
// A repository and a snapshot, from their creation to their removal.

import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { Cluster } from "../src/lib/api.js";
import { fillDialog, submit } from "./forms.js";
import { browserTest, checkLooks, open, until } from "./harness.js";
import { start } from "./nodes.js";

browserTest("a snapshot is taken, restored and deleted", async (/** @type {import("playwright-core").Page} */ page) => {
  const data = mkdtempSync(`${tmpdir()}/console-`);
  const east = new Cluster([(await start("east", { data, more: [`path.repo=${data}/backups`] })).url]);
  await until("east has formed", () => east.put("/orders/_doc/1", { total: 5 }));
  await open(page, "snapshots", east.url);
  await fillDialog(page, "Add a repository", { Name: "vault", Location: `${data}/elsewhere` });
  await submit(page);
  await page.getByRole("alert").getByText("path.repo").waitFor();
  await checkLooks(page, "snapshots-repository");
  await page.getByLabel("Location").fill("vault");
  await submit(page);
  await page.getByRole("button", { name: "Verify vault" }).click();
  await page.getByText("vault works on 1 node").waitFor();

  await fillDialog(page, "Take a snapshot", { Name: "monday" });
  await submit(page);
  await page.getByText("success", { exact: true }).waitFor();
  await checkLooks(page, "snapshots");
  await fillDialog(page, "Restore from monday", { Indices: "*" });
  await submit(page);
  await until("the index is restored", () => east.get("/restored-orders/_doc/1"));
  await fillDialog(page, "Delete monday");
  await submit(page);
  await page.getByRole("region", { name: "Snapshots in vault" }).getByText("There are none yet").waitFor();
  await fillDialog(page, "Remove vault");
  await submit(page);
  await page.getByRole("region", { name: "Repositories" }).getByText("There are none yet").waitFor();
});
