// A search in the URL, and the requests that it becomes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { bodyOf, flatten } from "../src/search/query.js";
import { fromParams, toParams, withFilter } from "../src/search/state.js";
import { intervalFor, moment } from "../src/search/time.js";

const FIELDS = [
  { name: "at", type: "date", isAggregatable: true },
  { name: "n", type: "long", isAggregatable: true },
  { name: "title", type: "text" },
  { name: "title.keyword", type: "keyword", isAggregatable: true },
];

test("a search comes back the same from its URL", () => {
  const filters = [{ field: "a,b", op: "is", value: "&=#", not: true }];
  const search = { ...fromParams({}), index: "a*", q: 'x:"y"', filters, columns: ["a,b"], sort: "a:b:desc", page: 3 };
  assert.deepEqual(fromParams(Object.fromEntries(new URLSearchParams(toParams(search)))), search);
});

test("what is malformed in a URL or a saved search is left out", () => {
  const filters = '[null, {"field": "a", "op": "toString", "value": "b"}, {"field": "a", "op": "is", "value": {}}]';
  assert.deepEqual(fromParams({ index: {}, filters, columns: "[1", page: "-2" }), fromParams({}));
  assert.equal(fromParams({ page: "99999" }).page, 200);
  assert.deepEqual(
    ["now-1x", "soon", "now-999999999999999d", ""].map((text) => moment(text, 0)),
    Array(4).fill(undefined),
  );
});

test("the query, the filters, the range, the order and the page make one body", () => {
  const kept = { field: "title", op: "is", value: "a b" };
  const filters = withFilter([kept, { field: "n", op: "gte", value: "3" }], { field: "n", op: "gte", value: "3", not: true });
  const search = { ...fromParams({ q: "x", from: "now-1h", sort: "title:asc", page: "2" }), filters };
  assert.deepEqual(JSON.parse(JSON.stringify(bodyOf(search, FIELDS, 3_600_005))), {
    query: {
      bool: {
        must: [{ query_string: { query: "x", analyze_wildcard: true } }],
        filter: [{ match_phrase: { title: "a b" } }, { range: { at: { gte: 5, format: "epoch_millis" } } }],
        must_not: [{ range: { n: { gte: "3" } } }],
      },
    },
    from: 50,
    size: 50,
    track_total_hits: true,
    sort: [{ "title.keyword": { order: "asc", unmapped_type: "keyword" } }],
  });
});

test("no span needs more than a hundred bars", () => {
  for (let span = 1; span < 1e16; span *= 1.7) assert.ok(span / intervalFor(span).millis <= 100, String(span));
});

test("a document is flattened whatever its keys are", () => {
  const source = JSON.parse('{"a": [{"b": 1}, {"b": [true, null]}], "a.b": "c", "__proto__": "d"}');
  assert.deepEqual(Object.entries(Object.fromEntries(flatten(source))), [
    ["a.b", ["1", "true", "c"]],
    ["__proto__", ["d"]],
  ]);
});

test("a new search is in DQL, an old link stays in Lucene's syntax, and a choice is kept", () => {
  assert.deepEqual(
    [{}, { q: "a" }, { language: "toString" }].map((params) => fromParams(params).language),
    ["dql", "lucene", "dql"],
  );
  for (const language of ["dql", "lucene"]) {
    for (const q of ["", "a"]) assert.equal(fromParams(toParams({ ...fromParams({}), q, language })).language, language);
  }
  assert.deepEqual(bodyOf(fromParams({ q: "n > 2", language: "dql" }), FIELDS, 0).query.bool.must, [{ range: { n: { gt: "2" } } }]);
});
