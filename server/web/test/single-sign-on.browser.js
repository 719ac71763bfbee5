// @ts-check
// Single sign-on with a real Keycloak, at both clusters of a secured pair. The tests build on each other's configuration, and the last one
// destroys the leader.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { before } from "node:test";
import { promisify } from "node:util";
import { browserTest, checkLooks, open, until } from "./harness.js";
import { createRealm, KEYCLOAK, PASSWORD, passwordGrant, TOKEN_SECONDS } from "./keycloak.js";
import { BINARY, startSecured } from "./nodes.js";
import { startProxy } from "./proxy.js";

/** @import { Page } from "playwright-core" */
/** @typedef {Awaited<ReturnType<typeof startSecured>>} Node */

const SECURITY = "/_plugins/_security";
const DOMAIN = "/config/dynamic/authc/sso";
const SIGN_ON = { name: "Use single sign-on" };

const [east, west] = await Promise.all([startSecured("east"), startSecured("west")]);
const provider = await startProxy(KEYCLOAK);
const front = await startProxy(west.url, { rewritesHost: true });
const realm = await createRealm([east.url, west.url, front.url]);
const issuer = provider.url + realm.path;

/** @param {string[]} words */
const tandem = async (...words) => (await promisify(execFile)(BINARY, words, { cwd: east.data })).stdout;

/**
 * @param {Node} node
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 */
function request(node, method, path, body) {
  const words = ["req", method, path, "--url", node.url, "--data", node.data, ...(body ? ["--body", JSON.stringify(body)] : [])];
  return until(`${method} ${path} succeeds`, () => tandem(...words));
}

/**
 * Puts the domain of the manual at the leader, with these changes, and waits until the standby has it.
 *
 * @param {object} [changes]
 */
async function configure(changes = {}) {
  const config = {
    openid_connect_url: `${issuer}/.well-known/openid-configuration`,
    required_issuer: issuer,
    required_audience: "search",
    subject_key: "preferred_username",
    roles_key: ["realm_access", "roles"],
    console_client_id: "search",
    // The default would let a node accept a token long after the console should have renewed it.
    jwt_clock_skew_tolerance_seconds: 0,
    ...changes,
  };
  const value = { order: 1, http_authenticator: { type: "openid", challenge: false, config }, authentication_backend: { type: "noop" } };
  const path = `${SECURITY}/api/securityconfig`;
  await request(east, "PATCH", path, [{ op: "add", path: DOMAIN, value }]);
  await until("the standby has the domain", async () => (await request(west, "GET", path)) === (await request(east, "GET", path)));
  for (const node of [east, west]) {
    await until("the provider is known", async () => (await request(node, "GET", "/_console/config")).includes("token_endpoint"));
  }
}

before(async () => {
  for (const node of [east, west])
    await request(node, "PUT", "/_cluster/settings", { persistent: { "console.clusters": [east.url, west.url] } });
  await request(east, "PUT", "/orders/_doc/1?refresh=true", { item: "lamp" });
  await request(east, "PUT", `${SECURITY}/api/rolesmapping/all_access`, { backend_roles: ["admin", "operators"], users: ["admin"] });
  await tandem("protect", east.url, west.url, "--async", "--yes", "--leader-data", east.data, "--standby-data", west.data);
  await configure();
});

/**
 * @param {string} name
 * @param {(page: Page) => Promise<void>} body
 */
const signOnTest = (name, body) => browserTest(name, body, { ignoreHTTPSErrors: true });

/** @param {Page} page */
const signedIn = (page) => page.getByRole("button", { name: "Sign out ann" });

/** @param {Page} page */
const chooseSignedOutCluster = (page) => page.getByRole("link", { name: /signed out/ }).click();

/** @param {Page} page */
const kept = (page) => page.evaluate(() => JSON.stringify([{ ...sessionStorage }, { ...localStorage }]));

/** @param {Page} page */
async function signOn(page) {
  await page.getByRole("button", SIGN_ON).click();
  await page.locator("#username").fill("ann");
  await page.locator("#password").fill(PASSWORD);
  await page.locator("#kc-login").click();
}

/**
 * Returns the tokens that a node has accepted from this page, as they come.
 *
 * @param {Page} page
 * @param {Node} node
 */
function acceptedTokens(page, node) {
  const tokens = new Set();
  page.on("response", (response) => {
    const { authorization } = response.request().headers();
    if (authorization && response.ok() && response.url().startsWith(`${node.url}/_cluster/health`)) tokens.add(authorization);
  });
  return tokens;
}

