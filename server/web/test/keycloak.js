// @ts-check
// A realm of its own in the Keycloak at KEYCLOAK_URL, which scripts/check/console-check.sh starts with the administrator admin:admin.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { until } from "./harness.js";

export const KEYCLOAK = process.env.KEYCLOAK_URL ?? "";
export const PASSWORD = "Quiet-Heron-71-kettle";
/** Short, so that a test sees several renewals. */
export const TOKEN_SECONDS = 10;

/**
 * Gets tokens for a password, as a script would.
 *
 * @param {string} issuer
 * @param {Record<string, string>} fields
 * @returns {Promise<string>} the access token
 */
export async function passwordGrant(issuer, fields) {
  const body = new URLSearchParams({ grant_type: "password", ...fields });
  const response = await fetch(`${issuer}/protocol/openid-connect/token`, { method: "POST", body });
  assert.equal(response.status, 200);
  return (await response.json()).access_token;
}

/**
 * @param {string} method
 * @param {string} path
 * @param {object} [body]
 */
async function administer(method, path, body) {
  const administrator = { client_id: "admin-cli", username: "admin", password: "admin" };
  const token = await until("Keycloak has started", () => passwordGrant(`${KEYCLOAK}/realms/master`, administrator));
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const response = await fetch(`${KEYCLOAK}/admin/realms${path}`, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, text);
  return text && JSON.parse(text);
}

/**
 * Creates a realm with the user `ann`, who has the role `operators`, and two public clients that require PKCE. The access tokens of `search`
 * have that audience, as the manual advises; of `plain`, only the ID tokens name their client. A refresh token works only once.
 *
 * @param {string[]} origins those of the consoles
 */
export async function createRealm(origins) {
  const realm = randomUUID();
  const client = {
    publicClient: true,
    directAccessGrantsEnabled: true,
    redirectUris: origins.map((origin) => `${origin}/_console`),
    webOrigins: ["+"],
    attributes: { "pkce.code.challenge.method": "S256", "post.logout.redirect.uris": "+" },
  };
  const audience = {
    name: "audience",
    protocol: "openid-connect",
    protocolMapper: "oidc-audience-mapper",
    config: { "included.client.audience": "search", "access.token.claim": "true" },
  };
  const profile = { email: "ann@example.com", firstName: "Ann", lastName: "Example" };
  const credentials = [{ type: "password", value: PASSWORD }];
  await administer("POST", "", {
    realm,
    enabled: true,
    accessTokenLifespan: TOKEN_SECONDS,
    revokeRefreshToken: true,
    roles: { realm: [{ name: "operators" }] },
    users: [{ username: "ann", enabled: true, ...profile, credentials, realmRoles: ["operators"] }],
    clients: [
      { ...client, clientId: "search", protocolMappers: [audience] },
      { ...client, clientId: "plain" },
    ],
  });
  return {
    path: `/realms/${realm}`,
    /** @param {object} settings */
    update: (settings) => administer("PUT", `/${realm}`, settings),
    endSessions: () => administer("POST", `/${realm}/logout-all`),
  };
}
