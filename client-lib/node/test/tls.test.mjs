// SPDX-License-Identifier: Apache-2.0
// TLS, and what can be wrong with it. Each error says which file or name it is about.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { ConnectError, InvalidOption } from 'belfry';
import { eventually, HOST, Stage } from './stage.mjs';

// A loopback address where these tests listen, as well.
const ELSEWHERE = '127.0.0.3';

const stage = new Stage();
const file = name => join(stage.folder, name);
const brokers = {};

function certificate(name, ...more) {
  const words = `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -days 2 -subj /CN=${name} -keyout ${name}.key -out ${name}.pem`;
  execFileSync('openssl', [...words.split(' '), ...more], { cwd: stage.folder, stdio: 'ignore' });
}
const issue = (name, names) =>
  certificate(name, '-CA', 'ca.pem', '-CAkey', 'ca.key', '-addext', 'basicConstraints=critical,CA:FALSE', '-addext', `subjectAltName=${names}`);

const withTls = (name, ...sets) =>
  stage.broker({ name, data: name, sets: [`security.tls.cert=${file(name)}.pem`, `security.tls.key=${file(name)}.key`, ...sets] });

before(async () => {
  certificate('ca');
  certificate('stranger');
  issue('right', `IP:${HOST}`);
  issue('elsewhere', `IP:${ELSEWHERE}`);
  issue('web', 'DNS:web');
  brokers.right = await withTls('right');
  brokers.elsewhere = await withTls('elsewhere');
  brokers.strict = await stage.broker({
    name: 'strict', data: 'strict',
    sets: [`security.tls.cert=${file('right.pem')}`, `security.tls.key=${file('right.key')}`, `security.tls.client_ca=${file('ca.pem')}`],
  });
  brokers.plain = await stage.broker({ name: 'plain', data: 'plain' });
});
after(() => stage.end());

const login = (broker, tls, options) => stage.connect(brokers[broker], { tls, ...options });

test('with the right authority, and a certificate of the client', async () => {
  const client = await login('right', { ca: file('ca.pem') });
  await client.publish('town.square', 'x');
  const proven = await login('strict', { ca: file('ca.pem'), cert: file('web.pem'), key: file('web.key') });
  await proven.publish('town.square', 'x');
});

test('one name in a certificate is enough for all addresses', async () => {
  const away = await stage.proxy(brokers.elsewhere, { listen: ELSEWHERE });
  away.refuse(true);
  await login('elsewhere', { ca: file('ca.pem') }, { servers: [brokers.elsewhere.address, away.address] });
});

for (const [what, broker, tls, fix] of [
  ['a certificate for another name', 'elsewhere', { ca: file('ca.pem') }, /127\.0\.0\.3.*connect with/],
  ['an authority that nobody knows', 'right', true, /tls\.ca/],
  ['another authority', 'right', { ca: file('stranger.pem') }, /tls\.ca/],
  ['no certificate of the client', 'strict', { ca: file('ca.pem') }, /tls\.cert/],
  ['a broker without TLS', 'plain', { ca: file('ca.pem') }, /does not use TLS/],
  ['a client without TLS', 'right', undefined, /`?tls`?/],
]) {
  test(`${what}: the error says what to do`, () => assert.rejects(login(broker, tls, { timeout: 500 }), error => {
    assert.ok(error instanceof ConnectError);
    assert.match(error.message, fix);
    return true;
  }));
}

test('a file that is missing is named at once', async () => {
  for (const name of ['ca', 'cert', 'key']) {
    await assert.rejects(login('right', { ca: file('ca.pem'), cert: file('ca.pem'), key: file('ca.key'), [name]: file('missing.pem') }), error => {
      assert.ok(error instanceof InvalidOption);
      assert.match(error.message, new RegExp(`tls\\.${name}.*missing\\.pem`));
      return true;
    });
  }
});

test('a file that is away for a while delays the next connection', async () => {
  const reasons = [];
  const client = await login('right', { ca: file('ca.pem') }, { onState: (state, why) => reasons.push(why?.message) });
  renameSync(file('ca.pem'), file('away.pem'));
  const { grpc } = brokers.right.ports;
  await brokers.right.kill();
  brokers.right = await withTls('right', `listen.grpc=${HOST}:${grpc}`);
  await eventually('the missing file is reported', () => reasons.some(reason => reason?.includes('ca.pem')));
  renameSync(file('away.pem'), file('ca.pem'));
  await client.publish('town.square', 'x', { timeout: 60_000 });
});
