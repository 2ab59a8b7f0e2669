// SPDX-License-Identifier: Apache-2.0
//
// Publishes that wait for their topic's leader (ADR 0039). After an OWNER_AWAY, a topic's publishes queue here in order. The first
// is retried alone, and the others follow once it is no longer rejected. Other topics are not held up.
import type { PublishError } from './errors.js';

// In ms.
const INTERVAL = 200;
// A publish must have this much more time left than the last retry took to be rejected, so that it ends with a known result.
const MARGIN = 100;
const TIME_MIN = INTERVAL + MARGIN;

export interface Retry {
  bytes: number;
  deadline: number;
}

/** The queue of all other publishes. */
export interface Pipeline<R> {
  /** Returns the sequence of the last publish that was added. */
  last(): number;
  isSettledThrough(sequence: number): boolean;
  send(retry: R): void;
  fail(retry: R, error: PublishError): void;
}

interface Topic<R> {
  error: PublishError;
  /** Since the last retry. */
  wasRejected: boolean;
  /** No later sequence is of this topic. */
  sentThrough: number;
  retriedAt?: number;
  rejected: { sequence: number; retry: R }[];
  /** These were published after all that is rejected or in flight. */
  queued: R[];
}

export class PublishRetries<R extends Retry> {
  readonly #pipeline: Pipeline<R>;
  readonly #bytesMax: number;
  readonly #topics = new Map<string, Topic<R>>();
  bytes = 0;
  /** When to call advance() next. */
  due = Infinity;

  constructor(pipeline: Pipeline<R>, bytesMax: number) {
    this.#pipeline = pipeline;
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#topics.size === 0;
  }
  has(topic: string): boolean {
    return !this.isEmpty && this.#topics.has(topic);
  }

  onRejected(name: string, sequence: number, retry: R, error: PublishError): void {
    const topic = this.#topics.get(name) ?? { error, wasRejected: true, sentThrough: this.#pipeline.last(), rejected: [], queued: [] };
    this.#topics.set(name, topic);
    topic.wasRejected = true;
    this.due = Math.min(this.due, performance.now() + INTERVAL);
    if (this.#admit(retry, error)) topic.rejected.push({ sequence, retry });
  }
  /** For a new publish to a topic that it `has`. */
  queue(name: string, retry: R): void {
    const topic = this.#topics.get(name)!;
    if (this.#admit(retry, topic.error)) topic.queued.push(retry);
  }
  /** This publish may be stored, so a retry of an earlier one would be out of order. */
  onPassed(name: string, sequence: number): void {
    const topic = this.#topics.get(name);
    if (topic !== undefined) topic.rejected = topic.rejected.filter(each => each.sequence > sequence || this.#drop(each.retry, topic.error));
  }

  advance(now: number): void {
    if (now < this.due) return;
    for (const [name, topic] of this.#topics) {
      this.#expire(topic, now + TIME_MIN);
      if (!this.#pipeline.isSettledThrough(topic.sentThrough)) continue;
      if (topic.wasRejected) this.#expire(topic, now + (now - (topic.retriedAt ?? now)) + MARGIN);
      topic.retriedAt = now;
      topic.queued = topic.rejected.splice(0).sort((a, b) => a.sequence - b.sequence).map(each => each.retry).concat(topic.queued);
      if (!topic.wasRejected || topic.queued.length === 0) this.#topics.delete(name);
      for (const retry of topic.queued.splice(0, topic.wasRejected ? 1 : Infinity)) {
        this.bytes -= retry.bytes;
        this.#pipeline.send(retry);
      }
      topic.wasRejected = false;
      topic.sentThrough = this.#pipeline.last();
    }
    this.due = this.isEmpty ? Infinity : now + INTERVAL;
  }
  close(): void {
    for (const topic of this.#topics.values()) this.#expire(topic, Infinity);
    this.#topics.clear();
    this.due = Infinity;
  }

  #admit(retry: R, error: PublishError): boolean {
    const hasRoom = this.bytes < this.#bytesMax;
    this.bytes += retry.bytes;
    return (hasRoom && retry.deadline > performance.now() + TIME_MIN) || this.#drop(retry, error);
  }
  #expire(topic: Topic<R>, time: number): void {
    const stays = (retry: R): boolean => retry.deadline > time || this.#drop(retry, topic.error);
    topic.rejected = topic.rejected.filter(each => stays(each.retry));
    // A notice handler may publish meanwhile.
    topic.queued = topic.queued.splice(0).filter(stays).concat(topic.queued);
  }
  #drop(retry: R, error: PublishError): false {
    this.bytes -= retry.bytes;
    this.#pipeline.fail(retry, error);
    return false;
  }
}
