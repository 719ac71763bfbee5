// The client of one cluster's REST API, through whichever of its nodes answers.

const TIMEOUT_MILLIS = 30_000;

/** The option for a search that the console composes, by which Slow queries tells it from those of applications. */
export const OWN_REQUEST = { opaqueId: "tandem-console" };

/** A refusal by the cluster, or, with status 0, the lack of an answer. */
export class ApiError extends Error {
  constructor(status, type, reason, body) {
    super(reason);
    Object.assign(this, { status, type, body });
  }
}

/** Returns the error that a response stands for. */
export function errorOf({ status, json, text }) {
  const error = json?.error;
  if (typeof error === "string") return new ApiError(status, "", error, json);
  const cause = error?.root_cause?.[0]?.reason;
  const reason = [error?.reason, cause !== error?.reason && cause].filter(Boolean).join(": ");
  // The security API refuses a body with `{status, reason}`. Any further key is a detail, which only the whole text shows.
  const securityReason = json?.status === "error" && Object.keys(json).length === 2 && json.reason;
  return new ApiError(status, error?.type ?? "", reason || json?.message || securityReason || text || `HTTP ${status}`, json);
}

/** Keeps the digits of integers beyond 2^53, in browsers that can. */
function keepDigits(_key, value, context) {
  return Number.isInteger(value) && !Number.isSafeInteger(value) && context?.source ? JSON.rawJSON(context.source) : value;
}

/** Returns the body of a response without rounding its long integers, or throws its error. */
export function exactJsonOf(response) {
  if (!response.ok) throw errorOf(response);
  return JSON.parse(response.text, keepDigits);
}

/** A template tag that percent-encodes its values: path`/${index}/_search`. */
export function path(parts, ...values) {
  return parts.reduce((whole, part, i) => whole + encodeURIComponent(values[i - 1]) + part);
}

function parse(text) {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** One cluster. */
export class Cluster {
  /** The value of the `Authorization` header, if the user has signed in. */
  authorization = null;
  /** Called when the cluster answers 401. */
  onUnauthorized = () => {};

  /** @param {string[]} urls the origins of its nodes; the first is tried first */
  constructor(urls, name = "") {
    this.urls = urls;
    this.name = name;
  }

  /** The origin of the node that is asked next. */
  get url() {
    return this.urls[0];
  }

  /** Asks the other nodes first from now on. */
  avoid(url) {
    if (this.url === url) this.urls = [...this.urls.slice(1), url];
  }

  /**
   * Sends a request and resolves to `{status, ok, text, json, headers, millis, url}`, whatever the status is. A string is sent as it is,
   * any other body as JSON. Only GET and HEAD are repeated on another node: anything else may have been carried out.
   *
   * @param {{signal?: AbortSignal, timeout?: number, contentType?: string, opaqueId?: string}} options `timeout` is in milliseconds for each node; 0 is none
   * @throws {ApiError} with status 0 if no node answers
   */
  async request(method, target, body, options = {}) {
    const urls = method === "GET" || method === "HEAD" ? [...this.urls] : [this.url];
    for (const url of urls) {
      try {
        const { authorization } = this;
        const response = await this.#send(url, method, target, body, options);
        if (response.status === 401 && authorization === this.authorization) this.onUnauthorized();
        return response;
      } catch (error) {
        if (options.signal?.aborted) throw error;
        this.avoid(url);
      }
    }
    throw new ApiError(0, "unreachable", `${this.name || "The cluster"} does not answer at ${urls.join(", ")}`);
  }

  async #send(url, method, target, body, { signal, timeout = TIMEOUT_MILLIS, contentType = "application/json", opaqueId }) {
    const headers = {};
    // With this header a 401 has no challenge. The browser would prompt for a password, keep it, and add it to other sites' requests.
    if (url === globalThis.location?.origin) headers["X-Requested-With"] = "tandem-console";
    // A node does not allow this header from the console of another origin.
    if (opaqueId && url === globalThis.location?.origin) headers["X-Opaque-Id"] = opaqueId;
    if (this.authorization) headers.Authorization = this.authorization;
    if (body != null) headers["Content-Type"] = contentType;
    const started = performance.now();
    const response = await fetch(`${url}/${target.replace(/^\//, "")}`, {
      method,
      headers,
      body: body == null || typeof body === "string" ? body : JSON.stringify(body),
      cache: "no-store",
      signal: AbortSignal.any([signal, timeout && AbortSignal.timeout(timeout)].filter(Boolean)),
    });
    const text = await response.text();
    const { status, ok } = response;
    return { status, ok, text, json: parse(text), headers: response.headers, millis: performance.now() - started, url };
  }

  /** Like `request`, but resolves to the body, parsed if it is JSON, and throws an `ApiError` unless the status is 2xx. */
  async call(method, target, body, options) {
    const response = await this.request(method, target, body, options);
    if (!response.ok) throw errorOf(response);
    return response.json ?? response.text;
  }

  get(target, options) {
    return this.call("GET", target, undefined, options);
  }

  post(target, body, options) {
    return this.call("POST", target, body, options);
  }

  put(target, body, options) {
    return this.call("PUT", target, body, options);
  }

  delete(target, body, options) {
    return this.call("DELETE", target, body, options);
  }
}
