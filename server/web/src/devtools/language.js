// The language of OpenSearch's Dev Tools: a line with a method and a target, then any number of JSON values. Comments and strings in
// triple quotes are allowed.

import { closes, jsonOf, opens, stringOf, tokenize } from "./tokens.js";

const LITERAL = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?)$/;

/** A request that cannot be sent. `at` is the position of the mistake. */
export class RequestError extends Error {
  constructor(message, at) {
    super(message);
    this.at = at;
  }
}

/** Returns the requests of a text as `{method, target, from, lineTo, to, tokens}`. Comments after a body are not part of its request. */
export function parse(text) {
  const requests = [];
  let comments = [];
  for (const token of tokenize(text)) {
    const request = requests.at(-1);
    if (token.type === "request") {
      requests.push({ method: token.method, target: token.target, from: token.from, lineTo: token.to, to: token.to, tokens: [] });
      comments = [];
    } else if (token.type === "comment") {
      comments.push(token);
    } else if (request) {
      request.tokens.push(...comments.splice(0), token);
      request.to = token.to;
    }
  }
  return requests;
}

/** Returns the requests that a selection touches. A cursor also means the request before it, if only blanks lie between. */
export function selected(text, requests, from, to) {
  if (from < to) return requests.filter((request) => request.from < to && request.to > from);
  const lineEnd = text.indexOf("\n", from);
  const request = requests.findLast((request) => lineEnd < 0 || request.from <= lineEnd);
  const isNear = request && (from <= request.to || /^.*\s*$/.test(text.slice(request.to, from)));
  return isNear ? [request] : [];
}

/**
 * Splits a request's body into its JSON values, each a list of tokens without comments.
 *
 * @throws {RequestError} if it is not JSON
 */
export function values(request) {
  const found = [];
  const open = [];
  let expected = "value";
  let previous;
  for (const token of request.tokens.filter(({ type }) => type !== "comment")) {
    const closer = open.at(-1)?.type === "{" ? "}" : "]";
    const isString = stringOf(token) !== undefined;
    if (!isString && (token.type === "string" || token.type === "triple")) {
      throw new RequestError("This string is not closed, or has a character that must be escaped", token.from);
    }
    if (open.length === 0) found.push([]);
    found.at(-1).push(token);
    if (open.length > 0 && token.type === closer && (expected === "comma" || opens(previous))) {
      open.pop();
      expected = open.length > 0 ? "comma" : "value";
    } else if (expected === "comma" && token.type === ",") {
      expected = closer === "}" ? "key" : "value";
    } else if (expected === "key" && isString) {
      expected = "colon";
    } else if (expected === "colon" && token.type === ":") {
      expected = "value";
    } else if (expected === "value" && opens(token)) {
      open.push(token);
      expected = token.type === "{" ? "key" : "value";
    } else if (expected === "value" && (isString || LITERAL.test(token.text))) {
      expected = open.length > 0 ? "comma" : "value";
    } else {
      const value = open.length > 0 ? "a value" : "a JSON body or a request";
      const wanted = { value, key: "a key in double quotes", colon: "a colon", comma: `a comma or ${closer}` }[expected];
      throw new RequestError(`Expected ${wanted}, but found ${token.text.slice(0, 40)}`, token.from);
    }
    previous = token;
  }
  if (open.length > 0) throw new RequestError(`This ${open.at(-1).type} is not closed`, open.at(-1).from);
  return found;
}

/** Whether the target takes one JSON value per line. */
export function takesLines(target) {
  return /(^|\/)(_bulk|_msearch|_msearch\/template)\/?(\?|$)/.test(target);
}

/** Percent-encodes what a URL cannot hold, and leaves what is encoded already. A slash within date math, `<logs-{now/d}>`, is encoded. */
function encodeTarget(target) {
  const encode = (text) => text.replace(/%(?![0-9a-f]{2})|[^\w%/?&=,:;*@+.~!$'()-]+/giu, encodeURIComponent);
  const [, path, query] = /^\/?([^?]*)(.*)$/.exec(target.toWellFormed?.() ?? target);
  return `/${encode(path.replace(/<[^>]*>/g, (name) => name.replaceAll("/", "%2F")))}${encode(query)}`;
}

/**
 * Returns what is sent for a request: `{method, target, body, contentType}`.
 *
 * @throws {RequestError}
 */
export function toHttp(request) {
  if (!request.target) throw new RequestError(`${request.method} needs a path`, request.from);
  const target = encodeTarget(request.target);
  // A browser would resolve them, and turn `DELETE /books/_doc/..` into `DELETE /books`.
  if (/\/(\.|%2e){1,2}(\/|$)/i.test(target.split("?")[0])) throw new RequestError("A path cannot have . or .. as a segment", request.from);
  const lines = values(request).map((tokens) => tokens.map(jsonOf).join(""));
  if (lines.length === 0) return { method: request.method, target };
  if (takesLines(target)) return { method: request.method, target, body: `${lines.join("\n")}\n`, contentType: "application/x-ndjson" };
  if (lines.length > 1) {
    throw new RequestError("Only _bulk and _msearch take more than one JSON value", values(request)[1][0].from);
  }
  return { method: request.method, target, body: lines[0], contentType: "application/json" };
}

/** Writes tokens with an indentation of two spaces. */
export function indented(tokens) {
  const parts = [];
  let depth = 0;
  tokens.forEach((token, i) => {
    const previous = tokens[i - 1];
    if (closes(token)) depth = Math.max(0, depth - 1);
    const endsValue = depth === 0 && !closes(token);
    const isEmpty = opens(previous) && closes(token);
    const breaks =
      token.type === "comment"
        ? token.startsLine || previous?.type === "comment"
        : !isEmpty && (endsValue || opens(previous) || closes(token) || previous?.type === "," || previous?.type === "comment");
    if (previous && breaks) parts.push(`\n${"  ".repeat(depth)}`);
    else if (previous?.type === ":" || (previous && token.type === "comment")) parts.push(" ");
    parts.push(token.text);
    if (opens(token)) depth++;
  });
  return parts.join("");
}

/** Indents a JSON text. */
export function pretty(json) {
  return indented(tokenize(json));
}

/** Writes a request with each value on one line. */
function compact(request) {
  return values(request).map((tokens) => tokens.map((token) => token.text).join(""));
}

/**
 * Returns a request indented or, if it is indented already, with one line for each value. A request with comments stays indented.
 *
 * @throws {RequestError}
 */
export function reformat(text, request) {
  const line = `${request.method} ${request.target}`.trim();
  const lines = compact(request);
  if (lines.length === 0) return line;
  const spread = `${line}\n${indented(request.tokens)}`;
  const hasComments = request.tokens.some((token) => token.type === "comment");
  return spread === text.slice(request.from, request.to) && !hasComments ? [line, ...lines].join("\n") : spread;
}

/** Writes an HTTP request in the console's language. A body that is not JSON is left as it is. */
export function print({ method, target, body }) {
  const line = `${method} ${target}`;
  if (!body?.trim()) return line;
  try {
    const request = { tokens: tokenize(body) };
    const lines = compact(request);
    return [line, ...(takesLines(target) ? lines : [indented(request.tokens)])].join("\n");
  } catch {
    return `${line}\n${body.trim()}`;
  }
}
