// SPDX-License-Identifier: Apache-2.0
//
// How far a browser, or a server, has received the messages to a namespace: for each sender, the number of the last message. The
// messages of one sender arrive in order, whatever their topics, so a place says for each message whether it was received.
//
// As text, a place is the offset that Socket.IO appends to packets. Its time says how far back the log has to be read.
import { ID_LENGTH } from './frames.js';

const SEPARATOR = '.';

interface Sender {
  number: number;
  /** When this message arrived, in ms. */
  at: number;
}

export class Place {
  readonly #senders: Map<string, Sender>;
  /** In seconds: the place covers all messages that were sent before this time. */
  #time: number;
  #text: string | undefined;

  constructor(senders: Iterable<[string, Sender]> = [], time = 0) {
    this.#senders = new Map(senders);
    this.#time = time;
  }

  static from(numbers: Iterable<[sender: string, number: number]>): Place {
    return new Place([...numbers].map(([id, number]) => [id, { number, at: 0 }]));
  }
  /** Returns undefined for a text that no Place has written. */
  static parse(text: string): Place | undefined {
    const [time, ...senders] = text.split(SEPARATOR);
    if (senders.length === 0 || !/^[0-9a-z]{1,8}$/.test(time)) return undefined;
    const numbers = senders.filter(each => each !== '').map((each): [string, Sender] =>
      [each.slice(0, ID_LENGTH), { number: parseInt(each.slice(ID_LENGTH), 36), at: 0 }]);
    return numbers.every(([, { number }]) => number >= 0) ? new Place(numbers, parseInt(time, 36)) : undefined;
  }
  toString(): string {
    return (this.#text ??= this.#time.toString(36) + SEPARATOR + this.textBeyond());
  }
  /** The senders of which this place has later messages than the other. Appended to the text of the other, it stands for both places. */
  textBeyond(other?: Place): string {
    let text = '';
    for (const [id, { number }] of this.#senders) {
      if (other === undefined || number > other.of(id)) text += id + number.toString(36) + SEPARATOR;
    }
    return text;
  }

  get time(): number {
    return this.#time;
  }
  /** The place covers all messages that were sent until now. */
  touch(): void {
    const time = Math.floor(Date.now() / 1000);
    if (time === this.#time) return;
    this.#time = time;
    this.#text = undefined;
  }
  of(sender: string): number {
    return this.#senders.get(sender)?.number ?? 0;
  }
  /** Returns false if this message, or a later one, was received before. */
  advance(sender: string, number: number): boolean {
    const known = this.#senders.get(sender);
    if (known === undefined) {
      this.#senders.set(sender, { number, at: Date.now() });
    } else {
      if (number <= known.number) return false;
      known.number = number;
      known.at = Date.now();
    }
    this.#text = undefined;
    return true;
  }
  /** Adds what the other place has received. */
  merge(other: Place): void {
    this.#time = Math.max(this.#time, other.#time);
    this.#text = undefined;
    for (const [id, { number }] of other.#senders) this.advance(id, number);
  }
  copy(): Place {
    const copy = new Place();
    copy.merge(this);
    return copy;
  }
  and(other: Place): Place {
    const both = this.copy();
    both.merge(other);
    return both;
  }
  /** Has only the senders of which this place has later messages than the other. */
  beyond(other: Place): Place {
    return new Place([...this.copy().#senders].filter(([id, { number }]) => number > other.of(id)));
  }
  lower(sender: string, number: number): void {
    const known = this.#senders.get(sender);
    if (known === undefined || known.number <= number) return;
    known.number = number;
    this.#text = undefined;
  }
  /** Removes the senders whose last message came before a time in ms, except those that are still there. */
  forget(before: number, isThere: (sender: string) => boolean): void {
    for (const [id, { at }] of this.#senders) {
      if (at < before && !isThere(id) && this.#senders.delete(id)) this.#text = undefined;
    }
  }
}
