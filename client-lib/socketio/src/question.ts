// SPDX-License-Identifier: Apache-2.0
import type { AnswerHeader, PieceHeader } from './answer.js';
import { readFrame, type Frame } from './frames.js';
import { timerDelay } from './patience.js';
import { decodeValue } from './values.js';

/** What has arrived of the answer of a server. */
interface Progress {
  parts: number;
  pieces: Uint8Array[];
}

/** A question to other servers. It ends when each of them has answered or has gone, when one cannot answer, or at its timeout. */
export class Question {
  /** Resolves to undefined, or to the reason why answers are missing. */
  readonly ended: Promise<Error | undefined>;
  readonly #asked = new Set<string>();
  readonly #waiting = new Map<string, Progress>();
  readonly #onAnswer: (value: unknown) => void;
  #sealed = false;
  #end!: (failure: Error | undefined) => void;

  /** `unresponsiveTimeout`: in ms; a server that ignores probes for this long is left out. */
  constructor(timeout: number, onAnswer: (value: unknown) => void, readonly unresponsiveTimeout?: number) {
    this.#onAnswer = onAnswer;
    this.ended = new Promise(resolve => (this.#end = resolve));
    const timer = setTimeout(() => {
      const why = this.#waiting.size > 0 ? `missing ${this.#waiting.size} responses` : 'the other servers are not known yet';
      this.fail(new Error(`timeout reached: ${why}`));
    }, timerDelay(timeout));
    void this.ended.then(() => clearTimeout(timer));
  }

  get waiting(): string[] {
    return [...this.#waiting.keys()];
  }
  /** Returns false if the server was asked before, or if no more servers are asked. */
  add(server: string): boolean {
    if (this.#sealed || this.#asked.has(server)) return false;
    this.#asked.add(server);
    this.#waiting.set(server, { parts: 0, pieces: [] });
    return true;
  }
  /** All servers have been added. */
  seal(): void {
    this.#sealed = true;
    this.#endIfAnswered();
  }
  /** Returns false if the message was not expected. After a lost message, the answer of that server stays incomplete. */
  receive({ from, header, body }: Frame<AnswerHeader | PieceHeader>): boolean {
    const progress = this.#waiting.get(from);
    if (progress === undefined || header.part !== progress.parts) return false;
    ++progress.parts;
    if (header.kind === 'answer') {
      this.#answer({ from, header, body });
    } else {
      progress.pieces.push(body[0] as Uint8Array);
      if (header.last) this.#answer(readFrame(Buffer.concat(progress.pieces.splice(0))));
    }
    return true;
  }
  lose(server: string): void {
    this.#waiting.delete(server);
    this.#endIfAnswered();
  }
  fail(failure: Error): void {
    this.#end(failure);
    this.#waiting.clear();
    this.#sealed = true;
  }

  #answer({ from, header, body }: Frame<AnswerHeader>): void {
    if (header.failure !== undefined) return this.fail(new Error(`another server cannot serialize its response: ${header.failure}`));
    for (const value of decodeValue(body) as unknown[]) this.#onAnswer(value);
    if (header.last) this.lose(from);
  }
  #endIfAnswered(): void {
    if (this.#sealed && this.#waiting.size === 0) this.#end(undefined);
  }
}
