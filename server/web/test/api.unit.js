// The API client against servers on loopback.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { test } from "node:test";
import { Cluster, path } from "../src/lib/api.js";

async function serve(t, handle) {
  const server = createServer(handle);
  await new Promise((listening) => server.listen(0, "127.0.0.1", listening));
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

test("a read moves on to the next node, and a write that may have arrived is not repeated", async (t) => {
  const seen = [];
  const dying = await serve(t, (request) => request.socket.destroy());
  const alive = await serve(t, (request, response) => response.end(JSON.stringify(seen.push(request.method))));
  assert.equal(await new Cluster([dying, alive]).get("/"), 1);
  const cluster = new Cluster([dying, alive]);
  await assert.rejects(cluster.post("/a/_doc", {}), { status: 0 });
  await cluster.put("/a", {});
  assert.deepEqual(seen, ["GET", "PUT"]);
});

test("a refusal keeps its type and its cause", async (t) => {
  const error = { type: "outer", reason: "all shards failed", root_cause: [{ reason: "no such field" }] };
  const url = await serve(t, (_, response) => response.writeHead(400).end(JSON.stringify({ error })));
  await assert.rejects(new Cluster([url]).get("/"), { status: 400, type: "outer", message: "all shards failed: no such field" });
});

test("a name cannot leave its place in a path", () => {
  assert.equal(path`/${"a/b?c#d"}/_doc`, "/a%2Fb%3Fc%23d/_doc");
});
