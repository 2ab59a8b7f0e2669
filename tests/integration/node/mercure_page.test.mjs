// SPDX-License-Identifier: Apache-2.0
// A page that listens as Laravel Echo's Mercure connector does, while the node that serves it is killed. The connector
// is not in the npm package yet, so the page has its few requests: one EventSource for all channels, with a cookie,
// which is opened again with the last id when a channel is joined or the browser gives up.
import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { launchBrowser } from './browser.mjs';
import { PageProxy } from './page_proxy.mjs';
import { eventually, freePorts, HOST, Stage } from './support.mjs';

const HUB = '/.well-known/mercure';
const SECRET = '0123456789abcdef0123456789abcdef';
const CHANNEL = 'https://laravel.alt/echo/channel/';
const NODES = ['a', 'b', 'c'];

const PAGE = `<!doctype html><script>
  const channels = [];
  let source, lastEventId = '';
  globalThis.texts = [];
  globalThis.opened = 0;
  function join(name) {
    if (name) channels.push(name);
    const url = new URL('${HUB}', location.origin);
    for (const each of channels) url.searchParams.append('match', '${CHANNEL}' + each);
    if (lastEventId) url.searchParams.set('last_event_id', lastEventId);
    source?.close();
    const opening = source = new EventSource(url, { withCredentials: true });
    source.onopen = () => ++globalThis.opened;
    source.onmessage = event => {
      lastEventId = event.lastEventId;
      globalThis.texts.push(JSON.parse(event.data).payload.text);
    };
    source.onerror = () => {
      if (opening.readyState === EventSource.CLOSED) setTimeout(join, 100);
    };
  }
</script>`;

const stage = new Stage();
const nodes = {};
const proxy = new PageProxy(PAGE);
let page, browser;
// Texts that were posted again after an error of the server. The first attempt may have been stored, too.
const repeated = new Set();

const base64url = value => Buffer.from(JSON.stringify(value)).toString('base64url');
function sign(action, topics) {
  const text = [{ alg: 'HS256', typ: 'at+jwt' }, {
    iss: 'https://shop.example', aud: 'hub', sub: '7', client_id: 'Shop', exp: Math.floor(Date.now() / 1000) + 600,
    authorization_details: [{
      type: 'https://mercure.rocks/authorization-detail', actions: [action], topics: topics.map(match => ({ match })),
    }],
  }].map(base64url).join('.');
  return `${text}.${createHmac('sha256', SECRET).update(text).digest('base64url')}`;
}

// As Laravel's broadcaster: private channels get an update each.
async function broadcast(channels, text) {
  const form = new URLSearchParams(channels.map(each => ['topic', CHANNEL + each]));
  form.append('data', JSON.stringify({ channels, event: 'Said', payload: { text } }));
  if (channels[0].startsWith('private-')) form.append('private', 'on');
  await eventually(`"${text}" is published`, async () => {
    const response = await fetch(`http://127.0.0.1:${nodes.c.ports.web}${HUB}`, {
      method: 'POST', body: form, headers: { authorization: `Bearer ${sign('publish', ['*'])}` },
    });
    const answer = await response.text();
    assert.ok(response.ok || response.status >= 500, answer);
    if (!response.ok) repeated.add(text);
    return response.ok;
  });
}

before(async () => {
  const ports = await freePorts(NODES.length);
  writeFileSync(join(stage.folder, 'secret'), SECRET);
  writeFileSync(join(stage.folder, 'belfry.toml'), `
    [[topics]]
    match = "https://laravel.>"
    replay = "disk"
    [[issuers]]
    issuer = "https://shop.example"
    audience = "hub"
    secret_file = "secret"
    publish = [">"]
    subscribe = [">"]
    read = [">"]
    [[users]]
    name = "default"
    subscribe = ["glob:${CHANNEL}public-*"]
    read = ["glob:${CHANNEL}public-*"]`);
  const seeds = ports.map(port => `${HOST}:${port}`).join(',');
  await Promise.all(NODES.map(async (name, index) => {
    const sets = [`node.id=${name}`, `node.data_dir=${name}`, 'listen.web=127.0.0.1:0', 'listen.grpc=127.0.0.1:0',
      'listen.http=', `listen.peer=${HOST}:${ports[index]}`, `cluster.seeds=${seeds}`, 'cluster.join_timeout=2s',
      'security.insecure=true'];
    const words = ['--config', 'belfry.toml', ...sets.flatMap(set => ['--set', set])];
    nodes[name] = await stage.start(name, 'belfryd', words);
  }));
  // A stream that begins while the new cluster cannot read its logs yet falls back to live delivery.
  for (const channel of ['public-a', 'public-b', 'private-a']) await broadcast([channel], 'before the page');
  proxy.port = nodes.a.ports.web;
  await proxy.start();
  browser = await launchBrowser();
  const context = await browser.newContext();
  const { url } = proxy;
  const value = sign('subscribe', [`${CHANNEL}private-a`]);
  await context.addCookies([{ name: 'mercure_access_token', value, url, httpOnly: true, sameSite: 'Strict' }]);
  page = await context.newPage();
  await page.goto(url);
});
after(async () => {
  await browser?.close();
  proxy.end();
  await stage.end();
});

test('a page misses nothing and sees nothing twice while its node is killed', async () => {
  const expected = [];
  const say = async (...channels) => {
    expected.push(String(expected.length));
    await broadcast(channels, expected.at(-1));
  };
  const open = async what => {
    const opened = await page.evaluate('globalThis.opened');
    await page.evaluate(what);
    await page.waitForFunction(`globalThis.opened > ${opened}`);
  };
  const seen = () => page.waitForFunction(`new Set(globalThis.texts).size >= ${expected.length}`);
  await open("join('public-a')");
  await say('public-a', 'public-b');
  await seen();
  // In between, the page has no stream.
  await page.evaluate('source.close()');
  await say('public-a');
  await open("join('public-b'); join('private-a')");
  await seen();
  for (let round = 0; round < 5; ++round) {
    await say('public-b', 'public-a');
    await say('private-a');
  }
  await seen();
  await nodes.a.kill();
  await say('public-a', 'public-b');
  await say('private-a');
  proxy.port = nodes.b.ports.web;
  await say('public-b');
  await seen();
  await say('private-a');
  await seen();
  const texts = (await page.evaluate('globalThis.texts'))
    .filter((text, at, all) => !repeated.has(text) || all.indexOf(text) === at);
  assert.deepEqual([...texts].sort((one, other) => one - other), expected);
});
