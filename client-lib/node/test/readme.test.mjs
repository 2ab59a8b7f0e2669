// SPDX-License-Identifier: Apache-2.0
// The example in the project's README.md runs as written, and prints what its comment says.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { PACKAGE, Stage } from './stage.mjs';

const readme = readFileSync(join(PACKAGE, '../../README.md'), 'utf8');
const examples = [...readme.matchAll(/^```js\n(.*?)^```$/gms)].map(([, program]) => program);

const stage = new Stage();
after(() => stage.end());

test('the example', async () => {
  assert.equal(examples.length, 1);
  const [example] = examples;
  const [, expected] = example.match(/console\.log\(.*\/\/ (.*\n)/);
  const broker = await stage.broker();
  const program = stage.program(example.replaceAll('127.0.0.1:7450', broker.address));
  assert.equal(await program.exited, 0, program.errors);
  assert.equal(program.errors, '');
  assert.equal(program.output, expected);
});
