// SPDX-License-Identifier: Apache-2.0

/** A question to other servers. It ends when each of them has answered or has gone, or at its timeout. */
export class Question {
  /** Resolves with the number of servers that have not answered. */
  readonly ended: Promise<number>;
  readonly #waiting: Set<string>;
  readonly #onAnswer: (value: unknown) => void;
  #end!: (missing: number) => void;

  constructor(servers: Iterable<string>, timeout: number, onAnswer: (value: unknown) => void) {
    this.#waiting = new Set(servers);
    this.#onAnswer = onAnswer;
    this.ended = new Promise(resolve => (this.#end = resolve));
    const timer = setTimeout(() => this.#end(this.#waiting.size), timeout);
    void this.ended.then(() => clearTimeout(timer));
    this.#endIfAnswered();
  }

  get waiting(): ReadonlySet<string> {
    return this.#waiting;
  }
  /** `last`: the answer of this server is complete. */
  answer(server: string, values: unknown[], last: boolean): void {
    if (!this.#waiting.has(server)) return;
    for (const value of values) this.#onAnswer(value);
    if (last) this.lose(server);
  }
  lose(server: string): void {
    this.#waiting.delete(server);
    this.#endIfAnswered();
  }
  #endIfAnswered(): void {
    if (this.#waiting.size === 0) this.#end(0);
  }
}
