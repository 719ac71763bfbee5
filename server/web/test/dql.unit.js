// @ts-check
// The query language of Dashboards.

import assert from "node:assert/strict";
import { test } from "node:test";
import { translateDql } from "../src/search/dql.js";
import { QueryError } from "../src/search/dql-syntax.js";

const TYPES = {
  at: "date",
  items: "nested",
  "items.name": "text",
  "items.parts": "nested",
  "items.parts.id": "long",
  labels: "flat_object",
  message: "text",
  "os.name": "text",
  service: "keyword",
  status: "long",
};
const FIELDS = Object.entries(TYPES).map(([name, type]) => ({ name, type }));
const read = (/** @type {string} */ text) => translateDql(text, FIELDS, "Europe/Oslo");
const nested = (/** @type {string} */ path, /** @type {object} */ query) => ({
  nested: { path, query, score_mode: "none", ignore_unmapped: true },
});

test("each kind of condition becomes its query", () => {
  const both = [{ match: { status: "503" } }, { match: { service: "cart" } }];
  const cases = {
    "status:503 and service:cart": { bool: { must: both } },
    "status : 503 OR service: cart": { bool: { should: both, minimum_should_match: 1 } },
    "not status:503": { bool: { must_not: [both[0]] } },
    "status > 250": { range: { status: { gt: "250" } } },
    "status<=9007199254740993": { range: { status: { lte: "9007199254740993" } } },
    "at:2026-03-01": { range: { at: { gte: "2026-03-01", lte: "2026-03-01", time_zone: "Europe/Oslo" } } },
    "message: cannot order": { match: { message: "cannot order" } },
    '"message":"a \\"b\\" or *"': { match_phrase: { message: 'a "b" or *' } },
    "message:a \\or \\not b\\:\\*\\t": { match: { message: "a or not b:*\t" } },
    "service:OR": { match: { service: "OR" } },
    "service:a b?*": { wildcard: { service: "a b\\?*" } },
    "message:/a*": { query_string: { query: "\\/a*", analyze_wildcard: true, fields: ["message"] } },
    "service:*": { exists: { field: "service" } },
    "*:*": { match_all: {} },
    '"slow disk"': { multi_match: { query: "slow disk", type: "phrase", lenient: true } },
    "o*.*e:x": { multi_match: { query: "x", type: "best_fields", fields: ["os.name"], lenient: true } },
    "none*:x": { match_none: {} },
    "items:{parts:{id:1}}": nested("items", nested("items.parts", { match: { "items.parts.id": "1" } })),
  };
  for (const [text, query] of Object.entries(cases)) assert.deepEqual(read(text).query, query, text);
});

test("precedence and short forms equal their long forms", () => {
  for (const [short, long] of [
    ["a or not b and c", "a or ((not b) and c)"],
    ["status:(1 or (2 and not 3))", "status:1 or (status:2 and not status:3)"],
    ["items.name:x", "items:{name:x}"],
  ])
    assert.deepEqual(read(short).query, read(long).query, short);
});

test("a mistake is reported at its place", () => {
  const marked = [
    "a and ^",
    "a and ^or b",
    "status:^",
    "message:^(a",
    "a^)",
    'a:^"b',
    "status:^>5",
    "a:1 b^:2",
    "a ^not b",
    "a:^not b",
    "a ^&& b",
    "a:^[1 TO 5]",
    "status:^5xx",
    "^service:{a:b}",
    "a^\\",
    `${"(".repeat(50)}^${"(".repeat(9999)}`,
  ];
  for (const text of marked) assert.throws(() => read(text.replace("^", "")), { start: text.indexOf("^") }, text);
});

test("a field gets a warning only if it does not exist", () => {
  assert.deepEqual(read("_id:1 or labels.a:b or os:*").warnings, []);
  assert.equal(read("disk status:1").warnings[0].message, 'There is no field "disk status".');
});

test("a comparison with an equals sign gets a warning", () => {
  assert.match(read("status != 503").warnings[0].message, /write not status:VALUE/);
  assert.match(read("service=cart").warnings[0].message, /write service:VALUE/);
  assert.deepEqual(read('"status=503" or other=1 or message:status=503').warnings, []);
});

test("a word that Lucene's syntax would exclude gets a warning", () => {
  for (const text of ["!error", "error -timeout", "service:cart -debug"]) assert.match(read(text).warnings[0].message, /not WORD/, text);
  assert.deepEqual(read('"error -timeout" or well-known or status:-1 or service:-cart').warnings, []);
});

test("any four tokens are a query or a mistake", () => {
  const tokens = ["items", " and ", "not ", ...'(){}:<"\\*', ""];
  let texts = [""];
  for (let length = 0; length < 4; length++) texts = texts.flatMap((text) => tokens.map((token) => text + token));
  for (const text of texts) {
    try {
      read(text);
    } catch (error) {
      assert.ok(error instanceof QueryError && error.end <= text.length, text);
    }
  }
});
