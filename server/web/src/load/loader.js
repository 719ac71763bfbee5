// @ts-check
// Loads files as `tandem load` does. The node reads their chunks; this module keeps the state between them and sends the bulk requests.

import { ApiError, errorOf, OWN_REQUEST, path } from "../lib/api.js";

/** @import { Cluster } from "../lib/api.js" */
/** @import { Journal } from "./journal.js" */
/** @typedef {Record<string, string | number | boolean | string[]>} Options the options of `tandem load`, by their names */
/** @typedef {{line: number, row: string, bulk: string, id: string | null, row_id: string | null}} Item */
/** @typedef {{line: number, row: string, id: string | null, stored: string | null, refusal: string | null}} FirstRow */
/** @typedef {{line: number, row: string, reason: string, is_misfit: boolean}} Refusal */
/** @typedef {{text: string, choices: [string, string][]}} Question */
/** @typedef {{mappings: {properties?: object} | undefined, exists: boolean}} Destination */
/**
 * @typedef {object} Outcome
 * @property {number} loaded the rows that no later one has replaced
 * @property {number} replaced
 * @property {number} present the rows that an earlier load has stored
 * @property {number} dropped the rows that an ingest pipeline has dropped
 * @property {number} malformed how many more documents have an ignored value; 0 if that is not known
 * @property {Journal} journal
 * @property {Set<string>} ids those that are loaded
 * @property {(Refusal & {file: string})[]} refused
 */
/**
 * @typedef {object} Plan
 * @property {{name: string, rows: number, read_as: string, changes_in_words: string[], skipped_in_words: string[], preview: FirstRow[]}[]} files
 * @property {{name: string, type: string, note: string}[]} fields
 * @property {{properties: object}} mappings
 * @property {object} settings
 * @property {boolean} is_export
 * @property {Question[]} questions
 * @property {Question[]} warnings
 * @property {object[]} conversions
 * @property {boolean} exists
 */
/** @typedef {{cluster: Cluster, files: File[], options: Options, signal: AbortSignal, onProgress: (bytes: number) => void}} Job */
/**
 * What stands behind the name that is loaded into.
 * @typedef {object} Target
 * @property {string} index
 * @property {string} bulkPath
 * @property {boolean} isSeveral a row may then be in another index than the one that takes the writes
 * @property {boolean} takesOnlyCreate as data streams and append-only indices do
 * @property {Record<string, any>} aliases by index
 */

/** The type of the error for a value that does not fit its field. */
const MISFIT = "mapper_parsing_exception";
const IDS_PER_SEARCH = 5000;
const CHUNK_BYTES = 1 << 20;
const BUSY_PAUSE_MILLIS = 1000;
const BUSY_PAUSES_MAX = 60;
/** The browser holds the refused rows, so a load ends after this many. */
const REFUSED_MAX = 100_000;
/** How many ids are remembered to count the rows that are replaced. */
const IDS_MAX = 5_000_000;
/** A workbook is converted at once, and is sent in parts of at most this many rows. */
const REQUEST_ROWS_MAX = 20_000;
/** How workbooks begin. The node can read them only whole. */
const WORKBOOKS = ["PK\x03\x04", "\xd0\xcf\x11\xe0"];
const WORKBOOK_BYTES_MAX = 50 << 20;

/**
 * Yields the chunks of a file as base64, unpacked, each with whether it is the last.
 * @param {File} file
 * @param {(bytes: number) => void} onRead
 * @returns {AsyncGenerator<{chunk: string, is_last: boolean}>}
 */
async function* chunksOf(file, onRead) {
  const [first, second] = new Uint8Array(await file.slice(0, 2).arrayBuffer());
  let position = 0;
  const raw = new ReadableStream({
    async pull(controller) {
      // Small slices bound what one of them can unpack to.
      const slice = new Uint8Array(await file.slice(position, position + CHUNK_BYTES / 16).arrayBuffer());
      position += slice.length;
      onRead(slice.length);
      if (slice.length) controller.enqueue(slice);
      else controller.close();
    },
  });
  const reader = (first === 0x1f && second === 0x8b ? raw.pipeThrough(new DecompressionStream("gzip")) : raw).getReader();
  const unreadable = () => Promise.reject(new Error(`${file.name} cannot be read: it is damaged or cut off, or it has been changed`));
  for (let bytes = "", isLast = false, limit = 0; !isLast; ) {
    const { value = [], done } = await reader.read().catch(unreadable);
    for (let at = 0; at < value.length; at += 8192) bytes += String.fromCharCode(...value.subarray(at, at + 8192));
    isLast = done;
    if (bytes.length >= 4) limit ||= WORKBOOKS.includes(bytes.slice(0, 4)) ? WORKBOOK_BYTES_MAX + 1 : CHUNK_BYTES;
    if (isLast || (limit && bytes.length >= limit)) {
      yield { chunk: btoa(bytes), is_last: isLast };
      bytes = "";
    }
  }
}

