// The indices and fields that the user may search.

import { path } from "../lib/api.js";

const byName = (a, b) => a.name.localeCompare(b.name);

/** Resolves to the open indices, the aliases and the data streams, as `{name, type}`. */
export async function loadIndices(cluster, signal) {
  const found = await cluster.get("/_resolve/index/*", { signal });
  const named = (list, type) => list.map(({ name }) => ({ name, type })).sort(byName);
  return [...named(found.indices, "index"), ...named(found.aliases, "alias"), ...named(found.data_streams, "data stream")];
}

/** Resolves to the fields of an index or pattern, as `{name, type, isAggregatable}`. Where indices disagree, the type is "conflict". */
export async function loadFields(cluster, index, signal) {
  if (/^\.{0,2}$/.test(index)) throw new Error(`No index can be named "${index}".`);
  const { fields } = await cluster.get(path`/${index}/_field_caps?fields=*`, { signal });
  const described = Object.entries(fields).map(([name, types]) => {
    const [first, ...others] = Object.values(types);
    return { name, type: others.length > 0 ? "conflict" : first.type, isAggregatable: others.length === 0 && first.aggregatable };
  });
  // A field of a nested document cannot be sorted or counted like the others.
  for (const outer of described.filter(({ type }) => type === "nested")) {
    for (const field of described) field.isAggregatable &&= !field.name.startsWith(`${outer.name}.`);
  }
  return described.filter(({ name, type }) => !type.startsWith("_") && type !== "object" && name !== "_doc_count").sort(byName);
}
