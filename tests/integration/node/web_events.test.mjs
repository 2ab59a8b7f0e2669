// SPDX-License-Identifier: Apache-2.0
// docs/connect/recipes/web-events.md: browsers that move from one server to another miss nothing.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { connect } from '../../../client-lib/node/dist/index.js';
import { launchBrowser } from './browser.mjs';
import { EventStream } from './event_stream.mjs';
import { Balancer, startServer } from './react_router.mjs';
import { bin, eventually, HOST, PATIENCE_MS, Stage } from './support.mjs';

const stage = new Stage();
const balancer = new Balancer();
let broker, client, a, b, quiet, browser;

const belfry = (...words) => execFileSync(join(bin, 'belfry'), ['--server', `${HOST}:${broker.ports.grpc}`, ...words], { encoding: 'utf8' });
const say = (room, text) => client.publish(`rooms.${room}`, text, { ack: 'stored' });
const numbers = (from, to) => Array.from({ length: to - from }, (_, index) => String(from + index));

before(async () => {
  broker = await stage.startBroker();
  belfry('topic', 'set', '--wildcard', 'rooms.>', '--replay', 'disk', '--retain-age', '1d');
  client = await connect(`${HOST}:${broker.ports.grpc}`);
  [a, b] = await Promise.all([startServer(stage, broker), startServer(stage, broker)]);
  quiet = new EventStream(`${b.url}/rooms/quiet/events`);
});
after(async () => {
  await browser?.close();
  balancer.end();
  await client?.close();
  await stage.end();
});

test('what comes while a browser moves to another server is not missed', async () => {
  const first = new EventStream(`${a.url}/rooms/bells/events`);
  for (const text of numbers(0, 10)) await say('bells', text);
  await first.hears('9');
  first.leave();
  for (const text of numbers(10, 20)) await say('bells', text);
  const second = new EventStream(`${b.url}/rooms/bells/events`, first.lastId);
  await say('bells', '20');
  await second.hears('20');
  assert.deepEqual([...first.texts, ...second.texts], numbers(0, 21));
  second.leave();
});

test('nor is more than a server has in memory', async () => {
  const first = new EventStream(`${a.url}/rooms/busy/events`);
  await say('busy', '0');
  await first.hears('0');
  first.leave();
  await Promise.all(numbers(1, 1000).map(text => say('busy', text)));
  const second = new EventStream(`${b.url}/rooms/busy/events`, first.lastId);
  await second.hears('999');
  assert.deepEqual(second.texts, numbers(1, 1000));
  second.leave();
});

test('a slow reader gets everything, and holds up nobody', async () => {
  const [slow, fast] = [a, a].map(server => new EventStream(`${server.url}/rooms/big/events`));
  await say('big', '0');
  await Promise.all([slow.hears('0'), fast.hears('0')]);
  slow.response.pause();
  const text = 'x'.repeat(20_000);
  await Promise.all(numbers(1, 1000).map(number => say('big', `${number} ${text}`)));
  await fast.hears(`999 ${text}`);
  assert.ok(slow.events.length < 1000);
  slow.response.resume();
  await slow.hears(`999 ${text}`);
  assert.deepEqual(slow.texts, fast.texts);
  for (const reader of [slow, fast]) reader.leave();
});

test('readers of a room share one subscription, which ends with the last of them', async () => {
  const readers = Array.from({ length: 20 }, () => new EventStream(`${a.url}/rooms/shared/events`));
  const subscribers = () => JSON.parse(belfry('topic', 'show', 'rooms.shared', '--json')).subscribers;
  await say('shared', 'hello');
  await Promise.all(readers.map(reader => reader.hears('hello')));
  assert.equal(subscribers(), 1);
  for (const reader of readers) reader.leave();
  await say('shared', 'is anybody there?');
  await eventually('nobody subscribes', () => subscribers() === 0);
});

test('a text with lines stays one event, and a room is never a wildcard', async () => {
  const reader = new EventStream(`${a.url}/rooms/*/events`);
  await say('lines', 'another room');
  await say('*', 'one\nid: 2\r\n\r\ndata: 3');
  await reader.hears('one\nid: 2\n\ndata: 3');
  assert.equal(reader.events.length, 1);
  reader.leave();
});

test('a browser is told where messages are missing, also if its last id is none', async () => {
  const { position: { epoch } } = await say('odd', '0');
  await say('odd', '1');
  for (const lastId of ['abc-7', `${epoch}-0.5`, `${epoch}--1`, '-', '%00']) {
    const reader = new EventStream(`${a.url}/rooms/odd/events`, lastId);
    await reader.hears('1');
    assert.deepEqual(reader.events.map(event => event.type), ['gap', 'message', 'message'], lastId);
    reader.leave();
  }
});

test('a page goes on when its server is killed', async () => {
  balancer.target = a.port;
  await balancer.start();
  browser = await launchBrowser();
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  await say('town', 'before');
  await page.goto(`${balancer.url}/rooms/town`);
  await page.locator('input').fill('typed');
  await page.locator('button').click();
  await page.locator('li', { hasText: 'typed' }).waitFor();
  balancer.target = b.port;
  await a.kill();
  await say('town', 'meanwhile');
  await page.locator('li', { hasText: 'meanwhile' }).waitFor();
  assert.deepEqual(await page.locator('li').allTextContents(), ['before', 'typed', 'meanwhile']);
});

test('a quiet stream is kept open, and nothing holds it back', async () => {
  await eventually('a comment', () => quiet.comments > 0);
  assert.equal(quiet.response.headers['content-encoding'], undefined);
  assert.equal(quiet.response.headers['x-accel-buffering'], 'no');
});

test('a server ends when it is asked to, although browsers are connected', async () => {
  assert.equal(quiet.ended, false);
  assert.equal(await b.end(), 0);
});
