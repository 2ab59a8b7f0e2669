// SPDX-License-Identifier: Apache-2.0
//
// The other Socket.IO servers of a cluster, as one server sees them, and the questions that servers ask each other.
//
// Each server has a topic of its own. The outcome of a publish says how many subscribers the topic has, so the first question to a
// server that was killed shows that the server has gone, and nobody waits for its answer. A frozen server is still subscribed. It
// counts as gone after three heartbeats without a message.
import { randomBytes } from 'node:crypto';
import type { Client, Message, Subscription } from 'belfry';
import { ID_LENGTH, isFrom, readFrame, writeFrame } from './frames.js';
import { Question } from './question.js';
import { report } from './report.js';
import type { Topics } from './topics.js';
import { decodeValue, encodeValue } from './values.js';

const HEARTBEAT = 5000;
const SILENT_HEARTBEATS = 3;
// In ms: how often to check that the servers whose answers are missing are still subscribed.
const CHECK = 200;
// In ms: how often to repeat a question to them.
const REPEAT = 2000;
// In ms: how long a new server waits for the greetings of the others.
const GREETINGS = 1000;

type Header =
  | { kind: 'hello' | 'here' | 'goodbye' }
  | { kind: 'question'; namespace: string; question: string; id?: number }
  | { kind: 'answer'; id: number; last: boolean };

/** Sends an event to the listeners of all servers but the one with the id `from`. */
export function emitToServers(client: Client, topics: Topics, from: string, namespace: string, event: unknown[]): void {
  const header: Header = { kind: 'question', namespace, question: 'event' };
  // A rejection needs no handler here: the client reports what was not published.
  void client.publish(topics.servers, writeFrame(from, header, encodeValue(event)));
}

export function newId(): string {
  return randomBytes((ID_LENGTH * 3) / 4).toString('base64url');
}

/** Sends an answer, in one part or in several. */
export type Reply = (values: unknown[], last?: boolean) => void;

/** Answers the questions about a namespace. */
export interface Respondent {
  /** Without `reply`, nobody waits for an answer. */
  respond(question: string, content: unknown, reply: Reply | undefined): void;
}

export class Cluster {
  readonly id = newId();
  /** Resolves when this server knows the servers that started before it. */
  readonly ready: Promise<void>;
  readonly #client: Client;
  readonly #topics: Topics;
  readonly #respondents = new Map<string, Respondent>();
  // When the last message of each other server arrived.
  readonly #others = new Map<string, number>();
  readonly #questions = new Map<number, Question>();
  readonly #subscriptions: Promise<Subscription>[];
  readonly #heartbeat: NodeJS.Timeout;
  #checks: NodeJS.Timeout | undefined;
  #lastQuestion = 0;
  #greeted: (() => void) | undefined;

  constructor(client: Client, topics: Topics) {
    this.#client = client;
    this.#topics = topics;
    // Gaps need no report: the server that has asked notices that an answer is missing.
    const receive = (message: Message): void => this.#receive(message);
    this.#subscriptions = [topics.servers, topics.server(this.id)].map(topic => client.subscribe({ topic }, receive, { onGap: () => {} }));
    this.ready = this.#greet().catch(error => report('cannot reach the other Socket.IO servers', error));
    this.#heartbeat = setInterval(() => this.#beat(), HEARTBEAT);
    this.#heartbeat.unref();
  }

