// SPDX-License-Identifier: Apache-2.0
//
// The other servers that one server knows.
//
//     present --- no subscription to its topic ---> absent       killed, or on its way to another node
//     absent  --- any message, or a subscription -> present
//     either  --- goodbye, or silence ------------> forgotten
//
// Silence is counted in this server's own heartbeats as they come back from the broker. While this server is cut off or frozen, it
// therefore forgets nobody.

// A frozen server is still subscribed, and would make every question fail.
const SILENT_HEARTBEATS = 3;
// An absent server that comes back later than this is known again by its greeting.
const ABSENT_HEARTBEATS = 12;

interface Member {
  present: boolean;
  silence: number;
  /** In ms: for how long it has ignored probes. */
  unresponsiveFor: number;
  /** Unknown until the server has said hello. */
  parser: string | undefined;
}

export class Members {
  readonly #members = new Map<string, Member>();
  readonly #parser: string;
  #hasOtherParsers = false;

  /** `parser`: of this server. */
  constructor(parser: string) {
    this.#parser = parser;
  }

  /** The absent ones, too. */
  get all(): string[] {
    return [...this.#members.keys()];
  }
  get present(): number {
    return [...this.#members.values()].filter(({ present }) => present).length;
  }
  get hasOtherParsers(): boolean {
    return this.#hasOtherParsers;
  }
  has(server: string): boolean {
    return this.#members.has(server);
  }
  unresponsiveFor(server: string): number {
    const member = this.#members.get(server);
    return member?.present ? member.unresponsiveFor : 0;
  }

  hear(server: string, parser?: string): void {
    const before = this.#members.get(server)?.parser;
    this.#members.set(server, { present: true, silence: 0, unresponsiveFor: 0, parser: parser ?? before });
    if (parser !== undefined && parser !== before) this.#compareParsers();
  }
  setSubscribed(server: string, subscribed: boolean): void {
    const member = this.#members.get(server);
    if (member === undefined || member.present === subscribed) return;
    member.present = subscribed;
    if (subscribed) member.silence = 0;
  }
  addUnresponsive(server: string, milliseconds: number): void {
    const member = this.#members.get(server);
    if (member !== undefined) member.unresponsiveFor += milliseconds;
  }
  forget(server: string): void {
    this.#members.delete(server);
    this.#compareParsers();
  }
  /** A heartbeat of this server has come back. Returns the servers that have been silent for too long. */
  countSilence(): string[] {
    const silent = [...this.#members].filter(([, member]) => ++member.silence > (member.present ? SILENT_HEARTBEATS : ABSENT_HEARTBEATS));
    return silent.map(([server]) => server);
  }

  #compareParsers(): void {
    this.#hasOtherParsers = [...this.#members.values()].some(({ parser = this.#parser }) => parser !== this.#parser);
  }
}
