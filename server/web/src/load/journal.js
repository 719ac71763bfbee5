// @ts-check
// What a load has written, so that it can be undone for as long as the page shows it.

import { errorOf, OWN_REQUEST, path } from "../lib/api.js";

/** @import { Cluster } from "../lib/api.js" */
/** @typedef {{_index: string, _id: string, _seq_no: number, _primary_term: number, result: string}} Written an item of a bulk response */

/** The browser holds the journal, so a load of more documents cannot be undone. */
const DOCUMENTS_MAX = 1_000_000;
const DELETIONS_PER_REQUEST = 5000;

export class Journal {
  /** The path of the index or data stream, if the load has created it. */
  created = "";
  /** @type {Map<string, object>} The deletion of each document that the load has added, by its index, id and routing. */
  added = new Map();
  /** @type {Set<string>} The older documents that it has overwritten or deleted. */
  replaced = new Set();
  /** How many requests have had no answer. */
  unanswered = 0;

  get isFull() {
    return this.added.size + this.replaced.size >= DOCUMENTS_MAX;
  }

  /**
   * @param {Written} written
   * @param {string | undefined} routing
   */
  add({ _index, _id, _seq_no, _primary_term, result }, routing) {
    if (this.isFull || !["created", "updated", "deleted"].includes(result)) return;
    const key = JSON.stringify([_index, _id, routing]);
    const isOwn = this.added.has(key) || (result === "created" && !this.replaced.has(key));
    if (isOwn) this.added.set(key, { _index, _id, routing, if_seq_no: _seq_no, if_primary_term: _primary_term });
    else this.replaced.add(key);
  }

  /**
   * Deletes the added documents that nobody has changed since, and an index that the load has created if that leaves it empty.
   * @param {Cluster} cluster
   * @param {string} index
   * @returns {Promise<{deleted: number, isIndexDeleted: boolean}>}
   */
  async undo(cluster, index) {
    const deletions = [...this.added.values()];
    let deleted = 0;
    for (let at = 0; at < deletions.length; at += DELETIONS_PER_REQUEST) {
      const lines = deletions.slice(at, at + DELETIONS_PER_REQUEST).map((deletion) => `${JSON.stringify({ delete: deletion })}\n`);
      const { items } = await cluster.post("/_bulk", lines.join(""), { timeout: 0, contentType: "application/x-ndjson" });
      for (const item of items) {
        const { status, error } = item.delete;
        if (status === 200) deleted++;
        else if (status !== 404 && status !== 409) throw errorOf({ status, json: { error }, text: "" });
      }
    }
    const refreshed = await cluster.request("POST", path`/${index}/_refresh`, undefined);
    if (!this.created || refreshed.json?._shards?.failed !== 0) return { deleted, isIndexDeleted: false };
    const { count, _shards } = await cluster.get(path`/${index}/_count`, OWN_REQUEST);
    const isIndexDeleted = count === 0 && _shards.successful === _shards.total;
    if (isIndexDeleted) await cluster.delete(this.created, undefined);
    return { deleted, isIndexDeleted };
  }
}
