// The console's language: parsing, sending, indenting, and curl.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fromCurl, toCurl } from "../src/devtools/curl.js";
import { withEntry } from "../src/devtools/history.js";
import { parse, print, RequestError, reformat, selected, toHttp } from "../src/devtools/language.js";
import { load, save } from "../src/devtools/tabs.js";

const sent = (text) => parse(text).map(toHttp);
const reformatted = (text) => reformat(text, parse(text)[0]);

/** Returns a generator of numbers below a bound that is the same in every run. */
function random(seed) {
  let state = seed;
  return (bound) => {
    state = (state * 48_271) % 2_147_483_647;
    return state % bound;
  };
}

const PIECES = [
  "a",
  " ",
  "\n",
  '"',
  '"""',
  "'",
  "\\",
  "#",
  "//",
  "/*",
  "*/",
  "{",
  "}",
  "[",
  ":",
  ",",
  "\nGET /x\n",
  "$HOME",
  "`",
  "é😀",
  "|",
];
const anyText = (below, length) => Array.from({ length: below(length) }, () => PIECES[below(PIECES.length)]).join("");

function anyValue(below, depth) {
  const some = () => Array.from({ length: below(4) }, () => anyValue(below, depth - 1));
  const makers = [() => anyText(below, 5), () => below(2000) / 8 - 100, () => [null, true, false][below(3)]];
  if (depth > 0) makers.push(some, () => Object.fromEntries(some().map((value) => [anyText(below, 3), value])));
  return makers[below(makers.length)]();
}

test("comments are dropped wherever they are, but not inside strings or paths", () => {
  const text = `# first\nget /a//b?q=c#d // why\n{ # one\n "a": "#//", /* two\nGET /no\n */ "b": 1 // three\n}\n// last\nHEAD a # end`;
  assert.deepEqual(sent(text), [
    { method: "GET", target: "/a//b?q=c%23d", body: '{"a":"#//","b":1}', contentType: "application/json" },
    { method: "HEAD", target: "/a" },
  ]);
});

test("triple quotes hold quotes, backslashes and lines that look like requests", () => {
  const [{ body }, ...others] = sent('POST a/_doc\n{"s": """x\\n\nDELETE a\n# "b""""}');
  assert.deepEqual([JSON.parse(body), others], [{ s: 'x\\n\nDELETE a\n# "b"' }, []]);
});

test("the values of a bulk request become lines, however they are indented, and numbers keep their digits", () => {
  const [{ body, contentType }] = sent('POST a/_bulk?refresh\n{\n"index": {}\n}\n\n{"n": 9007199254740993, "f": 1.10}');
  assert.deepEqual([body, contentType], ['{"index":{}}\n{"n":9007199254740993,"f":1.10}\n', "application/x-ndjson"]);
});

test("a target is encoded once", () => {
  assert.equal(sent("GET <a-{now/d}>/_doc/b%2Fc\\?q=é 5% [1]")[0].target, "/%3Ca-%7Bnow%2Fd%7D%3E/_doc/b%2Fc%5C?q=%C3%A9%205%25%20%5B1%5D");
});

test("a mistake is refused with its position, and does not spoil the next request", () => {
  for (const [text, message] of [
    ['GET a\n{"a": 1 §"b": 2}', /comma/],
    ['GET a\n{"a": 1,§}', /a key/],
    ["GET a\n{§a: 1}", /a key/],
    ["GET a\n[1,§]", /a value/],
    ['GET a\n{"a": §"b}', /not closed/],
    ['GET a\n§{"a": {}', /not closed/],
    ["DELETE a\n§GTE b", /a request/],
    ["GET a\n{}\n§{}", /more than one/],
    ["§DELETE a/_doc/%2E.", /segment/],
    ["§DELETE", /needs a path/],
  ]) {
    const [broken, next] = parse(`${text.replace("§", "")}\nGET b`);
    assert.throws(() => toHttp(broken), { message, at: text.indexOf("§") }, text);
    assert.equal(toHttp(next).target, "/b");
  }
});

test("a cursor means the request that it is in or just after, and a selection all that it touches", () => {
  const at = (marked) => {
    const [text, from] = [marked.replaceAll("§", ""), marked.indexOf("§")];
    const to = Math.max(from, marked.lastIndexOf("§") - 1);
    return selected(text, parse(text), from, to).map((request) => request.target);
  };
  assert.deepEqual(at("GET a\n{§}\nGET b"), ["a"]);
  assert.deepEqual(at("GET a\n§  GET b"), ["b"]);
  assert.deepEqual(at("GET a # x§\nGET b"), ["a"]);
  assert.deepEqual(at("GET a\n\n§\nGET b"), ["a"]);
  assert.deepEqual(at("DELETE a\n\n# about §b\nGET b"), []);
  assert.deepEqual(at("§\nGET a"), []);
  assert.deepEqual(at("GET a\nGET §b\nGET c\n§GET d"), ["b", "c"]);
});

