// SPDX-License-Identifier: Apache-2.0
// Servers are killed one after the other while others send all the time, and each browser gets each of its packets once.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { eventually, route, soon, Stage } from './stage.mjs';

const RECOVERY = { connectionStateRecovery: { maxDisconnectionDuration: 60_000 } };
const ROOMS = ['red', 'blue', 'green', 'grey'];
const BROWSERS = 40;
const stage = new Stage();

after(() => stage.end());

// Half of the browsers are in each room.
const roomsOf = number => ROOMS.filter((_, room) => (number >> room) & 1);

/** `harms`: what happens, one after the other. `late`: the sender whose packets may come behind later ones. */
async function withstand(nodes, harms, late) {
  const senders = await Promise.all([stage.server(nodes[0], RECOVERY), stage.server(nodes.at(-1), RECOVERY)]);
  let server = await stage.serverProcess(nodes.at(-1), RECOVERY);
  const browsers = await Promise.all(Array.from({ length: BROWSERS }, (_, number) => stage.browser(server, number, roomsOf(number))));
  const expected = browsers.map(() => senders.map(() => []));
  const { id } = browsers[0];

  let sent = 0;
  const send = () => {
    const at = sent % senders.length;
    const [room, other] = [ROOMS[sent % 4], ROOMS[(sent >> 2) % 4]];
    const [to, isFor] = [
      [senders[at].to(room), rooms => rooms.includes(room)],
      [senders[at].to(room).to(other), rooms => rooms.includes(room) || rooms.includes(other)],
      [senders[at].to(room).except(other), rooms => rooms.includes(room) && !rooms.includes(other)],
      [senders[at], () => true],
      [senders[at].to(id), (_, number) => number === 0],
    ][sent % 5];
    to.emit('news', at, sent);
    browsers.forEach((_, number) => isFor(roomsOf(number), number) && expected[number][at].push(sent));
    ++sent;
  };
  async function listening() {
    const heard = browsers.map(browser => browser.heard.length);
    await eventually('all are listening', () => browsers.every((browser, at) => browser.heard.length > heard[at]));
  }
  async function killServer() {
    const next = await stage.serverProcess(nodes[0], RECOVERY);
    for (const browser of browsers) route(browser, next);
    const back = Promise.all(browsers.map(browser => soon(browser, 'connect')));
    await server.kill();
    await back;
    assert.deepEqual(browsers.filter(browser => !browser.recovered).map(({ name }) => name), []);
    server = next;
  }
  const timer = setInterval(send, 1);
  try {
    for (const harm of harms) {
      await listening();
      await (harm === 'server' ? killServer() : harm.kill());
    }
    await listening();
  } finally {
    clearInterval(timer);
  }
  for (const [number, { heard }] of browsers.entries()) {
    const wanted = expected[number];
    await eventually(`browser ${number} has heard all`, () => heard.length >= wanted.flat().length);
    for (const at of senders.keys()) {
      const values = heard.filter(([from]) => from === at).map(([, value]) => value);
      if (at === late) values.sort((one, other) => one - other);
      assert.deepEqual(values, wanted[at], `browser ${number}, sender ${at}`);
    }
  }
  return sent;
}

test('one server after the other is killed', async () => {
  await withstand([await stage.brokerWithLog()], ['server', 'server', 'server']);
});

test('the broker of a sender, and of the server with all browsers, is killed', async () => {
  const nodes = await stage.clusterWithLog();
  await withstand(nodes, [nodes[2], 'server'], 1);
});
