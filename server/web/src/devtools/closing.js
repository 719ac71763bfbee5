// @ts-check
// Lets a typed closing bracket step over the one that the editor has added. CodeMirror does that only within one line.

import { EditorView } from "@codemirror/view";
import { closes, opens, tokenize } from "./tokens.js";

/**
 * Returns the edit to make instead of inserting `typed`, or nothing if the body needs it.
 *
 * @param {string} text
 * @param {number} at the cursor
 * @param {string} typed
 * @returns {{changes?: {from: number, to: number}, selection: {anchor: number}} | undefined}
 */
export function stepOver(text, at, typed) {
  if (typed !== "}" && typed !== "]") return undefined;
  const tokens = /** @type {{type: string, from: number, to: number}[]} */ (/** @type {unknown} */ (tokenize(text)));
  const position = tokens.findIndex((token) => token.to > at);
  const next = tokens[position];
  if (next?.type !== typed) return undefined;

  // A bracket at the end of a comment or of an unfinished string is text.
  const previous = tokens[position - 1];
  const isOnItsLine = previous && !text.slice(previous.to, at).includes("\n");
  if (isOnItsLine && (previous.type === "comment" || isUnfinished(text.slice(previous.from, previous.to)))) return undefined;

  const start = tokens.findLastIndex((token, i) => i < position && token.type === "request");
  const end = tokens.findIndex((token, i) => i > position && token.type === "request");
  const body = tokens.slice(start + 1, end < 0 ? undefined : end);
  if (body.filter(opens).length > body.filter(closes).length) return undefined;

  // The line that the user has begun for the bracket would stay empty.
  const lineStart = text.lastIndexOf("\n", at - 1) + 1;
  const bracketLineStart = text.lastIndexOf("\n", next.from) + 1;
  if (isOnItsLine || lineStart === bracketLineStart) return { selection: { anchor: next.to } };
  return { changes: { from: lineStart, to: bracketLineStart }, selection: { anchor: next.to - (bracketLineStart - lineStart) } };
}

/** @param {string} token */
const isUnfinished = (token) => /^"(?:[^"\\]|\\.)*$/.test(token);

export const stepOverClosing = EditorView.inputHandler.of((view, from, to, typed) => {
  const edit = from === to && !view.composing && stepOver(view.state.doc.toString(), from, typed);
  if (edit) view.dispatch({ ...edit, userEvent: "input.type", scrollIntoView: true });
  return Boolean(edit);
});
