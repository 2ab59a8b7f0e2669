// SPDX-License-Identifier: Apache-2.0
//
// The Node.js servers that Belfry is compared with. Both take the signed requests of Pusher's HTTP API, and send each event to the
// sockets of its channel.
//
//   node server.js ws PORT
//   node server.js socketio PORT REDIS_HOST:PORT
import { createServer } from 'node:http';
import { isSigned } from './signature.js';

const [system, port, redis] = process.argv.slice(2);
const web = createServer();

// Each attaches itself to `web`, and returns the function that sends an event.
const servers = {
  // Encodes an event once for all sockets. It has no queue limits, heartbeats or other nodes.
  async ws() {
    const { WebSocketServer } = await import('ws');
    const channels = new Map();
    new WebSocketServer({ server: web, clientTracking: false }).on('connection', socket => {
      socket.on('error', () => {});
      socket.once('message', text => {
        const { channel } = JSON.parse(text).data;
        channels.set(channel, (channels.get(channel) ?? new Set()).add(socket));
        socket.once('close', () => channels.get(channel).delete(socket));
        socket.send(JSON.stringify({ event: 'pusher_internal:subscription_succeeded', channel, data: '{}' }));
      });
      socket.send(JSON.stringify({ event: 'pusher:connection_established', data: '{}' }));
    });
    return ({ name, channel, data }) => {
      const frame = Buffer.from(JSON.stringify({ event: name, channel, data }));
      for (const socket of channels.get(channel) ?? []) socket.send(frame, { binary: false });
    };
  },

  async socketio() {
    const [{ Server }, { createAdapter }, { createClient }] =
      await Promise.all([import('socket.io'), import('@socket.io/redis-adapter'), import('redis')]);
    // A command that times out would end this process, because the adapter does not handle the rejection.
    const publisher = createClient({ url: `redis://${redis}`, commandOptions: { timeout: undefined } });
    const subscriber = publisher.duplicate();
    await Promise.all([publisher.connect(), subscriber.connect()]);
    const io = new Server(web, { adapter: createAdapter(publisher, subscriber), transports: ['websocket'] });
    io.on('connection', async socket => {
      await socket.join(socket.handshake.auth.channel);
      socket.emit('joined');
    });
    return ({ name, channel, data }) => io.to(channel).emit(name, data);
  },
};

// Before Socket.IO attaches itself, so that it passes on the requests that are not its own.
web.on('request', (request, response) => {
  const chunks = [];
  request.on('data', chunk => chunks.push(chunk)).on('end', () => {
    const body = Buffer.concat(chunks);
    if (isSigned(request.url, body)) {
      const posted = JSON.parse(body);
      for (const event of posted.batch ?? [posted]) send(event);
    } else {
      response.statusCode = 401;
    }
    response.end('{}');
  });
});
const send = await servers[system]();
web.listen(Number(port), '127.0.0.1');
