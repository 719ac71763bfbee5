// What can be typed at a position: methods, paths, parameters, and the keys and values of a body.
//
// `live.indices()` and `live.fields(index)` resolve to lists of `{name, type}`. A result is `{from, start, to, options}`: the text from
// `from` to the cursor filters the options, and an option's `insert`, or else its `label`, replaces `start` to `to`. `cursor` is where
// the cursor goes within `insert`, and `goesOn` asks for the next completion at once.

import { takesLines } from "./language.js";
import { isPlaceholder, segmentsOf } from "./routes.js";
import { closes, METHODS, opens, stringOf, tokenize } from "./tokens.js";

/** Old aliases of routes, and the console's own files. */
const UNLISTED = /^\/(_opendistro|_console)\b/;

/** Resolves to the completions at `at`, or to null. */
export async function complete(text, at, routes, live) {
  const tokens = tokenize(text).filter((token) => token.from < at);
  const current = tokens.at(-1)?.to >= at ? tokens.at(-1) : undefined;
  if (current?.type === "comment" || current?.type === "triple") return null;
  const first = tokens.findLastIndex((token) => token.type === "request");
  const line = tokens[first];
  if (line && line === current) return routes ? inRequestLine(text, at, line, routes, live) : null;
  const isTyping = current?.type === "word" || (current?.type === "string" && (at < current.to || stringOf(current) === undefined));
  const word = isTyping ? current : undefined;
  const before = tokens.slice(first + 1).filter((token) => token !== word && token.type !== "comment");
  const open = openContainers(before);
  if (open.length > 0) return line && routes ? inBody({ text, at, line, word, open, last: before.at(-1) }, routes, live) : null;
  const from = word?.from ?? at;
  if (!/(^|\n)[ \t]*$/.test(text.slice(Math.max(0, from - 80), from)) || word?.type === "string") return null;
  return { from, start: from, to: at, isMethod: true, options: METHODS.map((label) => ({ label, insert: `${label} `, goesOn: true })) };
}

function distinct(options) {
  return [...new Map(options.map((option) => [option.label, option])).values()];
}

/** Returns the values that a schema allows and that can be listed. */
async function valuesOf(schema, index, routes, live) {
  const named = (list) => list.map(({ name, type }) => ({ label: name, detail: type, isText: true, isLive: true }));
  const lists = routes.alternatives(schema).map(async (one) => {
    if (one["x-names"]) return named(await (one["x-names"] === "index" ? live.indices() : live.fields(index)));
    if ([one.type].flat().includes("boolean")) return [{ label: "true" }, { label: "false" }];
    return (one.enum ?? one.examples ?? []).map((value) => ({ label: String(value), isText: value !== null }));
  });
  return (await Promise.all(lists)).flat();
}

/** Returns the indices that a target names, or all. */
function indexOf(operation, target) {
  const typed = segmentsOf(target)[operation.segments.indexOf("{index}")] ?? "*";
  try {
    return decodeURIComponent(typed);
  } catch {
    return typed;
  }
}

/** Says in a word what a schema allows. */
export function typeName(schema, routes) {
  const name = (one) => one["x-names"] ?? (one.pattern ? "time" : ([one.type].flat()[0] ?? "any"));
  return [...new Set(routes.alternatives(schema).map(name))].join(" | ");
}

async function inRequestLine(text, at, line, routes, live) {
  const typed = /^\w+[ \t]+(.*)$/.exec(text.slice(line.from, at))?.[1];
  if (typed === undefined) return null;
  const result = (prefix, options) => {
    const rest = /^[^\s/?&=,]*/.exec(text.slice(at, line.to))[0];
    return { from: at - prefix.length, start: at - prefix.length, to: at + rest.length, options: distinct(options) };
  };
  if (!typed.includes("?")) {
    const segments = segmentsOf(typed);
    const parts = segments.pop().split(",");
    const options = await nextSegments(line.method, segments, routes, live);
    return result(parts.at(-1), parts.length > 1 ? options.filter((option) => option.isText) : options);
  }
  const operation = routes.find(line.method, typed);
  if (!operation) return null;
  const parameters = routes.parameters(operation, "query");
  const pairs = typed.slice(typed.indexOf("?") + 1).split("&");
  const [name, value] = pairs.pop().split("=");
  if (value !== undefined) {
    const schema = parameters.find((parameter) => parameter.name === name)?.schema;
    return result(value.split(",").at(-1), await valuesOf(schema, indexOf(operation, typed), routes, live));
  }
  const unused = parameters.filter((parameter) => !pairs.some((pair) => pair.split("=")[0] === parameter.name));
  const option = ({ name, schema }) => {
    const detail = typeName(schema, routes);
    const hasValue = /^[^\s&]*=/.test(text.slice(at, line.to));
    return detail === "boolean" || hasValue ? { label: name, detail } : { label: name, detail, insert: `${name}=`, goesOn: true };
  };
  return result(name, unused.map(option));
}

