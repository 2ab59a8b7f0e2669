// SPDX-License-Identifier: Apache-2.0
//
// How the load subscribes and publishes on each system.
//
//   path                  of the WebSocket
//   reply(text, channel)  what a subscriber answers to a frame that is no event, if anything
//   confirms(text)        whether the frame confirms the subscription
//   eventsIn(length, channel, size)   the number of events in a frame of this length, for payloads of this size
//   greeting, request(events), failures(text)   what a publisher sends first and for a batch; the failures in a response
import { APP, signed } from './signature.js';

const framePerEvent = { eventsIn: () => 1 };

const signedPosts = {
  greeting: '',
  request(events) {
    const body = JSON.stringify({ batch: events.map(event => ({ name: 'news', ...event })) });
    return `POST ${signed(`/apps/${APP.id}/batch_events`, body)} HTTP/1.1\r\nHost: 127.0.0.1\r\n` +
      `Content-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
  },
  failures: text => text.match(/HTTP\/1\.1 [45]/g)?.length ?? 0,
};

const pusher = {
  ...framePerEvent,
  ...signedPosts,
  path: `/app/${APP.key}?protocol=7`,
  reply(text, channel) {
    if (text.includes('error')) throw new Error(`the server sent ${text}`);
    if (text.includes('pusher:connection_established')) return JSON.stringify({ event: 'pusher:subscribe', data: { channel } });
    if (text.includes('pusher:ping')) return '{"event":"pusher:pong","data":{}}';
  },
  confirms: text => text.includes('subscription_succeeded'),
};

const socketio = {
  ...framePerEvent,
  ...signedPosts,
  path: '/socket.io/?EIO=4&transport=websocket',
  reply(text, channel) {
    if (text.startsWith('0')) return `40${JSON.stringify({ channel })}`;
    if (text === '2') return '3';
  },
  confirms: text => text === '42["joined"]',
};

const CONNECT = 'CONNECT {"verbose":false}\r\n';

// It packs many messages into a frame. Its publisher uses plain TCP, and signs nothing.
const nats = {
  path: '/',
  reply(text, channel) {
    if (text.startsWith('INFO')) return `${CONNECT}SUB ${channel} 1\r\nPING\r\n`;
    if (text.includes('PING')) return 'PONG\r\n';
  },
  confirms: text => text.includes('PONG'),
  eventsIn: (length, channel, size) => Math.floor(length / (`MSG ${channel} 1 ${size}\r\n\r\n`.length + size)),
  greeting: CONNECT,
  request: events => events.map(({ channel, data }) => `PUB ${channel} ${data.length}\r\n${data}\r\n`).join(''),
  failures: text => text.match(/-ERR/g)?.length ?? 0,
};

export const SYSTEMS = { belfry: pusher, ws: pusher, socketio, nats };
