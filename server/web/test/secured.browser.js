// Two secured clusters of one node each: signing in, adding the other cluster, pairing, and a switchover under roles.

import assert from "node:assert/strict";
import { browserTest, checkLooks, open, until } from "./harness.js";
import { startSecured as start } from "./nodes.js";

async function securedClusters(page) {
  const [north, south] = await Promise.all([start("north"), start("south")]);
  const call = ({ url, authorization }, method, target, data) =>
    until(`${method} ${target} succeeds`, async () => {
      const response = await page.request.fetch(url + target, { method, data, headers: { authorization }, failOnStatusCode: true });
      return response.json();
    });
  const dialog = page.getByRole("dialog");
  const signIn = async (form, password) => {
    await form.getByLabel("User").fill("admin");
    await form.getByLabel("Password").fill(password);
    await page.keyboard.press("Enter");
  };
  await call(north, "PUT", "/_cluster/settings", { persistent: { "console.clusters": [north.url, south.url] } });
  await call(north, "PUT", "/secrets/_doc/1", {});
  await call(south, "GET", "/");
  const sent = [];
  page.on("request", (request) => sent.push([new URL(request.url()).origin, request.headers().authorization]));

  await open(page, "replication", south.url);
  await signIn(page.locator("main"), "wrong");
  await page.getByRole("alert").getByText("does not accept").waitFor();
  await checkLooks(page, "sign-in");
  await signIn(page.locator("main"), south.password);
  await page.getByRole("button", { name: "Show another cluster" }).click();
  await dialog.getByLabel("URLs of nodes").fill(`${south.url}\n${north.url}`);
  await dialog.getByRole("button", { name: "Save and reload" }).click();
  await page.getByRole("button", { name: /^Sign in to/ }).click();
  await signIn(dialog, north.password);
  await page.getByRole("article", { name: "north" }).getByText("Nodes").waitFor();

  const { code } = await call(north, "POST", "/_plugins/_security/api/remote_clusters/_invite", {});
  await page.getByRole("button", { name: "Connect", exact: true }).click();
  await dialog.getByLabel("From").selectOption("south");
  await until("the addresses are offered", () => dialog.getByLabel("Addresses").inputValue());
  await dialog.getByLabel("Pairing code").fill(code);
  await dialog.getByRole("button", { name: "Test and connect" }).click();
  await page.getByText("south to north", { exact: true }).waitFor();
  await page.getByRole("button", { name: "Follow indices" }).click();
  await dialog.getByLabel("secrets").check();
  await dialog.getByRole("button", { name: "Start" }).click();
  await page.getByRole("button", { name: "Switch over" }).click();
  await dialog.getByRole("button", { name: "Connect north to south" }).click();
  await dialog.getByRole("button", { name: "Switch over" }).click();
  await dialog.getByText("south takes the writes now").waitFor();
  await dialog.getByRole("button", { name: "Done" }).click();
  await page.getByText("north follows 1 index of south").waitFor();

  for (const [own, other] of [
    [north, south],
    [south, north],
  ]) {
    assert.ok(
      !sent.some(([origin, authorization]) => origin === other.url && authorization === own.authorization),
      "a password went astray",
    );
  }
  // The browser itself has learned no credentials.
  assert.deepEqual(await page.context().cookies(), []);
  assert.equal(await page.evaluate(async () => (await fetch("/", { headers: { "X-Requested-With": "tandem-console" } })).status), 401);
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByRole("heading", { name: "Sign in to south" }).waitFor();
  assert.doesNotMatch(await page.evaluate(() => JSON.stringify([{ ...sessionStorage }, { ...localStorage }])), /Basic/);
}

browserTest("each secured cluster gets its own password, and the two are paired and switched over", securedClusters, {
  ignoreHTTPSErrors: true,
});
