// @ts-check
// The requests and explanations of the Security page.

import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { errorOf } from "../src/lib/api.js";
import { newName } from "../src/lib/names.js";
import { explainRefusal } from "../src/lib/permissions.js";
import { knownActions, unknownActionsWarning } from "../src/security/actions.js";
import { linesOf, patchOf, permissionsOf, saveEdit, tokenBodyOf } from "../src/security/model.js";

test("an edit sends only what has changed, and no empty password", () => {
  const before = { backend_roles: ["cn=a,dc=b"], attributes: { team: "cart" }, description: "old" };
  const after = { backend_roles: linesOf(" cn=a,dc=b\r\n\n"), password: "", description: "" };
  assert.deepEqual(patchOf(before, after), [{ op: "add", path: "/description", value: "" }]);
});

test("an edit does not overwrite what has changed since the page was loaded", async () => {
  const call = mock.fn(async () => /** @type {any} */ ({}));
  const cluster = { get: async () => /** @type {any} */ ({ readers: { users: ["a", "b"], hosts: [] } }), call };
  const before = { users: ["a"], hosts: [] };
  for (const known of [before, undefined])
    await assert.rejects(saveEdit(cluster, "rolesmapping", "readers", known, { users: ["a", "c"] }), /meanwhile/);
  await saveEdit(cluster, "rolesmapping", "readers", before, { users: ["a"], hosts: ["h"] });
  assert.equal(call.mock.callCount(), 1);
});

test("roles keep their rules, and tokens have their own keys", () => {
  const values = { name: "t", days: "2", "patterns.3": "a*", "actions.3": "read", "dls.3": "{}", "fls.3": "~b", "masked.3": "c" };
  assert.deepEqual(permissionsOf(values).index_permissions, [
    { index_patterns: ["a*"], allowed_actions: ["read"], dls: "{}", fls: ["~b"], masked_fields: ["c"] },
  ]);
  assert.deepEqual(tokenBodyOf(values), {
    name: "t",
    duration_seconds: 172_800,
    cluster_permissions: [],
    index_permissions: [{ index_pattern: ["a*"], allowed_actions: ["read"] }],
  });
  assert.throws(() => tokenBodyOf({ name: "t" }), /at least one/);
});

test("a new entry does not replace another", () => {
  for (const name of [" admin ", "..", " "]) assert.throws(() => newName(name, { admin: {} }), /another name/);
  assert.equal(newName("constructor"), "constructor");
});

test("a missing permission is explained, and a block is not taken for one", () => {
  const explain = (/** @type {string} */ message) => explainRefusal({ status: 403, message }) ?? "";
  assert.match(explain("no permissions for [bulk[s]] and User [name=a]"), /^You lack the permission bulk\[s\]\. /);
  assert.match(explain("No permission to access REST API: User a"), /security_rest_api_access/);
  assert.match(explain("starting the archive needs all permissions and [x]"), /full administrator/);
  assert.equal(explain("index [a] blocked by: [FORBIDDEN/8]"), "");
  assert.equal(errorOf({ status: 400, json: { status: "error", reason: "Weak password" }, text: "{}" }).message, "Weak password");
});

test("an action is unknown unless it is an action group, or matches what a route or a built-in role names", () => {
  const paths = { "/_search": { get: { "x-action": "indices:data/read/search" } } };
  const groups = { read: { allowed_actions: ["indices:data/read*"], static: true }, mine: { allowed_actions: ["indices:typo"] } };
  const roles = { api: { cluster_permissions: ["restapi:admin/roles"], index_permissions: [], static: true } };
  const known = knownActions({ paths }, groups, roles);
  const right = ["read", "mine", "*", "indices:*/se?rch", "indices:data/read/search[phase]", "restapi:admin/roles", "/ind.*/"];
  assert.equal(unknownActionsWarning(right, known), undefined);
  for (const wrong of ["raed", "Read", "constructor", "indices:data/raed/*", "indices:data/read", "indices:typo", `${"*".repeat(99)}!`]) {
    assert.ok(unknownActionsWarning(["read", wrong], known)?.startsWith(`Unknown action: ${wrong}.`), wrong);
  }
  assert.equal(unknownActionsWarning(["raed"], undefined), undefined);
});
