// SPDX-License-Identifier: Apache-2.0
//
// The keys whose messages a subscription receives, and the changes that the broker has not confirmed yet. When the subscription is about
// to be made again, callers need not wait for that: it continues from its position, with all keys.
import { InvalidOption } from './errors.js';
import { describe } from './arguments.js';
import type { Field } from './protobuf.js';
import * as wire from './wire.js';

interface Waiting {
  resolve: () => void;
  reject: (why: unknown) => void;
}

export class SelectedKeys {
  readonly #wanted: Set<string>;
  #more = new Set<string>();
  #fewer = new Set<string>();
  // Callers whose change goes into the next frame, and those of each frame that has no answer yet.
  #next: Waiting[] = [];
  #asked: Waiting[][] = [];

  constructor(keys: Iterable<string>) {
    this.#wanted = new Set(checkKeys(keys));
  }

  has(key: string): boolean {
    return this.#wanted.has(key);
  }
  /** The broker has not confirmed all changes. */
  get unanswered(): boolean {
    return this.#asked.length > 0;
  }
  /** There are changes to send. */
  get changed(): boolean {
    return this.#more.size + this.#fewer.size + this.#next.length > 0;
  }

  /** Resolves when the broker has confirmed the keys. */
  add(keys: Iterable<string>): Promise<void> {
    for (const key of checkKeys(keys)) {
      if (this.#wanted.has(key)) continue;
      this.#wanted.add(key);
      this.#more.add(key);
      this.#fewer.delete(key);
    }
    // Another caller may be adding the same keys.
    if (this.#more.size === 0 && !this.unanswered) return Promise.resolve();
    return new Promise((resolve, reject) => this.#next.push({ resolve, reject }));
  }
  remove(keys: Iterable<string>): void {
    for (const key of checkKeys(keys)) {
      if (!this.#wanted.delete(key)) continue;
      this.#more.delete(key);
      this.#fewer.add(key);
    }
  }

  /** About the size of `allFields` in a frame. */
  get size(): number {
    let bytes = 0;
    for (const key of this.#wanted) bytes += sizeOf(key);
    return bytes;
  }
  /** For the first Subscribe. */
  allFields(): Field[] {
    const fields: Field[] = [...this.#wanted].map(key => [wire.Subscribe.keys, key]);
    this.#more.clear();
    this.#fewer.clear();
    this.#ask();
    // Without any key, the broker would send all messages.
    return fields.length > 0 ? fields : [[wire.Subscribe.keys, '']];
  }
  /** For a later one: the changes, as far as they fit into a frame. */
  changes(bytesMax: number): Field[] {
    const fields: Field[] = [];
    let bytes = 0;
    for (const [keys, field] of [[this.#fewer, wire.Subscribe.withoutKeys], [this.#more, wire.Subscribe.keys]] as const) {
      for (const key of keys) {
        bytes += sizeOf(key);
        if (fields.length > 0 && bytes > bytesMax) break;
        keys.delete(key);
        fields.push([field, key]);
      }
    }
    if (this.#more.size + this.#fewer.size > 0) this.#asked.push([]);
    else this.#ask();
    return fields;
  }
  #ask(): void {
    this.#asked.push(this.#next);
    this.#next = [];
  }
  onAnswer(): void {
    for (const { resolve } of this.#asked.shift() ?? []) resolve();
  }
  /** The subscription will be made again. */
  restart(): void {
    for (const { resolve } of this.#takeWaiting()) resolve();
  }
  end(why: Error): void {
    for (const { reject } of this.#takeWaiting()) reject(why);
  }
  #takeWaiting(): Waiting[] {
    return [...this.#asked.splice(0).flat(), ...this.#next.splice(0)];
  }
}

function sizeOf(key: string): number {
  return 4 + key.length * 3;
}

export function checkKeys(keys: unknown): string[] {
  const isList = typeof (keys as Iterable<unknown> | undefined)?.[Symbol.iterator] === 'function';
  if (!isList) throw new InvalidOption(`keys: must be a list of strings, not ${describe(keys)}`);
  const list = typeof keys === 'string' ? [keys] : [...(keys as Iterable<string>)];
  for (const key of list) {
    if (typeof key !== 'string') throw new InvalidOption(`keys: must be strings, not ${describe(key)}`);
  }
  return list;
}
