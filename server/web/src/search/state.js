// A search as the URL holds it. Saved searches have the same form, and neither is trusted to be well-formed.

export const PAGE_SIZE = 50;
/** The default `index.max_result_window`. */
export const WINDOW_MAX = 10_000;

export const LANGUAGES = { dql: "DQL", lucene: "Lucene" };

export const OPERATORS = { is: "is", exists: "exists", gte: "is at least", lte: "is at most" };
const NEGATED = { is: "is not", exists: "does not exist", gte: "is not at least", lte: "is not at most" };

/** Puts a filter into words. */
export function describeFilter({ field, op, value, not }) {
  return `${field} ${(not ? NEGATED : OPERATORS)[op]}${op === "exists" ? "" : ` ${value || "empty"}`}`;
}

const isText = (value) => typeof value === "string";

function list(json) {
  try {
    return [JSON.parse(json)].flat();
  } catch {
    return [];
  }
}

/**
 * Reads `{index, q, language, filters, columns, sort, page, time, from, to, name}`. A filter is `{field, op, value, not}`, and `sort` is a field
 * with `:asc` or `:desc`. `time` is the time field: empty to choose one, `-` for none.
 */
export function fromParams(params) {
  const text = (name) => (isText(params[name]) ? params[name] : "");
  const isFilter = (filter) =>
    isText(filter?.field) && Object.hasOwn(OPERATORS, filter.op) && (filter.op === "exists" || isText(filter.value));
  return {
    ...Object.fromEntries(["index", "q", "sort", "time", "from", "to", "name"].map((name) => [name, text(name)])),
    // A link or a saved search that names no language has a query in Lucene's, as the manual promises.
    language: Object.hasOwn(LANGUAGES, text("language")) ? params.language : text("q") ? "lucene" : "dql",
    filters: list(text("filters")).filter(isFilter),
    columns: [...new Set(list(text("columns")).filter(isText))],
    page: Math.min(WINDOW_MAX / PAGE_SIZE, Math.max(1, Number.parseInt(text("page"), 10) || 1)),
  };
}

/** The reverse of `fromParams`. Defaults are left out. */
export function toParams({ filters, columns, page, ...texts }) {
  const json = (items) => (items.length > 0 ? JSON.stringify(items) : "");
  const params = { ...texts, filters: json(filters), columns: json(columns), page: page > 1 ? String(page) : "" };
  if (!params.q && params.language === "dql") params.language = "";
  return Object.fromEntries(Object.entries(params).filter(([, value]) => value));
}

/** Splits `sort` into `{field, order}`. */
export function parseSort(sort) {
  const [, field, order] = /^(.+):(asc|desc)$/s.exec(sort) ?? [];
  return field ? { field, order } : undefined;
}

/** Adds a filter. It replaces its own opposite. */
export function withFilter(filters, added) {
  return [...filters.filter(({ field, op, value }) => field !== added.field || op !== added.op || value !== added.value), added];
}