/** @type {(job: Job, body: object) => Promise<any>} */
const step = ({ cluster, options, signal }, body) => cluster.post("/_console/load", { options, ...body }, { signal });

/**
 * Reads the files once, and returns what is known about each.
 * @param {Job} job
 * @param {string[]} known the fields of the index
 */
export async function surveyFiles(job, known) {
  const surveys = [];
  for (const file of job.files) {
    let survey = { name: file.name, reader: { known } };
    for await (const chunk of chunksOf(file, job.onProgress)) ({ survey } = await step(job, { survey, ...chunk }));
    surveys.push(survey);
  }
  return surveys;
}

/**
 * @param {Job} job
 * @param {string} index
 * @returns {Promise<Destination>}
 */
export async function destinationOf({ cluster, signal }, index) {
  const found = await cluster.request("GET", path`/${index}/_mapping`, undefined, { signal });
  if (!found.ok && found.status !== 404) throw errorOf(found);
  const mappings = found.ok
    ? found.json[Object.keys(found.json).sort().at(-1) ?? ""]?.mappings
    : (await cluster.request("POST", path`/_index_template/_simulate_index/${index}`, undefined, { signal })).json?.template?.mappings;
  return { mappings, exists: found.ok };
}

/** @type {(job: Job, surveys: object[], destination: Destination) => Promise<Plan>} */
export const planFor = async (job, surveys, destination) => ({
  ...(await step(job, { surveys, ...destination })),
  exists: destination.exists,
});

/**
 * Loads the files, and counts in `outcome`, which so also tells how far a failed load has come.
 * @param {Job} job
 * @param {Plan} plan
 * @param {string} index
 * @param {Outcome} outcome
 */
export async function loadFiles(job, plan, index, outcome) {
  const { cluster } = job;
  const { mappings, settings, exists, conversions } = plan;
  const { journal } = outcome;
  if (!exists && !journal.created) {
    const create = (/** @type {string} */ target, /** @type {object | undefined} */ body) => cluster.put(target, body).then(() => target);
    // A template may keep the name for a data stream.
    const asStream = (/** @type {unknown} */ error) => create(path`/_data_stream/${index}`, undefined).catch(() => Promise.reject(error));
    journal.created = await create(path`/${index}`, { settings, mappings }).catch(asStream);
  }
  if (journal.created !== path`/${index}` && Object.keys(mappings.properties).length) await cluster.put(path`/${index}/_mapping`, mappings);
  const target = await targetOf(job, plan, index);
  // The shards of a new index may not answer yet.
  const before = exists ? await countMalformed(job, index) : 0;
  for (const [position, file] of job.files.entries()) {
    let conversion = conversions[position];
    for await (const chunk of chunksOf(file, job.onProgress)) {
      const batch = await step(job, { conversion, ...chunk });
      conversion = batch.conversion;
      /** @type {Refusal[]} */
      const refusals = batch.refusals.concat(await send(job, target, await absent(job, target, batch.items, outcome), outcome));
      for (const refusal of refusals.sort((a, b) => a.line - b.line)) outcome.refused.push({ file: file.name, ...refusal });
      if (outcome.refused.length > REFUSED_MAX) throw new Error("Too many rows are refused. The command tandem load has no such limit.");
    }
  }
  await cluster.request("POST", path`/${index}/_refresh`, undefined);
  const after = await countMalformed(job, index);
  if (before !== null && after !== null) outcome.malformed = Math.max(0, after - before);
}

/**
 * Counts the documents with a value that `ignore_malformed` has kept out of the index; null unless every shard has answered.
 * @type {(job: Job, index: string) => Promise<number | null>}
 */
async function countMalformed({ cluster }, index) {
  const found = await cluster.get(path`/${index}/_count?q=_exists_:_ignored`, OWN_REQUEST).catch(() => null);
  return found && found._shards.successful === found._shards.total ? found.count : null;
}

/** @type {(job: Job, plan: Plan, index: string) => Promise<Target>} */
async function targetOf({ cluster }, plan, index) {
  const read = async (/** @type {string} */ what) => {
    const { ok, json } = await cluster.request("GET", path`/${index}/` + what, undefined);
    return ok ? json : {};
  };
  const [mappings, settings, aliases] = await Promise.all(["_mapping", "_settings?flat_settings=true", "_alias"].map(read));
  const isSeveral = Object.keys(mappings).length > 1;
  if (isSeveral) await cluster.request("POST", path`/${index}/_refresh`, undefined);
  const takesOnlyCreate =
    Object.entries(mappings).some(([name, found]) => name !== index && found.mappings._data_stream_timestamp?.enabled) ||
    Object.values(settings).some((found) => found.settings["index.append_only.enabled"] === "true");
  return { index, bulkPath: path`/${index}/_bulk` + (plan.is_export ? "?pipeline=_none" : ""), isSeveral, takesOnlyCreate, aliases };
}

