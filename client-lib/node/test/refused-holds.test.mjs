// SPDX-License-Identifier: Apache-2.0
// Members, leases and requests of users without the rights for them.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { Stage } from './stage.mjs';

const RIGHTS = { server: ['publish', 'subscribe', 'read'], asker: ['publish'], answerer: ['subscribe'], watcher: ['subscribe', 'read'] };
const DENIED = { code: 'PERMISSION_DENIED' };

const stage = new Stage();
const users = {};

before(async () => {
  const passwords = join(stage.folder, 'passwords');
  const hashOf = user => createHash('sha256').update(`key of ${user}`).digest('hex');
  writeFileSync(passwords, Object.keys(RIGHTS).map(user => `${user}:${hashOf(user)}\n`).join(''));
  const rules = Object.entries(RIGHTS).map(([user, rights]) => `[[users]]\nname = "${user}"\n${rights.map(right => `${right} = ["state.>", "ask.>"]\n`).join('')}`);
  const broker = await stage.broker({ config: `[security]\npassword_file = "${passwords}"\n${rules.join('')}` });
  for (const user in RIGHTS) users[user] = await stage.connect(broker, { user, password: `key of ${user}`, onNotice() {} });
});
after(() => stage.end());

test('holding needs the rights publish, subscribe and read', async () => {
  const { server, asker, answerer, watcher } = users;
  for (const client of [asker, answerer, watcher]) {
    await assert.rejects(client.join('state.room', 'ann'), DENIED);
    await assert.rejects(client.join('state.room', 'ann', {}, { onRequest() {} }), DENIED);
    await assert.rejects(client.acquire('state.jobs', 'job'), DENIED);
  }
  await server.join('state.room', 'ann');
  assert.equal(await watcher.count('state.room'), 1);
  await assert.rejects(asker.count('state.room'), DENIED);
});

test('asking needs publish, serving needs subscribe, and replying no right', async () => {
  const { server, asker, answerer } = users;
  await answerer.serve('ask.who', request => request.publisher);
  await server.join('state.users', 'ann', {}, { onRequest: () => 'here' });
  const reply = await asker.request('ask.who');
  assert.deepEqual([reply.text(), reply.publisher], ['asker', 'answerer']);
  assert.equal((await asker.request('state.users', '', { key: 'ann' })).text(), 'here');
  await assert.rejects(asker.serve('ask.who', () => {}), DENIED);
  await assert.rejects(answerer.request('ask.who'), DENIED);
  await assert.rejects(answerer.request('state.users', '', { key: 'ann' }), DENIED);
});
