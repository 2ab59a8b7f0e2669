// SPDX-License-Identifier: Apache-2.0
// events.js, which each node serves, in a browser whose proxy answers 502 for a while.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, before, test } from 'node:test';
import { launchBrowser } from './browser.mjs';
import { PageProxy } from './page_proxy.mjs';
import { eventually, HOST, Stage } from './support.mjs';

const PAGE = `<!doctype html><script type="module">
  import { Events } from '/events.js';
  globalThis.texts = [];
  globalThis.idsAtOpen = [];
  const events = new Events('/subscribe?topic=log.a&from=now&caught_up=true');
  events.addEventListener('subscribed', () => (globalThis.subscribed = true));
  events.addEventListener('caught-up', () => (globalThis.caughtUp = true));
  events.addEventListener('open', () => globalThis.idsAtOpen.push(events.lastEventId));
  events.addEventListener('message', event => globalThis.texts.push(event.data));
</script>`;

const stage = new Stage();
const proxy = new PageProxy(PAGE);
let port, browser;

// Returns the message's ID.
async function publish(text, query = 'topic=log.a') {
  const response = await fetch(`http://127.0.0.1:${port}/publish?${query}&ack=stored`, { method: 'POST', body: text });
  const answer = await response.text();
  assert.equal(response.status, 200, answer);
  return JSON.parse(answer).id;
}

// A page with `events` for the stream at `url`, and `story`: its messages, and the types of its gaps.
async function visit(t, url) {
  const site = new PageProxy(`<!doctype html><script type="module">
    import { Events } from '/events.js';
    Object.assign(globalThis, { events: new Events('${url}'), story: [] });
    events.addEventListener('message', event => story.push(event.data));
    events.addEventListener('gap', event => story.push(event.type));
  </script>`);
  site.port = port;
  await site.start();
  t.after(() => site.end());
  const page = await browser.newPage();
  t.after(() => page.close());
  await page.goto(site.url);
  await page.waitForFunction('globalThis.events?.lastEventId');
  return { site, page };
}

before(async () => {
  const broker = await stage.startBroker(0, ['listen.web=127.0.0.1:0']);
  port = proxy.port = broker.ports.web;
  stage.run('belfry', ['--server', `${HOST}:${broker.ports.grpc}`, 'topic', 'set', 'log.a', '--replay', 'memory']);
  stage.run('belfry', ['--server', `${HOST}:${broker.ports.grpc}`, 'topic', 'set', 'log.short', '--replay', 'memory',
    '--retain-messages', '2']);
  await proxy.start();
  browser = await launchBrowser();
});
after(async () => {
  await browser?.close();
  proxy.end();
  await stage.end();
});

test('a page continues where it was after its proxy has answered 502', async () => {
  await eventually('the topic keeps messages', async () => (await fetch(`http://127.0.0.1:${port}/fetch?topic=log.a`)).ok);
  const page = await browser.newPage();
  await page.goto(proxy.url);
  await page.waitForFunction('globalThis.subscribed && globalThis.caughtUp');
  proxy.port = undefined;
  proxy.cut();
  // Before its first message, too.
  await publish('0');
  await eventually('the browser is refused', () => proxy.refused > 0);
  await publish('1');
  proxy.port = port;
  await page.waitForFunction('globalThis.texts.length === 2');
  await publish('2');
  await page.waitForFunction('globalThis.texts.length === 3');
  assert.deepEqual(await page.evaluate('globalThis.texts'), ['0', '1', '2']);
  assert.ok(await page.evaluate('globalThis.idsAtOpen.at(-1)'), 'an open event keeps the position');
});

test('a page resumes from a position event, so expired messages of other keys are no gap', async t => {
  await eventually('the topic keeps messages', async () => (await fetch(`http://127.0.0.1:${port}/fetch?topic=log.short`)).ok);
  const { site, page } = await visit(t, '/subscribe?topic=log.short&key=mine&from=now');
  await publish('0', 'topic=log.short&key=mine');
  let lastId;
  for (let count = 0; count < 5; ++count) lastId = await publish('other', 'topic=log.short&key=other');
  await page.waitForFunction(id => globalThis.events.lastEventId === id, lastId);
  site.port = undefined;
  site.cut();
  await eventually('the browser is refused', () => site.refused > 0);
  await publish('1', 'topic=log.short&key=mine');
  site.port = port;
  await page.waitForFunction('story.includes("1")');
  assert.deepEqual(await page.evaluate('story'), ['0', '1']);
});

