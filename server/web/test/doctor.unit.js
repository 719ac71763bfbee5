// @ts-check
// The page that the console opens on, and the words of the doctor and of errors.

import assert from "node:assert/strict";
import { test } from "node:test";
import { commandFor, verdictOf } from "../src/doctor/report.js";
import { failure, withPlainReasons } from "../src/lib/format.js";
import { openingOf } from "../src/shell/opening.js";

test("the console opens on the doctor once it knows that there is one cluster", () => {
  const fleet = { config: { clusters: ["a", "b"] }, clusters: [{ urls: ["a"] }], silent: new Set(), strangers: [] };
  assert.equal(openingOf({ ...fleet, config: undefined }), undefined);
  assert.equal(openingOf(fleet), undefined);
  assert.equal(openingOf({ ...fleet, config: { clusters: [] } }), "doctor");
  assert.equal(openingOf({ ...fleet, clusters: [{ urls: ["a", "b"] }] }), "doctor");
  assert.equal(openingOf({ ...fleet, clusters: [{ urls: ["a"] }, { urls: ["b"] }] }), "replication");
  assert.equal(openingOf({ ...fleet, silent: new Set(["b"]), strangers: ["b"] }), "replication");
});

test("the doctor is green only for a whole and current answer without findings", () => {
  const report = { problems: 0, warnings: 0, findings: [], not_checked: {} };
  const reports = [
    report,
    { ...report, not_checked: { health: "refused" } },
    { ...report, warnings: 1 },
    { ...report, problems: 1 },
    undefined,
  ];
  assert.deepEqual(
    reports.map((one) => verdictOf("east", one).tone),
    ["ok", "info", "warn", "bad", "info"],
  );
  assert.equal(verdictOf("east", report, new Error()).tone, "warn");
  assert.equal(commandFor("tandem cat shards", "http://[::1]:1"), "tandem cat shards --url 'http://[::1]:1'");
});

test("the forms of OpenSearch become sentences wherever they stand", () => {
  const paused = `AutoPaused:  + [[f][0] - org.opensearch.index.IndexNotFoundException - "no such index [l]"], `;
  for (const [text, expected] of [
    [
      "[a]: [][[::1]:1] connect_exception; [][b:2] connect_exception.",
      "[a]: there is no connection to [::1]:1; there is no connection to b:2.",
    ],
    ["unknown: [[::1]:1] transport error", "unknown: the connection to [::1]:1 has failed"],
    [`[f] is paused: ${paused}; resume it`, "[f] is paused: no such index [l]; resume it"],
    ["AutoPaused: this cluster lacks a file", "this cluster lacks a file"],
  ]) {
    assert.equal(failure(text), expected);
  }
  const answer = { indices: { f: { status: "PAUSED", reason: paused } }, problems: [{ reason: paused }], lag: null };
  assert.deepEqual(withPlainReasons(answer), { ...answer, problems: [{ reason: "no such index [l]" }] });
});
