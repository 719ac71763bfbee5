// The Search page against a real node.

import assert from "node:assert/strict";
import { before } from "node:test";
import { api, browserTest, checkLooks, MARKUP, open, until } from "./harness.js";

const [LOGS, ODD] = ["search-logs", "search-odd"];
const START = Date.parse("2026-03-01T00:00:00Z");
const IN_UTC = { timezoneId: "UTC" };

async function create(index, documents) {
  await api.delete(`/${index}?ignore_unavailable`);
  await api.put(`/${index}`, { settings: { number_of_replicas: 0 } });
  const { errors } = await api.post(`/${index}/_bulk?refresh`, documents.map((line, i) => `{"index":{"_id":"${i}"}}\n${line}\n`).join(""));
  assert.equal(errors, false);
}

before(async () => {
  // Two documents an hour, for 60 hours.
  const entry = (n) => ({
    at: new Date(START + n * 1_800_000).toISOString(),
    level: n % 10 === 0 ? "error" : "info",
    message: n % 4 === 0 ? "the disk is slow" : "a request was served",
    n,
  });
  await create(
    LOGS,
    Array.from({ length: 120 }, (_, n) => JSON.stringify(entry(n))),
  );
  await create(ODD, [
    JSON.stringify({ [MARKUP]: MARKUP, link: "javascript:window.injected=1" }),
    '{"big":9007199254740993}',
    '{"big":9007199254740992}',
  ]);
});

const button = (page, name) => page.getByRole("button", { name, exact: true });
const finds = (page, name) => page.locator("[aria-busy=false]").getByRole("heading", { name, exact: true }).waitFor();
const firstRowHas = (page, text) => page.locator("tbody tr").first().getByText(text, { exact: true }).waitFor();

browserTest(
  "documents are queried, filtered, sorted and paged, and the search is shared and saved",
  async (page) => {
    await open(page, `search?index=${ODD}`);
    await page.getByLabel("Index", { exact: true }).selectOption(LOGS);
    await finds(page, "120 documents");
    await firstRowHas(page, "2026-03-03 11:30:00.000");
    await page.getByRole("checkbox", { name: "n", exact: true }).click();
    await button(page, "n").click();
    await firstRowHas(page, "0");
    await button(page, "Next").click();
    await firstRowHas(page, "50");

    await page.getByLabel("Query").fill("message:(disk");
    await page.keyboard.press("Enter");
    await page.getByRole("alert").getByText("At character 9: This bracket is not closed.").waitFor();
    await page.getByLabel("Query").fill("disk");
    await page.keyboard.press("Enter");
    await finds(page, "30 documents");
    await button(page, "Top values of level").click();
    await button(page, "Leave out level.keyword: error").click();
    await finds(page, "24 documents");
    await button(page, "Add a filter").click();
    await page.getByLabel("Field", { exact: true }).selectOption("n");
    await page.getByLabel("Condition").selectOption("is at least");
    await page.getByLabel("Value", { exact: true }).fill("60");
    await button(page, "Apply").click();
    await finds(page, "12 documents");
    await page.getByRole("checkbox", { name: "message" }).click();
    await page.locator("mark", { hasText: "disk" }).first().waitFor();
    await button(page, "Document 64").click();
    await button(page, "Keep only n: 64").waitFor();
    await checkLooks(page, "search");

    await button(page, "Copy link").click();
    const link = await until("the link is copied", async () =>
      /^.*search-logs.*/.exec(await page.evaluate(() => navigator.clipboard.readText())),
    );
    await button(page, "Save").click();
    await page.getByLabel("Name").fill("slow disks");
    await page.keyboard.press("Enter");
    await page.getByText("slow disks", { exact: true }).waitFor();
    await page.goto("about:blank");
    await page.goto(link[0]);
    await finds(page, "12 documents");
    await firstRowHas(page, "64");

    await button(page, "Remove the filter n is at least 60").click();
    await finds(page, "24 documents");
    await button(page, "Open").click();
    await page.getByRole("button", { name: /^slow disks/ }).click();
    await finds(page, "12 documents");
    await api.delete("/_saved_objects/search/slow disks");
  },
  IN_UTC,
);

