// What browser tests share: Chromium, a page that fails its test on any script error, waiting, accessibility checks and screenshots.
//
// CONSOLE_URL is the node whose console is opened. scripts/check/console-check.sh sets it, and CONSOLE_DEMO, to a fresh `tandem demo`.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import axe from "axe-core";
import { chromium } from "playwright-core";
import { Cluster } from "../src/lib/api.js";

/** How long anything may take. Only a failing test waits that long. */
const PATIENCE_MILLIS = 90_000;
const FLAGS = ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update"];

/** Markup that sets `window.injected`, or adds an element, if it is ever taken as HTML. */
export const MARKUP = `<img id="injected" src=x onerror="window.injected=1"><script>window.injected=1</script>`;

export const url = process.env.CONSOLE_URL;

/** The cluster that serves the console, for setting things up. */
export const api = new Cluster([url]);

let browser;
after(async () => (await browser)?.close());

/** Declares a test that gets a page in a fresh profile, as `inFreshProfile` makes it. */
export function browserTest(name, body, options = {}) {
  test(name, () => inFreshProfile(name, body, options));
}

/**
 * Runs `body` with a page in a fresh profile. It fails on an uncaught error, a violation of the content security policy, a request that
 * leaves the machine, and if `MARKUP` took effect. `options` are those of Playwright's `newContext`.
 */
export async function inFreshProfile(name, body, options = {}) {
  browser ??= chromium.launch({ executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium", args: [...FLAGS, "--disable-sync"] });
  const defaults = { viewport: { width: 1280, height: 800 }, permissions: ["clipboard-read", "clipboard-write"] };
  const context = await (await browser).newContext({ ...defaults, reducedMotion: "reduce", ...options });
  context.setDefaultTimeout(Number(process.env.CONSOLE_PATIENCE ?? PATIENCE_MILLIS));
  if (process.env.CONSOLE_DIST) await context.route(/\/_console\/console-\w+\.(js|css)$/, serveDist);
  const page = await context.newPage();
  const problems = [];
  page.on("pageerror", (error) => problems.push(error.stack));
  page.on("console", (message) => /Content Security Policy|Trusted/.test(message.text()) && problems.push(message.text()));
  page.on("request", (request) => /^https?:\/\/(?!127\.0\.0\.1:|localhost:)/.test(request.url()) && problems.push(request.url()));
  try {
    await body(page);
    assert.equal(await page.evaluate(() => Boolean(window.injected)), false, "markup took effect");
    assert.deepEqual(problems, []);
  } catch (error) {
    await screenshot(page, `failed-${name.replace(/\W+/g, "-").slice(0, 60)}`).catch(() => {});
    console.error(...problems, await page.locator("body").innerText({ timeout: 5000 }).catch(String));
    throw error;
  } finally {
    await context.close();
  }
}

/** Answers with the bundle in dist/, which a binary embeds only once it is built again. */
function serveDist(route) {
  const [kind, contentType] = route.request().url().endsWith(".js") ? ["js", "text/javascript"] : ["css", "text/css"];
  return route.fulfill({ contentType, body: gunzipSync(readFileSync(new URL(`../dist/console.${kind}.gz`, import.meta.url))) });
}

/** Opens a page of the console, such as "search?index=orders". */
export async function open(page, route, node = url) {
  await page.goto(`${node}/_console#/${route}`);
  await page.locator("main h1").waitFor({ state: "attached" });
}

/** Waits until `condition` resolves to something truthy, and returns that. An error counts as not yet. */
export async function until(what, condition) {
  const deadline = Date.now() + Number(process.env.CONSOLE_PATIENCE ?? PATIENCE_MILLIS);
  let last;
  while (Date.now() < deadline) {
    try {
      last = await condition();
      if (last) return last;
    } catch (error) {
      last = error;
    }
    await sleep(100);
  }
  assert.fail(`waited in vain until ${what}; last: ${last}`);
}

/** Saves a screenshot if CONSOLE_SHOTS names a folder. */
export async function screenshot(page, name) {
  if (process.env.CONSOLE_SHOTS) await page.screenshot({ path: `${process.env.CONSOLE_SHOTS}/${name}.png` });
}

/** Checks what the page shows now with axe, in light at full width and in dark at 400 pixels, where it must not scroll sideways. */
export async function checkLooks(page, name) {
  if (!(await page.evaluate(() => Boolean(window.axe)))) await page.evaluate(axe.source);
  const wide = page.viewportSize();
  const show = async (colorScheme, size) => {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(size);
    await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    await page.evaluate(() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))));
    await screenshot(page, `${name}-${colorScheme}-${size.width}`);
  };
  const audit = async (look) => {
    const { violations } = await page.evaluate(() => window.axe.run({ resultTypes: ["violations"], preload: false }));
    const found = violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`));
    assert.deepEqual(found, [], `${name}, ${look}`);
  };
  await audit("light");
  if (process.env.CONSOLE_SHOTS) await show("dark", wide);
  await show("dark", { width: 400, height: 800 });
  await audit("dark");
  await until(`${name} fits 400 pixels`, () => page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  await show("light", wide);
}

/** Presses Tab until `target` has the focus. */
export async function tabTo(page, target) {
  await target.waitFor();
  await until(`Tab reaches ${target}`, async () => {
    for (let presses = 0; presses < 100; presses++) {
      if (await target.evaluate((element) => element === document.activeElement)) return true;
      await page.keyboard.press("Tab");
    }
  });
}