/**
 * Drops the rows that an older index behind the name has, as far as the user may search them.
 * @type {(job: Job, target: Target, items: Item[], outcome: Outcome) => Promise<Item[]>}
 */
async function absent({ cluster, signal }, { index, isSeveral }, items, outcome) {
  const ids = isSeveral ? items.flatMap((item) => item.row_id ?? []) : [];
  const present = new Set();
  for (let at = 0; at < ids.length; at += IDS_PER_SEARCH) {
    const search = { query: { ids: { values: ids.slice(at, at + IDS_PER_SEARCH) } }, size: IDS_PER_SEARCH, _source: false };
    const { json } = await cluster.request("POST", path`/${index}/_search?search_pipeline=_none`, search, { ...OWN_REQUEST, signal });
    for (const hit of json?.hits?.hits ?? []) present.add(hit._id);
  }
  outcome.present += present.size;
  return items.filter((item) => !present.has(item.row_id));
}

/**
 * Sends rows, and returns those that are refused. Only what the server has said it did not take is sent again.
 * @param {Job} job
 * @param {Target} target
 * @param {Item[]} items
 * @param {Outcome} outcome
 * @returns {Promise<Refusal[]>}
 */
async function send(job, target, items, outcome) {
  /** @type {Refusal[]} */
  const refusals = [];
  const parts = [];
  for (let at = 0; at < items.length; at += REQUEST_ROWS_MAX) parts.unshift(items.slice(at, at + REQUEST_ROWS_MAX));
  for (let part = parts.pop(), pauses = 0; part?.length; part = parts.pop()) {
    job.signal.throwIfAborted();
    const body = part.map(({ bulk }) => (target.takesOnlyCreate ? bulk.replace(/^\{"index":/, '{"create":') : bulk)).join("");
    outcome.journal.unanswered++;
    const response = await job.cluster.request("POST", target.bulkPath, body, { timeout: 0, contentType: "application/x-ndjson" });
    if (response.status < 500) outcome.journal.unanswered--;
    if (!response.ok && ![400, 413, 429].includes(response.status)) throw errorOf(response);
    // One row can have the whole request refused, and a smaller request may fit. Halving finds out.
    if (!response.ok && part.length > 1) {
      parts.push(part.slice(part.length >> 1), part.slice(0, part.length >> 1));
      continue;
    }
    const busy = [];
    let fatal;
    for (const [position, item] of part.entries()) {
      const answer = response.ok ? Object.values(response.json.items[position])[0] : { ...response.json, status: response.status };
      const { status, error, result } = answer;
      const failure = () => errorOf({ status, json: { error }, text: "" });
      if (response.ok && !error) outcome.journal.add(answer, routingOf(target, item, answer._index));
      // A pipeline may have given the row another id.
      if (item.row_id && item.row_id === answer._id && (status === 409 || result === "updated")) outcome.present++;
      else if (result === "noop" && !("update" in response.json.items[position])) outcome.dropped++;
      else if (response.ok && !error) count(outcome, item, result);
      else if (status === 429) busy.push(item);
      else if ([401, 403, 503].includes(status)) fatal ??= failure();
      else refusals.push({ line: item.line, reason: failure().message, row: item.row, is_misfit: error?.type === MISFIT });
    }
    if (fatal) throw fatal;
    pauses = busy.length ? pauses + 1 : 0;
    if (pauses > BUSY_PAUSES_MAX) throw new ApiError(429, "", "The cluster keeps answering 429.");
    if (pauses) {
      await new Promise((resolve) => setTimeout(resolve, BUSY_PAUSE_MILLIS));
      parts.push(busy);
    }
  }
  return refusals;
}

/**
 * Counts a row that the server has stored.
 * @param {Outcome} outcome
 * @param {Item} item
 * @param {string} result
 */
function count(outcome, { id }, result) {
  if (id && result === "updated" && outcome.ids.has(id)) outcome.replaced++;
  else outcome.loaded++;
  if (id && outcome.ids.size < IDS_MAX) outcome.ids.add(id);
}

/** @type {(target: Target, item: Item, written: string) => string | undefined} */
function routingOf({ index, aliases }, { bulk }, written) {
  const [metadata] = Object.values(JSON.parse(bulk.slice(0, bulk.indexOf("\n"))));
  return metadata.routing?.toString() ?? aliases[written]?.aliases[index]?.index_routing;
}

/**
 * Returns a line of the file of refused rows. A sign that would begin a formula, if the file were opened as CSV, is escaped.
 * @param {object} refusal
 */
export function refusalLine(refusal) {
  const escaped = (/** @type {string} */ sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return `${JSON.stringify(refusal).replace(/([,;|:][ "\\]*)([=+\-@＝＋－＠])/g, (_, before, sign) => before + escaped(sign))}\n`;
}
