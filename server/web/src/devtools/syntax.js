// The console's language for CodeMirror: colours, indentation and folding.

import { foldService, HighlightStyle, StreamLanguage, syntaxHighlighting } from "@codemirror/language";
import { tags } from "@lezer/highlight";
import { closes, METHODS, opens, tokenize } from "./tokens.js";

const METHOD = new RegExp(`^(${METHODS.join("|")})(?=\\s|$)`, "i");

/** Reads on in a comment or string that spans lines. */
function until(stream, state) {
  const { end, style } = state.within;
  if (stream.match(end)) state.within = null;
  else stream.skipToEnd();
  return style;
}

const BLOCK_COMMENT = { end: /^.*?\*\//, style: "comment" };
const TRIPLE_QUOTES = { end: /^.*?"""(?!")/, style: "string" };

const language = StreamLanguage.define({
  name: "console",
  startState: () => ({ depth: 0, within: null, isTarget: false }),
  token(stream, state) {
    if (stream.sol()) state.isTarget = false;
    if (state.within) return until(stream, state);
    if (stream.eatSpace()) return null;
    if (state.isTarget) {
      state.isTarget = false;
      if (stream.match(/^.+?(?=\s+(#|\/\/\s)|$)/)) return "labelName";
    }
    if (stream.match(/^(#|\/\/).*/)) return "comment";
    if (stream.column() === stream.indentation() && stream.match(METHOD)) {
      Object.assign(state, { depth: 0, isTarget: true });
      return "keyword";
    }
    state.within = (stream.match("/*") && BLOCK_COMMENT) || (stream.match('"""') && TRIPLE_QUOTES) || null;
    if (state.within) return until(stream, state);
    if (stream.match(/^"[^"\\]*(\\.[^"\\]*)*"?/)) return stream.match(/^\s*:/, false) ? "propertyName" : "string";
    if (stream.match(/^(-?\d[\d.eE+-]*|true|false|null)\b/)) return "number";
    if (stream.match(/^\w+/)) return null;
    const char = stream.next();
    if ("{[".includes(char)) state.depth++;
    if ("}]".includes(char)) state.depth = Math.max(0, state.depth - 1);
    return "punctuation";
  },
  indent: (state, after, { unit }) => (state.within ? null : Math.max(0, state.depth - Number(/^\s*[}\]]/.test(after))) * unit),
  languageData: {
    commentTokens: { line: "#" },
    closeBrackets: { brackets: ["{", "[", '"', '"""'], before: "}],:" },
    indentOnInput: /^\s*[}\]]$/,
  },
});

const colours = HighlightStyle.define([
  { tag: tags.keyword, color: "var(--code-keyword)", fontWeight: "600" },
  { tag: tags.labelName, fontWeight: "600" },
  { tag: tags.propertyName, color: "var(--code-key)" },
  { tag: tags.string, color: "var(--code-string)" },
  { tag: tags.number, color: "var(--code-number)" },
  { tag: tags.comment, color: "var(--muted)" },
]);

const brackets = new WeakMap();

/** Maps the start of each line to the inside of the outermost bracket that it leaves open. Computed once for each document. */
function foldable(doc) {
  if (!brackets.has(doc)) {
    const folds = new Map();
    let open = [];
    for (const token of tokenize(doc.toString())) {
      if (token.type === "request") open = [];
      else if (opens(token)) open.push(token);
      else if (closes(token) && open.length > 0) {
        const from = open.pop().to;
        const line = doc.lineAt(from);
        if (token.from > line.to) folds.set(line.from, { from, to: token.from });
      }
    }
    brackets.set(doc, folds);
  }
  return brackets.get(doc);
}

export const syntax = [language, syntaxHighlighting(colours), foldService.of((state, from) => foldable(state.doc).get(from) ?? null)];
