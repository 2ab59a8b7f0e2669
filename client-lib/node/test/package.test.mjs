// SPDX-License-Identifier: Apache-2.0
// The package as users get it: packed, installed into an empty folder, and used from there by ES modules, CommonJS and
// TypeScript.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { PACKAGE, Stage } from './stage.mjs';

const stage = new Stage();
const folder = join(stage.folder, 'application');
let broker;

const run = (program, ...words) => execFileSync(program, words, { cwd: folder, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });

before(async () => {
  broker = await stage.broker();
  mkdirSync(folder);
  execFileSync('npm', ['pack', '--ignore-scripts', '--silent', '--pack-destination', stage.folder], { cwd: PACKAGE });
  const tarball = readdirSync(stage.folder).find(name => name.endsWith('.tgz'));
  run('npm', 'install', '--offline', '--no-audit', '--no-fund', join(stage.folder, tarball));
});
after(() => stage.end());

const PROGRAM = `
const client = await connect('127.0.0.1:7450');            // or several, or options with tls and credentials
const messages = await client.subscribe('town.>');         // resolves when confirmed
client.publish('town.square', 'hello');                    // a promise of the outcome
for await (const m of messages) { console.log(m.topic, m.text()); break; }
await client.close();
`;

function runs(file, text) {
  writeFileSync(join(folder, file), text.replace('127.0.0.1:7450', broker.address));
  assert.equal(run(process.execPath, file), 'town.square hello\n');
}

test('an ES module', () => runs('hello.mjs', `import { connect } from 'belfry';\n${PROGRAM}`));

test('a CommonJS module', () => runs('hello.cjs', `const { connect } = require('belfry');\n(async () => {\n${PROGRAM}\n})();`));

test('instanceof holds between copies whose classes a minifier has renamed', () => {
  const CLASSES = ['BelfryError', 'ConnectError', 'PublishError', 'RequestError', 'SubscribeError', 'InvalidOption', 'Message'];
  const [one, other] = [0, 1].map(shift => {
    const copy = join(stage.folder, `minified${shift}`);
    cpSync(join(PACKAGE, 'dist/commonjs'), copy, { recursive: true });
    for (const file of ['errors.js', 'message.js'].map(name => join(copy, name))) {
      const rename = (head, name) => `${head} static name = 'c${CLASSES.indexOf(name) + shift}';`;
      writeFileSync(file, readFileSync(file, 'utf8').replace(/^class (\w+).*\{/gm, rename));
    }
    return createRequire(import.meta.url)(join(copy, 'index.js'));
  });
  assert.equal(one.ConnectError.name, other.BelfryError.name);
  for (const name of CLASSES) {
    const value = Object.create(one[name].prototype);
    const expected = CLASSES.filter(each => each === name || (each === 'BelfryError' && name !== 'Message'));
    assert.deepEqual(CLASSES.filter(each => value instanceof other[each]), expected);
  }
});

test('it has no dependencies, and no files that nobody needs', () => {
  const installed = join(folder, 'node_modules');
  assert.deepEqual(readdirSync(installed).filter(name => !name.startsWith('.')), ['belfry']);
  const { dependencies, license } = JSON.parse(readFileSync(join(installed, 'belfry/package.json'), 'utf8'));
  assert.equal(dependencies, undefined);
  assert.equal(license, 'Apache-2.0');
  assert.deepEqual(readdirSync(join(installed, 'belfry')).sort(), ['README.md', 'dist', 'package.json']);
});

test('its types fit both kinds of modules, without the types of anything else', () => {
  const text = `
    import { connect, filePositions, RequestError, type Lease, type Member, type MemberEvent, type Message } from 'belfry';
    export async function main(): Promise<void> {
      await using client = await connect({ servers: ['a', 'b'], positions: filePositions('positions') });
      const take = (message: Message): void => void message.json<{ price: number }>().price;
      await client.subscribe('town.>', take, { start: { last: 10 }, onGap: gap => void gap.count?.toFixed() });
      const { position } = await client.publish('log.a', { price: 5 }, { ack: 'stored' });
      const offset: number | undefined = position?.offset;
      const stored = await client.put('state.a', 'tea', { price: 5 }, { ttl: '1h' });
      const value: Message | undefined = await client.get('state.a', 'tea');
      const sum: number = await client.add('state.a', 'n', 1, { ttl: stored.id.length });
      await using mirror = await client.mirror('state.>', ({ key, previous }) => void [key.length, previous?.id]);
      for (const message of mirror) void [message.text(), value, sum];
      // @ts-expect-error
      await client.publish('log.a', 'x', { ack: 'sorted' });
      void offset;
      await using ann: Member = await client.join('state.room', 'ann', { name: 'Ann' }, { leaveAfter: '5s', onRequest: request => request.text() });
      await using room = await client.presence('state.room', ({ type, member, cause }: MemberEvent) => void [type, member.length, cause]);
      await using lease: Lease = await client.acquire('state.jobs', 42, { signal: AbortSignal.timeout(await client.count('state.room')) });
      void [ann.key, room.size, lease.fencingToken.toFixed(), lease.signal.aborted, (await client.members('state.room'))[0].key];
      // @ts-expect-error
      void (await client.tryAcquire('state.jobs', 42)).fencingToken;
      await client.serve('price.*', async request => ({ price: request.text().length }), { concurrency: 1 });
      const reply: Message = await client.request('price.tea', '', { key: 'ann' });
      const replies: Message[] = await client.requestAll('price.tea', reply.payload, { replies: 2 })
        .catch(error => (error instanceof RequestError ? error.replies : []));
      interface Chat { text: string }
      await client.subscribe<Chat>('rooms.*', message => void message.json().text.length, { start: { lastMatching: 5 }, onCaughtUp() {} });
      // @ts-expect-error
      for await (const message of await client.subscribe<Chat>('rooms.*')) void message.json().txet;
      // @ts-expect-error
      const [{ text }]: { text: number }[] = (await client.history<Chat>({ topic: 'rooms.*' })).map(message => message.json());
      // @ts-expect-error
      await client.publish<Chat>('rooms.7', { text }, { timeout: '2s' });
      await client.ensureTopics('rooms.>', { replay: 'disk', retainAge: '30d' });
      await client.close({ handOver: replies.length > 0 });
    }
  `;
  for (const file of ['types.mts', 'types.cts']) writeFileSync(join(folder, file), text);
  const tsc = join(PACKAGE, 'node_modules/@typescript/native/bin/tsc');
  const types = ['--typeRoots', join(PACKAGE, 'node_modules/@types'), '--types', 'node'];
  const flags = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'es2022', '--lib', 'es2022,esnext.disposable', ...types];
  assert.equal(run(process.execPath, tsc, ...flags, 'types.mts', 'types.cts'), '');
});
