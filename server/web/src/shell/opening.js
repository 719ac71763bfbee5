// @ts-check
// The page that the console opens on if its cluster is in no pair. Pure.

/**
 * Returns the doctor for one cluster and replication for several, or nothing while a listed URL has yet to tell whose it is. One that is
 * silent may be that of a lost leader.
 *
 * @param {{config?: {clusters: string[]}, clusters: {urls: string[]}[], silent: Set<string>, strangers: string[]}} fleet
 */
export function openingOf({ config, clusters, silent, strangers }) {
  if (!config) return undefined;
  if (clusters.length > 1 || strangers.length > 0) return "replication";
  return config.clusters.every((url) => clusters[0].urls.includes(url) || silent.has(url)) ? "doctor" : undefined;
}
