// SPDX-License-Identifier: Apache-2.0
// docs/connect/recipes/outbox.md, with Debian's PostgreSQL: each committed row becomes exactly one message.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect } from '../../../client-lib/node/dist/index.js';
import { eventually, HOST, root, Stage } from './support.mjs';

const folder = join(root, 'examples/outbox');
const pg = createRequire(`${folder}/`)('pg');
const stage = new Stage();
let client, database, env;

// Listens only on a Unix socket. PostgreSQL refuses to run as root.
async function startPostgres() {
  const version = Math.max(...readdirSync('/usr/lib/postgresql').map(Number));
  const program = name => `/usr/lib/postgresql/${version}/bin/${name}`;
  const idOf = option => Number(execFileSync('id', [option, 'postgres']));
  const data = join(stage.folder, 'postgres');
  const options = { cwd: data, stdio: 'ignore', ...(process.getuid() === 0 && { uid: idOf('-u'), gid: idOf('-g') }) };
  chmodSync(stage.folder, 0o711);
  mkdirSync(data);
  chownSync(data, options.uid ?? -1, options.gid ?? -1);
  execFileSync(program('initdb'), ['--no-sync', '--auth=trust', '--username=shop', data], options);
  const server = spawn(program('postgres'), ['-D', data, '-k', data, '-p', '5432', '-c', 'listen_addresses='], options);
  const exited = once(server, 'exit');
  stage.programs.push({ end: () => (server.kill('SIGQUIT'), exited) });
  return `postgresql://shop@/postgres?host=${data}`;
}

const startRelay = () => stage.startScript(join(folder, 'relay.mjs'), [], env);
const rowsOf = async sql => (await database.query(sql)).rows;
const insert = payload => database.query("INSERT INTO outbox (topic, payload) VALUES ('orders.eu', $1)", [payload]);
const stored = async () => (await client.history('orders.eu')).map(message => message.text());

before(async () => {
  const broker = await stage.startBroker();
  env = { BELFRY_SERVERS: `${HOST}:${broker.ports.grpc}`, DATABASE_URL: await startPostgres() };
  client = await connect(env.BELFRY_SERVERS);
  await client.ensureTopics('orders.>', { replay: 'disk' });
  await eventually('PostgreSQL accepts connections', () => (database = new pg.Client(env.DATABASE_URL)).connect().then(() => true, () => false));
  await database.query(readFileSync(join(folder, 'outbox.sql'), 'utf8'));
});
after(async () => {
  await database?.end();
  await client?.close();
  await stage.end();
});

test('a relay that is killed between the publish and the delete causes no duplicate', async () => {
  await insert('two loaves');
  await database.query('BEGIN');
  await insert('never committed');
  await database.query('ROLLBACK');
  await insert('two loaves');
  await insert('one cake');

  // The lock lets the relay read, and holds up its delete.
  await database.query('BEGIN; LOCK TABLE outbox IN SHARE MODE');
  const first = startRelay();
  const [{ pid }] = await eventually('the relay waits to delete', async () => {
    const waiting = await rowsOf("SELECT pid FROM pg_locks WHERE NOT granted AND locktype = 'relation'");
    return waiting.length > 0 && waiting;
  });
  assert.deepEqual(await stored(), ['two loaves']);
  await first.kill();
  await database.query('SELECT pg_terminate_backend($1, 60000)', [pid]);
  await database.query('COMMIT');
  assert.equal((await rowsOf('SELECT id FROM outbox')).length, 3);

  const second = startRelay();
  await second.says('row 1 was published before');
  await eventually('the outbox is empty', async () => (await rowsOf('SELECT id FROM outbox')).length === 0);
  assert.deepEqual(await stored(), ['two loaves', 'two loaves', 'one cake']);
});
