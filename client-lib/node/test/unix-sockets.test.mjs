// SPDX-License-Identifier: Apache-2.0
// A broker that is reached over a Unix socket.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect } from 'belfry';
import { eventually, Stage } from './stage.mjs';

const stage = new Stage();
const path = join(stage.folder, 'a@b.sock');

before(() => stage.broker({ sets: [`listen.grpc=unix:${path}`] }));
after(() => stage.end());

test('every spelling publishes, subscribes and reads history', async () => {
  for (const [number, address] of [`unix:${path}`, `unix://${path}`, path].entries()) {
    const client = await stage.connect({ address });
    const heard = [];
    await client.subscribe(`log.${number}`, ({ payload }) => heard.push(Buffer.from(payload).toString()));
    await client.publish(`log.${number}`, 'hello', { ack: 'stored' });
    await eventually('it has arrived', () => heard.length > 0);
    assert.deepEqual([heard, (await client.history(`log.${number}`)).length], [['hello'], 1]);
  }
});

test('a socket never uses TLS', async () => {
  const client = await stage.connect({ address: `unix:${path}` }, { tls: true });
  await assert.doesNotReject(client.publish('a', 'hello'));
});

test('a path that no socket can have is refused', async () => {
  for (const servers of ['unix:', `/${'x'.repeat(107)}`]) await assert.rejects(async () => connect({ servers }), /1 to 107 bytes/);
});