test('a page gets the same events as from an EventSource, however the stream is split', async t => {
  const text = ': comment\nretry: 1\nid: 1\ndata: é\u2028€\ndata:\ndata:  a: b\n\nid: 2\nevent: position\n\n' +
    'event: other\r\ndata\r\n\r\ndata:last\r\rid: 3\ndata: incomplete\n';
  const { page } = await visit(t, '/subscribe?topic=news');
  await page.route('**/canned', route => route.fulfill({ contentType: 'text/event-stream', body: text }));
  const [expected, ...stories] = await page.evaluate(async text => {
    const storyOf = source => new Promise(resolve => {
      const story = [];
      for (const type of ['open', 'message', 'other', 'position']) {
        source.addEventListener(type, ({ data, lastEventId }) => story.push([type, data, lastEventId]));
      }
      source.addEventListener('error', () => resolve(story, source.close()));
    });
    const Events = globalThis.events.constructor;
    const stories = [await storyOf(new globalThis.EventSource('/canned')), await storyOf(new Events('/canned'))];
    globalThis.fetch = async () => new Response(new ReadableStream({
      start(stream) {
        for (const byte of new TextEncoder().encode(text)) stream.enqueue(Uint8Array.of(byte));
        stream.close();
      },
    }), { headers: { 'content-type': 'text/event-stream' } });
    return [...stories, await storyOf(new Events('/canned'))];
  }, text);
  assert.equal(expected.length, 4);
  assert.deepEqual(stories, [expected, expected]);
});

test('a page can await one event after another, and gets none after close()', async t => {
  const { page } = await visit(t, '/subscribe?topic=news');
  const body = [1, 2, 3, 4].map(number => `id: ${number}\ndata: ${number}\n\n`).join('');
  await page.route('**/canned', route => route.fulfill({ contentType: 'text/event-stream', body }));
  await page.evaluate(async () => {
    const events = globalThis.canned = new globalThis.events.constructor('/canned');
    const next = () => new Promise(resolve => events.addEventListener('message', resolve, { once: true }));
    const take = async () => globalThis.story.push((await next()).data);
    for (let count = 0; count < 3; ++count) await take();
    events.close();
    take();
  });
  assert.deepEqual(await page.evaluate('[story, canned.lastEventId]'), [['1', '2', '3'], '3']);
});

test('a page backs off at a 502 without CORS headers, but not while nothing answers', async t => {
  const { page } = await visit(t, '/subscribe?topic=news');
  let isAnswering = true;
  const other = createServer((request, response) => (isAnswering ? response.writeHead(502).end() : request.socket.destroy()));
  await once(other.listen(0, '127.0.0.1'), 'listening');
  t.after(() => {
    other.close();
    other.closeAllConnections();
  });
  // The first waits that the script asks for, without jitter. None of them is waited for.
  const waitsOf = () => page.evaluate(url => new Promise(resolve => {
    const waits = [];
    Math.random = () => 1;
    globalThis.setTimeout = (retry, wait) => (waits.push(wait) < 7 ? globalThis.queueMicrotask(retry) : resolve(waits, events.close()));
    const events = new globalThis.events.constructor(url);
  }), `http://127.0.0.1:${other.address().port}/subscribe?topic=news`);
  assert.deepEqual(await waitsOf(), [1000, 2000, 4000, 8000, 16_000, 30_000, 30_000]);
  isAnswering = false;
  assert.deepEqual(await waitsOf(), Array(7).fill(3000));
});

test('a page of another site gets messages where all sites are allowed', async t => {
  const otherStage = new Stage();
  t.after(() => otherStage.end());
  const broker = await otherStage.startBroker(0, ['listen.web=127.0.0.1:0', 'web.origins=*']);
  const node = `http://127.0.0.1:${broker.ports.web}`;
  const site = new PageProxy(PAGE.replace('/events.js', `${node}/events.js`).replace('log.a&from=now&caught_up=true', 'news'));
  await site.start();
  t.after(() => site.end());
  const page = await browser.newPage();
  await page.goto(site.url);
  await page.waitForFunction('globalThis.subscribed');
  await fetch(`${node}/publish?topic=news`, { method: 'POST', body: 'hello' });
  await page.waitForFunction('globalThis.texts.length === 1');
  assert.deepEqual(await page.evaluate('globalThis.texts'), ['hello']);
});
