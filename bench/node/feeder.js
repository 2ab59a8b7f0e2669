// SPDX-License-Identifier: Apache-2.0
//
// Publishes at full speed for a subscriber that is measured: blocks of messages that were encoded once and cost this process
// next to nothing. At most AHEAD messages are on their way.
import { randomBytes } from 'node:crypto';
import net from 'node:net';
import { done, job, ready, TOPIC } from './worker.js';

const BLOCK = 256;
const AHEAD = 32_768;
const PAYLOAD = 'x'.repeat(job.size);
// Bytes that Call.write() puts in front of a frame.
const GRPC_PREFIX = 5;

// Each: a function that writes a block, and calls `written` when there is room for more.
async function belfry(address, written) {
  const { Call } = await import('../../client-lib/node/dist/call.js');
  const { encode, putVarint, ROOM } = await import('../../client-lib/node/dist/protobuf.js');
  const { PublishWriter } = await import('../../client-lib/node/dist/publish-writer.js');
  const call = new Call('Broker/Session', { address }, {
    onFrame() {},
    onEnd: error => {
      if (!done.stopped) throw error;
    },
  });
  const hello = Buffer.concat([Buffer.alloc(ROOM), encode([[1, [[1, 1], [2, 1], [3, 'feeder']]]])]);
  call.write({ buffer: hello, start: ROOM, end: hello.length });
  const writer = new PublishWriter(randomBytes(16));
  const ackNone = encode([[5, 0]]);
  for (let i = 0; i < BLOCK; i++) writer.add(TOPIC, PAYLOAD, ackNone);
  // The sequence is the last field. From here on it always has six bytes.
  let sequence = 2 ** 36;
  const { buffer, start, end } = writer.take(sequence);
  const frame = buffer.subarray(start - GRPC_PREFIX, end);
  return () => {
    const copy = Buffer.from(frame);
    putVarint(copy, copy.length - 6, sequence);
    sequence += BLOCK;
    call.write({ buffer: copy, start: GRPC_PREFIX, end: copy.length }, written);
  };
}

function lines(address, text, greeting, written) {
  const [host, port] = address.split(':');
  const socket = net.connect(Number(port), host);
  socket.write(greeting);
  socket.on('data', answer => {
    if (answer.includes('PING\r\n')) socket.write('PONG\r\n');
  });
  const block = Buffer.from(text.repeat(BLOCK));
  return () => socket.write(block, written);
}
const feeds = {
  belfry,
  ioredis: (address, written) =>
    lines(address, `*3\r\n$7\r\nPUBLISH\r\n$${TOPIC.length}\r\n${TOPIC}\r\n$${job.size}\r\n${PAYLOAD}\r\n`, '', written),
  'nats.js': (address, written) =>
    lines(address, `PUB ${TOPIC} ${job.size}\r\n${PAYLOAD}\r\n`, 'CONNECT {"verbose":false}\r\n', written),
};

let taken = 0;
let writing = 0;
function feed() {
  // Two blocks at a time, so that the socket always has one.
  for (; writing < 2 && !done.stopped && done.count + BLOCK - taken <= AHEAD; ++writing, done.count += BLOCK) write();
}
const write = await feeds[job.system](job.address, () => {
  --writing;
  feed();
});
net.connect(job.port, '127.0.0.1').on('data', bytes => {
  taken += bytes.length * job.step;
  feed();
}).on('error', () => {});
feed();
ready();
