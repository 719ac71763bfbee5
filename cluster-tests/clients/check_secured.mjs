// The part of check_secured.py that uses @opensearch-project/opensearch. The package is looked up from $CLIENTS_HOME.
//
//     check_secured.mjs URL CA_FILE password NAME PASSWORD
//     check_secured.mjs URL CA_FILE certificate CERTIFICATE_FILE KEY_FILE

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const { Client } = createRequire(`${process.env.CLIENTS_HOME ?? process.cwd()}/`)('@opensearch-project/opensearch');

const [node, caFile, way, first, second] = process.argv.slice(2);
const ca = readFileSync(caFile);
const client = new Client(
  way === 'password'
    ? { node, ssl: { ca }, auth: { username: first, password: second } }
    : { node, ssl: { ca, cert: readFileSync(first), key: readFileSync(second) } },
);
const index = `logs-js-${way}`;

const datasource = Array.from({ length: 500 }, (_, number) => ({ number }));
await client.helpers.bulk({ datasource, onDocument: () => ({ index: { _index: index } }) });
await client.indices.refresh({ index });
assert.equal((await client.count({ index })).body.count, 500);
assert.equal((await client.security.authinfo()).body.user_name, 'shipper');
await assert.rejects(client.search({ index: 'other' }), { statusCode: 403 });
await assert.rejects(new Client({ node, ssl: { ca }, auth: { username: 'shipper', password: 'wrong' } }).info(), { statusCode: 401 });
