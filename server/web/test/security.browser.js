// @ts-check
// The Security page of a secured node, as its administrator and as a user without permissions.

import assert from "node:assert/strict";
import { fillDialog, submit } from "./forms.js";
import { browserTest, checkLooks, MARKUP, open, until } from "./harness.js";
import { startSecured } from "./nodes.js";

const PASSWORD = "Quiet-harbour-71";
const RULE = '{"term":{"team":"cart"}}';
const API = "/_plugins/_security/api";

/**
 * @param {import("playwright-core").Page} page
 * @param {string} user
 * @param {string} password
 */
async function signIn(page, user, password) {
  await page.getByLabel("User", { exact: true }).fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: `Sign out ${user}` }).waitFor();
}

/** @param {import("playwright-core").Page} page */
async function manageAccess(page) {
  const node = await startSecured("north");
  const dialog = page.getByRole("dialog");
  const get = (/** @type {string} */ target, authorization = node.authorization) =>
    page.request.get(node.url + target, { headers: { authorization } });
  const entry = (/** @type {string} */ name) => page.getByRole("listitem").filter({ has: page.getByText(name, { exact: true }) });
  await until("north has users", async () => (await get("/")).ok());
  await open(page, "security?view=roles", node.url);
  await signIn(page, "admin", node.password);

  await fillDialog(page, "Create a role", { Name: "cart", "Index patterns": "logs-*" });
  await dialog.getByText("Limit documents and fields").click();
  await dialog.getByLabel("Document query").fill(RULE);
  await checkLooks(page, "security-role");
  await submit(page);
  await fillDialog(page, "Edit cart", { "Allowed actions": "raed\nindices:data/read/get" });
  await dialog.getByText("Unknown action: raed.").waitFor();
  await checkLooks(page, "security-unknown-action");
  await submit(page);
  await entry("cart").getByText("Unknown action: raed.").waitFor();
  assert.equal(await page.getByText("unknown action", { exact: true }).count(), 1);
  await fillDialog(page, "Edit cart", { Description: MARKUP, "Allowed actions": "search" });
  await submit(page);
  await entry("cart").getByText(MARKUP).waitFor();
  assert.equal((await (await get("/_plugins/_security/api/roles/cart")).json()).cart.index_permissions[0].dls, RULE);
  await fillDialog(page, "Map cart", { "Any of the backend roles": "cn=cart,dc=shop" });
  await submit(page);
  await entry("cart").getByText("cn=cart,dc=shop").waitFor();
  await checkLooks(page, "security-roles");

  await open(page, "security?view=users", node.url);
  await fillDialog(page, "Create a user", { Name: "admin", Password: PASSWORD, "Repeat the password": PASSWORD });
  await submit(page);
  await dialog.getByText("admin already exists").waitFor();
  await checkLooks(page, "security-user");
  await dialog.getByLabel("Name", { exact: true }).fill("ada");
  await submit(page);
  await fillDialog(page, "Edit ada", { Description: MARKUP });
  await dialog.getByLabel("cart", { exact: true }).check();
  await submit(page);
  await entry("ada").getByText("Roles: cart").waitFor();
  await checkLooks(page, "security-users");

  await open(page, "security?view=tokens", node.url);
  await fillDialog(page, "Create a token", { Name: "shipper", "Cluster permissions": "cluster_monitor", "Index patterns": "logs-*" });
  await submit(page);
  const token = await dialog.getByLabel("Token", { exact: true }).inputValue();
  assert.equal((await get("/", `ApiKey ${token}`)).status(), 200);
  await checkLooks(page, "security-token");
  await dialog.getByRole("button", { name: "Done" }).click();
  await fillDialog(page, "Revoke shipper");
  await submit(page);
  await page.getByText("There are none yet").waitFor();
  assert.equal((await get("/", `ApiKey ${token}`)).status(), 401);

  await page.getByRole("button", { name: "Sign out" }).click();
  await signIn(page, "ada", PASSWORD);
  for (const route of ["security?view=users", "security?view=roles", "security?view=tokens", "snapshots", "archive"]) {
    await open(page, route, node.url);
    await page.reload();
    await page.getByRole("alert").getByText("You lack the permission").waitFor();
    assert.equal(
      await page
        .locator("main")
        .getByRole("button", { name: /^(Create|Add|Start)/ })
        .count(),
      0,
    );
    await checkLooks(page, `refused-${route.replace(/\W/g, "-")}`);
  }
}

/** @param {import("playwright-core").Page} page */
async function endAccess(page) {
  const node = await startSecured("south");
  const dialog = page.getByRole("dialog");
  const asBob = `Basic ${btoa(`bob:${PASSWORD}`)}`;
  const send = (/** @type {string} */ line, /** @type {object | undefined} */ data = undefined, authorization = node.authorization) => {
    const [method, target] = line.split(" ");
    return page.request.fetch(node.url + target, { method, data, headers: { authorization } });
  };
  const createBob = () => send(`PUT ${API}/internalusers/bob`, { password: PASSWORD });
  const isReader = async () => (await send("GET /orders/_search", undefined, asBob)).ok();
  await until("south has users", async () => (await send("GET /")).ok());
  await createBob();
  await send(`PUT ${API}/rolesmapping/all_access`, { users: ["admin", "bob"] });
  const { token } = await (await send(`POST ${API}/apitokens`, { name: "shipper" }, asBob)).json();
  await send("PUT /orders", { settings: { "index.blocks.write": true } });
  await send("POST /orders/_clone/copy");
  await open(page, "security?view=users", node.url);
  await signIn(page, "admin", node.password);

  await fillDialog(page, "Edit bob");
  await dialog.getByLabel("Disabled").check();
  await submit(page);
  await page.getByText("disabled", { exact: true }).waitFor();
  assert.equal(await isReader(), false);
  await fillDialog(page, "Delete bob");
  await dialog.getByLabel("API tokens of this user").selectOption("revoke");
  await checkLooks(page, "security-delete-user");
  await submit(page);
  await dialog.waitFor({ state: "detached" });
  assert.equal((await send("GET /", undefined, `ApiKey ${token}`)).status(), 401);

  await createBob();
  await open(page, "security?view=roles", node.url);
  await fillDialog(page, "Map all_access", { "Any of the backend roles": "staff" });
  await submit(page);
  await page.getByText("Backend roles: staff").waitFor();
  assert.equal(await isReader(), false);
  await fillDialog(page, "Map all_access");
  await dialog.getByLabel("The listed user bob was deleted").check();
  await submit(page);
  await until("the new bob has the role", isReader);

  await open(page, "indices?index=copy", node.url);
  await dialog.getByRole("button", { name: "Lift the rules" }).click();
  await checkLooks(page, "index-inherited-rules");
  await dialog.getByRole("button", { name: "Show all of it" }).click();
  await until("the rules are lifted", async () => !(await (await send("GET /copy/_settings")).text()).includes("rules_of"));
}

browserTest("a user is disabled and deleted, and the rules of a copy are lifted", endAccess, { ignoreHTTPSErrors: true });
browserTest("a role, a user and a token are created, and that user is told what it lacks", manageAccess, { ignoreHTTPSErrors: true });
