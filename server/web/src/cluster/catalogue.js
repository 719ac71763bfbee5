// Joins the definitions of settings with their values. Pure.

/** Whether `key` belongs to a definition. A `*` stands for one part, or at the end for all the rest. */
function isOf(key, definition) {
  const pattern = definition.key.replaceAll(".", "\\.").replace(/\*$/, ".+").replaceAll("*", "[^.]+");
  return new RegExp(`^${pattern}$`).test(key);
}

const textOf = (value) => (Array.isArray(value) ? value.join(",") : (value ?? ""));

/**
 * Returns each setting with its `value` as text and its `source`: "transient", "persistent", "node" (the configuration of the node that
 * answered) or "default". Those that are set come first.
 */
export function settingsOf(definitions, { transient = {}, persistent = {}, defaults = {} }) {
  const exact = new Map(definitions.filter(({ key }) => !key.includes("*")).map((definition) => [definition.key, definition]));
  const patterns = definitions.filter(({ key }) => key.includes("*"));
  const find = (key) => exact.get(key) ?? patterns.find((definition) => isOf(key, definition));
  const keys = new Set([...exact.keys(), ...Object.keys({ ...transient, ...persistent }), ...Object.keys(defaults).filter(find)]);
  const settings = [...keys].map((key) => {
    const definition = find(key) ?? { default: "", dynamic: true, choices: [], description: "Stored, but without effect here." };
    const value = textOf(transient[key] ?? persistent[key] ?? defaults[key] ?? definition.default);
    const source = key in transient ? "transient" : key in persistent ? "persistent" : value !== definition.default ? "node" : "default";
    return { ...definition, key, value, source };
  });
  const rank = ({ source }) => ["transient", "persistent", "node", "default"].indexOf(source);
  return settings.sort((a, b) => rank(a) - rank(b) || a.key.localeCompare(b.key));
}
