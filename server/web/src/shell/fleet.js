// The clusters that the console knows: the one that served the page, and those behind the URLs of `console.clusters`.
//
// Each URL is asked which cluster it belongs to before it gets any credentials. The answers are remembered, so that a cluster that is
// down when the page loads still has its name.

import { ApiError, Cluster, errorOf } from "../lib/api.js";
import { store, stored } from "../lib/hooks.js";
import { Observable, repeat } from "../lib/live.js";
import { describeFailure, redeem } from "./openid.js";
import { Sessions, sessionKey } from "./sessions.js";

const HEARTBEAT_MILLIS = 1000;
const PROBE_MILLIS = 2000;
/** The id of the cluster that served the page, until its node has joined it. */
const UNKNOWN_ID = "home";
/** A node that takes longer for a heartbeat counts as down. */
const PATIENCE = { timeout: 5000 };

/** A cluster with its health and its user. `state` is "connecting", "up", "down" or "locked", which means that it wants a sign-in. */
class Member extends Cluster {
  state = "connecting";
  secured = false;
  /** With single sign-on: the `session`, and the `kind` of its token that this cluster accepts. */
  signOn;
  /** Why the user is signed out, if that was not the user's wish. */
  notice;

  constructor(fleet, id, urls) {
    super(urls);
    this.fleet = fleet;
    this.identify(id);
    // With single sign-on, `request` first tries a new token.
    this.onUnauthorized = () => this.signOn || this.state === "locked" || this.signOut();
  }

  identify(id) {
    this.id = id;
    this.name ||= stored(`name.${id}`, "");
    this.authorization ??= stored(`authorization.${id}`, null, "sessionStorage");
    const { key, kind } = stored(`sign-on.${id}`, {}, "sessionStorage");
    const session = this.fleet.sessions.get(key);
    if (session) this.signOn ??= { session, kind };
  }

  /** The name, or an address until that is known. */
  get title() {
    return this.name || new URL(this.urls.toSorted()[0]).host;
  }

  /** A cluster that is only remembered is not asked: something else may be at its address by now. */
  async request(...args) {
    if (this.isRemembered) throw new ApiError(0, "unreachable", `${this.title} does not answer`);
    const { signOn } = this;
    if (!signOn) return super.request(...args);

    const { session, kind } = signOn;
    const send = () => {
      if (this.signOn === signOn) {
        if (session.hasEnded) this.signOut(session.problem);
        else this.authorization = session.authorization(kind);
      }
      return super.request(...args);
    };
    await session.renewIfDue();
    const sent = session.authorization(kind);
    let response = await send();
    if (response.status !== 401 || this.signOn !== signOn) return response;

    // A request that got 401 was not carried out, so it may be repeated.
    await session.renew();
    if (session.authorization(kind) !== sent) response = await send();
    if (response.status === 401 && this.signOn === signOn) this.signOut(session.problem ?? this.#tokenRefusal);
    return response;
  }

  get #tokenRefusal() {
    return `${this.title} does not accept the token of the identity provider. Its audit log says why.`;
  }

  /** Checks the credentials, and keeps them until the tab is closed. */
  async signIn(authorization) {
    const user = await this.#userOf(authorization);
    if (user === undefined) throw new Error("The cluster does not accept these credentials.");
    if (this.id !== UNKNOWN_ID) store(`authorization.${this.id}`, authorization, "sessionStorage");
    await this.#enter(authorization, user);
  }

  /** Signs in with the first token of a session that the cluster accepts. No cluster gets a token unless the user has chosen it. */
  async signInWith(session) {
    for (const kind of session.tokenKinds) {
      const authorization = session.authorization(kind);
      const user = await this.#userOf(authorization);
      if (user === undefined) continue;
      store(`sign-on.${this.id}`, { key: sessionKey(session.client), kind }, "sessionStorage");
      this.signOn = { session, kind };
      return this.#enter(authorization, user);
    }
    // The next attempt then gets new tokens, which matters once the provider's configuration is corrected.
    if (!this.fleet.clusters.some((cluster) => cluster.signOn?.session === session)) session.end();
    throw new Error(this.#tokenRefusal);
  }

  /** Returns the name of the user with these credentials, or nothing if the cluster refuses them. */
  async #userOf(authorization) {
    const trial = Object.assign(new Cluster([...this.urls], this.title), { authorization });
    const response = await trial.request("GET", "/_plugins/_security/authinfo");
    if (response.status === 401) return undefined;
    if (!response.ok) throw errorOf(response);
    return response.json.user_name;
  }

  async #enter(authorization, user) {
    this.#update({ authorization, user, state: "connecting", notice: undefined });
    await this.heartbeat();
  }

  signOut(notice) {
    store(`authorization.${this.id}`, null, "sessionStorage");
    store(`sign-on.${this.id}`, null, "sessionStorage");
    this.signOn = undefined;
    this.#update({ authorization: null, user: undefined, health: undefined, state: "locked", secured: true, notice });
  }

  async heartbeat() {
    // Requests without credentials would only fill the audit log.
    if (this.state === "locked") return;
    try {
      if (this.secured && !this.user)
        this.user = (await this.request("GET", "/_plugins/_security/authinfo", null, PATIENCE)).json?.user_name;
      if (this.state === "locked") return;
      const response = await this.request("GET", "/_cluster/health?local=true", null, PATIENCE);
      if (this.state === "locked") return;
      const health = response.ok ? response.json : undefined;
      // This node may be cut off from a cluster that is fine.
      if (response.status === 503 || health?.discovered_cluster_manager === false) this.avoid(response.url);
      if (health && health.cluster_name !== this.name) store(`name.${this.id}`, health.cluster_name);
      this.#update({ state: "up", health, name: health?.cluster_name ?? this.name, downSince: undefined });
    } catch {
      if (this.state !== "locked") this.#update({ state: "down", downSince: this.downSince ?? Date.now() });
    }
  }

  #update(fields) {
    const differs = Object.entries(fields).some(([name, value]) => JSON.stringify(this[name]) !== JSON.stringify(value));
    Object.assign(this, fields);
    if (differs) this.fleet.changed();
  }
}

