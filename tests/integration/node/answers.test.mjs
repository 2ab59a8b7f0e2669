// SPDX-License-Identifier: Apache-2.0
// docs/connect/recipes/answers.md: an answer outlives the page, the servers and the patience of those who read it.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { launchBrowser } from './browser.mjs';
import { EventStream } from './event_stream.mjs';
import { startServer } from './react_router.mjs';
import { bin, eventually, HOST, PATIENCE_MS, Stage } from './support.mjs';

const stage = new Stage();
// Some seconds, and more than a minute.
const SHORT = 'How long does this take?';
const LONG = 'Are we there yet? '.repeat(50).trim();
const answerTo = question => `You asked: ${question} `.repeat(20);
let broker, a, b, browser;

async function ask(server, question) {
  const response = await fetch(`${server.url}/answers`, { method: 'POST', body: new URLSearchParams({ question }), redirect: 'manual' });
  assert.equal(response.status, 302);
  return response.headers.get('Location');
}
const parts = reader => reader.texts.map(text => JSON.parse(text));
const textOf = (...readers) => readers.flatMap(parts).map(part => part.text ?? '').join('');
const ended = reader => eventually('the answer ends', () => reader.ended && parts(reader).at(-1));
const begun = reader => eventually('the answer begins', () => textOf(reader).length > 100);
const read = (server, path, lastId) => new EventStream(`${server.url}${path}/events`, lastId);

before(async () => {
  broker = await stage.startBroker();
  execFileSync(join(bin, 'belfry'), ['--server', `${HOST}:${broker.ports.grpc}`, 'topic', 'set', '--wildcard', 'answers.>',
    '--replay', 'disk', '--keys', '2', '--retain-age', '1h']);
  [a, b] = await Promise.all([startServer(stage, broker), startServer(stage, broker)]);
});
after(async () => {
  await browser?.close();
  await stage.end();
});

test('an answer goes on without readers, and later ones get all of it', async () => {
  const answer = await ask(a, SHORT);
  const first = read(a, answer);
  const slow = read(b, answer);
  await Promise.all([begun(first), begun(slow)]);
  slow.response.pause();
  first.leave();
  const again = read(b, answer);
  assert.deepEqual(await ended(again), { done: true });
  assert.equal(textOf(again), answerTo(SHORT));
  assert.ok(again.events.length < answerTo(SHORT).split(' ').length, 'words are gathered');
  slow.response.resume();
  await ended(slow);
  assert.deepEqual(slow.texts, again.texts);
});

test('a reader whose server is killed goes on at another', async () => {
  const answer = await ask(a, LONG);
  const first = read(b, answer);
  await begun(first);
  await b.kill();
  const second = read(a, answer, first.lastId);
  await begun(second);
  await fetch(`${a.url}${answer}`, { method: 'POST' }); // stop
  assert.deepEqual(await ended(second), { done: true });
  assert.ok(answerTo(LONG).startsWith(textOf(first, second)));
  b = await startServer(stage, broker);
});

test('the answer of a server that is killed ends, too', async () => {
  const answer = await ask(b, LONG);
  const reader = read(a, answer);
  await begun(reader);
  await b.kill();
  assert.deepEqual(await ended(reader), { failed: 'it was not written to its end' });
  const later = read(a, answer);
  await ended(later);
  assert.deepEqual(later.texts, reader.texts);
  b = await startServer(stage, broker);
});

test('a page can be loaded again, and stops an answer that another server writes', async () => {
  const answer = await ask(a, LONG);
  browser = await launchBrowser();
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(`${b.url}${answer}`);
  await page.locator('p', { hasText: 'Are we there yet?' }).waitFor();
  await page.reload();
  await page.locator('p', { hasText: 'You asked: Are we there yet?' }).waitFor();
  await page.locator('button', { hasText: 'Stop' }).click();
  await page.locator('a', { hasText: 'Ask again' }).waitFor();
  const text = await page.locator('p').textContent();
  assert.ok(text.length < answerTo(LONG).length && answerTo(LONG).startsWith(text));
});

test('a server that is asked to end writes its answer first', async () => {
  const reader = read(b, await ask(a, SHORT));
  await begun(reader);
  assert.equal(await a.end(), 0);
  assert.deepEqual(await ended(reader), { done: true });
  assert.equal(textOf(reader), answerTo(SHORT));
});
