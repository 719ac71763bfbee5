// An application on @opensearch-project/opensearch that has both regions' addresses and no retries of its own. It takes the arguments
// and the environment of failover.py, and writes through an alias that it rolls over. The package is looked up from $CLIENTS_HOME.

import assert from 'node:assert/strict';
import { appendFileSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';

const { Client } = createRequire(`${process.env.CLIENTS_HOME ?? process.cwd()}/`)('@opensearch-project/opensearch');

const [mode, record, ...nodes] = process.argv.slice(2);
const { APP_CA, APP_USER: username, APP_PASSWORD: password } = process.env;
const index = 'shop-js';
const ROUNDS_PER_START = 5;

const connect = () => new Client({ nodes, ssl: { ca: readFileSync(APP_CA) }, auth: { username, password }, requestTimeout: 10_000 });

async function startUp(client) {
  const template = { settings: { number_of_replicas: 0 }, mappings: { properties: { id: { type: 'keyword' } } } };
  await client.indices.putIndexTemplate({ name: index, body: { index_patterns: [`${index}-*`], template } });
  if (!(await client.indices.exists({ index })).body) {
    await client.indices.create({ index: `${index}-000001`, body: { aliases: { [index]: { is_write_index: true } } } });
  }
  await client.indices.rollover({ alias: index, body: { conditions: { max_docs: 200 } } });
}

async function write() {
  for (let start = 0; ; start++) {
    // A client avoids an address for a minute after a failure. A new one tries both.
    const client = connect();
    await startUp(client);
    for (let turn = 0; turn < ROUNDS_PER_START; turn++) {
      const [first, ...others] = Array.from({ length: 5 }, (_, number) => `${start}-${turn}-${number}`);
      await client.index({ index, id: first, body: { id: first }, refresh: true });
      appendFileSync(record, `${first}\n`);
      const { body } = await client.bulk({ index, body: others.flatMap((id) => [{ index: { _id: id } }, { id }]) });
      assert.equal(body.errors, false, JSON.stringify(body.items));
      appendFileSync(record, `${others.join('\n')}\n`);
      const { _shards: shards } = (await client.search({ index, body: { query: { term: { id: first } } } })).body;
      assert.equal(shards.failed, 0, JSON.stringify(shards));
      await sleep(100);
    }
    await client.close();
  }
}

async function verify() {
  // The last line may be half written.
  const missing = new Set(readFileSync(record, 'utf8').split('\n').slice(0, -1));
  const client = connect();
  await client.indices.refresh({ index });
  for await (const { id } of client.helpers.scrollDocuments({ index, size: 40, body: { query: { match_all: {} } } })) missing.delete(id);
  assert.deepEqual([...missing], [], 'a scroll lacks acknowledged writes');
  await client.close();
}

await { write, verify }[mode]();