export class Fleet extends Observable {
  /** The answer of `/_console/config`, once it has come. */
  config;
  /** The URLs that were asked, and have not answered since the page was loaded. */
  silent = new Set();
  sessions = new Sessions();
  /** After the return from a provider: the id of the `cluster` that the sign-in is for, and the promise of its `outcome`. */
  #arrival;

  constructor(origin) {
    super();
    this.home = new Member(this, UNKNOWN_ID, [origin]);
    this.clusters = [this.home];
  }

  /** The silent URLs that no cluster is known for. */
  get strangers() {
    return [...this.silent].filter((url) => !this.owners[url]);
  }

  /** Returns the cluster that a route's `cluster` parameter names. */
  find(key) {
    return key ? this.clusters.find((cluster) => cluster.id === key || cluster.name === key) : this.home;
  }

  /** Returns the `cluster` parameter for a cluster. */
  keyOf(cluster) {
    if (cluster === this.home) return "";
    return cluster.name && this.clusters.filter(({ name }) => name === cluster.name).length === 1 ? cluster.name : cluster.id;
  }

  /** `returned` is the answer of an OpenID provider, if one has sent the browser here. */
  async start(returned) {
    if (returned) {
      const { attempt, answer } = returned;
      const outcome = redeem(attempt, answer).then(
        (tokens) => ({ session: this.sessions.add(attempt.client, tokens) }),
        (error) => ({ failure: describeFailure(error) }),
      );
      this.#arrival = { cluster: attempt.cluster, outcome };
    }
    const origin = this.home.url;
    const configured = new AbortController();
    await repeat(PROBE_MILLIS, () => this.#configure(origin, configured), configured.signal);
  }

  /** Signs out of all clusters, and then out of the identity provider. */
  async signOut() {
    // The provider sends the browser back to a console, which must be one that still runs.
    const survivor = this.home.state === "down" && this.clusters.find((cluster) => cluster.state === "up");
    const secured = this.clusters.filter((cluster) => cluster.secured);
    for (const cluster of secured) cluster.signOut();
    try {
      const providerPage = await this.sessions.endAll(survivor ? survivor.url : location.origin);
      if (providerPage) location.assign(providerPage);
    } catch {
      const notice = "You are signed out here. The identity provider does not answer, so its own session may still be open.";
      for (const cluster of secured) if (cluster.state === "locked") cluster.signOut(notice);
    }
  }

  async #configure(origin, done) {
    const config = await this.#ask(origin);
    if (!config) return;
    done.abort();
    this.config = config;
    this.home.secured = config.secured;
    if (config.cluster) this.home.identify(config.cluster);
    this.#watch(this.home);
    this.owners = stored(`owners.${this.home.id}`, {});
    for (const url of config.clusters.filter((url) => url !== origin)) {
      const probed = new AbortController();
      repeat(PROBE_MILLIS, () => this.#probe(url, probed), probed.signal);
    }
    this.changed();
  }

  #ask(url) {
    return new Cluster([url]).get("/_console/config", PATIENCE).catch(() => undefined);
  }

  async #probe(url, done) {
    const config = await this.#ask(url);
    // A node that has not joined yet does not know its cluster. Ours may have joined since the page was loaded.
    if (config?.cluster && this.home.id === UNKNOWN_ID) {
      const id = (await this.#ask(this.home.url))?.cluster;
      if (id) this.home.identify(id);
    }
    if (config?.cluster) {
      done.abort();
      this.silent.delete(url);
      this.owners[url] = config.cluster;
      store(`owners.${this.home.id}`, this.owners);
      this.#place(url, config);
    } else {
      this.silent.add(url);
      const id = this.owners[url];
      if (id && !this.clusters.some((cluster) => cluster.id === id)) {
        this.clusters.push(Object.assign(new Member(this, id, [url]), { state: "down", isRemembered: true }));
      }
    }
    this.changed();
  }

  /** Gives a URL to the cluster that has answered there. */
  #place(url, { cluster: id, secured }) {
    this.clusters = this.clusters.filter((cluster) => !cluster.isRemembered || (cluster.id !== id && !cluster.urls.includes(url)));
    const known = this.clusters.find((cluster) => cluster.id === id);
    if (known) {
      known.urls = [...known.urls, url];
      return;
    }
    const added = Object.assign(new Member(this, id, [url]), { secured });
    this.clusters.push(added);
    this.#watch(added);
  }

  async #watch(cluster) {
    if (this.#arrival?.cluster === cluster.id) {
      const { session, failure } = await this.#arrival.outcome;
      if (session) await cluster.signInWith(session).catch((error) => cluster.signOut(error.message));
      else cluster.signOut(failure);
    }
    repeat(HEARTBEAT_MILLIS, () => cluster.heartbeat());
  }
}

/** Returns the `tone` and the `word` for the condition of a cluster. */
export function conditionOf({ state, health }) {
  if (state === "down") return { tone: "bad", word: "unreachable" };
  if (state === "locked") return { tone: "muted", word: "signed out" };
  if (!health) return { tone: "muted", word: state === "up" ? "health unknown" : "connecting" };
  if (health.discovered_cluster_manager === false) return { tone: "bad", word: "no cluster manager" };
  return { tone: { green: "ok", yellow: "warn" }[health.status] ?? "bad", word: health.status };
}
