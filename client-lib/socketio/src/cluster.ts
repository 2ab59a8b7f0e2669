// SPDX-License-Identifier: Apache-2.0
//
// The other Socket.IO servers of a cluster, as one server sees them, and the questions that servers ask each other.
//
// Each server has a topic of its own. The outcome of a publish says how many subscribers the topic has, so a question to a server that
// was killed shows that it is absent, and nobody waits for its answer. Later questions are still sent to it: if it has only changed
// nodes, it is part of the answer as soon as it receives packets again.
import type { Message, Subscription } from 'belfry';
import { Answer, type AnswerHeader, type PieceHeader, type QuestionHeader, type Reply } from './answer.js';
import { isFrom, readFrame, writeFrame } from './frames.js';
import { expectJoins, joinsOf } from './joining.js';
import { Members } from './members.js';
import { Confirmations, PATIENCE, within } from './patience.js';
import { Question } from './question.js';
import { report } from './report.js';
import type { Sender } from './sender.js';
import { decodeValue, encodeValue } from './values.js';

const HEARTBEAT = 5000;
// In ms: how often to check that the servers whose answers are missing are still subscribed.
const CHECK = 200;
// In ms: how often to repeat a question to them.
const REPEAT = 2000;
// In ms: how long a new server waits for the greetings of the others.
const GREETINGS = 1000;
// In ms: how long the rest of an answer is kept for a server that does not ask for more.
const PAUSE_MAX = 30_000;

type Signal =
  | { kind: 'hello' | 'here'; parser?: string; beat?: true }
  | { kind: 'goodbye' }
  // From a server to itself, behind its probes.
  | { kind: 'echo'; check: number }
  | { kind: 'more'; id: number };
type Header = Signal | QuestionHeader | AnswerHeader | PieceHeader;

/** Sends an event to the listeners of all servers but the sender. Throws if it is over the broker's limit. */
export function emitToServers(sender: Sender, namespace: string, event: unknown[]): void {
  const header: Header = { kind: 'question', namespace, question: 'event', joining: joinsOf(sender.id) };
  void sender.publish(sender.topics.servers, writeFrame(sender.id, header, encodeValue(event)));
}

/** Answers the questions about a namespace. */
export interface Respondent {
  /** Without `reply`, nobody waits for an answer. */
  respond(question: string, content: unknown, reply: Reply | undefined): void;
}

export interface Asking extends Pick<QuestionHeader, 'namespace' | 'question' | 'exact'> {
  content: unknown;
  timeout: number;
  /** Called for each value in the answers. */
  onAnswer: (value: unknown) => void;
  /** The question may be sent again while answers are missing, because a broker may have failed with it. */
  repeat?: true;
  /** In ms: a server that does not respond at all for this long is left out, also of later questions, until it responds again. */
  unresponsiveTimeout?: number;
}

export class Cluster {
  readonly id: string;
  readonly confirmations = new Confirmations();
  readonly #parser: string;
  readonly #members: Members;
  readonly #respondents = new Map<string, Respondent>();
  readonly #questions = new Map<number, Question>();
  // By the id of the server that has asked, and that of its question.
  readonly #paused = new Map<string, { answer: Answer; timer: NodeJS.Timeout }>();
  readonly #subscriptions: Promise<Subscription>[];
  readonly #heartbeat: NodeJS.Timeout;
  #checks: NodeJS.Timeout | undefined;
  #lastCheck = 0;
  #lastQuestion = 0;
  // While this server is finding out who the others are; `patiently` resolves soon even without a broker.
  #greeting: { ended: Promise<void>; patiently: Promise<void> } | undefined;
  #onHeard: (() => void) | undefined;
  #closed = false;

