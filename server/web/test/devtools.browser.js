// The Dev Tools page against a real node.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { before, test } from "node:test";
import { complete } from "../src/devtools/complete.js";
import { Live } from "../src/devtools/live.js";
import { forBrowser } from "../src/devtools/routes.js";
import { api, browserTest, checkLooks, MARKUP, open, until } from "./harness.js";

const INDEX = "devtools-books";

before(async () => {
  await api.delete(`/${INDEX}?ignore_unavailable`);
  const properties = { title: { type: "text" }, author: { type: "keyword" } };
  await api.put(`/${INDEX}`, { settings: { number_of_replicas: 0 }, mappings: { properties }, aliases: { "devtools-shelf": {} } });
  await api.put(`/${INDEX}/_doc/1?refresh`, { title: MARKUP, author: "Melville" });
});

const editor = (page) => page.getByRole("textbox", { name: "Requests" });
const button = (page, name) => page.getByRole("button", { name, exact: true });
const answer = (page, line) => page.getByRole("article").filter({ has: page.getByRole("heading", { name: line }) });
const textOf = (page) => editor(page).evaluate((content) => [...content.children].map((line) => line.textContent).join("\n"));
const shows = (page, text) => until(`the editor shows ${text}`, async () => (await textOf(page)) === text);

async function paste(page, text) {
  await editor(page).focus();
  await editor(page).evaluate((content, text) => {
    const clipboardData = new DataTransfer();
    clipboardData.setData("text/plain", text);
    content.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
  }, text);
}

async function replaceAll(page, text) {
  await editor(page).press("Control+a");
  await paste(page, text);
}

/** Types the beginning of a word, and accepts the completion once it is offered for exactly that beginning. */
async function accept(page, typed, label) {
  await page.keyboard.type(typed);
  const offered = page.locator(".cm-tooltip-autocomplete:not(.cm-tooltip-autocomplete-disabled) [aria-selected=true]");
  await offered.filter({ has: page.getByText(label, { exact: true }) }).waitFor();
  await page.keyboard.press("Tab");
}

test("paths, parameters, keys and values are completed from the node's description and its indices", async () => {
  const live = new Live(api);
  const routes = await live.routes();
  const search = `GET ${INDEX}/_search`;
  for (const [marked, wanted, unwanted] of [
    ["GET a\n\nP§", ["PUT", "POST"]],
    ["GET §", ["_cluster/health", INDEX, "devtools-shelf"], ["_bulk", "_plugins/_security/authinfo"]],
    ["POST /_plugins/_replication/§", ["_promote", INDEX], ["follower_stats"]],
    ["GET a,§", [INDEX], ["_search"]],
    ["GET a/§", ["_search", "_doc/"], ["_cluster/health"]],
    [`${search}?size=1&§`, ["from", "pretty"], ["size", "wait_for_status"]],
    ["GET _cluster/health?wait_for_status=§", ["green"]],
    [`${search}?_source_includes=title,§`, ["author"]],
    [`${search}\n{"size": 1, "§"}`, ["query", "aggs"], ["size"]],
    [`${search}\n{"query": {"bool": {"filter": [{"term": {§`, ["author"], ["_id"]],
    [`${search}\n{"query": {"bool": {"must": {"ma§`, ["match"]],
    [`${search}\n{"aggs": {"a": {"aggs": {"b": {"terms": {"field": "§"`, ["author"]],
    [`${search}\n{"sort": [{"author": §`, ["desc"]],
    [`${search}\n{"constructor": {§`, [], ["name"]],
    ['POST _bulk\n{"delete": {}}\n{"index": {"_index": §', [INDEX]],
    ['PUT a\n{"settings": {"§', ["index.number_of_shards"]],
    [`${search}\n{ # §`, [], ["query"]],
  ]) {
    const found = await complete(marked.replace("§", ""), marked.indexOf("§"), routes, live);
    const labels = found?.options.map((option) => option.label) ?? [];
    assert.deepEqual(
      [...wanted, ...(unwanted ?? [])].filter((label) => labels.includes(label)),
      wanted,
      marked,
    );
  }
  const methodOf = (target) => forBrowser({ method: "GET", target, body: "{}" }, routes).method;
  assert.deepEqual(["/a/_search", "/a/_doc/1", "/a/_mapping", "/_aliases"].map(methodOf), ["POST", "GET", "GET", "GET"]);
});

