// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANY, Ledger } from './ledger.mjs';

const SENT = ['a 1 sent live a 0', 'a 2 sent live a 1'];

for (const [name, lines, expected] of [
  ['lines that are read out of order', ['b 4 got live a 1', ...SENT, 'b 3 got live a 0'], {}],
  ['a loss', [...SENT, 'b 3 got live a 1'], { losses: ['b: live a 0'] }],
  ['a reordering', [...SENT, 'b 3 got live a 1', 'b 4 got live a 0'], { reorderings: ['b: live a 0'] }],
  ['a job on two workers', ['a 1 sent job a 0', 'a 2 got job a 0', 'b 3 got job a 0'], { repeats: ['any: job a 0'] }],
  ['a gap', ['b 1 gap overflow'], { gaps: ['b: gap overflow'] }],
  ['a failed call', ['b 1 failed put'], { failures: ['b: failed put'] }],
  ['a message for others', ['a 1 got live a 0'], { failures: ['a: got live a 0'] }],
  ['a message from nowhere', ['b 1 got live a 0'], { failures: ['b: live a 0 was never sent'] }],
]) {
  test(name, () => {
    const ledger = new Ledger({ live: ['b'], job: ANY });
    for (const [application, time, event, ...text] of lines.map(line => line.split(' '))) ledger.add(application, Number(time), event, text.join(' '));
    assert.deepEqual(ledger.result().problems, { failures: [], gaps: [], losses: [], repeats: [], reorderings: [], ...expected });
  });
}
