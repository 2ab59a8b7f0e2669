// SPDX-License-Identifier: Apache-2.0
// The AI SDK on belfry/resumable-stream, in Chromium: two servers (ai_server.mjs) on a cluster of three nodes.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { belfry, Stage } from '../../../client-lib/node/test/stage.mjs';
import { launchBrowser } from './browser.mjs';
import { eventually, HOST, PATIENCE_MS, root } from './support.mjs';

const stage = new Stage();
let nodes, client, browser, a, b;

const upTo = last => Array.from({ length: last }, (_, at) => `${at + 1} `).join('');
const goOn = id => client.publish(`model.go.${id}`, 'go', { ack: 'stored', timeout: PATIENCE_MS });

async function startServer(WRITER_TIMEOUT = '1m') {
  const env = { HOST, WRITER_TIMEOUT, BELFRY_SERVERS: nodes.map(node => node.address).join() };
  const server = stage.startScript(join(root, 'tests/integration/node/ai_server.mjs'), [], env);
  await server.says('http://');
  return Object.assign(server, { url: server.lines[0] });
}
async function open(server, id) {
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(`${server.url}/${id}`);
  return page;
}
async function shows(page, id, text) {
  await eventually(text, async () => (await page.textContent(`#${id}`)) === text).catch(() => {});
  assert.equal(await page.textContent(`#${id}`), text);
}
async function ask(server, id) {
  const page = await open(server, id);
  await shows(page, 'state', 'idle');
  await page.click('#ask');
  await shows(page, 'text', upTo(10));
  return page;
}

before(async () => {
  nodes = await stage.cluster();
  client = await stage.connect({ address: nodes.map(node => node.address) });
  await client.ensureTopics('streams.>', { replay: 'disk', keys: 2, retainAge: '1h' });
  await client.ensureTopics('model.>', { replay: 'disk' });
  [a, b, browser] = await Promise.all([startServer(), startServer(), launchBrowser()]);
});
after(async () => {
  await browser?.close();
  await stage.end();
});

test('an answer survives a reload, and a second tab on another server reads along', async () => {
  const first = await ask(a, 'reload');
  await first.reload();
  await goOn('reload');
  await shows(first, 'text', upTo(20));
  const second = await open(b, 'reload');
  await shows(second, 'text', upTo(20));
  await goOn('reload');
  for (const page of [first, second]) {
    await shows(page, 'state', 'finish');
    await shows(page, 'text', upTo(30));
  }
});

test('a stop through another server aborts the model', async () => {
  const first = await ask(a, 'stop');
  const second = await open(b, 'stop');
  await shows(second, 'text', upTo(10));
  await second.click('#stop');
  for (const page of [first, second]) {
    await shows(page, 'state', 'abort');
    await shows(page, 'text', upTo(10));
  }
});

test('the answer of a writer that dies ends with an error', async () => {
  const doomed = await startServer('3s');
  await ask(doomed, 'death');
  const page = await open(b, 'death');
  await shows(page, 'text', upTo(10));
  await doomed.kill();
  await shows(page, 'state', 'error');
  await b.says('STREAM_ABANDONED');
});

test("an answer is whole after the death of its topic's leader", async () => {
  const first = await ask(a, 'failover');
  const second = await open(b, 'failover');
  await shows(second, 'text', upTo(10));
  const { leader } = JSON.parse(await belfry(nodes[0], 'topic', 'show', 'streams.failover', '--json'));
  await Promise.all([goOn('failover'), nodes['abc'.indexOf(leader)].kill()]);
  await goOn('failover');
  for (const page of [first, second]) {
    await shows(page, 'state', 'finish');
    await shows(page, 'text', upTo(30));
  }
});
