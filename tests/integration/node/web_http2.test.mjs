// SPDX-License-Identifier: Apache-2.0
// listen.web over HTTP/2: many requests on one connection, from node:http2, curl and a browser.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { launchBrowser } from './browser.mjs';
import { eventually, Stage } from './support.mjs';

const stage = new Stage();
let node, port;

const startNode = (...more) => stage.startBroker(0, ['listen.web=127.0.0.1:0', ...more]);

before(async () => {
  node = await startNode();
  port = node.ports.web;
});
after(() => stage.end());

/** A connection that ends with its test. */
function dial(t, to = port) {
  const session = connect(`http://127.0.0.1:${to}`);
  session.on('error', () => {});
  t.after(() => session.destroy());
  return session;
}

/** The status and the text of a response. */
async function ask(session, path, { body, ...headers } = {}) {
  const stream = session.request({ ':path': path, ':method': body === undefined ? 'GET' : 'POST', ...headers });
  stream.setEncoding('utf8').end(body);
  const [{ ':status': status }] = await once(stream, 'response');
  let text = '';
  for await (const part of stream) text += part;
  return { status, text };
}

/** The number of subscribers. */
async function publish(session, topic, body) {
  const { status, text } = await ask(session, `/publish?topic=${topic}`, { body });
  assert.equal(status, 200, text);
  return JSON.parse(text).subscribers;
}

/** A stream of events, as soon as it has begun; `text` is what has come. */
async function subscribe(session, topic) {
  const events = session.request({ ':path': `/subscribe?topic=${topic}` });
  events.text = '';
  events.on('error', () => {});
  events.setEncoding('utf8').on('data', part => (events.text += part));
  await eventually(`${topic} is subscribed`, () => events.text.includes('event: subscribed'));
  return events;
}

test('a connection has as many streams of events as its client wants', async t => {
  const session = dial(t);
  const streams = await Promise.all(Array.from({ length: 90 }, (_, i) => subscribe(session, `many.${i % 3}`)));
  assert.equal(await publish(session, 'many.0', 'hello'), 30);
  await eventually('each has its message', () =>
    streams.every((each, i) => each.text.includes('data: hello') === (i % 3 === 0)));
  for (const each of streams.slice(3)) each.close();
  await eventually('those that are closed are gone', async () => await publish(session, 'many.0', 'again') === 1);
});

test('a stream that nobody reads holds up no other', async t => {
  const session = dial(t);
  const slow = await subscribe(session, 'slow');
  const fast = await subscribe(session, 'fast');
  slow.pause();
  for (let i = 0; i < 40; ++i) await publish(session, 'slow', String(i).padEnd(100_000));
  await publish(session, 'fast', 'hello');
  await eventually('the other one has its message', () => fast.text.includes('data: hello'));
  assert.ok(!slow.text.includes('data: 39'));
  slow.resume();
  await eventually('it goes on', () => slow.text.includes('data: 39'));
});

test('a request that is too large is refused, and the others go on', async t => {
  const session = dial(t);
  const events = await subscribe(session, 'a');
  for (const [path, request, status, text] of [
    [`/subscribe?${'topic=a&'.repeat(8_100)}`, {}, 400, /topics/],
    ['/subscribe?topic=a', Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`x-${i}`, 'x'.repeat(4_000)])), 431, /32 KiB/],
    ['/publish?topic=a', { body: 'x'.repeat(9 << 20) }, 413, /limits\.frame_bytes/],
    ['/publish?topic=a', { body: 'x'.repeat(4 << 20) }, 413, /PAYLOAD_TOO_LARGE/],
    ['/none', {}, 404, /subscribe/],
  ]) {
    const answer = await ask(session, path, request);
    assert.equal(answer.status, status, answer.text);
    assert.match(answer.text, text);
  }
  await publish(session, 'a', 'hello');
  await eventually('the stream goes on', () => events.text.includes('data: hello'));
});

test('a client that floods the node is cut off', async t => {
  const session = dial(t);
  await once(session, 'connect');
  const gone = once(session, 'goaway');
  const ping = () => session.destroyed || session.closed || session.ping(() => ping());
  for (let i = 0; i < 5; ++i) ping();
  const [code] = await gone;
  assert.equal(code, 11, 'ENHANCE_YOUR_CALM');
  const metrics = await (await fetch(`http://127.0.0.1:${node.ports.http}/metrics`)).text();
  assert.match(metrics, /^belfry_web_floods_cut_total 1$/m);
});

test('a node that leaves sends its clients away', async t => {
  const leaving = await startNode('session.drain_window=1s');
  const session = dial(t, leaving.ports.web);
  const events = await subscribe(session, 'a');
  const told = once(session, 'goaway');
  const closed = once(session, 'close');
  leaving.signal('SIGTERM');
  assert.equal((await told)[0], 0);
  await closed;
  assert.match(events.text, /SHUTTING_DOWN\nretry: \d+\n$/);
  assert.equal(await leaving.end(), 0);
});

test('curl gets its response, also when it sends too much', () => {
  for (const [option, version] of [['--http2-prior-knowledge', '2'], ['--http2', '1.1'], ['--http1.1', '1.1']]) {
    const post = input => String(execFileSync('curl', ['-s', option, '--data-binary', '@-', '-w', '%{http_version}',
      `http://127.0.0.1:${port}/publish?topic=a`], { input }));
    assert.equal(post('hello'), `{"ack":"accepted","nodes":0,"subscribers":0}\n${version}`);
    assert.match(post('x'.repeat(9 << 20)), /limits\.frame_bytes/);
  }
});

test('a page opens more streams than HTTP/1.1 allows', async t => {
  const certificate = join(stage.folder, 'cert.pem');
  const key = join(stage.folder, 'key.pem');
  const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2 -subj /CN=node -keyout ${key} -out ${certificate}`;
  execFileSync('openssl', words.split(' '), { stdio: 'ignore' });
  const secure = await startNode(`security.tls.cert=${certificate}`, `security.tls.key=${key}`);
  const browser = await launchBrowser();
  t.after(() => browser.close());
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  await page.goto(`https://127.0.0.1:${secure.ports.web}/events.js`);
  const texts = await page.evaluate(async () => {
    const streams = Array.from({ length: 10 }, (_, i) => new EventSource(`/subscribe?topic=page.${i}&topic=all`));
    const next = name => Promise.all(streams.map(each =>
      new Promise(done => each.addEventListener(name, event => done(event.data), { once: true }))));
    await next('subscribed');
    const messages = next('message');
    await fetch('/publish?topic=all', { method: 'POST', body: 'hello' });
    return messages;
  });
  assert.deepEqual(texts, Array(10).fill('hello'));
  const protocols = await page.evaluate(() => performance.getEntriesByType('resource').map(each => each.nextHopProtocol));
  assert.deepEqual([...new Set(protocols)], ['h2']);
});
