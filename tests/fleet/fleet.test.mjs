// SPDX-License-Identifier: Apache-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Fleet } from './fleet.mjs';

function assertUnnoticed(t, { problems, streams }) {
  for (const [stream, { deliveries, pauseMs }] of Object.entries(streams)) t.diagnostic(`${stream}: ${deliveries} deliveries, longest pause ${pauseMs} ms`);
  t.diagnostic(Object.entries(problems).map(([kind, list]) => `${list.length} ${kind}`).join(', '));
  assert.deepEqual(Object.entries(problems).flatMap(([kind, list]) => list.slice(0, 5).map(problem => `${kind}: ${problem}`)), []);
  assert.deepEqual(Object.keys(streams).filter(stream => streams[stream].deliveries === 0), []);
}

test('without a fault, applications see no failure, gap, loss, repeat or reordering', async t => {
  const fleet = new Fleet();
  t.after(() => fleet.end());
  await fleet.begin();
  assertUnnoticed(t, await fleet.during(async () => {}));
});
