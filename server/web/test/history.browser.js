// @ts-check
// The pages History and Slow queries, with and without their permissions.

import assert from "node:assert/strict";
import { browserTest, checkLooks, MARKUP, open, until } from "./harness.js";
import { startSecured } from "./nodes.js";

/** @import { Page } from "playwright-core" */

const PASSWORD = "second-opinion@123";
const OPTIONS = { ignoreHTTPSErrors: true };
const node = await startSecured("past");

/** @type {(page: Page, method: string, target: string, data?: object) => Promise<unknown>} */
const call = (page, method, target, data) =>
  until(`${method} ${target} succeeds`, () =>
    page.request.fetch(node.url + target, { method, data, headers: { authorization: node.authorization }, failOnStatusCode: true }),
  );

/** @type {(page: Page, route: string, user: string, password: string) => Promise<void>} */
const signIn = async (page, route, user, password) => {
  await open(page, route, node.url);
  await page.locator("main").getByLabel("User").fill(user);
  await page.locator("main").getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
};

/** @param {Page} page */
async function deletionAndSearch(page) {
  await call(page, "PUT", "/orders/_doc/1?refresh", { note: "a" });
  await call(page, "POST", "/orders/_search", { query: { match: { note: MARKUP } } });
  await call(page, "POST", "/orders/_search", { query: { match: { note: "b" } } });
  await signIn(page, "search?index=orders", "admin", node.password);
  await page.getByRole("heading", { name: "1 document" }).waitFor();
  await call(page, "DELETE", "/orders");
  await open(page, "history", node.url);
  await page.getByRole("region", { name: "Events" }).getByText("Index deleted orders").waitFor();
  await page.getByRole("link", { name: "Slow queries of this period" }).click();
  const shapes = page.locator(".shape");
  await shapes.getByText("2 recorded searches").waitFor();
  assert.equal(await shapes.count(), 1);
  await shapes.getByRole("button", { name: "Show the searches" }).click();
  await page.getByLabel("of the console").check();
  await shapes.nth(1).waitFor();
  const entry = shapes.getByRole("listitem").filter({ hasText: "onerror" });
  await entry.getByText("admin").waitFor();
  await checkLooks(page, "queries");
  await entry.getByRole("button", { name: "Details" }).click();
  await page.getByRole("dialog").getByText("onerror").waitFor();
  await checkLooks(page, "query");
}

/** @param {Page} page */
async function charts(page) {
  // A node would take an hour to sample this.
  const times = Array.from({ length: 120 }, (_, i) => 1_800_000_000_000 + i * 30_000).toSpliced(50, 10);
  const events = [{ time_millis: times[50], kind: "group_promoted", names: ["all"], count: 1 }];
  const nodes = [{ id: "a", name: "past-1", times_millis: times, figures: { searches_per_second: times.map((_, i) => i) }, events }];
  await page.route(/\/_console\/history/, (route) => route.fulfill({ json: { interval_millis: 30_000, nodes, failures: [{}] } }));
  await signIn(page, "history", "admin", node.password);
  const chart = page.getByRole("region", { name: "Searches per second" });
  await chart.getByText("109").waitFor();
  await page.getByText("1 node did not answer").waitFor();
  const box = await chart.getByRole("img").boundingBox();
  assert.ok(box);
  await page.mouse.move(box.x + 120, box.y + 50);
  await page.mouse.down();
  await page.mouse.move(box.x + 220, box.y + 50, { steps: 4 });
  await page.mouse.up();
  await page.getByText(/^From 2027-01-15 08:/).waitFor();
  await chart.waitFor();
  await checkLooks(page, "history");
}

/** @param {Page} page */
async function refusals(page) {
  await call(page, "PUT", "/_plugins/_security/api/roles/visitor", {
    cluster_permissions: ["cluster:monitor/main", "cluster:monitor/health"],
  });
  await call(page, "PUT", "/_plugins/_security/api/internalusers/vera", { password: PASSWORD, opendistro_security_roles: ["visitor"] });
  await signIn(page, "history", "vera", PASSWORD);
  await page.getByRole("alert").getByText("cluster:monitor/nodes/history").waitFor();
  await page.getByRole("link", { name: "Slow queries", exact: true }).click();
  await page.getByRole("alert").getByText("cluster:admin/opensearch/insights/top_queries").waitFor();
  await checkLooks(page, "queries-refused");
}

browserTest("a deletion is in the history, and a search among the slow queries", deletionAndSearch, OPTIONS);
browserTest("figures are plotted, and dragging over a chart narrows the period", charts, OPTIONS);
browserTest("a user without the permissions is told which are missing", refusals, OPTIONS);
