// @ts-check
// The locations of repositories.

import assert from "node:assert/strict";
import { test } from "node:test";
import { definitionOf, isWritable, locationOf } from "../src/snapshots/model.js";

test("the location determines the type, and is shown as it was typed", () => {
  for (const [type, location] of Object.entries({
    fs: "nightly",
    s3: "s3://b/x/y",
    gcs: "gs://b/",
    azure: "azure://c/x",
    url: "file:///a",
  })) {
    const definition = definitionOf(location);
    assert.deepEqual([definition.type, locationOf(definition), isWritable(definition)], [type, location, type !== "url"]);
  }
  assert.deepEqual(definitionOf("azure://c/x/", "a = b=c").settings, { container: "c", base_path: "x", a: "b=c" });
  assert.throws(() => definitionOf("a", "readonly"), /KEY=VALUE/);
});