/** Offers the rest of each path up to its next placeholder, and the values of a placeholder that comes next. */
async function nextSegments(method, typed, routes, live) {
  const options = [];
  const placeholders = new Map();
  const fitting = routes.below(method, typed).filter((operation) => !UNLISTED.test(operation.path));
  const literals = ({ segments }) => typed.filter((one, i) => segments[i] === one).length;
  const most = Math.max(...fitting.map(literals));
  for (const operation of fitting.filter((operation) => literals(operation) === most)) {
    const rest = operation.segments.slice(typed.length);
    const end = rest.findIndex(isPlaceholder);
    if (end === 0) placeholders.set(rest[0], routes.parameters(operation, "path").find(({ name }) => `{${name}}` === rest[0])?.schema);
    else if (end > 0) options.push({ label: `${rest.slice(0, end).join("/")}/`, goesOn: true });
    else if (rest[0]) options.push({ label: rest.join("/") });
  }
  const values = await Promise.all([...placeholders.values()].map((schema) => valuesOf(schema, "*", routes, live)));
  const whole = new Set(options.map((option) => `${option.label}/`));
  return [...values.flat(), ...options.filter((option) => !whole.has(option.label))];
}

/** Returns the objects and arrays that are open after these tokens, outermost first, with the keys that each has so far. */
function openContainers(tokens) {
  const open = [];
  tokens.forEach((token, i) => {
    if (opens(token)) open.push({ isArray: token.type === "[", keys: [] });
    else if (closes(token)) open.pop();
    else if (token.type === ":" && i > 0) open.at(-1)?.keys.push(stringOf(tokens[i - 1]));
  });
  return open;
}

function inside(schemas, { isArray, keys }, routes) {
  const key = keys.at(-1);
  const child = (schema) => {
    if (isArray) return schema.items;
    const known = [key, `index.${key}`].find((name) => Object.hasOwn(schema.properties ?? {}, name));
    return known ? schema.properties[known] : schema.additionalProperties;
  };
  // Where an array is described, a single object is accepted too.
  const containers = isArray ? schemas : unwrapped(schemas, routes);
  return containers.flatMap((schema) => routes.alternatives(child(schema)));
}

function unwrapped(schemas, routes) {
  return schemas.flatMap((schema) => (schema.items ? routes.alternatives(schema.items) : [schema]));
}

async function inBody({ text, at, line, word, open, last }, routes, live) {
  const operation = routes.find(line.method, line.target);
  if (!routes.body(operation) || !(opens(last) || last.type === "," || last.type === ":")) return null;
  const isKey = !open.at(-1).isArray && last.type !== ":";
  const schemas = (isKey ? open.slice(0, -1) : open).reduce(
    (outer, container) => inside(outer, container, routes),
    routes.alternatives(routes.body(operation)),
  );
  const start = word?.from ?? at;
  const to = word && stringOf(word) !== undefined && !/[:,}\]]/.test(text.slice(at, word.to)) ? word.to : at;
  const range = { from: word?.type === "string" ? start + 1 : start, start, to };
  const index = indexOf(operation, line.target);
  if (!isKey) {
    const options = await valuesOf({ anyOf: schemas }, index, routes, live);
    const written = (option) => ({ ...option, insert: option.isText ? JSON.stringify(option.label) : option.label });
    return { ...range, options: distinct(options.map(written)) };
  }
  const keys = [];
  for (const schema of unwrapped(schemas, routes).filter((one) => !(open.at(-1).keys.length >= one.maxProperties))) {
    for (const [label, value] of Object.entries(schema.properties ?? {})) {
      const isRequired = schema.required?.includes(label);
      keys.push({ label, value, isRequired, detail: isRequired ? "required" : typeName(value, routes), info: value.description });
    }
    const fields = await valuesOf(schema.propertyNames, index, routes, live);
    keys.push(...fields.map((field) => ({ ...field, value: schema.additionalProperties })));
  }
  const lead = text.slice(text.lastIndexOf("\n", start - 1) + 1, start);
  const indent = /^\s*$/.test(lead) && !takesLines(line.target) ? lead : undefined;
  const hasValue = /^\s*:/.test(text.slice(to, to + 40));
  const option = ({ value, ...key }) => {
    const name = JSON.stringify(key.label);
    if (hasValue) return { ...key, insert: name };
    const [opening, closing] = emptyValue(routes.alternatives(value), indent);
    const insert = `${name}: ${opening}`;
    return { ...key, insert: insert + closing, cursor: insert.length, goesOn: true };
  };
  return { ...range, options: distinct(keys.filter((key) => !open.at(-1).keys.includes(key.label)).map(option)) };
}

/** Returns what stands before and after the cursor in an empty value. With an `indent`, an object gets lines of its own. */
function emptyValue([schema], indent) {
  const type = [schema?.type].flat()[0];
  if (type === "object") return indent === undefined ? ["{", "}"] : [`{\n${indent}  `, `\n${indent}}`];
  return { array: ["[", "]"], string: ['"', '"'] }[type] ?? ["", ""];
}
