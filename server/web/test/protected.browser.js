// @ts-check
// The pair of `tandem demo --protected`, whose consoles each reach only their own cluster. Each test goes on where the one before has ended.

import assert from "node:assert/strict";
import { STATUS_PATH } from "../src/status/requests.js";
import { API, control, create, east, settled, urlOf, west, write } from "./demo.js";
import { browserTest, checkLooks, open, screenshot, until } from "./harness.js";

/** @import { Locator, Page } from "playwright-core" */

/** @type {(name: string, body: (page: Page) => Promise<void>) => void} */
const pairTest = (name, body) => browserTest(name, body, { viewport: { width: 1366, height: 768 } });
/** @type {(page: Page, cluster: string, route?: string) => Promise<void>} */
const visit = (page, cluster, route = "") => open(page, route, urlOf(`${cluster}-1`));
/** @type {(page: Page, name: string) => Locator} */
const region = (page, name) => page.getByRole("region", { name });
/** @type {(page: Page, name: RegExp) => Promise<void>} */
const seeHeadline = (page, name) => region(page, "Summary").getByRole("heading", { name }).waitFor();
/** @type {(page: Page, role: string, text: string) => Promise<void>} */
const seeSite = (page, role, text) => page.getByRole("article", { name: role }).getByText(text, { exact: true }).first().waitFor();
/** @type {(page: Page, role: string) => Promise<void>} */
const seeRole = (page, role) => page.getByRole("navigation", { name: "Clusters" }).getByText(role, { exact: true }).waitFor();
/** @type {(page: Page, name: string) => Locator} */
const dialogButton = (page, name) => page.getByRole("dialog").getByRole("button", { name, exact: true });

/** @type {(page: Page, action: string) => Promise<void>} */
async function plan(page, action) {
  await region(page, "Actions").getByRole("button", { name: action }).click();
  await region(page, "The plan").waitFor();
}

/** @type {(page: Page, action: string) => Promise<void>} */
async function confirm(page, action) {
  await dialogButton(page, action).click();
  await dialogButton(page, "Done").click();
}

async function untilProtected() {
  await Promise.all([settled(east), settled(west)]);
  await until("the pair is protected", async () => (await west.get(STATUS_PATH)).state === "protected");
}

pairTest("both clusters open on the same status, and the other pages agree", async (page) => {
  await create(east, "notes");
  await untilProtected();
  for (const cluster of ["west", "east"]) {
    await visit(page, cluster);
    await seeHeadline(page, /^Protected: east takes the writes/);
    await seeSite(page, "Leader", "east");
    await seeSite(page, "Standby", "west");
    await seeSite(page, "Witness", "answers");
    await seeRole(page, cluster === "east" ? "Leader" : "Standby");
    await region(page, "Data loss").getByText("west has every acknowledged write").waitFor();
    await region(page, "Archive").getByText("restorable to").waitFor();
    await checkLooks(page, `status-${cluster}`);
    await page.getByRole("link", { name: "Indices and connections" }).click();
    await region(page, "Groups").getByText("2 indices").waitFor();
    await seeHeadline(page, /^Protected: east takes the writes/);
    assert.doesNotMatch(await page.locator("main").innerText(), /No index follows yet|nothing is replicated/);
    await screenshot(page, `pair-replication-${cluster}`);
  }
  await visit(page, "east", "indices");
  await page.getByRole("row", { name: "orders" }).getByText("Protected", { exact: true }).waitFor();
});

pairTest("a status that is refused or stale is unknown", async (page) => {
  for (const route of ["status", "replication"]) {
    await visit(page, "west", route);
    await seeHeadline(page, /^Protected/);
    await page.route(`**${STATUS_PATH}`, (request) => request.fulfill({ status: 403, json: { error: "no permissions" } }));
    await seeHeadline(page, /^Unknown/);
    await region(page, "Summary").getByText("no permissions").waitFor();
    await page.unrouteAll();
  }
  await visit(page, "west", "status");
  await region(page, "Events").waitFor();
  await page.route(`**${STATUS_PATH}`, () => {});
  await region(page, "Summary").getByText("the last answer is more than").waitFor();
  assert.equal(await page.locator("main .ok").count(), 0);
  await checkLooks(page, "status-unknown");
});

pairTest("a drill is opened and ended", async (page) => {
  await visit(page, "west", "replication");
  await page.getByRole("button", { name: "Rehearse standby in west" }).click();
  await dialogButton(page, "Open the branch").click();
  await region(page, "DR drills")
    .getByText(/^open$/)
    .waitFor();
  await west.get("/rehearsal-notes/_doc/first");
  await page.getByRole("button", { name: "End the drill of standby in west" }).click();
  await dialogButton(page, "End").click();
  await region(page, "DR drills")
    .getByText(/^ended$/)
    .waitFor();
});

