// @ts-check
// Clusters of one node, for the tests that the demo does not suit. They end with the test file.

import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { after } from "node:test";
import { until } from "./harness.js";

export const BINARY = process.env.CONSOLE_BINARY ?? "tandem";

/** @type {Set<() => Promise<void>>} */
const running = new Set();
after(() => Promise.all([...running].map((destroy) => destroy())));

const newFolder = () => mkdtempSync(`${tmpdir()}/console-`);

/**
 * Starts a cluster without data. `destroy` kills its node and deletes its disk.
 *
 * @param {string} name
 * @param {{http?: number | string, transport?: number | string, data?: string, more?: string[]}} [options] the ports are free ones by default
 * @returns {Promise<{name: string, url: string, destroy: () => Promise<void>}>}
 */
export async function start(name, { http = 0, transport = 0, data = newFolder(), more = [] } = {}) {
  const settings = [`cluster.name=${name}`, `path.data=${data}`, `http.port=${http}`, `transport.port=${transport}`, ...more];
  const flags = settings.flatMap((setting) => ["-E", setting]);
  const node = spawn(BINARY, flags, { cwd: data, stdio: ["ignore", "pipe", "ignore"] });
  const ended = once(node, "exit");
  const destroy = async () => {
    running.delete(destroy);
    node.kill("SIGKILL");
    await ended;
    rmSync(data, { recursive: true });
  };
  running.add(destroy);
  let banner = "";
  node.stdout.on("data", (text) => {
    banner += text;
  });
  const [, url] = await until(`${name} has started`, () => /REST +(\S+)\s/.exec(banner));
  return { name, url, destroy };
}

/** @param {string} name */
export async function startSecured(name) {
  const data = newFolder();
  execFileSync(BINARY, ["certs", "init", data], { stdio: "ignore" });
  const node = await start(name, { data });
  const password = readFileSync(`${data}/security/admin-password`, "utf8").trim();
  return { ...node, data, password, authorization: `Basic ${btoa(`admin:${password}`)}` };
}
