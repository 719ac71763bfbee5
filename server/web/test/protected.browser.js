// @ts-check
// The story of `tandem demo --protected`. Each state is looked at in the browser that has seen it all, and in one that has seen none of it.

import { API, control, create, east, settled, urlOf, west, write } from "./demo.js";
import { browserTest, inFreshProfile, open, screenshot, until } from "./harness.js";

/** @import { Page } from "playwright-core" */
/** @import { Cluster } from "../src/lib/api.js" */

/**
 * What the pages say in one state.
 *
 * @typedef {object} Expected
 * @property {string} headline that of Replication
 * @property {[region: string, text: string | RegExp]} detail what tells this state from others with that headline
 * @property {[cluster: string, text: string | RegExp]} orders what Indices says there of the protection of `orders`
 * @property {RegExp} doctor the headline of Doctor, for west
 */

const GROUP = `${API}/_group/standby`;
/** High enough for a screenshot to show the panels. */
const TALL = { viewport: { width: 1280, height: 2000 } };
const HEALTHY = { headline: "Replication is healthy", doctor: /^Nothing is wrong with west$/ };
/** @type {Expected} */
const LED_BY_EAST = {
  ...HEALTHY,
  detail: ["Summary", "west follows 2 indices of east"],
  orders: ["east", "west follows it in the group standby, and is ready"],
};

/** @type {(page: Page, route: string) => Promise<void>} */
const visit = (page, route) => open(page, route, urlOf("west-1"));

/** @type {(page: Page, name: string) => import("playwright-core").Locator} */
const region = (page, name) => page.getByRole("region", { name, exact: true });

/** @param {Cluster} standby */
async function isProtectedBy(standby) {
  await Promise.all([settled(east), settled(west)]);
  await until(`${standby.name} is ready`, async () => (await standby.get(`${API}/_readiness`)).ready);
}

/**
 * Checks the three pages, and stays on Replication.
 *
 * @param {Page} page
 * @param {string} name what the names of the screenshots begin with
 * @param {Expected} expected
 */
async function checkPages(page, name, { headline, detail, orders, doctor }) {
  await visit(page, `indices?cluster=${orders[0]}`);
  const row = page.getByRole("row").filter({ has: page.getByRole("link", { name: "orders", exact: true }) });
  await row.getByText(orders[1]).waitFor();
  await screenshot(page, `${name}-indices`);

  await visit(page, "doctor");
  await region(page, "Summary").getByRole("heading", { name: doctor }).waitFor();
  await screenshot(page, `${name}-doctor`);

  await visit(page, "replication");
  await region(page, "Summary").getByRole("heading", { name: headline, exact: true }).waitFor();
  await region(page, detail[0]).getByText(detail[1]).first().waitFor();
  await screenshot(page, `${name}-replication`);
}

/** @param {Page} page */
async function story(page) {
  const dialog = page.getByRole("dialog");
  /** @type {(button: string, submit: string) => Promise<void>} */
  const confirm = async (button, submit) => {
    await page.getByRole("button", { name: button }).click();
    await dialog.getByRole("button", { name: submit, exact: true }).click();
  };
  /** @type {(state: string, expected: Expected) => Promise<void>} */
  const look = async (state, expected) => {
    await checkPages(page, `story-${state}`, expected);
    const name = `story-${state}-fresh`;
    await inFreshProfile(name, (/** @type {Page} */ fresh) => checkPages(fresh, name, expected), TALL);
  };

  await create(east, "notes");
  await isProtectedBy(west);
  await look("1-protected", LED_BY_EAST);

  await confirm("Rehearse standby in west", "Open the branch");
  await dialog.waitFor({ state: "detached" });
  await write(west, "rehearsal-notes", "only-in-the-branch");
  await look("2-rehearsing", { ...LED_BY_EAST, detail: ["Rehearsals", /^open$/] });

  // Without the witness west cannot take over, so this state lasts for as long as it is looked at.
  await control.post("/nodes/witness/stop");
  await control.post("/clusters/east/stop");
  await look("3-leader-lost", {
    headline: "west cannot reach east",
    detail: ["If east were lost now, what would be missing in west?", /^Was (not )?ready$/],
    orders: ["west", "A copy of east:orders"],
    doctor: /^west has [1-9]\d* problems? and/,
  });

  await control.post("/nodes/witness/start");
  await until("west leads", () => west.get(`${GROUP}/_leader`));
  await west.get("/notes/_doc/first");
  await write(west, "notes", "meanwhile");
  await look("4-taken-over", {
    headline: "west has taken over the group standby",
    detail: ["Promotions", /^automatic$/],
    orders: ["west", /No follower is known|east has followed it, and cannot be asked/],
    doctor: /^west has \d+ problems? and [1-9]/,
  });
  await west.get("/rehearsal-notes/_doc/only-in-the-branch");
  await confirm("End the rehearsal of standby in west", "End");
  await dialog.waitFor({ state: "detached" });

  await control.post("/clusters/east/start");
  await isProtectedBy(east);
  await look("5-rejoined", {
    ...HEALTHY,
    detail: ["Summary", "east follows 2 indices of west"],
    orders: ["west", "east follows it in the group standby, and is ready"],
  });

  await confirm("Switch over", "Switch over");
  await dialog.getByText("east takes the writes now").waitFor();
  await dialog.getByRole("button", { name: "Done" }).click();
  await isProtectedBy(west);
  await east.get("/notes/_doc/meanwhile");
  await look("6-failed-back", LED_BY_EAST);
}

browserTest("a protected cluster is rehearsed, lost, taken over and failed back, and any browser tells the same", story, TALL);