test("indenting toggles, and keeps comments and triple quotes", () => {
  const spread = 'POST _bulk\n{\n  "index": {}\n}\n{\n  "a": [\n    """b\nc"""\n  ]\n}';
  const compact = 'POST _bulk\n{"index":{}}\n{"a":["""b\nc"""]}';
  assert.deepEqual([reformatted(compact), reformatted(spread)], [spread, compact]);
  const commented = 'GET a\n{\n  # first\n  "a": 1, // second\n  "b": 2\n}';
  assert.deepEqual([reformatted('get a\n{\n# first\n"a":1,// second\n"b":2}'), reformatted(commented)], [commented, commented]);
});

test("any request comes back the same from printing, indenting and curl", () => {
  const below = random(1);
  for (let round = 0; round < 500; round++) {
    const lines = Array.from({ length: 1 + below(3) }, () => JSON.stringify({ a: anyValue(below, 3) }));
    const http =
      lines.length > 1
        ? { method: "POST", target: "/a/_bulk", body: `${lines.join("\n")}\n`, contentType: "application/x-ndjson" }
        : { method: "GET", target: "/a*/_search?q=it's&size=1", body: lines[0], contentType: "application/json" };
    const text = print(http);
    for (const again of [text, reformatted(text), reformatted(reformatted(text)), fromCurl(toCurl(http, "http://localhost:9200", "a'b"))]) {
      assert.deepEqual(sent(`${again}\n\n${again}`), [http, http], again);
    }
  }
});

test("any text is either refused or sent as JSON, and indenting does not change what is sent", () => {
  const below = random(2);
  for (let round = 0; round < 5000; round++) {
    const text = `POST _bulk\n${["", "[", '{"a":'][round % 3]}${anyText(below, 6)}${["", "]", "}"][round % 3]}`;
    let http;
    try {
      http = toHttp(parse(text)[0]);
    } catch (error) {
      assert.ok(error instanceof RequestError, error);
      continue;
    }
    for (const line of http.body?.trim().split("\n") ?? []) JSON.parse(line);
    assert.deepEqual(sent(reformatted(text)), [http], text);
  }
});

test("curl commands are read as a shell and curl would, without their hosts and credentials", () => {
  for (const [command, text] of [
    ["curl localhost:9200", "GET /"],
    ["$ curl -sI -u admin:secret https://localhost:9200/a | head", "HEAD /a"],
    [`curl -skXPUT "$URL/a?x=1&y" \\\r\n -H 'Content-Type: application/json' -d"{\\"a\\":1}"`, 'PUT /a?x=1&y\n{\n  "a": 1\n}'],
    [`curl --url localhost/_bulk --data-binary $'{"delete":{"_id":"\\u00e9"}}\\n'`, 'POST /_bulk\n{"delete":{"_id":"é"}}'],
    ["# it's two\ncurl localhost/a && curl -X delete localhost/b # done", "GET /a\n\nDELETE /b"],
  ]) {
    assert.equal(fromCurl(command), text);
  }
  for (const command of ["curl localhost/a -d @file", "curl localhost/a -d '{", "curl -T file localhost/a", "curl -s", "curl a; ls"]) {
    assert.throws(() => fromCurl(command), command);
  }
});

test("the history is bounded, has no duplicates and keeps no password", () => {
  const history = Array.from({ length: 500 }, (_, i) => ({ text: `GET ${i}` }));
  assert.deepEqual(withEntry(history, { text: "GET 1" }).slice(0, 3), [{ text: "GET 1" }, { text: "GET 0" }, { text: "GET 2" }]);
  const [first, ...rest] = withEntry(history, { text: 'PUT user\n{"password": "hunter2"}' });
  assert.deepEqual([first.text, rest.length], ["PUT user\n# The body is not kept: it may hold a secret.", 499]);
});

test("the storage of the tabs keeps no secret, and the window does", (context) => {
  const items = new Map();
  const storage = { getItem: (key) => items.get(key) ?? null, setItem: (key, value) => items.set(key, value) };
  Object.defineProperty(globalThis, "localStorage", { value: storage, configurable: true });
  context.after(() => delete globalThis.localStorage);
  const bodies = [
    '{"password": "hunter2", "description": "kept"}',
    '{"current_password":"a \\" hunter2"}',
    '{"key": """hunter2\n"""}',
    '[{"op": "add", "path": "/ann/password", "value": "hunter2"}]',
    '{"zip_code": "kept", "password": "hunter2',
  ];
  const tabs = bodies.map((text, id) => ({ id: `${id}`, title: "", text }));
  const assertRedacted = (key) => assert.deepEqual(items.get(`tandem.${key}`).match(/hunter2|"kept/g), ['"kept', '"kept']);
  save("new", tabs);
  assertRedacted("new");
  assert.deepEqual(load("new"), tabs);

  items.set("tandem.old", JSON.stringify(tabs));
  assert.deepEqual(load("old"), tabs);
  assertRedacted("old");
});