browserTest("a request is typed, completed and sent with the keyboard, and markup in its answer stays text", async (page) => {
  await open(page, "devtools");
  await editor(page).waitFor();
  await page.keyboard.press("n");
  await button(page, "Tab 2").waitFor();
  await accept(page, "GET devtools-b", INDEX);
  await accept(page, "/_sear", "_search");
  await page.keyboard.type("\n{\n");
  await accept(page, '"quer', "query");
  await accept(page, "ter", "term");
  await accept(page, "aut", "author");
  await page.keyboard.type("Melville");
  await shows(page, `GET ${INDEX}/_search\n{\n  "query": {\n    "term": {\n      "author": "Melville"\n    }\n  }\n}`);
  await page.keyboard.press("Control+Enter");
  await answer(page, `GET ${INDEX}/_search`).getByText("onerror").waitFor();
  assert.equal(await page.locator("#injected").count(), 0);
  await checkLooks(page, "devtools");

  await page.keyboard.press("Control+i");
  await shows(page, `GET ${INDEX}/_search\n{"query":{"term":{"author":"Melville"}}}`);
  await page.keyboard.press("Control+i");
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Control+Shift+BracketLeft");
  await shows(page, `GET ${INDEX}/_search\n{…}`);
});

browserTest("a body that is typed with its closing brackets has each of them once", async (page) => {
  await open(page, "devtools");
  await editor(page).press("Control+a");
  await page.keyboard.press("Delete");
  await page.keyboard.type('GET a/_search\n{\n"query": {\n"terms": {"a": [\n"}"\n]}\n},\n"size": 1\n}');
  await shows(page, 'GET a/_search\n{\n  "query": {\n    "terms": {"a": [\n        "}"\n      ]}\n  },\n  "size": 1\n}');
});

browserTest("a pasted curl command is sent, and the server accepts what is copied as curl", async (page) => {
  await open(page, "devtools");
  await replaceAll(page, `curl -XPUT 'localhost:9200/${INDEX}/_doc/2' -H 'Content-Type: application/json' -d '{"title":"a"}'`);
  await shows(page, `PUT /${INDEX}/_doc/2\n{\n  "title": "a"\n}`);
  await paste(page, `\n\nGET ${INDEX}/_doc/2\nGET ${INDEX}/_doc/none`);
  await page.keyboard.press("Control+a");
  await page.keyboard.press("Control+Enter");
  await answer(page, "_doc/none").getByText("404", { exact: true }).waitFor();
  assert.deepEqual(await page.locator("article .badge").allTextContents(), ["201", "200", "404"]);

  await replaceAll(
    page,
    `POST ${INDEX}/_bulk\n{"index": {"_id": "3"}} # why\n{"title": """it's "$HOME"\nDELETE \\""", "n": 9007199254740993}`,
  );
  await button(page, "Copy as curl").click();
  const copied = () => page.evaluate(() => navigator.clipboard.readText());
  await until("the command is copied", async () => (await copied()).includes("_bulk"));
  execFileSync("sh", ["-c", `${await copied()} --silent --fail --noproxy '*'`]);
  const { text } = await api.request("GET", `/${INDEX}/_source/3`);
  assert.equal(text, String.raw`{"title":"it's \"$HOME\"\nDELETE \\","n":9007199254740993}`);

  await replaceAll(page, `DELETE ${INDEX}\n{"a" 1}`);
  await button(page, "Send").click();
  await page.getByRole("alert").getByText("Line 2: Expected a colon").waitFor();
});

browserTest("tabs and the history survive a reload, and a saved request outlives the browser's storage", async (page) => {
  const name = `a/b ${MARKUP}`;
  await open(page, `devtools?${new URLSearchParams({ request: `GET ${INDEX}/_count` })}`);
  await shows(page, `GET ${INDEX}/_count`);
  await until("the link has been used up", () => page.url().endsWith("#/devtools"));
  await button(page, "Send").click();
  await answer(page, "_count").getByText("200", { exact: true }).waitFor();
  await replaceAll(page, "GET _cat/aliases");
  await page.reload();
  await shows(page, "GET _cat/aliases");
  assert.deepEqual(await page.getByRole("navigation", { name: "Tabs" }).locator("span").allTextContents(), ["Tab 1", "Tab 2"]);

  await button(page, "History").click();
  await page.getByRole("button", { name: "_count" }).click();
  const text = `GET _cat/aliases\n\nGET ${INDEX}/_count`;
  await shows(page, text);
  await editor(page).press("Control+s");
  await page.getByLabel("Name").fill(name);
  await page.keyboard.press("Enter");
  await button(page, name).waitFor();

  await page.evaluate(() => localStorage.clear());
  await page.reload();
  await button(page, "Open").click();
  await page.getByRole("button", { name: "_cat/aliases" }).click();
  await shows(page, text);
  await button(page, "Open").click();
  await button(page, `Delete ${name}`).click();
  await button(page, `Really delete ${name}`).click();
  await page.getByText("Nothing is saved yet").waitFor();
});
