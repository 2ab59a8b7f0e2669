// SPDX-License-Identifier: Apache-2.0
// The planned operations of the manual, and the check that a fleet does not notice them.
import assert from 'node:assert/strict';

import { Fleet } from './fleet.mjs';

export async function rollingRestart(fleet) {
  for (const name of ['a', 'b', 'c']) {
    assert.equal(await fleet.nodes[name].end(), 0);
    await fleet.startNode(name);
  }
}

export async function drain(fleet) {
  for (const name of ['a', 'b', 'c']) {
    await fleet.operate('node', 'drain', name);
    await fleet.operate('node', 'undrain', name);
  }
}

export const balance = fleet => fleet.operate('cluster', 'balance');

/** What an operator on call runs, with an observer of all topics beside it. */
export async function inspect(fleet) {
  const questions = [['publishers'], ['publishers', 'log.jobs'], ['group', 'pending', 'workers'], ['topics', '--sort', 'size'], ['disk'], ['cluster']];
  await Promise.all([['sub', '>', '--observe', '--count', '2000', '--raw'], ...questions].map(words => fleet.operate(...words)));
}

export async function replaceDisk(fleet) {
  await fleet.nodes.b.end();
  await fleet.startNode('b', 'new-disk');
  await fleet.operate('cluster', 'replace', 'b');
}

export async function changeReplicas(fleet) {
  for (const factor of ['1', '3']) await fleet.operate('cluster', 'replicas', factor);
}

export async function addAndRemove(fleet) {
  await fleet.startNode('d');
  await fleet.operate('cluster', 'add', 'd');
  await fleet.operate('cluster', 'remove', 'a');
  await fleet.nodes.a.end();
}

/** Runs each operation in turn under the traffic of one fleet. See `Fleet.begin` for `layout`. */
export async function runUnnoticed(t, layout, operations) {
  const fleet = new Fleet();
  t.after(() => fleet.end());
  await fleet.begin(layout);
  for (const operation of operations) {
    t.diagnostic(`up to ${operation.name}`);
    assertUnnoticed(t, await fleet.during(() => operation(fleet)));
  }
}

export function assertUnnoticed(t, { problems, streams }) {
  for (const [stream, { deliveries, pauseMs }] of Object.entries(streams)) t.diagnostic(`${stream}: ${deliveries} deliveries, longest pause ${pauseMs} ms`);
  t.diagnostic(Object.entries(problems).map(([kind, list]) => `${list.length} ${kind}`).join(', '));
  assert.deepEqual(Object.entries(problems).flatMap(([kind, list]) => list.slice(0, 5).map(problem => `${kind}: ${problem}`)), []);
  assert.deepEqual(Object.keys(streams).filter(stream => streams[stream].deliveries === 0), []);
}
