// @ts-check
// This tab's sessions at OpenID providers, whose tokens are renewed while they are in use.
//
// The clusters of a pair have the same sign-in configuration, and so share one session. The tokens stay in `sessionStorage`, as passwords do.

import { store, stored } from "../lib/hooks.js";
import { describeFailure, isRefusal, refresh, revoke, signOutUrl } from "./openid.js";

/** @import { Client, Tokens } from "./openid.js" */
/** @typedef {"access" | "id"} TokenKind */

const STORAGE_KEY = "sign-on-sessions";
/** Tokens are renewed after this share of their lifetime, which leaves time for retries. */
const RENEWAL_SHARE = 0.7;
/** The shortest pause between two renewals. */
const RENEWAL_PAUSE_MILLIS = 3000;
const ENDED = "Your session at the identity provider has ended.";

/** @param {Client} client */
export const sessionKey = (client) => `${client.provider.issuer} ${client.client_id}`;

export class Session {
  /** Whether the provider has refused a renewal, or the user has signed out. */
  hasEnded = false;
  /** @type {string | undefined} Why the last renewal has failed. */
  failure;
  /** @type {Promise<void> | undefined} */
  #renewal;
  #triedAt = 0;
  #onChange;

  /**
   * @param {Client} client
   * @param {Tokens} tokens
   * @param {() => void} onChange
   */
  constructor(client, tokens, onChange) {
    this.client = client;
    this.tokens = tokens;
    this.#onChange = onChange;
  }

  /**
   * The tokens that a cluster may accept, the better one first. Some providers make access tokens that only they can read.
   *
   * @returns {TokenKind[]}
   */
  get tokenKinds() {
    return this.tokens.access.split(".").length === 3 ? ["access", "id"] : ["id"];
  }

  /** Why the tokens are outdated, if they are. */
  get problem() {
    if (this.hasEnded) return ENDED;
    return this.#ageShare >= 1 ? (this.failure ?? ENDED) : undefined;
  }

  get #ageShare() {
    return (Date.now() - this.tokens.receivedAt) / Math.max(this.tokens.lifetimeMillis, 1);
  }

  /** @param {TokenKind} kind */
  authorization(kind) {
    return `Bearer ${this.tokens[kind]}`;
  }

  /** Starts a renewal if one is due. It waits only if the tokens have expired, as after a time in which the tab was hidden. */
  async renewIfDue() {
    if (this.#ageShare < RENEWAL_SHARE) return;
    const renewal = this.renew();
    if (this.#ageShare >= 1 && !this.failure) await renewal;
  }

  /** Renews the tokens, and never fails. Callers share one request, because a provider may accept a refresh token only once. */
  async renew() {
    const isPausing = Math.abs(Date.now() - this.#triedAt) < RENEWAL_PAUSE_MILLIS;
    if (!this.#renewal && !this.hasEnded && !isPausing && this.tokens.refresh) {
      this.#renewal = this.#refresh().finally(() => {
        this.#renewal = undefined;
        this.#triedAt = Date.now();
      });
    }
    await this.#renewal;
  }

  async #refresh() {
    try {
      this.tokens = await refresh(this.client, this.tokens);
      this.failure = undefined;
      this.#onChange();
    } catch (error) {
      if (isRefusal(error)) this.end();
      else this.failure = describeFailure(error);
    }
  }

  end() {
    this.hasEnded = true;
    this.#onChange();
  }
}

export class Sessions {
  /** @type {Map<string, Session>} */
  #all = new Map();

  constructor() {
    for (const { client, tokens } of stored(STORAGE_KEY, [], "sessionStorage")) this.add(client, tokens);
  }

  /** @param {string} key */
  get(key) {
    const session = this.#all.get(key);
    return session?.hasEnded ? undefined : session;
  }

  /**
   * @param {Client} client
   * @param {Tokens} tokens
   */
  add(client, tokens) {
    const session = new Session(client, tokens, () => this.#save());
    this.#all.set(sessionKey(client), session);
    this.#save();
    return session;
  }

  /**
   * Forgets all tokens at once, and then revokes them. Returns the page at which the provider ends its own session, if there is one.
   *
   * @param {string} origin the console that this page returns to
   * @throws if a provider without such a page does not answer
   */
  async endAll(origin) {
    const sessions = this.#open;
    for (const session of sessions) session.end();
    const page = sessions.map(({ client, tokens }) => signOutUrl(client, tokens, origin)).find(Boolean);
    try {
      await Promise.all(sessions.map(({ client, tokens }) => revoke(client, tokens)));
    } catch (error) {
      // A provider may refuse scripts at its revocation endpoint, and still end its session on that page.
      if (!page) throw error;
    }
    return page;
  }

  get #open() {
    return [...this.#all.values()].filter((session) => !session.hasEnded);
  }

  #save() {
    const kept = this.#open.map(({ client, tokens }) => ({ client, tokens }));
    store(STORAGE_KEY, kept, "sessionStorage");
  }
}
