// SPDX-License-Identifier: Apache-2.0
// A program that awaits nothing, catches nothing, and whose callbacks all throw, lives through every fault of its broker.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { eventually, freeze, Stage } from './stage.mjs';

const stage = new Stage();
let broker;

before(async () => (broker = await stage.broker({ sets: ['session.heartbeat=100ms', 'session.drain_window=0s'] })));
after(() => stage.end());

test('nothing ends a careless program but itself', async () => {
  const program = stage.program(`
    import { connect } from 'belfry';
    const fail = () => { throw new Error('no bell'); };
    const reject = async () => fail();
    const callbacks = { onGap: fail, onStarted: fail, onAttached: fail, onEnd: fail };
    const client = await connect({ servers: '${broker.address}', onState: fail, onNotice: fail });
    client.subscribe('town.>', fail, callbacks);
    client.subscribe('town.>', reject, callbacks);
    client.subscribe('log.>', fail, { start: 'earliest', ...callbacks });
    client.mirror('state.>', fail, { onEnd: fail });
    client.mirror('state.>', reject);
    const large = Buffer.alloc(4 << 20);
    setInterval(() => {
      client.publish('town.square', 'x', { timeout: 100 });
      client.publish('log.square', 'x', { ack: 'stored', timeout: 100 });
      client.publish('town.square', 'x', { ack: 'stored' });
      client.publish('town.square', large);
      client.publish('', 'x');
      client.put('state.square', 'a', 'x', { timeout: 100 });
      client.put('state.square', 'a', 'x', { ifAbsent: true });
      client.add('town.square', 'a', 1);
      client.get('state.square', 'a');
      client.get('town.square', 'a');
    }, 5);
    let last;
    setInterval(() => {
      if (client.state !== last) console.log(last = client.state);
    }, 5);
    process.once('SIGTERM', async () => {
      client.subscribe('town.late', fail);
      client.mirror('state.late', fail);
      await client.close();
      client.publish('town.square', 'x');
      process.exit();
    });
  `);
  const states = count => eventually(`it has told ${count} states`, () => {
    assert.equal(program.child.exitCode, null, program.errors.slice(-3000));
    return program.output.split('\n').length > count;
  });
  const { grpc: port } = broker.ports;
  await states(1);
  await broker.kill();
  await states(2);
  broker = await stage.broker({ port });
  await states(3);
  await broker.end();
  await states(4);
  broker = await stage.broker({ port, data: 'empty', sets: ['session.heartbeat=100ms'] });
  await states(5);
  await freeze(broker);
  await states(6);
  broker.signal('SIGCONT');
  await states(7);
  program.child.kill('SIGTERM');
  assert.equal(await program.exited, 0, program.errors.slice(-3000));
});