  /** `parser`: the name of this server's parser. */
  constructor(readonly sender: Sender, parser: string) {
    this.id = sender.id;
    this.#parser = parser;
    this.#members = new Members(parser);
    const { client, topics } = sender;
    const receive = (message: Message): void => this.#receive(message);
    this.#subscriptions = [
      // After a gap, this server and the others may have missed each other's greetings, or have forgotten each other.
      client.subscribe({ topic: topics.servers }, receive, { onGap: () => this.#greet() }),
      // A server that has asked notices by itself that an answer is missing.
      client.subscribe({ topic: topics.server(this.id) }, receive, { onGap: () => {} }),
    ];
    // The others must know this server by the time that its first socket connects, which is before its greeting.
    void this.#signal(topics.servers, { kind: 'here', parser });
    this.#greet();
    this.#heartbeat = setInterval(() => this.#beat(), HEARTBEAT).unref();
  }

  /** Resolves when this server knows the servers that started before it. */
  get ready(): Promise<void> {
    return this.#greeting?.ended ?? Promise.resolve();
  }
  get closed(): boolean {
    return this.#closed;
  }
  get hasOtherParsers(): boolean {
    return this.#members.hasOtherParsers;
  }
  /** The number of servers, this one included. Calls in the same turn have the same result. */
  async count(): Promise<number> {
    await this.#greeting?.patiently;
    return 1 + this.#members.present;
  }
  /** Whether this is the id of a server of the cluster, this one included. */
  includes(id: string): boolean {
    return id === this.id || this.#members.has(id);
  }
  /** Whether a server that is still connected has ignored probes for `timeout` ms. */
  isUnresponsive(server: string, timeout = Infinity): boolean {
    // The last probe has only just left.
    return this.#members.unresponsiveFor(server) - CHECK >= timeout;
  }
  add(namespace: string, respondent: Respondent): void {
    this.#respondents.set(namespace, respondent);
  }
  /** The server leaves the cluster with its last namespace. */
  async remove(namespace: string, respondent: Respondent): Promise<void> {
    // The namespace may have been created again.
    if (this.#respondents.get(namespace) !== respondent) return;
    this.#respondents.delete(namespace);
    if (this.#respondents.size > 0) return;
    this.#closed = true;
    clearInterval(this.#heartbeat);
    clearInterval(this.#checks);
    this.#onHeard?.();
    // No answers arrive after this.
    for (const server of this.#members.all) this.#forget(server);
    for (const question of this.#questions.values()) question.seal();
    for (const subscription of this.#subscriptions) subscription.then(confirmed => confirmed.close(), () => {});
    if (this.#isConnected) await within(PATIENCE, this.#signal(this.sender.topics.servers, { kind: 'goodbye' }));
  }

  // ---- questions

  /** Asks all other servers. Resolves to undefined, or to the reason why answers are missing. Throws if the question is over the limit. */
  ask({ content, timeout, onAnswer, repeat, unresponsiveTimeout, ...about }: Asking): Promise<Error | undefined> {
    if (this.#closed || (this.#greeting === undefined && this.#members.all.length === 0)) return Promise.resolve(undefined);
    const id = ++this.#lastQuestion;
    const header: Header = { kind: 'question', ...about, id, pieces: true, joining: joinsOf(this.id) };
    const frame = writeFrame(this.id, header, encodeValue(content, about.exact));
    const question = new Question(timeout, onAnswer, unresponsiveTimeout);
    this.#questions.set(id, question);
    const resend = repeat && setInterval(() => this.#isConnected && question.waiting.forEach(server => this.#reach(server, frame)), REPEAT);
    void question.ended.then(() => {
      clearInterval(resend);
      this.#questions.delete(id);
    });
    this.#checks ??= setInterval(() => this.#check(), CHECK);

    const askAll = (): void => {
      for (const server of this.#members.all) if (question.add(server)) this.#reach(server, frame);
      this.#leaveOutUnresponsive(question);
    };
    try {
      askAll();
    } catch (error) {
      question.fail(error as Error);
      throw error;
    }
    if (this.#greeting === undefined) question.seal();
    else this.#greeting.ended.then(askAll).then(() => question.seal(), (error: Error) => question.fail(error));
    return question.ended;
  }
  /** Sends an event to the listeners of all other servers. */
  emit(namespace: string, event: unknown[]): void {
    emitToServers(this.sender, namespace, event);
  }
  #respond(from: string, header: QuestionHeader, content: unknown): void {
    const key = `${from}${header.id}`;
    const answer: Answer | undefined = header.id === undefined ? undefined : new Answer(this.sender, from, header, () => {
      this.#paused.set(key, { answer: answer!, timer: setTimeout(() => this.#paused.delete(key), PAUSE_MAX).unref() });
    });
    const respondent = this.#respondents.get(header.namespace);
    if (respondent === undefined) answer?.reply([]);
    else respondent.respond(header.question, content, answer?.reply);
  }
  #resume(key: string): void {
    const paused = this.#paused.get(key);
    this.#paused.delete(key);
    clearTimeout(paused?.timer);
    paused?.answer.resume();
  }

  // ---- members

  #greet(): void {
    if (this.#greeting !== undefined || this.#closed) return;
    const ended = this.#exchangeGreetings().catch(error => report('cannot reach the other Socket.IO servers', error)).then(() => {
      this.#greeting = undefined;
    });
    this.#greeting = { ended, patiently: within(PATIENCE + GREETINGS, ended) };
  }
  async #exchangeGreetings(): Promise<void> {
    await Promise.all(this.#subscriptions);
    if (this.#closed) return;
    const hello = this.#frame({ kind: 'hello', parser: this.#parser });
    const { subscribers = 0 } = await this.sender.client.publish(this.sender.topics.servers, hello, { counts: true });
    await within(GREETINGS, new Promise<void>(resolve => {
      this.#onHeard = () => {
        if (this.#closed || this.#members.present >= subscribers - 1) resolve();
      };
      this.#onHeard();
    }));
    this.#onHeard = undefined;
  }
  #beat(): void {
    if (this.#isConnected) void this.#signal(this.sender.topics.servers, { kind: 'here', parser: this.#parser, beat: true });
  }
  #check(): void {
    const missing = this.#missing;
    if (this.#isConnected && missing.size > 0) {
      // A running server answers a greeting at once, however long the question takes.
      for (const server of missing) this.#reach(server, this.#frame({ kind: 'hello', parser: this.#parser }));
      void this.#signal(this.sender.topics.server(this.id), { kind: 'echo', check: ++this.#lastCheck });
    }
    if (this.#questions.size > 0) return;
    clearInterval(this.#checks);
    this.#checks = undefined;
  }
  /** The servers whose answers are missing. */
  get #missing(): Set<string> {
    return new Set([...this.#questions.values()].flatMap(question => question.waiting));
  }
  #onEcho(check: number): void {
    // A late echo shows that this server or its node is slow, which says nothing about the others.
    if (check !== this.#lastCheck) return;
    for (const server of this.#missing) this.#members.addUnresponsive(server, CHECK);
    for (const question of this.#questions.values()) this.#leaveOutUnresponsive(question);
  }
  #leaveOutUnresponsive(question: Question): void {
    for (const server of question.waiting) if (this.isUnresponsive(server, question.unresponsiveTimeout)) question.lose(server);
  }
  #forget(server: string): void {
    this.#members.forget(server);
    for (const question of this.#questions.values()) question.lose(server);
  }

  // ---- messages

  #receive({ payload }: Message): void {
    if (this.#closed) return;
    if (isFrom(this.id, payload)) {
      const { header } = readFrame<Header>(payload);
      if (header.kind === 'here' && header.beat) for (const server of this.#members.countSilence()) this.#forget(server);
      if (header.kind === 'echo') this.#onEcho(header.check);
      return;
    }
    const { from, header, body } = readFrame<Header>(payload);
    if (header.kind === 'goodbye') return this.#forget(from);
    if (header.kind === 'hello' || header.kind === 'here') this.#members.hear(from, header.parser);
    // An unknown sender may be an emitter.
    else if (this.#members.has(from)) this.#members.hear(from);
    this.#onHeard?.();
    if ('joining' in header) expectJoins(header.joining!);
    if (header.kind === 'hello') {
      this.#reach(from, this.#frame({ kind: 'here', parser: this.#parser }));
    } else if (header.kind === 'question') {
      this.#respond(from, header, decodeValue(body));
    } else if (header.kind === 'answer' || header.kind === 'piece') {
      const expected = this.#questions.get(header.id)?.receive({ from, header, body });
      if (expected && header.pause) void this.#signal(this.sender.topics.server(from), { kind: 'more', id: header.id });
    } else if (header.kind === 'more') {
      this.#resume(`${from}${header.id}`);
    }
  }
  /** Sends a frame to one server, and learns whether it is subscribed. */
  #reach(server: string, frame: string | Buffer): void {
    // The outcome says nothing about questions that are asked later.
    const lastQuestion = this.#lastQuestion;
    this.sender.publish(this.sender.topics.server(server), frame, { counts: true }).then(
      ({ subscribers }) => {
        this.#members.setSubscribed(server, subscribers !== 0);
        if (subscribers === 0) for (const [id, question] of this.#questions) if (id <= lastQuestion) question.lose(server);
      },
      // The client reports the failure. The question ends at its timeout.
      () => {},
    );
  }
  async #signal(topic: string, signal: Signal): Promise<void> {
    await this.sender.client.publish(topic, this.#frame(signal)).catch(() => {});
  }
  #frame(signal: Signal): string | Buffer {
    return writeFrame(this.id, signal, encodeValue(null));
  }
  get #isConnected(): boolean {
    return this.sender.client.state === 'connected';
  }
}
