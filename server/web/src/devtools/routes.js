// The routes of a node, read from its /_openapi.json.

/** Splits the path of a target. */
export function segmentsOf(target) {
  return target.split("?")[0].replace(/^\//, "").split("/");
}

export const isPlaceholder = (segment) => segment.startsWith("{");

function fits(segment, typed) {
  if (!isPlaceholder(segment)) return segment === typed;
  return segment !== "{index}" || !typed.startsWith("_") || typed === "_all";
}

/** An OpenAPI document. An operation is `{method, path, segments}` and what the document says of it. */
export class Routes {
  constructor(document) {
    this.document = document;
    this.operations = Object.entries(document.paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, rest]) => ({ method: method.toUpperCase(), path, segments: segmentsOf(path), ...rest })),
    );
  }

  /** Follows a `$ref`. */
  resolve(value) {
    const [, , section, name] = value?.$ref?.split("/") ?? [];
    return section ? this.resolve(this.document.components[section][name]) : value;
  }

  /** Returns the alternatives of a schema, with their references followed. */
  alternatives(schema) {
    const resolved = this.resolve(schema);
    return resolved?.anyOf?.flatMap((one) => this.alternatives(one)) ?? (resolved ? [resolved] : []);
  }

  /** Returns the operations of a method whose paths begin with these segments. */
  below(method, typed) {
    const begins = ({ segments }) => segments.length >= typed.length && typed.every((one, i) => fits(segments[i], one));
    return this.operations.filter((operation) => operation.method === method && begins(operation));
  }

  /** Returns the operation that serves a request. As on the server, a literal segment wins over a placeholder. */
  find(method, target) {
    const typed = segmentsOf(target.split("?")[0].replace(/\/+$/, ""));
    const rank = ({ segments }) => segments.map((segment) => Number(isPlaceholder(segment))).join("");
    const exact = this.below(method, typed).filter(({ segments }) => segments.length === typed.length);
    return exact.sort((a, b) => rank(a).localeCompare(rank(b)))[0];
  }

  /** Returns the parameters of an operation that are in the "path" or the "query". */
  parameters(operation, place) {
    return operation.parameters.map((one) => this.resolve(one)).filter((one) => one.in === place);
  }

  /** Returns the schema of an operation's body; for NDJSON, that of a line. */
  body(operation) {
    const content = operation?.requestBody?.content;
    return content?.["application/json"]?.schema ?? content?.["application/x-ndjson"]?.schema.items;
  }
}

/**
 * A browser sends no body with GET. This uses POST where the route reads a body with both methods alike, and otherwise the `source`
 * parameter: a blind POST would turn `GET /books/_doc/1` into a write.
 */
export function forBrowser(http, routes) {
  if (http.body == null || (http.method !== "GET" && http.method !== "HEAD")) return http;
  const [asked, post] = [routes?.find(http.method, http.target), routes?.find("POST", http.target)];
  if (asked?.requestBody && asked["x-action"] === post?.["x-action"]) return { ...http, method: "POST" };
  const source = `source=${encodeURIComponent(http.body)}&source_content_type=application%2Fjson`;
  return { method: http.method, target: `${http.target}${http.target.includes("?") ? "&" : "?"}${source}` };
}
