// @ts-check
// A reverse proxy on loopback that can be cut off. It ends with the test file.

import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { after } from "node:test";

/** @type {http.Server[]} */
const servers = [];
after(() => {
  for (const server of servers) server.close().closeAllConnections();
});

/**
 * @param {string} target the origin behind the proxy, whose certificate is not checked
 * @param {{rewritesHost?: boolean}} [options]
 */
export async function startProxy(target, { rewritesHost = false } = {}) {
  const proxy = { url: "", isDown: false };
  const server = http.createServer((request, response) => {
    if (proxy.isDown) return request.destroy();
    const headers = rewritesHost ? { ...request.headers, host: new URL(target).host } : request.headers;
    const options = { method: request.method, path: request.url, headers, rejectUnauthorized: false, agent: false };
    const forwarded = (target.startsWith("https:") ? https : http).request(target, options, (answer) => {
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    request.pipe(forwarded.on("error", () => response.destroy()));
  });
  servers.push(server);
  await once(server.listen(0, "127.0.0.1"), "listening");
  proxy.url = `http://127.0.0.1:${/** @type {import("node:net").AddressInfo} */ (server.address()).port}`;
  return proxy;
}