  get others(): ReadonlyMap<string, number> {
    return this.#others;
  }
  /** Whether this is the id of a server of the cluster, this one included. */
  includes(id: string): boolean {
    return id === this.id || this.#others.has(id);
  }
  add(namespace: string, respondent: Respondent): void {
    this.#respondents.set(namespace, respondent);
  }
  /** The server leaves the cluster with its last namespace. */
  async remove(namespace: string): Promise<void> {
    this.#respondents.delete(namespace);
    if (this.#respondents.size > 0) return;
    clearInterval(this.#heartbeat);
    clearInterval(this.#checks);
    this.#greeted?.();
    // No answers arrive after this.
    for (const server of [...this.#others.keys()]) this.#lose(server);
    await Promise.allSettled([
      this.#publish(this.#topics.servers, { kind: 'goodbye' }),
      ...this.#subscriptions.map(async subscription => (await subscription).close()),
    ]);
  }

  /**
   * Asks all other servers, and calls `onAnswer` for each value in their answers. Resolves with the number of servers that have not
   * answered. `repeat`: the question may be sent again while answers are missing, because a broker may have failed with it.
   */
  ask(
    namespace: string, question: string, content: unknown, timeout: number, onAnswer: (value: unknown) => void, repeat = false,
  ): Promise<number> {
    if (this.#others.size === 0) return Promise.resolve(0);
    const id = ++this.#lastQuestion;
    const frame = this.#frame({ kind: 'question', namespace, question, id }, content);
    const asked = new Question(this.#others.keys(), timeout, onAnswer);
    this.#questions.set(id, asked);
    const send = (): void => {
      for (const server of asked.waiting) this.#reach(server, frame);
    };
    send();
    const resend = repeat ? setInterval(send, REPEAT) : undefined;
    void asked.ended.then(() => {
      clearInterval(resend);
      this.#questions.delete(id);
    });
    this.#checks ??= setInterval(() => this.#check(), CHECK);
    return asked.ended;
  }
  /** Sends an event to the listeners of all other servers. */
  emit(namespace: string, event: unknown[]): void {
    emitToServers(this.#client, this.#topics, this.id, namespace, event);
  }

  // ---- members

  async #greet(): Promise<void> {
    await Promise.all(this.#subscriptions);
    const { subscribers = 0 } = await this.#client.publish(this.#topics.servers, this.#frame({ kind: 'hello' }), { counts: true });
    if (this.#others.size >= subscribers - 1) return;
    await new Promise<void>(resolve => {
      const timer = setTimeout(resolve, GREETINGS);
      this.#greeted = () => {
        if (this.#others.size < subscribers - 1 && this.#respondents.size > 0) return;
        clearTimeout(timer);
        resolve();
      };
    });
  }
  #hear(server: string): void {
    if (this.#respondents.size === 0) return;
    this.#others.set(server, performance.now());
    this.#greeted?.();
  }
  #beat(): void {
    const silent = performance.now() - SILENT_HEARTBEATS * HEARTBEAT;
    for (const [server, heard] of this.#others) if (heard < silent) this.#lose(server);
    void this.#publish(this.#topics.servers, { kind: 'here' });
  }
  #check(): void {
    const missing = new Set([...this.#questions.values()].flatMap(question => [...question.waiting]));
    for (const server of missing) this.#reach(server, this.#frame({ kind: 'here' }));
    if (this.#questions.size > 0) return;
    clearInterval(this.#checks);
    this.#checks = undefined;
  }
  #lose(server: string): void {
    this.#others.delete(server);
    for (const question of this.#questions.values()) question.lose(server);
  }

  // ---- messages

  #receive({ payload }: Message): void {
    if (isFrom(this.id, payload)) return;
    const { from, header, body } = readFrame<Header>(payload);
    if (header.kind === 'hello' || header.kind === 'here') this.#hear(from);
    if (header.kind === 'hello') this.#reach(from, this.#frame({ kind: 'here' }));
    else if (header.kind === 'goodbye') this.#lose(from);
    else if (header.kind === 'question') this.#respond(from, header, decodeValue(body));
    else if (header.kind === 'answer') this.#questions.get(header.id)?.answer(from, decodeValue(body) as unknown[], header.last);
  }
  #respond(from: string, { namespace, question, id }: Header & { kind: 'question' }, content: unknown): void {
    const reply: Reply | undefined = id === undefined ? undefined : (values, last = true) => {
      void this.#publish(this.#topics.server(from), { kind: 'answer', id, last }, values);
    };
    const respondent = this.#respondents.get(namespace);
    if (respondent === undefined) reply?.([]);
    else respondent.respond(question, content, reply);
  }
  // A server without a subscription to its topic has gone.
  #reach(server: string, frame: string | Buffer): void {
    this.#client.publish(this.#topics.server(server), frame, { counts: true }).then(
      ({ subscribers }) => {
        if (subscribers === 0) this.#lose(server);
      },
      // The client reports the failure. The question ends at its timeout.
      () => {},
    );
  }
  async #publish(topic: string, header: Header, content: unknown = null): Promise<void> {
    await this.#client.publish(topic, this.#frame(header, content)).catch(() => {});
  }
  #frame(header: Header, content: unknown = null): string | Buffer {
    return writeFrame(this.id, header, encodeValue(content));
  }
}
