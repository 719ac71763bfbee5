// @ts-check
// The authorization code flow with PKCE, between this page and an OpenID provider. oauth4webapi checks every answer.

import * as oauth from "oauth4webapi";
import { store, stored } from "../lib/hooks.js";

/**
 * A client of the console at a provider, as `/_console/config` offers it.
 *
 * @typedef {{domain: string, client_id: string, scope: string, provider: oauth.AuthorizationServer}} Client
 */
/**
 * The times are on the browser's clock, which may differ from the provider's.
 *
 * @typedef {{access: string, id?: string, refresh?: string, receivedAt: number, lifetimeMillis: number}} Tokens
 */
/** @typedef {{client: Client, cluster: string, route: string, state: string, nonce: string, verifier: string}} Attempt */

const ATTEMPT_KEY = "sign-on-attempt";
const TIMEOUT_MILLIS = 10_000;
/** The lifetime of tokens for which the provider states none. */
const DEFAULT_LIFETIME_SECONDS = 300;

/** The browser's own origin is right also behind a proxy, where the node does not know it. */
const consoleUrl = (origin = location.origin) => `${origin}/_console`;

/** A node offers an endpoint without TLS only if it was configured with such a provider. */
const requestOptions = () => ({ signal: AbortSignal.timeout(TIMEOUT_MILLIS), [oauth.allowInsecureRequests]: true });

/**
 * Leaves the page for the provider's sign-in, which is meant for the cluster with this id.
 *
 * @param {Client} client
 * @param {string} cluster
 */
export async function leaveForProvider(client, cluster) {
  if (!isSecureContext) throw new Error("Single sign-on needs a console that is served with HTTPS, or from localhost.");
  const state = oauth.generateRandomState();
  const nonce = oauth.generateRandomNonce();
  const verifier = oauth.generateRandomCodeVerifier();
  if (!store(ATTEMPT_KEY, { client, cluster, route: location.hash, state, nonce, verifier }, "sessionStorage")) {
    throw new Error("Single sign-on needs the session storage of the browser, which is turned off or full.");
  }
  const target = withParameters(client.provider.authorization_endpoint ?? "", {
    response_type: "code",
    client_id: client.client_id,
    scope: client.scope,
    redirect_uri: consoleUrl(),
    state,
    nonce,
    code_challenge: await oauth.calculatePKCECodeChallenge(verifier),
    code_challenge_method: "S256",
  });
  location.assign(target);
}

/**
 * If the provider has sent the browser back, takes its answer out of the address bar and the history, and returns to the route that was
 * left. An answer that this tab has not asked for is dropped, so a link cannot sign somebody in as another person.
 *
 * @returns {{attempt: Attempt, answer: URLSearchParams} | undefined}
 */
export function takeAnswer() {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("code") && !answer.has("error")) return undefined;
  /** @type {Attempt | undefined} */
  const attempt = stored(ATTEMPT_KEY, undefined, "sessionStorage");
  store(ATTEMPT_KEY, null, "sessionStorage");
  history.replaceState(null, "", consoleUrl() + (attempt?.route ?? ""));
  return attempt && { attempt, answer };
}

/**
 * Exchanges the code in the provider's answer for tokens.
 *
 * @param {Attempt} attempt
 * @param {URLSearchParams} answer
 */
export async function redeem({ client: { provider, client_id }, state, nonce, verifier }, answer) {
  const client = { client_id };
  const checked = oauth.validateAuthResponse(provider, client, answer, state);
  const options = requestOptions();
  const response = await oauth.authorizationCodeGrantRequest(provider, client, oauth.None(), checked, consoleUrl(), verifier, options);
  return tokensOf(await oauth.processAuthorizationCodeResponse(provider, client, response, { expectedNonce: nonce }));
}

/**
 * Returns new tokens. A provider need not repeat the refresh token or the ID token.
 *
 * @param {Client} client
 * @param {Tokens} tokens
 * @returns {Promise<Tokens>}
 */
export async function refresh({ provider, client_id }, tokens) {
  const response = await oauth.refreshTokenGrantRequest(provider, { client_id }, oauth.None(), tokens.refresh ?? "", requestOptions());
  const renewed = tokensOf(await oauth.processRefreshTokenResponse(provider, { client_id }, response));
  return { ...renewed, id: renewed.id ?? tokens.id, refresh: renewed.refresh ?? tokens.refresh };
}

/**
 * Revokes the refresh token, if the provider can. Fails only if the provider does not answer.
 *
 * @param {Client} client
 * @param {Tokens} tokens
 */
export async function revoke({ provider, client_id }, tokens) {
  if (!provider.revocation_endpoint || !tokens.refresh) return;
  await oauth.revocationRequest(provider, { client_id }, oauth.None(), tokens.refresh, requestOptions());
}

/**
 * Returns the provider's page that ends its own session and then opens the console at `origin`, if it has one.
 *
 * @param {Client} client
 * @param {Tokens} tokens
 * @param {string} origin
 */
export function signOutUrl({ provider, client_id }, tokens, origin) {
  if (!provider.end_session_endpoint) return undefined;
  const parameters = { client_id, id_token_hint: tokens.id ?? "", post_logout_redirect_uri: consoleUrl(origin) };
  return withParameters(provider.end_session_endpoint, parameters);
}

/**
 * Whether the provider has refused a grant for good, as opposed to being down or busy.
 *
 * @param {unknown} error
 */
export function isRefusal(error) {
  return error instanceof oauth.ResponseBodyError && [400, 401, 403].includes(error.status) && error.error !== "temporarily_unavailable";
}

/**
 * Returns a sentence for a failure of this module.
 *
 * @param {unknown} error
 */
export function describeFailure(error) {
  if (error instanceof oauth.ResponseBodyError || error instanceof oauth.AuthorizationResponseError) {
    return `The identity provider has refused the sign-in: ${error.error_description ?? error.error}`;
  }
  if (error instanceof oauth.OperationProcessingError) return `The answer of the identity provider is not valid: ${error.message}.`;
  // A browser does not tell a script which of the two it was.
  return `The identity provider does not answer, or does not allow the web origin ${location.origin}.`;
}

/**
 * @param {oauth.TokenEndpointResponse} response
 * @returns {Tokens}
 */
function tokensOf(response) {
  const claims = oauth.getValidatedIdTokenClaims(response);
  const seconds = Math.min(response.expires_in ?? DEFAULT_LIFETIME_SECONDS, claims ? claims.exp - claims.iat : Infinity);
  const { access_token: access, id_token: id, refresh_token: refresh } = response;
  return { access, id, refresh, receivedAt: Date.now(), lifetimeMillis: seconds * 1000 };
}

/**
 * @param {string} endpoint may have a query of its own
 * @param {Record<string, string>} parameters
 */
function withParameters(endpoint, parameters) {
  const url = new URL(endpoint);
  for (const [name, value] of Object.entries(parameters)) url.searchParams.set(name, value);
  return url.href;
}
