// SPDX-License-Identifier: Apache-2.0
// Processes that load the package again and again, end, or are suspended.
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { belfry, eventually, PACKAGE, Stage } from './stage.mjs';

const stage = new Stage();
let broker;

before(async () => (broker = await stage.broker()));
after(() => stage.end());

async function succeeds(text) {
  const program = stage.program(text);
  assert.equal(await program.exited, 0, program.errors);
  assert.equal(program.errors, '');
  return program.output;
}

test('a program ends by itself after close(), and nothing is left behind', async () => {
  const output = await succeeds(`
    import { connect, filePositions } from 'belfry';
    const before = process.getActiveResourcesInfo();
    const client = await connect({ servers: '${broker.address}', positions: filePositions('${stage.folder}/ends') });
    await client.subscribe('town.square', () => new Promise(() => {}));
    await client.subscribe('log.square', () => {}, { name: 'reader', start: 'earliest' });
    const { signal } = new AbortController();
    for (let number = 0; number < 20; number++) await client.subscribe('town.' + number, () => {}, { signal });
    for await (const message of client.fetch('log.square')) message.text();
    client.publish('town.square', 'x');
    client.publish('log.square', 'x', { ack: 'stored' });
    await client.close();
    await new Promise(setImmediate);
    console.log(JSON.stringify([before, process.getActiveResourcesInfo()]));
  `);
  const [earlier, later] = JSON.parse(output);
  assert.deepEqual(later.filter(resource => !earlier.includes(resource)), []);
});

test('modules that are loaded again and again share one connection', async () => {
  const proxy = await stage.proxy(broker);
  // Copies of the package are to Node what a development server makes of it: other modules.
  const copies = Array.from({ length: 5 }, (_, at) => join(stage.folder, `copy-${at}`, 'dist'));
  for (const copy of copies) {
    cpSync(join(PACKAGE, 'dist'), copy, { recursive: true });
    cpSync(join(PACKAGE, 'package.json'), join(copy, '../package.json'));
  }
  const output = await succeeds(`
    const received = [];
    const clients = [];
    for (const copy of ${JSON.stringify(copies)}) {
      const { connect } = await import(copy + '/index.js');
      const client = await connect('${proxy.address}');
      clients.push(client);
      await client.subscribe('town.square', async message => void received.push('handler ' + message.text()));
      const messages = await client.subscribe('town.square');
      (async () => { for await (const message of messages) received.push('loop ' + message.text()); })();
    }
    await clients[0].publish('town.square', 'first');
    await clients[4].publish('town.square', 'second');
    while (received.length < 20) await new Promise(setImmediate);
    for (const client of clients) await client.close();
    console.log(received.sort().join());
  `);
  const five = text => Array(5).fill(text);
  assert.deepEqual(output.trim().split(','), ['handler first', 'handler second', 'loop first', 'loop second'].flatMap(five));
  assert.equal(proxy.accepted, 1);
});

test('import and require() share one connection, and know each other\'s errors', async () => {
  const proxy = await stage.proxy(broker);
  await succeeds(`
    import assert from 'node:assert/strict';
    import { createRequire } from 'node:module';
    import * as imported from 'belfry';
    const required = createRequire('${PACKAGE}/package.json')('belfry');
    const clients = [];
    for (const { connect, PublishError, SubscribeError, BelfryError } of [imported, required]) {
      const client = await connect('${proxy.address}');
      clients.push(client);
      await assert.rejects(client.publish('town.square', 'x', { ack: 'stored' }), error => error instanceof PublishError && error instanceof BelfryError);
      await assert.rejects(client.subscribe('town.square', { start: 'earliest' }), error => error instanceof SubscribeError);
      await client.publish('town.square', 'x');
    }
    for (const client of clients) await client.close();
  `);
  assert.equal(proxy.accepted, 1);
});

test('a process that was suspended for longer than its session was kept goes on by itself', async () => {
  const broker = await stage.broker({ name: 'impatient', data: 'impatient', sets: ['session.heartbeat=100ms', 'session.grace=200ms'] });
  const program = stage.program(`
    import { connect } from 'belfry';
    const client = await connect({ servers: '${broker.address}', name: 'sleeper' });
    const tell = kind => item => console.log(kind, item.cause ?? item.text());
    await client.subscribe('town.square', tell('live'), { onGap: tell('live') });
    await client.subscribe('log.night', tell('log'), { start: 'earliest', onGap: tell('log') });
    console.log('ready');
  `);
  const says = text => eventually(`it says ${text}`, () => program.output.includes(text));
  await says('ready');
  program.child.kill('SIGSTOP');
  await eventually('its session has ended', async () => !(await belfry(broker, 'sessions', '--json')).includes('sleeper'));
  await belfry(broker, 'pub', 'town.square', 'unheard');
  await belfry(broker, 'pub', 'log.night', 'at night');
  program.child.kill('SIGCONT');
  await says('log at night');
  await says('live reconnect');
  await belfry(broker, 'pub', 'town.square', 'morning');
  await says('live morning');
  assert.deepEqual(program.output.trim().split('\n').sort(), ['live morning', 'live reconnect', 'log at night', 'ready']);
  assert.equal(program.errors, '');
  program.child.kill('SIGTERM');
  assert.equal(await program.exited, 'SIGTERM');
});
