// SPDX-License-Identifier: Apache-2.0
//
// Decides whether the leaders of the topics in which a connection holds keys still count it as present. Each topic has a time,
// `dangerFrom`, from which its leader may count the client as absent.
//
//     the node reaches all leaders    each frame confirms all topics
//     the node is partitioned         only an answer of a topic's leader confirms that topic
//     no connection                   no topic is confirmed
//
// It has no clock and no timers. Times are in ms, on any monotonic clock.

// The broker drops a session after three silent heartbeat intervals. Its last sign of life from this client is at most one
// interval older than this client's from the broker.
const CONFIRMED_INTERVALS = 2;
// How long a topic may be in danger before the client changes nodes. The first is enough to read what a node has sent while this
// process stood still. It doubles with each move, because a leader may be unreachable from every node.
const PATIENCE_FIRST = 500;
const PATIENCE_MAX = 300_000;

export class Contact {
  // `users`: clients that share the connection. `dangerFrom`: from confirmations while the node is partitioned.
  readonly #topics = new Map<string, { users: number; dangerFrom: number }>();
  #state: 'disconnected' | 'connected' | 'partitioned' = 'disconnected';
  #dangerFrom = -Infinity;
  #confirmedFor = 0;
  #patience = PATIENCE_FIRST;
  // When `checkMove` first found a topic in danger, in this session.
  #dangerSeen: number | undefined;

  get partitioned(): boolean {
    return this.#state === 'partitioned';
  }
  /** No client holds or awaits a key. */
  get isEmpty(): boolean {
    return this.#topics.size === 0;
  }
  dangerFrom(topic: string): number {
    return Math.max(this.#dangerFrom, this.#topics.get(topic)?.dangerFrom ?? -Infinity);
  }
  inDanger(now: number): string[] {
    return now < this.#dangerFrom ? [] : [...this.#topics.keys()].filter(topic => now >= this.dangerFrom(topic));
  }
  /** Those that were confirmed longest ago come first. */
  topics(): string[] {
    return [...this.#topics].sort(([, a], [, b]) => (a.dangerFrom === b.dangerFrom ? 0 : a.dangerFrom - b.dangerFrom)).map(([topic]) => topic);
  }

  /** A client holds or awaits keys in this topic, until it calls `remove`. */
  add(topic: string): void {
    const known = this.#topics.get(topic);
    if (known === undefined) this.#topics.set(topic, { users: 1, dangerFrom: -Infinity });
    else ++known.users;
  }
  remove(topic: string): void {
    if (--this.#topics.get(topic)!.users === 0) this.#topics.delete(topic);
    if (this.#topics.size === 0) this.#onAllConfirmed();
  }

  // ---- the session

  onWelcome(now: number, heartbeat: number, partitioned: boolean): void {
    this.#confirmedFor = CONFIRMED_INTERVALS * heartbeat;
    this.onHeartbeat(now, partitioned);
  }
  onHeartbeat(now: number, partitioned: boolean): void {
    if (!partitioned && this.#state !== 'connected') for (const topic of this.#topics.values()) topic.dangerFrom = -Infinity;
    this.#state = partitioned ? 'partitioned' : 'connected';
    this.onFrame(now);
  }
  onFrame(now: number): void {
    if (this.#state === 'connected') this.#dangerFrom = now + this.#confirmedFor;
  }
  /** The node has shown that it reaches the leader of this topic. */
  confirm(topic: string, now: number): void {
    const known = this.#topics.get(topic);
    if (known !== undefined && this.partitioned) known.dangerFrom = now + this.#confirmedFor;
  }
  onEnd(now: number): void {
    this.#state = 'disconnected';
    this.#dangerSeen = undefined;
    this.#dangerFrom = Math.min(this.#dangerFrom, now);
    for (const topic of this.#topics.values()) topic.dangerFrom = Math.min(topic.dangerFrom, now);
  }

  // ---- moving

  /** To be called regularly. Returns a topic if it is time to try another node for its sake. */
  checkMove(now: number): string | undefined {
    if (this.#state === 'disconnected') return undefined;
    const topic = this.inDanger(now).at(0);
    if (topic === undefined) this.#onAllConfirmed();
    else this.#dangerSeen ??= now;
    return now - (this.#dangerSeen ?? now) >= this.#patience ? topic : undefined;
  }
  onMove(): void {
    this.#patience = Math.min(2 * this.#patience, PATIENCE_MAX);
  }
  #onAllConfirmed(): void {
    this.#dangerSeen = undefined;
    this.#patience = PATIENCE_FIRST;
  }
}
