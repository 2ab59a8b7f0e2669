// SPDX-License-Identifier: Apache-2.0
// A bare client of each listener. `subscribe` resolves to a stream of TOPIC's messages once the node has confirmed it, or
// has refused it. `upload` sends all but the last byte of a request of this size, as far as the node takes it.
import { connect as connectHttp2 } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { HOST } from '../../client-lib/node/test/stage.mjs';

const CHANNEL = 'news';
export const TOPIC = `1.events.${CHANNEL}`;

const trust = site => site.certificate && { secureContext: site.secureContext };
const zeros = Buffer.alloc(8 << 20);

export function dial(site, listener) {
  const address = { host: HOST, port: site.nodes[0].ports[listener] };
  return site.culprit(site.certificate ? connectTls({ ...address, ...trust(site) }) : connectTcp(address));
}

function request(site, listener, headers) {
  const connection = connectHttp2(`http${site.certificate ? 's' : ''}://${HOST}:${site.nodes[0].ports[listener]}`, { ...trust(site) });
  return site.culprit(site.culprit(connection).request(headers));
}

/** Writes `text`, and resolves once `answer` or a refusal has arrived, or the stream has ended. */
export function ask(stream, text, answer) {
  return new Promise(resolve => {
    let heard = '';
    const end = () => resolve(stream.off('data', hear).off('close', end).off('end', end));
    const hear = data => ((heard += data.toString('latin1')).includes(answer) || /NODE_MEMORY|-OOM /.test(heard)) && end();
    stream.on('data', hear).on('close', end).on('end', end);
    if (stream.destroyed) end();
    else if (text) stream.write(text);
  });
}

function uploadTo(stream, head, bytes) {
  stream.write(head);
  stream.write(zeros.subarray(0, bytes - 1));
  return stream.resume();
}

function grpcPrefix(bytes) {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(bytes, 1);
  return prefix;
}
const grpcCall = (site, method) =>
  request(site, 'grpc', { ':method': 'POST', ':path': `/belfry.v1.Broker/${method}`, 'content-type': 'application/grpc', te: 'trailers' });
const protobufField = (number, bytes) => Buffer.from([number << 3 | 2, bytes.length, ...bytes]);

const HANDSHAKE = `GET /app/key?protocol=7 HTTP/1.1\r\nHost: ${HOST}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n` +
  'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n';
const openWebSocket = site => ask(dial(site, 'web'), HANDSHAKE, 'connection_established');

export const eventStream = (site, path, headers = '') =>
  ask(dial(site, 'web'), `GET ${path} HTTP/1.1\r\nHost: ${HOST}\r\n${headers}\r\n`, 'event: subscribed');

// HTTP/2 by hand, as Latin-1 text.
const bytesOf = (number, count) => Array.from({ length: count }, (_, at) => String.fromCharCode(number >> 8 * (count - 1 - at) & 255)).join('');
export const frame = (type, flags, stream, payload) => bytesOf(payload.length, 3) + bytesOf(type, 1) + bytesOf(flags, 1) + bytesOf(stream, 4) + payload;
export const PREFACE = `PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n${frame(4, 0, 0, '')}`;
const varint = number => (number < 128 ? bytesOf(number, 1) : bytesOf(number & 127 | 128, 1) + varint(number >> 7));
const literal = text => (text.length < 127 ? bytesOf(text.length, 1) : `\x7f${varint(text.length - 127)}`) + text;
export const field = (name, value) => `\0${literal(name)}${literal(value)}`;

export const LISTENERS = {
  'gRPC': {
    subscribe(site) {
      const filters = protobufField(1, protobufField(2, Buffer.from(TOPIC)));
      return ask(grpcCall(site, 'Subscribe').end(Buffer.concat([grpcPrefix(filters.length), filters])), '', '');
    },
    upload: (site, bytes) => uploadTo(grpcCall(site, 'Publish'), grpcPrefix(bytes), bytes),
  },
  'Redis': {
    subscribe: site => ask(dial(site, 'redis'), `SUBSCRIBE ${TOPIC}\r\n`, ':1'),
    upload: (site, bytes) => uploadTo(dial(site, 'redis'), `*3\r\n$7\r\nPUBLISH\r\n$1\r\na\r\n$${bytes}\r\n`, bytes),
  },
  'HTTP/1.1': {
    subscribe: site => eventStream(site, `/subscribe?topic=${TOPIC}`),
    upload: (site, bytes) => uploadTo(dial(site, 'web'), `POST /publish?topic=a HTTP/1.1\r\nHost: ${HOST}\r\nContent-Length: ${bytes}\r\n\r\n`, bytes),
  },
  'HTTP/2': {
    subscribe: site => ask(request(site, 'web', { ':path': `/subscribe?topic=${TOPIC}` }), '', 'event: subscribed'),
    upload: (site, bytes) => uploadTo(request(site, 'web', { ':method': 'POST', ':path': '/publish?topic=a', 'content-length': bytes }), '', bytes),
  },
  // The node takes no large frame from a WebSocket.
  'WebSocket': {
    async subscribe(site, channel = CHANNEL, answer = 'subscription_succeeded') {
      const text = JSON.stringify({ event: 'pusher:subscribe', data: { channel } });
      return ask(await openWebSocket(site), Buffer.from([0x81, 0x80 | text.length, 0, 0, 0, 0, ...Buffer.from(text)]), answer);
    },
  },
};
