// SPDX-License-Identifier: Apache-2.0
//
// All browsers. While the servers send at full speed, reports every few milliseconds how many packets have arrived from each.
import { Browser } from './browser.js';
import { micros, placeSockets, roomOf, SERVERS } from './layout.js';

const { ports, sockets, recovery } = JSON.parse(process.argv[2]);
const serverOf = placeSockets(sockets);
const received = new Array(SERVERS).fill(0);
let delays = [];

function onNews(server, due) {
  ++received[server];
  // A sample is enough.
  if (received[server] % 8 === 0) delays.push(micros() - due);
}

const browsers = Array.from({ length: sockets }, (_, socket) => new Browser(roomOf(socket), recovery, onNews));
async function connect(portOf) {
  for (let at = 0; at < sockets; at += 50) {
    await Promise.all(browsers.slice(at, at + 50).map((browser, index) => browser.connect(portOf(at + index))));
  }
}
await connect(socket => ports[serverOf[socket]]);

// All browsers begin new sessions at the last server, which is going to be killed.
async function move() {
  await Promise.all(browsers.map(browser => browser.leave()));
  await connect(() => ports.at(-1));
  process.send({ moved: true });
}

async function drop() {
  for (const browser of browsers) browser.drop();
  await Promise.all(browsers.map(browser => browser.lost));
  process.send({ dropped: true });
}

// Measures the time from the first broken connection until all browsers are back. Like Socket.IO's own client, each waits for a random
// time first, but for a shorter one.
async function comeBack(servers) {
  let began = 0;
  await Promise.all(browsers.map(async (browser, socket) => {
    await browser.lost;
    began ||= performance.now();
    await new Promise(resolve => setTimeout(resolve, Math.random() * 500));
    await browser.connect(ports[socket % servers]);
  }));
  process.send({ ms: performance.now() - began, recovered: browsers.filter(each => each.recovered).length });
}

// The parent may have gone.
const reports = setInterval(() => process.send({ received }, () => {}), 5);
process.on('message', question => {
  if (question === 'stop reporting') return clearInterval(reports);
  if (question === 'move') return move();
  if (question === 'come back') return comeBack(ports.length - 1);
  if (question === 'drop') return drop();
  if (question === 'reconnect') return comeBack(ports.length);
  delays.sort((one, other) => one - other);
  const [p50, p99] = [0.5, 0.99].map(part => delays[Math.floor(delays.length * part)]);
  delays = [];
  const [missing, repeated, late] = ['missing', 'repeated', 'late'].map(kind => browsers.reduce((sum, each) => sum + each[kind], 0));
  process.send({ numbers: { received: [...received], p50, p99, missing, repeated, late } });
});
process.on('disconnect', () => process.exit());
process.send({ ready: true });
