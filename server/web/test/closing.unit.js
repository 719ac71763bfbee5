// @ts-check
// What typing a closing bracket does in Dev Tools. `§` is the cursor.

import assert from "node:assert/strict";
import { test } from "node:test";
import { stepOver } from "../src/devtools/closing.js";

/** @type {(marked: string, typed: string) => string | undefined} */
function afterTyping(marked, typed) {
  const text = marked.replace("§", "");
  const edit = stepOver(text, marked.indexOf("§"), typed);
  if (!edit) return undefined;
  const changed = edit.changes ? text.slice(0, edit.changes.from) + text.slice(edit.changes.to) : text;
  return `${changed.slice(0, edit.selection.anchor)}§${changed.slice(edit.selection.anchor)}`;
}

test("a closing bracket steps over the one on a later line, and leaves no empty line", () => {
  assert.equal(afterTyping('GET a\n{\n  "a": 1\n  §\n}', "}"), 'GET a\n{\n  "a": 1\n}§');
  assert.equal(afterTyping('GET a\n{"a": [\n  "b"§\n]}', "]"), 'GET a\n{"a": [\n  "b"\n]§}');
  assert.equal(afterTyping('GET a\n{"a": 1\n§}\nGET b\n{', "}"), 'GET a\n{"a": 1\n}§\nGET b\n{');
});

test("it is inserted where one is missing, and in a string or a comment", () => {
  for (const body of ['{"a": {§\n}', '{"a": "§"}', '{"a": "b§\n}', "{ # note§\n}", '{"a": """\n§\n}"""}', "{§\nGET b\n{}", "[§\n]"]) {
    assert.equal(afterTyping(`GET a\n${body}`, "}"), undefined, body);
  }
});
