// SPDX-License-Identifier: Apache-2.0
// A node that speaks just enough of the protocol, and sends what a test tells it to. It confirms each subscription and publish.
import { once } from 'node:events';
import http2 from 'node:http2';
import { encode, Fields } from '../dist/protobuf.js';
import * as wire from '../dist/wire.js';
import { HOST } from './stage.mjs';

const { ClientFrame, ServerFrame, Welcome, Heartbeat, SubscribeResult, PublishOutcome, TopicAttached } = wire;
const EPOCH = 7n;
const REFUSED = 4;
const REMOVED = 5;

function messageOf(topic, payload, headers) {
  const fields = Object.entries(headers).map(([key, value]) => [wire.Message.headers, [[wire.Header.key, key], [wire.Header.value, value]]]);
  return [[wire.Message.topic, topic], [wire.Message.payload, payload], ...fields];
}

export class MockNode {
  #server;
  #connections = new Set();
  #stream;
  #offset = 0;
  // Of the last subscription with a start.
  #lane = 3;
  heartbeatMs = 50;
  endpoints = [];
  partitioned = false;
  /** False: its Welcome is that of a broker before 0.6. */
  isCurrent = true;
  /** Whether it does not reach the leader of a topic, while it is partitioned. */
  isUnreachable = () => true;
  /** It reads, and answers nothing. */
  silent = false;
  answersPings = true;
  /** Returns further fields of the SubscribeResult for a start. */
  onStart = () => [];
  /** They return a belfry.v1.Error to refuse a subscription, or a publish. */
  refusalOfSubscribe = () => undefined;
  refusalOfPublish = () => undefined;
  /** By the name of a method: a function that gets the stream of such a call, and answers in place of this node. */
  ownAnswers = {};
  /** Called behind the answer to an unsubscribe. */
  onRemoved = () => {};
  /** What it has seen so far. `pings`: the topics of each. */
  accepted = 0;
  pings = [];
  filters = [];
  publishes = [];

