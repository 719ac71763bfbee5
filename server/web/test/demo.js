// The two clusters of `tandem demo`, for tests that set them up or take them down.

import { Cluster } from "../src/lib/api.js";
import { until } from "./harness.js";

export const API = "/_plugins/_replication";
export const control = new Cluster([process.env.CONSOLE_DEMO]);

const { clusters } = await control.get("/state");
export const [east, west] = clusters.map(
  ({ name, nodes }) =>
    new Cluster(
      nodes.map(({ url }) => url),
      name,
    ),
);

/** The URL of a node, such as "west-1". */
export const urlOf = (name) => clusters.flatMap(({ nodes }) => nodes).find((node) => node.name === name).url;

/** Creates an index with one document. */
export async function create(cluster, index, body = {}) {
  await cluster.put(`/${index}`, body, { timeout: 0 });
  await write(cluster, index, "first");
}

/** Writes a document, as soon as the cluster takes it. */
export function write(cluster, index, id) {
  return until(`${cluster.name} takes ${id}`, () => cluster.put(`/${index}/_doc/${id}`, { id }));
}

export function arrived(cluster, index, id) {
  return until(`${cluster.name} has ${id}`, () => cluster.get(`/${index}/_doc/${id}`));
}

/** Waits until all nodes have joined and every shard is active. */
export function settled(cluster) {
  return until(`${cluster.name} has settled`, () => cluster.get("/_cluster/health?wait_for_nodes=3&wait_for_status=green&timeout=2s"));
}
