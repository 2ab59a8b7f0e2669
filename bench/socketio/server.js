// SPDX-License-Identifier: Apache-2.0
//
// One of the Socket.IO servers: emits to one room after the other, as fast as browsers receive it or at a rate.
import { createServer } from 'node:http';
import { createAdapter as createRedisAdapter } from '@socket.io/redis-adapter';
import { createAdapter as createStreamsAdapter } from '@socket.io/redis-streams-adapter';
import { connect } from 'belfry';
import { createAdapter } from 'belfry-socketio';
import { createClient } from 'redis';
import { Server } from 'socket.io';
import { micros, roomOf, SOCKETS_PER_ROOM } from './layout.js';

const { system, address, at, size, sockets, recovery } = JSON.parse(process.argv[2]);
const rooms = sockets / SOCKETS_PER_ROOM;
// How many packets may be on their way to browsers.
const WINDOW = 500;
// The streams adapter recovers a session only while the stream has its last packet. By default it keeps 10,000.
const STREAM_LENGTH = 100_000;

// A command that times out would end this process, because the adapters do not handle the rejection.
const connectRedis = () => createClient({ url: `redis://${address}`, commandOptions: { timeout: undefined } }).connect();

const adapters = {
  async belfry() {
    return createAdapter(await connect(address));
  },
  async redis() {
    return createRedisAdapter(await connectRedis(), await connectRedis());
  },
  async 'redis-streams'() {
    return createStreamsAdapter(await connectRedis(), recovery ? { maxLen: STREAM_LENGTH } : {});
  },
};

const web = createServer();
const io = new Server(web, { adapter: await adapters[system](), ...(recovery ? { connectionStateRecovery: {} } : {}) });
io.on('connection', async socket => {
  await socket.join(socket.handshake.auth.room);
  socket.emit('joined');
});

const payload = 'x'.repeat(size);
// The number of packets to each room.
const numbers = new Array(rooms).fill(0);
let emitted = 0;
let received = 0;
let room = at;

function emit(due) {
  room = (room + 1) % rooms;
  io.to(roomOf(room * SOCKETS_PER_ROOM)).emit('news', at, ++numbers[room], due, payload);
  ++emitted;
}
function fill() {
  while (emitted - received / SOCKETS_PER_ROOM < WINDOW) emit(micros());
}
function pace(rate) {
  const began = micros();
  let sent = 0;
  return setInterval(() => {
    for (let due; (due = began + (sent * 1e6) / rate) <= micros(); ++sent) emit(Math.round(due));
  }, 1);
}

let timer;
let filling = false;
process.on('message', message => {
  if (message.received !== undefined) {
    received = message.received;
    if (filling) fill();
  } else if (message.rate !== undefined) {
    timer = pace(message.rate);
  } else if (message.fill) {
    filling = true;
    fill();
  } else if (message.stop) {
    clearInterval(timer);
    filling = false;
    process.send({ emitted });
  } else {
    const { user, system } = process.cpuUsage();
    process.send({ cpu: (user + system) / 1e6, at: micros() / 1e6 });
  }
});
process.on('disconnect', () => process.exit());
web.listen(0, '127.0.0.1', () => process.send({ port: web.address().port }));
