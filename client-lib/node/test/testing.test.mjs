// SPDX-License-Identifier: Apache-2.0
// startBroker() of belfry/testing, and the programs of docs/start/testing.md.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { createConnection } from 'node:net';
import { dirname, join } from 'node:path';
import { after, afterEach, test } from 'node:test';
import { connect } from 'belfry';
import { startBroker } from 'belfry/testing';
import { bin } from '../../../tests/integration/node/support.mjs';
import { eventually, freeze, HOST, PACKAGE, Stage } from './stage.mjs';

const stage = new Stage();
const BELFRYD = join(bin, 'belfryd');
const temporary = join(stage.folder, 'tmp');
mkdirSync(temporary);
Object.assign(process.env, { BELFRYD_PATH: BELFRYD, TMPDIR: temporary });

const opened = [];
afterEach(async () => {
  for (const end of opened.splice(0).reverse()) await end();
  await eventually('no temporary files are left', () => readdirSync(temporary).length === 0);
});
after(() => stage.end());

async function started(options) {
  const broker = await startBroker(options);
  opened.push(broker.stop);
  return broker;
}

async function clientOf(broker) {
  const client = await connect({ servers: broker.address, shared: false, onNotice: () => {} });
  opened.push(() => client.close({ timeout: 0 }));
  return client;
}

function isRunning(pid) {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}

/** A folder with the package `belfry` and these files. */
function application(files = {}) {
  const folder = mkdtempSync(join(stage.folder, 'application-'));
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(PACKAGE, join(folder, 'node_modules/belfry'));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), text, { mode: 0o755 });
  }
  return folder;
}

/** In a process group of its own. */
function run(cwd, text, env = {}) {
  writeFileSync(join(cwd, 'main.mjs'), text);
  const child = spawn(process.execPath, ['main.mjs'], { cwd, detached: true, env: { ...process.env, NODE_TEST_CONTEXT: undefined, ...env } });
  const running = { child, output: '', exited: once(child, 'close').then(([code, signal]) => code ?? signal) };
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', more => (running.output += more));
  opened.push(() => (child.kill('SIGKILL'), running.exited));
  return running;
}

const START = "import { startBroker } from 'belfry/testing';\nconst broker = await startBroker();\nconsole.log(broker.pid);\n";

test('every address serves', async () => {
  const broker = await started();
  const client = await clientOf(broker);
  const messages = (await client.subscribe('town.>'))[Symbol.asyncIterator]();
  assert.equal(broker.url, `belfry://${broker.address}`);
  const { hostname, port } = new URL(broker.redisUrl);
  const redis = createConnection(Number(port), hostname);
  opened.push(() => redis.destroy());
  redis.write('PUBLISH town.square hello\r\n');
  assert.equal((await messages.next()).value.text(), 'hello');
  assert.equal((await fetch(`${broker.statusUrl}/healthz`)).status, 200);
  const answer = await fetch(`${broker.httpUrl}/publish?topic=town.square`, { method: 'POST', body: 'again' });
  assert.ok(answer.ok, await answer.text());
  assert.equal((await messages.next()).value.text(), 'again');
});

test('stop() ends the broker and removes its data, with a client connected, and twice', async () => {
  const broker = await started({ topics: { 'log.>': { replay: 'disk' } } });
  await (await clientOf(broker)).publish('log.a', 'x', { ack: 'stored' });
  assert.ok(existsSync(broker.dataDir));
  await Promise.all([broker.stop(), broker[Symbol.asyncDispose]()]);
  assert.ok(!isRunning(broker.pid));
  assert.deepEqual(readdirSync(temporary), []);
  assert.match(broker.log(), /ready/);
});

test('stop() of a broker that was killed, or is frozen', async () => {
  const [killed, frozen] = await Promise.all([started(), started()]);
  await eventually('it has logged', () => /ready/.test(killed.log()));
  process.kill(killed.pid, 'SIGKILL');
  await eventually('it has ended', () => !isRunning(killed.pid));
  await freeze({ pid: frozen.pid, signal: name => process.kill(frozen.pid, name) });
  await Promise.all([killed.stop(), frozen.stop()]);
  assert.ok(!isRunning(frozen.pid));
  assert.match(killed.log(), /ready/);
});

test('brokers side by side share nothing', async () => {
  const brokers = await Promise.all(Array.from({ length: 12 }, () => started({ topics: { state: { replay: 'disk', keys: 1 } } })));
  const clients = await Promise.all(brokers.map(clientOf));
  assert.deepEqual(await Promise.all(clients.map(client => client.add('state', 'n', 1))), brokers.map(() => 1));
});

test('topics and settings, but none from the environment', async t => {
  process.env.BELFRYD_LOG__LEVEL = 'no such level';
  t.after(() => delete process.env.BELFRYD_LOG__LEVEL);
  const broker = await started({
    topics: { 'a.live': {}, 'a.>': { replay: 'memory', retainAge: 60_000, retainBytes: '1MiB', retainMessages: undefined }, 'b"\\é': { replay: 'memory' } },
    settings: { limits: { payload_bytes: '1KiB' }, 'listen.redis': '', 'web.origins': [], roles: [], users: [{ name: 'default', publish: ['a.>'] }] },
    timeout: '1m',
  });
  assert.equal(broker.redisUrl, '');
  const client = await clientOf(broker);
  const publish = (topic, payload) => client.publish(topic, payload, { ack: 'accepted' });
  assert.notEqual((await client.publish('a.kept', 'x', { ack: 'stored' })).position, undefined);
  await assert.rejects(client.publish('a.live', 'x', { ack: 'stored' }), { code: 'NO_REPLAY' });
  await assert.rejects(publish('a.kept', 'x'.repeat(2000)), { code: 'PAYLOAD_TOO_LARGE' });
  await assert.rejects(publish('c', 'x'), { code: 'PERMISSION_DENIED' });
});

