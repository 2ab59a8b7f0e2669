// SPDX-License-Identifier: Apache-2.0
// docs/connect/node.md: its programs run as they stand there. The first is whole; the others are one program, in their order.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { PACKAGE, Stage } from './stage.mjs';

const guide = readFileSync(join(PACKAGE, '../../docs/connect/node.md'), 'utf8');
const [first, ...others] = [...guide.matchAll(/^```js\n(.*?)^```$/gms)].map(([, program]) => program);

const stage = new Stage();
let broker;
before(async () => (broker = await stage.broker()));
after(() => stage.end());

async function run(text) {
  const program = stage.program(text.replaceAll('127.0.0.1:7450', broker.address).replace("filePositions('positions')", `filePositions('${stage.folder}/positions')`));
  assert.equal(await program.exited, 0, program.errors);
  assert.equal(program.errors, '');
  return program.output;
}

test('the first program', async () => {
  assert.equal(await run(first), 'town.square hello\n');
});

const UNTIL_THE_INVOICE = `
const invoice = new Promise(done => {
  const { log } = console;
  console.log = (...words) => (log(...words), words[0] === 'invoice for' && done());
});
`;

test('the others', async () => {
  const end = 'await invoice; await worker.close(); await client.close();';
  const output = await run(["import { connect } from 'belfry';", UNTIL_THE_INVOICE, ...others, end].join('\n'));
  assert.match(output, /belfry: connected/);
  assert.match(output, /invoice for 7/);
});
