// What completion asks the cluster, remembered for a while. What cannot be loaded is not offered.

import { loadFields, loadIndices } from "../search/catalogue.js";
import { Routes } from "./routes.js";

const NAMES_KEPT_MILLIS = 15_000;

export class Live {
  #names = new Map();
  #routes;

  constructor(cluster) {
    this.cluster = cluster;
  }

  /** Resolves to the cluster's `Routes`, or to undefined. A failure is not remembered. */
  routes() {
    this.#routes ??= this.cluster
      .get("/_openapi.json")
      .then((document) => new Routes(document))
      .catch(() => {
        this.#routes = undefined;
      });
    return this.#routes;
  }

  indices() {
    return this.#remembered("", () => loadIndices(this.cluster));
  }

  fields(index) {
    return this.#remembered(`/${index}`, () => loadFields(this.cluster, index));
  }

  /** A request may have added an index or a field. */
  forgetNames() {
    this.#names.clear();
  }

  #remembered(key, load) {
    if (!(this.#names.get(key)?.until > Date.now()))
      this.#names.set(key, { until: Date.now() + NAMES_KEPT_MILLIS, names: load().catch(() => []) });
    return this.#names.get(key).names;
  }
}