  static async start(stage, settings) {
    const node = Object.assign(new MockNode(), settings);
    node.#server = http2.createServer().on('stream', (stream, headers) => node.#serve(stream, headers[':path'])).listen(0, HOST);
    node.#server.on('connection', socket => {
      ++node.accepted;
      node.#connections.add(socket);
    });
    await once(node.#server, 'listening');
    node.address = `${HOST}:${node.#server.address().port}`;
    stage.programs.push(node);
    return node;
  }

  cut() {
    for (const socket of this.#connections) socket.destroy();
  }
  async end() {
    this.#server.close();
    this.cut();
  }

  heartbeat(fields = []) {
    const endpoints = this.endpoints.map(address => [Heartbeat.endpoints, address]);
    this.#send(ServerFrame.heartbeat, [[Heartbeat.partitioned, Number(this.partitioned)], ...endpoints, ...fields]);
  }
  /** A live message. */
  deliver(topic, payload, headers = {}) {
    this.#send(ServerFrame.deliver, [[2, messageOf(topic, payload, headers)]]);
  }
  /** The snapshot of a topic that has one value. */
  snapshot(topic, key, value) {
    this.#attach(topic, 0, [[TopicAttached.head, 1]]);
    this.#send(ServerFrame.deliver, [
      [1, this.#lane], [2, [[wire.Message.topic, topic], [wire.Message.payload, value], [wire.Message.key, key]]], [3, [[wire.Run.epoch, EPOCH], [wire.Run.count, 1]]],
    ]);
    this.#attach(topic, 1, [[TopicAttached.passed, 1], [TopicAttached.valuesSent, 1]]);
  }
  /** A message of the log of the last subscription with a start. */
  append(topic, key, payload, headers = {}) {
    const run = [[wire.Run.epoch, EPOCH], [wire.Run.baseOffset, ++this.#offset], [wire.Run.count, 1]];
    this.#attach(topic, this.#offset, []);
    this.#send(ServerFrame.deliver, [[1, this.#lane], [2, [...messageOf(topic, payload, headers), [wire.Message.key, key]]], [3, run]]);
  }
  checkpoint(sequence, ...forgotten) {
    const asOf = [[wire.StorePosition.store, 1n], [wire.StorePosition.sequence, sequence]];
    const checkpoint = [[wire.Checkpoint.asOf, asOf], ...forgotten.map(topic => [wire.Checkpoint.forgotten, topic])];
    this.#send(ServerFrame.attached, [[TopicAttached.lane, this.#lane], [TopicAttached.checkpoint, checkpoint]]);
  }
  #attach(topic, offset, fields) {
    const next = [[wire.Position.epoch, EPOCH], [wire.Position.offset, offset]];
    this.#send(ServerFrame.attached, [[TopicAttached.lane, this.#lane], [TopicAttached.topic, topic], [TopicAttached.next, next], ...fields]);
  }

  #serve(stream, path) {
    const answer = this.ownAnswers[path.split('/').at(-1)];
    if (answer !== undefined) return answer(stream.on('error', () => {}));
    if (!path.endsWith('/Session')) {
      return stream.on('error', () => {}).respond({ ':status': 200, 'grpc-status': 12, 'grpc-message': 'no such method' }, { endStream: true });
    }
    this.#stream = stream.on('error', () => {}).on('end', () => stream.end());
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' });
    let unread = Buffer.alloc(0);
    stream.on('data', chunk => {
      unread = Buffer.concat([unread, chunk]);
      for (let end; unread.length >= 5 && unread.length >= (end = 5 + unread.readUInt32BE(1)); unread = unread.subarray(end)) {
        this.#onFrame(new Fields(unread, 5, end));
      }
    });
  }
  #send(kind, fields) {
    if (this.silent || !this.#stream.writable) return;
    const frame = encode([[kind, fields]]);
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(frame.length, 1);
    this.#stream.write(Buffer.concat([prefix, frame]));
  }

  #onFrame(frame) {
    if (frame.has(ClientFrame.hello)) this.#onHello();
    if (frame.has(ClientFrame.ping)) this.#onPing(frame.message(ClientFrame.ping));
    if (frame.has(ClientFrame.publish)) this.#onPublishes(frame.message(ClientFrame.publish));
    for (const each of frame.message(ClientFrame.subscribe).messages(wire.SubscribeBatch.subscriptions)) this.#onSubscribe(each);
    for (const id of frame.message(ClientFrame.unsubscribe).numbers(wire.UnsubscribeBatch.ids)) {
      this.#send(ServerFrame.subscribed, [[wire.SubscribeResults.results, [[SubscribeResult.id, id], [SubscribeResult.verdict, REMOVED]]]]);
      this.onRemoved();
    }
  }
  #onHello() {
    this.#send(ServerFrame.welcome, [
      [Welcome.heartbeatMs, this.heartbeatMs], [Welcome.idempotencyKeys, Number(this.isCurrent)],
      [Welcome.user, ''], [Welcome.endpoint, this.address], [Welcome.partitioned, Number(this.partitioned)],
      ...this.endpoints.map(address => [Welcome.endpoints, address]),
    ]);
  }
  #onPing(ping) {
    const topics = ping.texts(wire.Ping.topics);
    this.pings.push(topics);
    // A packed field: varints without their tags.
    const indexes = topics.flatMap((topic, index) => (this.partitioned && this.isUnreachable(topic) ? [encode([[1, index]]).subarray(1)] : []));
    this.heartbeat(this.answersPings ? [[Heartbeat.nonce, ping.number(wire.Ping.nonce)], [Heartbeat.unreachable, Buffer.concat(indexes)]] : []);
  }
  #onSubscribe(subscribe) {
    const filter = subscribe.message(wire.Subscribe.filter);
    this.filters.push(filter.text(wire.Filter.text));
    const refusal = this.refusalOfSubscribe(subscribe);
    if (refusal !== undefined) {
      const result = [[SubscribeResult.id, subscribe.number(wire.Subscribe.id)], [SubscribeResult.verdict, REFUSED], [SubscribeResult.error, refusal]];
      return this.#send(ServerFrame.subscribed, [[wire.SubscribeResults.results, result]]);
    }
    const replay = subscribe.has(wire.Subscribe.start) ? [[SubscribeResult.lane, ++this.#lane], ...this.onStart(subscribe.message(wire.Subscribe.start))] : [];
    this.#send(ServerFrame.subscribed, [[wire.SubscribeResults.results, [[SubscribeResult.id, subscribe.number(wire.Subscribe.id)], ...replay]]]);
    const isLiteral = filter.number(wire.Filter.kind) === 0;
    if (replay.length > 0 && isLiteral) this.#attach(filter.text(wire.Filter.text), this.#offset, []);
  }
  #onPublishes(batch) {
    const outcomes = batch.messages(3).map((publish, index) => {
      this.publishes.push({ topic: publish.text(wire.Publish.topic), payload: publish.bytes(wire.Message.payload) });
      const position = [[wire.Position.epoch, EPOCH], [wire.Position.offset, this.#offset++]];
      const refusal = this.refusalOfPublish(publish);
      const outcome = refusal === undefined ? [[PublishOutcome.sum, 2]] : [[PublishOutcome.outcome, 1], [PublishOutcome.error, refusal]];
      return [wire.PublishResults.outcomes, [[PublishOutcome.sequence, batch.number(2) + index], [PublishOutcome.position, position], ...outcome]];
    });
    this.#send(ServerFrame.published, outcomes);
  }
}
