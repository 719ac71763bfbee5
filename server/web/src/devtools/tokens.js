// Splits the console's language into tokens. It never fails: what is not valid becomes a token that the parser refuses.

export const METHODS = ["GET", "POST", "PUT", "DELETE", "HEAD", "PATCH"];

/** A method and its target, up to a comment or the end of the line. */
export const REQUEST_LINE = new RegExp(`(${METHODS.join("|")})(?:$|[ \\t]+(.*?))(?=[ \\t]*$|[ \\t]+(?:#|//\\s))`, "imy");

const PATTERNS = [
  ["comment", /(?:#|\/\/).*|\/\*[\s\S]*?(?:\*\/|$)/y],
  // The last three of several quotes close the string, so that it can end with a quote.
  ["triple", /"""[\s\S]*?(?:"""(?!")|$)/y],
  ["string", /"[^"\\\n]*(?:\\.[^"\\\n]*)*"?/y],
  ["word", /[^\s{}[\]:,"][^\s{}[\]:,"#/]*/y],
];

function matchAt(pattern, text, at) {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

/**
 * Returns `{type, text, from, to, startsLine}` for each token. The type is "request", "comment", "triple", "string", "word" or the
 * punctuation itself. A request line also ends an unfinished body, so that a mistake stays within its request.
 */
export function tokenize(text) {
  const tokens = [];
  let startsLine = true;
  for (let from = 0; from < text.length; ) {
    const char = text[from];
    if (/\s/.test(char)) {
      startsLine ||= char === "\n";
      from++;
      continue;
    }
    const token = read(text, from, startsLine);
    Object.assign(token, { from, to: from + token.text.length, startsLine });
    tokens.push(token);
    [from, startsLine] = [token.to, false];
  }
  return tokens;
}

function read(text, at, startsLine) {
  if ("{}[]:,".includes(text[at])) return { type: text[at], text: text[at] };
  const line = startsLine && matchAt(REQUEST_LINE, text, at);
  if (line) return { type: "request", text: line[0], method: line[1].toUpperCase(), target: line[2] ?? "" };
  for (const [type, pattern] of PATTERNS) {
    const match = matchAt(pattern, text, at);
    if (match) return { type, text: match[0] };
  }
}

export const opens = (token) => token?.type === "{" || token?.type === "[";
export const closes = (token) => token?.type === "}" || token?.type === "]";

/** Returns a token as JSON. Numbers keep their digits, which `JSON.parse` would round. */
export function jsonOf(token) {
  return token.type === "triple" ? JSON.stringify(token.text.slice(3, -3)) : token.text;
}

/** Returns the value of a string token, or undefined if it is not a complete string. */
export function stringOf(token) {
  if (token.type === "triple") return token.text.length >= 6 && token.text.endsWith('"""') ? token.text.slice(3, -3) : undefined;
  try {
    return token.type === "string" ? JSON.parse(token.text) : undefined;
  } catch {
    return undefined;
  }
}
