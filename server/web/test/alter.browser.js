// @ts-check
// Altering an index on its page, with and without the permission.

import { browserTest, checkLooks, MARKUP, open, until } from "./harness.js";
import { startSecured } from "./nodes.js";

/** @import { Page } from "playwright-core" */

const PASSWORD = "second-opinion@123";
const OPTIONS = { ignoreHTTPSErrors: true };
const node = await startSecured("shop");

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

/** @type {(page: Page, name: string) => Promise<void>} */
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();

/** @type {(page: Page, fields: string) => Promise<void>} */
const plan = async (page, fields) => {
  await page.getByLabel("Fields that change").fill(fields);
  await page.getByLabel("Shards", { exact: true }).fill("3");
  await press(page, "Show the plan");
};

/** @param {Page} page */
async function alter(page) {
  const fields = '{"properties": {"total": {"type": "long"}}}';
  await call(page, "PUT", "/orders/_doc/good", { total: "12" });
  await call(page, "PUT", "/orders/_doc/odd?refresh", { total: MARKUP });
  await signIn(page, "indices?index=orders", "admin", node.password);
  await press(page, "Alter…");
  await plan(page, "{");
  await page.getByRole("alert").getByText("The fields are not JSON").waitFor();
  await plan(page, "{}");
  await page.getByText("accepts a sample of 2").waitFor();
  await plan(page, fields);
  await page.getByRole("region", { name: "Plan" }).getByText("odd", { exact: true }).waitFor();
  await checkLooks(page, "alter-plan");
  await press(page, "Start");

  await page.getByText("update or delete 1 refused document").waitFor();
  await page.getByLabel("New rate").fill("50");
  await press(page, "Set the rate");
  await page.getByText("at up to 50 a second").waitFor();
  await checkLooks(page, "alter-running");
  await press(page, "Cancel the alter…");
  await press(page, "Drop the copy");
  await page.getByText("Cancelled", { exact: true }).waitFor();

  await call(page, "DELETE", "/orders/_doc/odd");
  await press(page, "Alter…");
  await plan(page, fields);
  await press(page, "Start");
  await page.getByRole("region", { name: "Mapping" }).getByText('"long"').waitFor();
  await page.getByText("3, each with").waitFor();
  await page.getByText("The old index is kept").waitFor();
  await checkLooks(page, "alter-done");
}

/** @param {Page} page */
async function refusal(page) {
  await call(page, "PUT", "/visits/_doc/1", { page: "a" });
  await call(page, "PUT", "/_plugins/_security/api/roles/watcher", {
    cluster_permissions: ["cluster_monitor"],
    index_permissions: [{ index_patterns: ["*"], allowed_actions: ["indices_monitor"] }],
  });
  await call(page, "PUT", "/_plugins/_security/api/internalusers/vera", { password: PASSWORD, opendistro_security_roles: ["watcher"] });
  await signIn(page, "indices?index=visits", "vera", PASSWORD);
  await press(page, "Alter…");
  await press(page, "Show the plan");
  await page.getByRole("alert").getByText("You lack the permission indices:admin/alter").waitFor();
  await checkLooks(page, "alter-refused");
}

browserTest("an alter is planned, throttled, cancelled and finished", alter, OPTIONS);
browserTest("a user who may not alter is told the permission", refusal, OPTIONS);
