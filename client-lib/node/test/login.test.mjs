// SPDX-License-Identifier: Apache-2.0
// Passwords and tokens: wrong ones, ones without rights, and ones that expire.
import assert from 'node:assert/strict';
import { createHash, generateKeyPairSync, sign } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { ConnectError, PublishError, SubscribeError } from 'belfry';
import { eventually, Stage } from './stage.mjs';

// A broker accepts tokens for so long after they have expired.
const LEEWAY = 60;

const stage = new Stage();
const { publicKey, privateKey } = generateKeyPairSync('ed25519');
let broker;

before(async () => {
  const [passwords, key] = ['passwords', 'login.pem'].map(name => join(stage.folder, name));
  const hash = createHash('sha256').update('market-day').digest('hex');
  writeFileSync(passwords, `chat:${hash}\n`);
  writeFileSync(key, publicKey.export({ type: 'spki', format: 'pem' }));
  const config = `
[security]
password_file = "${passwords}"
[[users]]
name = "chat"
publish = ["town.>"]
subscribe = ["town.>"]
[[issuers]]
issuer = "https://login.example"
audience = "web"
keys = "${key}"
publish = ["town.>"]
subscribe = ["town.>"]
`;
  broker = await stage.broker({ config });
});
after(() => stage.end());

// Of a token that the broker accepts for so many seconds more.
function tokenFor(seconds) {
  const part = value => Buffer.from(JSON.stringify(value)).toString('base64url');
  const exp = Math.floor(Date.now() / 1000) - LEEWAY + seconds;
  const text = `${part({ alg: 'EdDSA' })}.${part({ iss: 'https://login.example', aud: 'web', sub: 'ann', exp })}`;
  return `${text}.${sign(null, Buffer.from(text), privateKey).toString('base64url')}`;
}

for (const [what, options] of Object.entries({
  'a wrong password': { user: 'chat', password: 'market-dya' },
  'an unknown user': { user: 'chta', password: 'market-day' },
  'a token that has expired': { token: tokenFor(-1) },
  'a token that is none': { token: 'market-day?' },
  'no login': {},
  'a token function that fails': { token: () => Promise.reject(new Error('the login service is away')) },
})) {
  test(`${what} is refused at once, and the error says so`, async () => {
    await assert.rejects(stage.connect(broker, { timeout: 60_000, ...options }), error => {
      assert.ok(error instanceof ConnectError);
      assert.equal(error.code, 'UNAUTHENTICATED');
      assert.doesNotMatch(error.message, /market-dya/);
      return true;
    });
  });
}

test('what a user has no right to is refused, and all else goes on', async () => {
  const client = await stage.connect(broker, { user: 'chat', password: 'market-day' });
  await assert.rejects(client.publish('orders', 'x'), error => error instanceof PublishError && error.code === 'PERMISSION_DENIED' && error.published === false);
  await assert.rejects(client.subscribe('orders'), error => error instanceof SubscribeError && error.code === 'PERMISSION_DENIED');
  await client.publish('town.square', 'x');
});

test('a token is renewed before it expires, while the session goes on', async () => {
  const states = [];
  let asked = 0;
  const token = () => tokenFor(++asked === 1 ? 10 : 600);
  const client = await stage.connect(broker, { token, onState: state => states.push(state) });
  await eventually('it is renewed', () => asked === 2);
  await client.publish('town.square', 'x');
  assert.deepEqual(states, ['connected']);
});

test('a token that cannot be renewed for now is asked for again', async () => {
  const notices = [];
  let asked = 0;
  const token = () => {
    if (++asked === 2) throw new Error('the login service is away');
    return tokenFor(asked === 1 ? 2 : 600);
  };
  const client = await stage.connect(broker, { token, onNotice: notice => notices.push(notice.message) });
  await eventually('it is asked for again', () => asked === 3);
  await client.publish('town.square', 'x', { timeout: 60_000 });
  assert.match(notices[0], /the login service is away/);
});

test('a session ends with its token, and begins again with the next one', async () => {
  const reasons = [];
  let token = tokenFor(2);
  const client = await stage.connect(broker, { token: () => token, onState: (state, why) => reasons.push(why?.code), onNotice: () => {} });
  await eventually('the login ends', () => client.state === 'reconnecting');
  token = tokenFor(60);
  await client.publish('town.square', 'x', { timeout: 60_000 });
  assert.ok(reasons.includes('LOGIN_ENDED'), String(reasons));
});
