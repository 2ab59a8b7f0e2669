// SPDX-License-Identifier: Apache-2.0
// docs/connect/recipes/configuration.md: each worker has the latest configuration.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect } from '../../../client-lib/node/dist/index.js';
import { bin, HOST, root, Stage } from './support.mjs';

const stage = new Stage();
let broker, client, first;

const startWorker = () =>
  stage.startScript(join(root, 'examples/config-workers/worker.mjs'), [], { BELFRY_SERVERS: `${HOST}:${broker.ports.grpc}` });
const publish = jobsPerSecond => client.publish('config.workers', { jobsPerSecond }, { ack: 'stored' });

before(async () => {
  broker = await stage.startBroker();
  const server = `${HOST}:${broker.ports.grpc}`;
  execFileSync(join(bin, 'belfry'), ['--server', server, 'topic', 'set', 'config.workers', '--replay', 'disk', '--retain-messages', '1']);
  client = await connect(server);
});
after(async () => {
  await client?.close();
  await stage.end();
});

test('workers hear a change, also those that start later', async () => {
  first = startWorker();
  await publish(10);
  await first.says('doing 10 jobs a second');
  await startWorker().says('doing 10 jobs a second');
});

test('a wrong configuration changes nothing', async () => {
  await publish('many');
  await first.says('jobsPerSecond must be a number above 0');
  await publish(20);
  await first.says('doing 20 jobs a second');
});

test('a worker that was away begins with the latest', async () => {
  await first.kill();
  await publish(30);
  await publish(40);
  first = startWorker();
  await first.says('doing 40 jobs a second');
  assert.deepEqual(first.lines, ['doing 40 jobs a second']);
});

test('a change right after a restart of the broker is heard', async () => {
  const { grpc } = broker.ports;
  assert.equal(await broker.end(), 0);
  broker = await stage.startBroker(grpc);
  await publish(50);
  await first.says('doing 50 jobs a second');
});

test('a worker ends when it is asked to', async () => {
  assert.equal(await first.end(), 0);
});