browserTest(
  "the histogram is zoomed by dragging and with the keyboard, and Back undoes that",
  async (page) => {
    const histogram = (range) => page.locator(`[role=slider][aria-valuetext^="${range}"]`);
    await open(page, `search?index=${LOGS}`);
    await finds(page, "120 documents");
    const { x, y, width } = await histogram("2026-03-01 00:00 to 2026-03-03 12:00: 120 documents").boundingBox();
    await page.mouse.move(x + (width * 19.5) / 60, y + 20);
    await page.mouse.down();
    await page.locator(".search-bars .chosen").waitFor();
    await page.mouse.move(x + (width * 10.5) / 60, y + 20);
    await page.mouse.up();
    await page.mouse.move(0, 0);
    await finds(page, "20 documents");

    await histogram("2026-03-01 10:00 to 2026-03-01 20:00: 20 documents").press("Home");
    for (let i = 0; i < 5; i++) await page.keyboard.press("Shift+ArrowRight");
    await page.keyboard.press("Enter");
    await finds(page, "2 documents");
    await page.goBack();
    await finds(page, "20 documents");
    await histogram("2026-03-01 10:00 to 2026-03-01 20:00: 20 documents").press("-");
    await finds(page, "40 documents");
  },
  IN_UTC,
);

browserTest("markup in names, values, matches and the URL stays text, and long numbers keep their digits", async (page) => {
  const columns = JSON.stringify([MARKUP, "link", "big"]);
  await open(page, `search?${new URLSearchParams({ index: ODD, q: "onerror", columns, name: MARKUP })}`);
  await finds(page, "1 document");
  await page.locator("mark", { hasText: "onerror" }).waitFor();
  await page.getByRole("cell", { name: MARKUP, exact: true }).waitFor();
  await button(page, "Document 0").click();
  await button(page, `Keep only ${MARKUP}: ${MARKUP}`).click();
  await page.getByRole("button", { name: "Remove the filter" }).waitFor();
  await button(page, "JSON").click();
  await page.locator("pre").waitFor();
  assert.equal(await page.locator("main :is(#injected, img, script, a[href^=javascript])").count(), 0);

  await open(page, `search?index=${ODD}`);
  await finds(page, "3 documents");
  await button(page, "Document 1").click();
  await button(page, "Keep only big: 9007199254740993").click();
  await finds(page, "1 document");
  await button(page, "Document 1").waitFor();
});

browserTest(
  "DQL is the default, marks its mistakes, and leaves old links and saved searches in Lucene's syntax",
  async (page) => {
    const ask = async (text) => {
      await page.getByLabel("Query").fill(text);
      await page.keyboard.press("Enter");
    };
    await open(page, `search?index=${LOGS}`);
    const counts = {
      "level:error and message:disk": 6,
      "n > 99": 20,
      "n:(1 or 2)": 2,
      'not "is slow"': 90,
      "lev*:err*": 12,
      "at:2026-03-01": 48,
      "message.keyword:the disk*": 30,
    };
    for (const [text, count] of Object.entries(counts)) {
      await ask(text);
      await finds(page, `${count} documents`);
    }
    await ask("levle:error");
    await page.getByRole("alert").getByText('There is no field "levle"').waitFor();
    await ask(MARKUP);
    await page.getByRole("alert").getByText(MARKUP).waitFor();
    await ask("n:>99");
    await page.getByRole("alert").getByText("At character 3").waitFor();
    await checkLooks(page, "search-mistake");
    await page.getByLabel("Language").selectOption("Lucene");
    await finds(page, "20 documents");

    await open(page, `search?index=${LOGS}&q=n:>109`);
    await finds(page, "10 documents");
    await api.put("/_saved_objects/search/former", { index: LOGS, q: "n:>114" });
    await page.getByLabel("Language").selectOption("DQL");
    await button(page, "Open").click();
    await page.getByRole("button", { name: /^former/ }).click();
    await finds(page, "5 documents");
    await api.delete("/_saved_objects/search/former");
  },
  IN_UTC,
);