pairTest("a pause of one member says that it pauses the group, and asks", async (page) => {
  await visit(page, "west", "replication");
  const row = page.getByRole("row").filter({ has: page.getByRole("button", { name: "notes", exact: true }) });
  await row.getByRole("button", { name: "Pause" }).click();
  await page.getByRole("dialog").getByText("notes cannot be paused alone").waitFor();
  await page.getByRole("dialog").getByText("This can stop all writes").waitFor();
  await screenshot(page, "pause");
  assert.equal((await west.get(`${API}/_group/standby`)).paused, false);
  await dialogButton(page, "Pause the whole group").click();
  await seeHeadline(page, /^Unprotected: the replication is paused/);
  await row.getByRole("button", { name: "Resume" }).click();
  await seeHeadline(page, /^Protected/);
});

pairTest("the leader shows a dead standby, and a removal without it needs each risk accepted", async (page) => {
  await visit(page, "east");
  await seeHeadline(page, /^Protected/);
  await control.post("/clusters/west/stop");
  await seeHeadline(page, /Its standby west is down or cut off/);
  await seeSite(page, "Standby", "unreachable");
  await region(page, "Problems").getByText("Check that west runs").waitFor();
  await checkLooks(page, "status-standby-lost");
  await visit(page, "east", "replication");
  await region(page, "Groups").waitFor();
  await seeHeadline(page, /Its standby west is down or cut off/);

  await control.post("/nodes/witness/stop");
  await visit(page, "east");
  await seeHeadline(page, /east refuses writes/);
  await plan(page, "Remove the pair");
  for (const risk of ["writes may be lost", "split brain"]) {
    assert.equal(await dialogButton(page, "Remove the pair").isDisabled(), true);
    await page.getByLabel(risk).check();
  }
  assert.equal(await dialogButton(page, "Remove the pair").isDisabled(), false);
  await checkLooks(page, "remove-alone");
  await dialogButton(page, "Cancel").click();
  await control.post("/nodes/witness/start");
  await control.post("/clusters/west/start");
  await untilProtected();
});

pairTest("a leader that is lost during maintenance is failed over by hand", async (page) => {
  await visit(page, "west");
  await plan(page, "Start maintenance");
  await page.getByLabel("Duration").fill("soon");
  await page.getByRole("dialog").getByRole("alert").waitFor();
  await page.getByLabel("Duration").fill("2h");
  await confirm(page, "Start maintenance");
  await seeHeadline(page, /^Degraded: automatic failover is suspended/);
  await screenshot(page, "status-maintenance");

  await page.getByRole("button", { name: "Stop leader" }).click();
  await seeSite(page, "Leader", "unreachable");
  await plan(page, "Fail over");
  await region(page, "The plan").getByText("Data loss").waitFor();
  await screenshot(page, "failover-plan");
  assert.equal((await west.get(`${API}/_group/standby`)).role, "follower", "the plan alone changes nothing");
  await confirm(page, "Fail over");
  await seeSite(page, "Leader", "west");
  await seeRole(page, "Leader");
  await region(page, "Events").getByText("Manual failover", { exact: true }).waitFor();
  await seeHeadline(page, /^west took over \d+ s ago and takes writes\./);
  await checkLooks(page, "status-failed-over");
  await write(west, "notes", "meanwhile");

  await page.getByRole("button", { name: "Start east" }).click();
  await plan(page, "End maintenance");
  await confirm(page, "End maintenance");
  await untilProtected();
  await seeHeadline(page, /^Protected: west/);
});

pairTest("a switchover at the leader fails back", async (page) => {
  await visit(page, "west");
  await plan(page, "Switch over");
  await confirm(page, "Switch over");
  await east.get("/notes/_doc/meanwhile");
  await untilProtected();
  await seeHeadline(page, /^Protected: east/);
  await region(page, "Events").getByText("Switchover", { exact: true }).waitFor();
  await screenshot(page, "status-failed-back");
  await visit(page, "west", "history");
  await region(page, "Events").getByText("Manual failover to this cluster").waitFor();
  await region(page, "Events").getByText("Became the standby by a switchover").waitFor();
  await visit(page, "east", "history");
  await region(page, "Events").getByText("Switchover to this cluster", { exact: true }).waitFor();
});

pairTest("a plan that an automatic failover overtakes changes nothing", async (page) => {
  await visit(page, "west");
  await plan(page, "Fail over");
  await control.post("/clusters/east/stop");
  await until("west leads", () => west.get(`${API}/_group/standby/_leader`));
  await control.post("/clusters/east/start");
  await untilProtected();
  await dialogButton(page, "Fail over").click();
  await region(page, "The outcome").getByText("west leads already").waitFor();
  await dialogButton(page, "Done").click();
  await region(page, "Events").getByText("Automatic failover", { exact: true }).waitFor();
  await seeHeadline(page, /^Protected: west/);
});

pairTest("the pair is removed, and the console opens on the doctor again", async (page) => {
  await visit(page, "west");
  await plan(page, "Remove the pair");
  await region(page, "The plan").getByText("Point all clients at west first").waitFor();
  await dialogButton(page, "Remove the pair").click();
  await region(page, "The outcome").getByText("east is read-only").waitFor();
  await screenshot(page, "removed");
  await dialogButton(page, "Done").click();
  await seeHeadline(page, /west has no standby/);
  await page.reload();
  await page.getByRole("button", { name: "Check again" }).waitFor();
});
