// Turns a search into requests, and their answers into what the page shows.

import { exactJsonOf, OWN_REQUEST, path } from "../lib/api.js";
import { translateDql } from "./dql.js";
import { QueryError } from "./dql-syntax.js";
import { PAGE_SIZE, parseSort } from "./state.js";
import { intervalFor, moment, TIME_ZONE } from "./time.js";

/** Private-use characters around a match. Unlike tags they cannot be mistaken for markup. */
export const MARKS = ["\ue000", "\ue001"];
const HIGHLIGHTED_CHARS_MAX = 10_000;

export const isDate = (field) => field.isAggregatable && (field.type === "date" || field.type === "date_nanos");

/** Returns the name of the time field, if there is one. */
export function timeFieldOf(search, fields) {
  const names = fields.filter(isDate).map((field) => field.name);
  return search.time === "-" ? undefined : [search.time, "@timestamp", "timestamp", names[0]].find((name) => names.includes(name));
}

/** Returns the field by which `name` can be sorted and counted: itself, or the keyword below a text. */
export function exactField(name, fields) {
  const usable = (field) => field.isAggregatable && !/geo|xy_|range|vector|object|join/.test(field.type);
  return (
    fields.find((field) => field.name === name && usable(field)) ??
    fields.find((field) => field.name === `${name}.keyword` && usable(field))
  );
}

/** Returns the order that is in force: the chosen one, or else the newest first. */
export function sortOf(search, fields) {
  const [chosen, time] = [parseSort(search.sort), timeFieldOf(search, fields)];
  return chosen && exactField(chosen.field, fields) ? chosen : time && { field: time, order: "desc" };
}

function clause({ field, op, value }, fields) {
  const type = fields.find(({ name }) => name === field)?.type ?? "";
  const nested = fields.findLast((outer) => outer.type === "nested" && field.startsWith(`${outer.name}.`));
  const equal = /text|search_as_you_type/.test(type) ? { match_phrase: { [field]: value } } : { term: { [field]: value } };
  const query = op === "exists" ? { exists: { field } } : op === "is" ? equal : { range: { [field]: { [op]: value } } };
  return nested ? { nested: { path: nested.name, query, ignore_unmapped: true } } : query;
}

/** Reads the text of the query into `{query, warnings}` or `{error}`. Only the cluster finds the mistakes in Lucene's syntax. */
export function readQuery({ q, language }, fields) {
  if (!q.trim()) return {};
  if (language === "lucene") return { query: { query_string: { query: q, analyze_wildcard: true } } };
  try {
    return translateDql(q, fields, TIME_ZONE);
  } catch (error) {
    if (error instanceof QueryError) return { error };
    throw error;
  }
}

/** Returns the query of a search at the moment `now`. */
export function queryOf(search, fields, now) {
  const clauses = (not) => search.filters.filter((filter) => Boolean(filter.not) === not).map((filter) => clause(filter, fields));
  const { query, error } = readQuery(search, fields);
  if (error) throw error;
  const must = query ? [query] : [];
  const [filter, time, gte, lt] = [clauses(false), timeFieldOf(search, fields), moment(search.from, now), moment(search.to, now)];
  if (time && (gte ?? lt) !== undefined) filter.push({ range: { [time]: { gte, lt, format: "epoch_millis" } } });
  const parts = Object.entries({ must, filter, must_not: clauses(true) }).filter(([, list]) => list.length > 0);
  return parts.length > 0 ? { bool: Object.fromEntries(parts) } : { match_all: {} };
}

/** Returns the body that finds a page of documents. */
export function bodyOf(search, fields, now) {
  const body = { query: queryOf(search, fields, now), from: (search.page - 1) * PAGE_SIZE, size: PAGE_SIZE, track_total_hits: true };
  const sort = sortOf(search, fields);
  if (!sort) return body;
  const { name, type } = exactField(sort.field, fields);
  return { ...body, sort: [{ [name]: { order: sort.order, unmapped_type: type === "scaled_float" ? "double" : type } }] };
}

async function post(cluster, index, body, signal) {
  return exactJsonOf(await cluster.request("POST", path`/${index}/_search`, body, { ...OWN_REQUEST, signal, timeout: 0 }));
}

/** Resolves to `{hits, total, took, shards}`. */
export async function findDocuments(cluster, search, fields, now, signal) {
  const body = bodyOf(search, fields, now);
  const time = timeFieldOf(search, fields);
  if (time) body.docvalue_fields = [{ field: time, format: "epoch_millis" }];
  if (search.q.trim()) {
    const [before, after] = MARKS;
    const options = { pre_tags: [before], post_tags: [after], number_of_fragments: 0, max_analyzer_offset: HIGHLIGHTED_CHARS_MAX };
    body.highlight = { ...options, fields: { "*": {} } };
  }
  const { hits, took, _shards } = await post(cluster, search.index, body, signal);
  return { hits: hits.hits, total: hits.total.value, took, shards: _shards };
}

/** Resolves to `{bars, interval}`, where a bar is `{from, to, count}`, or to undefined. An open end of the range is that of the documents. */
export async function findBars(cluster, search, fields, now, signal) {
  const field = timeFieldOf(search, fields);
  if (!field) return undefined;
  const query = queryOf(search, fields, now);
  const aggregate = async (aggs) =>
    (await post(cluster, search.index, { size: 0, track_total_hits: false, query, aggs }, signal)).aggregations;
  let [min, max] = [moment(search.from, now), moment(search.to, now) - 1];
  if (min === undefined || Number.isNaN(max)) {
    const ends = await aggregate({ min: { min: { field } }, max: { max: { field } } });
    if (ends?.min.value == null) return undefined;
    if (Number.isNaN(max)) max = Math.max(Math.floor(ends.max.value), search.from.startsWith("now") ? now : -Infinity);
    min ??= Math.floor(ends.min.value);
  }
  if (!(min <= max)) return undefined;
  const interval = intervalFor(max - min);
  const histogram = { field, fixed_interval: interval.name, time_zone: TIME_ZONE, min_doc_count: 0, extended_bounds: { min, max } };
  const buckets = (await aggregate({ bars: { date_histogram: histogram } }))?.bars.buckets ?? [];
  const bars = buckets.map(({ key, doc_count }, i) => ({ from: key, to: buckets[i + 1]?.key ?? key + interval.millis, count: doc_count }));
  return bars.length > 0 ? { bars, interval } : undefined;
}

/** Resolves to the most frequent values of a field among the matches, as `{value, share}`. */
export async function findTopValues(cluster, search, fields, field, signal) {
  const body = {
    size: 0,
    track_total_hits: true,
    query: queryOf(search, fields, Date.now()),
    aggs: { top: { terms: { field, size: 5 } } },
  };
  const { hits, aggregations } = await post(cluster, search.index, body, signal);
  const value = ({ key, key_as_string }) => key_as_string ?? key.rawJSON ?? String(key);
  return aggregations.top.buckets.map((bucket) => ({ value: value(bucket), share: bucket.doc_count / hits.total.value }));
}

/** Flattens a document into a map from each field's full name to its values, as text. */
export function flatten(source) {
  const fields = new Map();
  const visit = (name, value) => {
    if (Array.isArray(value)) for (const item of value) visit(name, item);
    else if (JSON.isRawJSON?.(value) || typeof value !== "object") {
      if (!fields.has(name)) fields.set(name, []);
      fields.get(name).push(value.rawJSON ?? String(value));
    } else for (const [key, inner] of Object.entries(value ?? {})) visit(name ? `${name}.${key}` : key, inner);
  };
  visit("", source ?? {});
  return fields;
}
