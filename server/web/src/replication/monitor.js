// Polls what each cluster says about replication. Every request has its own loop, so a cluster that hangs delays nothing else.

import { path } from "../lib/api.js";
import { withPlainReasons } from "../lib/format.js";
import { Observable, repeat } from "../lib/live.js";
import { readStatus, STALE_MILLIS } from "../status/requests.js";
import { History } from "./history.js";
import { API, overview } from "./model.js";

const TICK_MILLIS = 1000;
const PATIENCE = { timeout: 15_000 };
/** The name of each answer, its target or the function that loads it, and the milliseconds between two requests. */
const SOURCES = [
  ["pair", readStatus, 2000],
  ["status", `${API}/_status`, 1000],
  ["groups", loadGroups, 1500],
  ["operations", `${API}/_operations`, 1000],
  ["readiness", `${API}/_readiness`, 3000],
  ["promotions", `${API}/_promotions`, 2000],
  ["retired", `${API}/_retired`, 5000],
  ["rehearsals", `${API}/_rehearsals`, 3000],
  ["lost", `${API}/_lost_writes`, 10_000],
  ["remotes", "/_remote/info", 2000],
  ["indices", "/_resolve/index/*?expand_wildcards=all", 3000],
  ["leases", `${API}/_followers?filter_path=-indices.*.shards`, 3000],
  ["rules", `${API}/_autofollow`, 3000],
  ["ruleStats", `${API}/autofollow_stats`, 3000],
  ["nodes", "/_nodes/transport?filter_path=nodes.*.name,nodes.*.transport_address", 10_000],
];
/** The answers that are not shown once they are stale. */
const ASSESSMENTS = ["pair", "status", "groups", "readiness"];

export class Monitor extends Observable {
  history = new History();
  /** For each cluster: the last good `answers`, and `errors` and `times` by the same names. */
  #views = new WeakMap();

  constructor(fleet) {
    super();
    this.fleet = fleet;
  }

  /** Returns the state of replication, as `overview` describes it. */
  read() {
    return overview(
      this.fleet.clusters.map((cluster) => {
        const view = this.#viewOf(cluster);
        for (const name of ASSESSMENTS) {
          if (Date.now() - view.received[name] > STALE_MILLIS) view.errors[name] ??= new Error("Its last answer is too old.");
        }
        return { cluster, ...view };
      }),
    );
  }

  /** Polls until `signal` aborts. */
  run(signal) {
    const polled = new WeakSet();
    const startNew = () => {
      for (const cluster of this.fleet.clusters.filter((cluster) => cluster.state === "up" && !polled.has(cluster))) {
        polled.add(cluster);
        for (const source of SOURCES) repeat(source[2], () => this.#load(cluster, source), signal);
      }
    };
    startNew();
    this.fleet.listeners.add(startNew);
    signal.addEventListener("abort", () => this.fleet.listeners.delete(startNew));
    const tick = () => {
      this.history.record(Date.now(), this.read());
      this.changed();
    };
    repeat(TICK_MILLIS, tick, signal);
  }

  /** Asks everything now, because something was changed. */
  refresh() {
    return Promise.all(this.fleet.clusters.flatMap((cluster) => SOURCES.map((source) => this.#load(cluster, source))));
  }

  #viewOf(cluster) {
    if (!this.#views.has(cluster) || cluster.state === "locked")
      this.#views.set(cluster, { answers: {}, errors: {}, times: {}, received: {}, rates: {} });
    return this.#views.get(cluster);
  }

  async #load(cluster, [name, target]) {
    const view = this.#viewOf(cluster);
    if (cluster.state !== "up") {
      view.errors[name] = new Error(`${cluster.title} does not answer`);
      return;
    }
    const asked = performance.now();
    const { answer, error } = await (typeof target === "string" ? cluster.get(target, PATIENCE) : target(cluster)).then(
      (answer) => ({ answer: withPlainReasons(answer) }),
      (error) => ({ error }),
    );
    // A later request has overtaken this one.
    if (view.times[name] > asked) return;
    if (name === "status" && answer) view.rates = ratesOf(view.answers.status, answer, asked - view.times.status);
    view.times[name] = asked;
    view.received[name] = Date.now();
    view.errors[name] = error;
    if (answer) view.answers[name] = answer;
    this.changed();
  }
}

/** Returns each group's definition with its `status`. */
async function loadGroups(cluster) {
  const { groups } = await cluster.get(`${API}/_group`, PATIENCE);
  const statusOf = ({ name }) => cluster.get(API + path`/_group/${name}/_status`, PATIENCE);
  return Promise.all(groups.map(async (group) => ({ ...group, status: await statusOf(group).catch(() => undefined) })));
}

/** Returns how many operations each follower has applied per second between two answers of `_status`. */
function ratesOf(before, now, millis) {
  const rates = Object.create(null);
  for (const [index, { syncing_details: details }] of Object.entries(now.indices)) {
    const earlier = before?.indices[index]?.syncing_details;
    if (!details || !earlier) continue;
    rates[index] = (Math.max(0, details.follower_checkpoint - earlier.follower_checkpoint) * 1000) / Math.max(millis, 500);
  }
  return rates;
}
