// SPDX-License-Identifier: Apache-2.0
// docs/use/chat-history.md: its program for Node.js runs as it stands there.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { PACKAGE, Stage } from './stage.mjs';

const page = readFileSync(join(PACKAGE, '../../docs/use/chat-history.md'), 'utf8');
const [, example] = page.match(/^```js\n(import .*?)^```$/ms);

const stage = new Stage();
after(() => stage.end());

test('it shows nothing of an empty room, and two pages of a full one', async () => {
  const broker = await stage.broker();
  async function run() {
    const program = stage.program(example.replace('127.0.0.1:7450', broker.address));
    assert.equal(await program.exited, 0, program.errors);
    return program.output.trim();
  }
  assert.equal(await run(), '');

  const client = await stage.connect(broker);
  const texts = Array.from({ length: 120 }, (_, number) => `tea ${number}`);
  await Promise.all(texts.flatMap(text => ['kitchen', 'garden'].map(key => client.publish('chat.rooms', text, { key, ack: 'stored' }))));
  assert.equal(await run(), texts.slice(20).join('\n'));
});