for (const [own, other] of [
  [east, west],
  [west, east],
]) {
  signOnTest(`one sign-in at the console of ${own.name} serves both clusters, is renewed, and ends with the sign-out`, async (page) => {
    const [here, there] = [own, other].map((node) => acceptedTokens(page, node));
    await open(page, "search?index=orders", own.url);
    await page.getByRole("button", SIGN_ON).waitFor();
    await checkLooks(page, "single-sign-on");
    await signOn(page);
    await page.getByText("lamp").first().waitFor();
    assert.ok(page.url().startsWith(`${own.url}/_console#/search?index=orders`), page.url());
    assert.doesNotMatch(await page.evaluate(() => JSON.stringify({ ...localStorage }) + document.cookie), /eyJ/);

    await chooseSignedOutCluster(page);
    await page.getByRole("button", SIGN_ON).waitFor();
    assert.equal(there.size, 0, "a cluster has got a token before it was chosen");
    await page.getByRole("button", SIGN_ON).click();
    await signedIn(page).waitFor();
    await page.reload();
    await until("both clusters have accepted two renewals", () => here.size >= 3 && there.size >= 3);

    const refreshToken = /"refresh":"([^"]+)"/.exec(await page.evaluate(() => sessionStorage["tandem.sign-on-sessions"]))?.[1] ?? "";
    const returned = page.waitForEvent("load");
    await signedIn(page).click();
    await returned;
    await page.getByRole("heading", { name: `Sign in to ${own.name}` }).waitFor();
    assert.doesNotMatch(await kept(page), /eyJ/);
    const body = new URLSearchParams({ grant_type: "refresh_token", client_id: "search", refresh_token: refreshToken });
    assert.ok(refreshToken && (await fetch(`${issuer}/protocol/openid-connect/token`, { method: "POST", body })).status === 400);
    await page.getByRole("button", SIGN_ON).click();
    await page.locator("#password").waitFor();
  });
}

signOnTest("behind a proxy the sign-in returns to the proxy, and an ended or expired session is reported", async (page) => {
  await open(page, "cluster", front.url);
  await signOn(page);
  await signedIn(page).waitFor();
  assert.equal(page.url(), `${front.url}/_console#/cluster`);

  await realm.endSessions();
  await page.getByText("Your session at the identity provider has ended").waitFor();
  assert.doesNotMatch(await kept(page), /eyJ/);

  await realm.update({ ssoSessionMaxLifespan: TOKEN_SECONDS * 1.5 });
  try {
    await signOn(page);
    await signedIn(page).waitFor();
    await page.getByText("Your session at the identity provider has ended").waitFor();
  } finally {
    await realm.update({ ssoSessionMaxLifespan: 3600 });
  }
});

signOnTest("an answer with another state or nonce signs nobody in, and a refusal is shown as text", async (page) => {
  const isSignInPage = (/** @type {URL} */ url) => url.pathname.endsWith("/openid-connect/auth");
  await open(page, "cluster", east.url);
  for (const parameter of ["state", "nonce"]) {
    await page.getByRole("button", SIGN_ON).click();
    await page.waitForURL(isSignInPage);
    const altered = new URL(page.url());
    altered.searchParams.set(parameter, "of-another-tab");
    await page.goto(altered.href);
    await page.locator("#username").fill("ann");
    await page.locator("#password").fill(PASSWORD);
    await page.locator("#kc-login").click();
    await page.getByRole("alert").getByText(`"${parameter}"`).waitFor();
    await page.context().clearCookies();
  }

  await page.getByRole("button", SIGN_ON).click();
  await page.waitForURL(isSignInPage);
  const state = new URL(page.url()).searchParams.get("state") ?? "";
  const refusal = new URLSearchParams({ error: "access_denied", error_description: "<b>no</b>", state, iss: issuer });
  await page.goto(`${east.url}/_console?${refusal}`);
  await page.getByRole("alert").getByText("refused the sign-in: <b>no</b>").waitFor();

  await page.goto(`${east.url}/_console?code=unasked&state=unasked`);
  await page.getByRole("button", SIGN_ON).waitFor();
  assert.doesNotMatch(page.url() + (await kept(page)), /unasked|eyJ/);
});

signOnTest("the issuer is checked, and the ID token serves if the access token is for another audience", async (page) => {
  // Under another address, Keycloak is another issuer with the same keys.
  const statusOf = async (/** @type {string} */ from) => {
    const token = await passwordGrant(from, { client_id: "search", username: "ann", password: PASSWORD });
    return (await page.request.get(`${west.url}${SECURITY}/authinfo`, { headers: { authorization: `Bearer ${token}` } })).status();
  };
  assert.deepEqual([await statusOf(issuer), await statusOf(KEYCLOAK + realm.path)], [200, 401]);

  await configure({ console_client_id: "plain" });
  await open(page, "cluster", west.url);
  await signOn(page);
  await page.getByText("does not accept the token of the identity provider").waitFor();
  await configure({ console_client_id: "plain", required_audience: "plain" });
  await page.getByRole("button", SIGN_ON).click();
  await signedIn(page).waitFor();
  await configure();
});

signOnTest("a session outlasts an outage of the provider, and the loss of the cluster that served the page", async (page) => {
  await open(page, "cluster", east.url);
  await signOn(page);
  await signedIn(page).waitFor();

  provider.isDown = true;
  try {
    await page.getByRole("alert").getByText("The identity provider does not answer").waitFor();
  } finally {
    provider.isDown = false;
  }
  await until("the session is taken up again", async () => {
    if (await signedIn(page).isVisible()) return true;
    await page.getByRole("button", SIGN_ON).click({ timeout: 1000 });
  });

  const accepted = acceptedTokens(page, west);
  await east.destroy();
  await chooseSignedOutCluster(page);
  await page.getByRole("button", SIGN_ON).click();
  await until("west has accepted a renewal", () => accepted.size >= 2);

  // A new sign-in could not return to this page.
  await realm.endSessions();
  await page.getByRole("button", SIGN_ON).click();
  assert.equal(await page.getByRole("link", { name: "Open the console of west" }).getAttribute("href"), `${west.url}/_console`);
});
