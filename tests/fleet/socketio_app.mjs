// SPDX-License-Identifier: Apache-2.0
// socketio_app.mjs NAME NODE HOST PORT: a Socket.IO server with connection state recovery, Presence and a lease.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { addresses, compute, failed, holdLease, name, next, require, serve, times } from './app.mjs';

const { createAdapter, Presence } = require('belfry-socketio');
const { Server } = require('socket.io');

const ROOMS = ['hall', 'kitchen', 'garden'];
const [node, host, port] = addresses;
const client = await require('belfry').connect(node, { name, onNotice: failed });
await client.ensureTopics('socketio.log.>', { replay: 'disk', retainAge: '10m' });
await client.ensureTopics('socketio.members.>', { replay: 'disk', retainAge: '10m', keys: 100_000 });
await holdLease(client);

const web = createServer().listen(Number(port), host);
await once(web, 'listening');
const io = new Server(web, { adapter: createAdapter(client), connectionStateRecovery: {} });
const presence = new Presence(io, client, { onEvent: ({ type, member }) => type === 'left' && failed(`${member} has left`) });
io.on('connection', async socket => {
  await Promise.all(ROOMS.map(room => presence.join(socket, room, socket.handshake.auth.name)));
  socket.onAnyOutgoing((event, payload) => event === 'said' && compute(payload));
  socket.emit('inside');
});
await io.of('/').adapter.init();

async function countUsers() {
  const counts = [(await io.timeout(30_000).fetchSockets()).length];
  counts.push(await presence.count(ROOMS[0]));
  if (counts.some(count => count !== 2)) failed(`sockets and members: ${counts}`);
}

await serve({
  round(count) {
    const secret = `private ${name}`;
    io.socketsJoin(secret);
    times(count, at => io.to(at % 10 === 0 ? ROOMS : ROOMS[at % ROOMS.length]).emit('said', next('packet')));
    io.to(secret).emit('said', next('packet'));
    io.socketsLeave(secret);
    io.to(secret).emit('said', 'a secret');
    io.to(ROOMS[0]).emit('said', next('packet'));
    return [countUsers()];
  },
});