test("a restart with the test's own data directory", async () => {
  const options = address => ({ topics: { state: { replay: 'disk', keys: 1 } }, settings: { 'node.data_dir': join(stage.folder, 'kept'), 'listen.grpc': address } });
  const first = await started(options(`${HOST}:0`));
  await (await clientOf(first)).put('state', 'tea', 'green');
  await first.stop();
  const second = await started(options(first.address));
  assert.equal(second.address, first.address);
  assert.equal((await (await clientOf(second)).get('state', 'tea')).text(), 'green');
});

test('wrong options, and what the broker says of wrong settings', async () => {
  for (const [options, message] of [
    [{ topic: {} }, /no option "topic"/], ['rooms.>', /must be an object/], [{ topics: ['a'] }, /topics: must be an object/],
    [{ topics: { a: 'disk' } }, /topics\["a"\]: must be an object/], [{ settings: new Map() }, /settings: must be an object/],
    [{ settings: { users: ['ann'] } }, /settings.users\[\]: must be an object/], [{ timeout: 'soon' }, /timeout: "soon" is not a duration/],
    [{ belfryd: bin }, /belfryd: .* is not an executable file/],
    [{ settings: { 'log.levle': 'info' } }, /exited with status 1\n.*log\.level/], [{ topics: { a: { replay: 'tape' } } }, /tape/],
  ]) await assert.rejects(startBroker(options), { message });
});

test('a program that never listens is ended at the timeout, or by the signal', async () => {
  const belfryd = join(application({ silent: '#!/bin/sh\necho $$ >"$0.pid"\nexec sleep 600\n' }), 'silent');
  const aborting = new AbortController();
  const start = startBroker({ belfryd, signal: aborting.signal });
  const pid = await eventually('it runs', () => existsSync(`${belfryd}.pid`) && Number(readFileSync(`${belfryd}.pid`, 'utf8')));
  aborting.abort();
  await assert.rejects(start, { name: 'AbortError' });
  assert.ok(!isRunning(pid));
  await assert.rejects(startBroker({ belfryd, timeout: 1 }), /not listening after 1 ms/);
});

test('a program that cannot be run', async () => {
  await assert.rejects(startBroker({ belfryd: join(application({ broken: '#!/no/such/loader\n' }), 'broken') }), /could not be run/);
});

test('with fake timers', async t => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  await (await startBroker()).stop();
  t.mock.timers.reset();
});

test('by require()', async () => {
  await (await createRequire(import.meta.url)('belfry/testing').startBroker()).stop();
});

test('a broker that nobody stops does not keep its process alive, and ends with it', async () => {
  const program = run(application(), START);
  assert.equal(await program.exited, 0, program.output);
  await eventually('the broker has ended', () => !isRunning(Number(program.output)));
});

for (const [what, sign] of [['process', 1], ['process group', -1]]) {
  test(`nothing is left when the test's ${what} is killed`, async () => {
    const program = run(application(), `${START}process.stdin.resume();`);
    const pid = await eventually('the broker runs', () => Number(program.output));
    process.kill(sign * program.child.pid, 'SIGKILL');
    await eventually('the broker has ended', () => !isRunning(pid));
  });
}

test('where belfryd is looked for', async () => {
  const server = body => ({ 'node_modules/belfry-server/index.js': `exports.belfrydPath = () => { ${body} };` });
  const good = server(`return ${JSON.stringify(BELFRYD)};`);
  const unfit = server("throw new Error('this is macOS');");
  for (const [files, env, expected] of [
    [good, {}, /^\d+\n$/],
    [{}, { PATH: bin }, /^\d+\n$/],
    [unfit, { PATH: bin }, /^\d+\n$/],
    [unfit, {}, /belfry-server is installed, but this is macOS/],
    [good, { BELFRYD_PATH: '/no/belfryd' }, /BELFRYD_PATH: .* is not an executable file/],
    [{}, {}, /found no broker to run: install the npm package belfry-server, add belfryd to PATH/],
  ]) {
    const program = run(application(files), `${START}await broker.stop();`, { BELFRYD_PATH: '', PATH: '', ...env });
    await program.exited;
    assert.match(program.output, expected);
  }
});

test('the programs of the manual', async () => {
  const page = readFileSync(join(PACKAGE, '../../docs/start/testing.md'), 'utf8');
  const programs = [...page.matchAll(/^```js\n(.*?)^```$/gms)].map(([, text]) => run(application(), text));
  for (const program of programs) assert.equal(await program.exited, 0, program.output);
  assert.match(programs[0].output, /pass 1/);
  assert.equal(programs[1].output, 'PERMISSION_DENIED\n');
});
