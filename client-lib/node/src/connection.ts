// SPDX-License-Identifier: Apache-2.0
//
// The one connection to the cluster, which it keeps up by itself:
//
//     waiting -> opening -> live -> ending -> waiting ...          close() -> closed
//
// A new attempt begins only when the last call has ended, so frames of two sessions never mix. After a break it returns to the
// same node first, because only that one can resume the session. A node that is silent, or cut off from its cluster, is tried last.
import { ArrivalOrder } from './arrival-order.js';
import { Backoff } from './backoff.js';
import { Call, SharedConnections, type Frame } from './call.js';
import { Contact } from './contact.js';
import { Endpoints } from './endpoints.js';
import { BelfryError, errorFrom, guard, toError } from './errors.js';
import { LoginRenewal } from './login-renewal.js';
import type { Message } from './message.js';
import { targetOf, type CheckedOptions, type State } from './options.js';
import { encode, Fields, withRoom, type Field } from './protobuf.js';
import { Notices } from './notices.js';
import { Observers } from './observers.js';
import { Pings } from './pings.js';
import { Publishes } from './publishes.js';
import type { Requests } from './requests.js';
import { Routes } from './routes.js';
import { Timers } from './timers.js';
import { SharedTurn } from './turn.js';
import { VERSION } from './version.js';
import * as wire from './wire.js';

const { ServerFrame, ClientFrame, Welcome, Hello, Heartbeat, GoAway } = wire;
// A ServerFrame of a newer broker.
const UNKNOWN = 16;
const UNNUMBERED = new Set<number>([ServerFrame.welcome, ServerFrame.heartbeat, ServerFrame.goAway, ServerFrame.notice]);

const ACK_BYTES = 256 << 10;
// After so many silent heartbeat intervals the other side is dead.
const SILENT_INTERVALS = 3;
const CONNECT_TIMEOUT = 5000;
// While other nodes are known, one that does not answer for so long is passed over; twice as long in each further round.
const ANSWER_PATIENCE = 1000;
// How long outcomes may hold up a move to another node, and the broker the end of the call after Goodbye.
const MOVE_GRACE = 1000;
const GOODBYE_GRACE = 500;
// Sessions that end sooner have longer waits between them.
const SETTLED_SESSION = 2000;
// A worker that is away for a second loses its jobs.
const MOVE_WAIT_MAX = 250;
const BACKOFF = [50, 5000] as const;
// A fetch stays open for as long as the application takes, and a broker allows 100 calls on a connection.
const SHARED_FETCHES_MAX = 50;

export class Connection {
  readonly observers = new Observers();
  readonly notices = new Notices(this.observers);
  /** Ends the subscription that continues under this name, and saves its position. */
  readonly named = new Map<string, () => Promise<void>>();
  /** Of each request, the filters whose handlers have replied. */
  readonly replied = new WeakMap<Message, string[]>();
  readonly publishes: Publishes;
  readonly routes: Routes;
  readonly contact = new Contact();
  /** Its consumers share one turn of the event loop while members or leases depend on its heartbeats. */
  readonly turn = new SharedTurn(() => !this.contact.isEmpty);
  readonly order = new ArrivalOrder(this.turn);
  /** Beside the session: for short calls, and for fetches. */
  readonly calls = new SharedConnections();
  readonly fetches = new SharedConnections(SHARED_FETCHES_MAX);
  /** Of all its clients, since the first has asked. */
  requests: Requests | undefined;
  readonly #pings = new Pings();
  readonly backlog = this.#pings.backlog;
  readonly #options: CheckedOptions;
  readonly #endpoints: Endpoints;
  readonly #attempts = new Backoff(...BACKOFF);
  readonly #sessions = new Backoff(BACKOFF[0], SETTLED_SESSION);
  readonly #refusals = new Backoff(...BACKOFF);
  readonly #timers = new Timers();
  readonly #login: LoginRenewal;
  #phase: 'waiting' | 'opening' | 'live' | 'ending' | 'closed' = 'waiting';
  #closing = false;
  #connects = 0;
  #failures = 0;
  #silentAttempts = 0;
  #incarnation = BigInt(Date.now()) * 1000n;
  #raise = 60_000_000n;
  /** Why there is no connection. */
  problem: BelfryError | undefined;
  /** As the last Welcome has said. */
  user = '';

  #call: Call | undefined;
  #endpoint = '';
  #writing = 0;
  #flushing = false;
  #endReason: BelfryError | undefined;
  #moving = false;

  // Of the session, across breaks.
  #resumeToken: Buffer = Buffer.alloc(0);
  #nodeAddress = '';
  #received = 0;
  #unacknowledged = 0;
  #frameMax = 1 << 20;

  #liveSince = 0;
  #heard = 0;
  #heartbeat = 5000;
  // When the broker was last sent a ping. The wall clock also runs while the machine is suspended.
  #pinged = { steady: 0, wall: 0 };
  // The nonce of a ping whose answer the publishes wait for.
  #probe: number | undefined;
  // The deadline that the timer is set to.
  #watched = Infinity;

  constructor(options: CheckedOptions) {
    this.#options = options;
    this.#endpoints = new Endpoints(options.servers);
    this.publishes = new Publishes(options.publishBytes, () => this.#wake(), error => this.notices.publishFailed(error));
    this.routes = new Routes(() => this.#wake());
    this.#login = new LoginRenewal(options, this.#timers, {
      onToken: token => this.#phase === 'live' && this.#write([[ClientFrame.auth, [[wire.Auth.token, token]]]]),
      onFailed: why => this.notices.report(why),
    });
    void this.#open();
  }

  get state(): State {
    if (this.#closing) return 'closed';
    if (this.#phase === 'live') return 'connected';
    return this.#connects > 0 ? 'reconnecting' : 'connecting';
  }
  get name(): string {
    return this.#options.name;
  }
  /** Attempts since the last one that was welcomed. */
  get failures(): number {
    return this.#failures;
  }
  /** Where a plain call finds a node: first the one that it is connected to. */
  get addresses(): string[] {
    return [...new Set([...(this.#phase === 'live' ? [this.#endpoint] : []), ...this.#options.servers, ...this.#otherNodes()])];
  }

  /** In ms: handlers that keep the event loop for longer put members and leases at risk. Infinity if there are none. */
  get stallMax(): number {
    return this.contact.isEmpty ? Infinity : this.#heartbeat;
  }

  /** A client begins to hold or await keys in this topic. */
  watchTopic(topic: string): void {
    this.contact.add(topic);
    this.#probeAfterStandstill();
    if (this.contact.partitioned) this.#ping([topic]);
  }
  /** Moves to another node if this one does not keep the client in touch with the leaders of those topics. */
  checkContact(): void {
    const topic = this.contact.checkMove(performance.now());
    if (topic === undefined || this.#phase !== 'live' || this.#otherNodes().length === 0) return;
    this.contact.onMove();
    const silence = performance.now() - this.#heard;
    this.#abandonNode(silence < (SILENT_INTERVALS - 1) * this.#heartbeat
      ? new BelfryError('OWNER_AWAY', `${this.#endpoint} cannot reach the leader of ${topic}`, { retryable: true, told: true })
      : this.#unresponsive(Math.round(silence)));
  }

  /** Ends the session. What has no outcome fails. Resolves when the connection is gone. */
  async close(): Promise<void> {
    if (this.#closing) return;
    this.#closing = true;
    this.#clearTimers();
    this.publishes.close(new BelfryError('CLIENT_CLOSED', 'the client was closed'));
    this.notices.close();
    this.routes.close(undefined);
    this.calls.close();
    this.fetches.close();
    this.#emitState(undefined);
    const call = this.#call;
    if (this.#phase === 'live') {
      this.#goodbye('closed');
    } else if (call !== undefined) {
      call.end();
    } else {
      this.#phase = 'closed';
    }
    await call?.gone;
  }

  // ---- an attempt

  async #open(): Promise<void> {
    this.#phase = 'opening';
    this.#endpoint = this.#endpoints.next();
    this.#endReason = undefined;
    let target;
    try {
      target = await targetOf(this.#endpoint, this.#options);
    } catch (error) {
      return this.#onEnd(error instanceof BelfryError ? error : new BelfryError('UNAUTHENTICATED', `cannot get a token: ${toError(error).message}`, { cause: error }));
    }
    if (this.#closing) {
      this.#phase = 'closed';
      return;
    }
    const round = Math.min(Math.floor(this.#silentAttempts / 2), 10);
    const patience = this.#endpoints.size === 1 ? CONNECT_TIMEOUT : Math.min(CONNECT_TIMEOUT, ANSWER_PATIENCE * 2 ** round);
    this.#timers.set('answer', patience, () => {
      ++this.#silentAttempts;
      this.#endNow(new BelfryError('CONNECTION_LOST', `${this.#endpoint} is not responding`, { retryable: true }));
    });
    this.#timers.set('welcome', CONNECT_TIMEOUT, () => this.#endNow(new BelfryError('CONNECTION_LOST', `${this.#endpoint} did not complete the handshake`, { retryable: true })));
    let call: Call | undefined;
    try {
      call = new Call('Broker/Session', target, {
        onReached: () => this.#timers.clear('answer'),
        onFrame: (buffer, start, end) => {
          if (call === this.#call) this.#onFrame(buffer, start, end);
        },
        onEnd: error => {
          if (call === this.#call || this.#call === undefined) this.#onEnd(error);
        },
      });
    } catch (error) {
      return this.#onEnd(new BelfryError('CONNECTION_LOST', toError(error).message, { cause: error }));
    }
    this.#call = call;
    const hello: Field[] = [
      [Hello.minVersion, 1], [Hello.maxVersion, 1], [Hello.clientId, this.#options.name], [Hello.incarnation, this.#incarnation],
      [Hello.library, 'belfry-node'], [Hello.libraryVersion, VERSION],
    ];
    if (this.#resumeToken.length > 0) hello.push([Hello.resumeToken, this.#resumeToken], [Hello.receivedThrough, this.#received]);
    this.#write([[ClientFrame.hello, hello]]);
  }

  #onEnd(error: BelfryError | undefined): void {
    this.#clearTimers();
    this.#call = undefined;
    this.#writing = 0;
    const lived = this.#phase === 'live' || this.#liveSince > 0 ? performance.now() - this.#liveSince : -1;
    const wasLive = this.#liveSince > 0;
    this.contact.onEnd(performance.now());
    this.#pings.clear();
    this.#probe = undefined;
    this.#liveSince = 0;
    if (this.#closing) {
      this.#phase = 'closed';
      return;
    }
    this.#phase = 'waiting';
    ++this.#failures;
    const why = this.#endReason ?? error ?? new BelfryError('CONNECTION_LOST', 'the broker ended the session', { retryable: true });
    this.problem = why;
    if (why.code === 'SLOW_SUBSCRIBER') this.routes.endSlow(why);
    if (why.code === 'TAKEN_OVER' || (why.code === 'VERSION_MISMATCH' && this.#connects > 0)) this.notices.report(why);
    if (wasLive && !this.#moving) this.#endpoints.preferSame(this.#endpoint, this.#nodeAddress);
    let wait = this.#attempts.next();
    if (wasLive) {
      this.#attempts.reset();
      wait = this.#moving ? 0 : this.#attempts.next();
      if (lived >= SETTLED_SESSION) this.#sessions.reset();
      // Sessions are not to begin too often; the time that this one lasted counts as waited.
      else wait = Math.max(wait, this.#sessions.next() - lived);
      if (this.#moving) wait = Math.min(wait, MOVE_WAIT_MAX);
    }
    // The broker does not change its mind by being asked.
    if (['UNAUTHENTICATED', 'PERMISSION_DENIED', 'VERSION_MISMATCH'].includes(why.code)) wait = BACKOFF[1] * (0.5 + Math.random() / 2);
    if (why.code === 'STALE_INCARNATION' && this.#connects === 0) {
      // This process has just started, so the other one is gone, and the clock was set back since.
      this.#incarnation += this.#raise;
      this.#raise *= 60n;
    }
    this.#moving = false;
    this.#emitState(why);
    this.#timers.set('retry', wait, () => void this.#open(), /*keepsProcess=*/ true);
    this.#watchDeadlines();
  }

  // Ends the call because of what it did not do.
  #endNow(reason: BelfryError): void {
    this.#phase = 'ending';
    this.#endReason = reason;
    this.#call?.end(reason);
  }
  // Without waiting for outcomes or for an answer to Goodbye, which may never come.
  #abandonNode(reason: BelfryError): void {
    const others = this.#otherNodes();
    this.#moving = others.length > 0;
    this.#endpoints.prefer(others);
    this.#endNow(reason);
  }
  #otherNodes(): string[] {
    return this.#endpoints.otherThan([this.#endpoint, this.#nodeAddress]);
  }
  #unresponsive(milliseconds: number): BelfryError {
    return new BelfryError('HEARTBEAT_TIMEOUT', `${this.#endpoint} has been unresponsive for ${milliseconds} ms`, { retryable: true });
  }
  #goodbye(reason: string): void {
    this.#phase = 'ending';
    this.#write([[ClientFrame.goodbye, [[wire.Goodbye.reason, reason]]]]);
    this.#call!.finish();
    this.#timers.set('goodbye', GOODBYE_GRACE, () => this.#call?.end());
  }

  // ---- frames

  #onFrame(buffer: Buffer, start: number, end: number): void {
    this.#heard = performance.now();
    // A ServerFrame is one field: a tag, a length, a body. Kinds above 15 are those of newer brokers.
    let at = start;
    let kind = buffer[at++] >>> 3;
    if (kind > 15) {
      kind = UNKNOWN;
      while (buffer[at++] > 127);
    }
    while (buffer[at++] > 127);
    try {
      if (kind !== ServerFrame.welcome && this.#phase !== 'live' && this.#phase !== 'ending') {
        if (kind === ServerFrame.goAway) this.#endpoints.prefer(new Fields(buffer, at, end).texts(GoAway.targets));
        return;
      }
      if (kind !== ServerFrame.heartbeat) this.contact.onFrame(this.#heard);
      if (kind === ServerFrame.deliver) this.routes.deliver(buffer, at, end);
      else this.#onRare(kind, new Fields(buffer, at, end));
    } catch (error) {
      this.#endNow(new BelfryError('PROTOCOL_ERROR', `the broker sent a frame that this client cannot read: ${toError(error).message}`, { cause: error }));
      return;
    }
    if (UNNUMBERED.has(kind)) return;
    ++this.#received;
    this.#unacknowledged += end - start;
    if (this.#unacknowledged >= ACK_BYTES) {
      this.#unacknowledged = 0;
      this.#write([[ClientFrame.ack, [[wire.Acknowledge.framesThrough, this.#received]]]]);
    }
  }

  #onRare(kind: number, body: Fields): void {
    if (kind === ServerFrame.welcome) return this.#onWelcome(body);
    if (kind === ServerFrame.subscribed) {
      const refusal = this.routes.onResults(body);
      if (refusal === undefined) return;
      this.notices.report(new BelfryError(refusal.code, `the broker is temporarily refusing subscriptions; retrying: ${refusal.message}`, { told: true }));
      this.#timers.set('subscribe', this.#refusals.next(), () => this.routes.tryAgain());
    } else if (kind === ServerFrame.attached) {
      this.routes.onAttached(body);
    } else if (kind === ServerFrame.gap) {
      this.routes.onGap(body);
    } else if (kind === ServerFrame.published) {
      this.publishes.onResults(body);
    } else if (kind === ServerFrame.heartbeat) {
      this.#onHeartbeat(body);
    } else if (kind === ServerFrame.goAway) {
      this.#onGoAway(body);
    } else if (kind === ServerFrame.notice) {
      this.notices.report(errorFrom(body.message(1)));
    }
  }

  #onWelcome(welcome: Fields): void {
    if (this.#phase !== 'opening') throw new Error('a second welcome');
    // The first release with this flag is 0.6.
    if (welcome.number(Welcome.idempotencyKeys) === 0) {
      const fix = 'upgrade its cluster through 0.6, or with all nodes stopped';
      return this.#endNow(new BelfryError('VERSION_MISMATCH', 'the broker is older than 0.6', { fix }));
    }
    this.#timers.clear('answer');
    this.#timers.clear('welcome');
    this.#phase = 'live';
    this.problem = undefined;
    this.#failures = this.#silentAttempts = 0;
    this.#liveSince = this.#heard = performance.now();
    this.#pinged = { steady: this.#heard, wall: Date.now() };
    this.#unacknowledged = 0;
    const limits = welcome.message(Welcome.limits);
    this.publishes.payloadMax = limits.number(wire.Limits.payloadBytes) || 64 << 20;
    this.#frameMax = limits.number(wire.Limits.frameBytes) || 1 << 20;
    const resumed = welcome.number(Welcome.resumed) !== 0 && this.#resumeToken.length > 0;
    ++this.#connects;
    if (resumed) {
      this.publishes.onResumed(welcome.number(Welcome.publishesThrough));
    } else {
      this.#received = 0;
      this.publishes.onNewSession();
    }
    this.routes.onSession(resumed);
    this.#resumeToken = Buffer.from(welcome.bytes(Welcome.resumeToken));
    this.user = welcome.text(Welcome.user);
    this.#nodeAddress = welcome.text(Welcome.endpoint);
    this.#endpoints.learn(welcome.texts(Welcome.endpoints), welcome.texts(Welcome.fallbacks));
    this.#login.endsIn(welcome.number(Welcome.loginEndsMs));
    this.#heartbeat = Math.max(10, welcome.number(Welcome.heartbeatMs) || 5000);
    this.#timers.set('heartbeat', this.#heartbeat, () => this.#beat());
    this.contact.onWelcome(this.#heard, this.#heartbeat, welcome.number(Welcome.partitioned) !== 0);
    if (this.contact.partitioned) this.#ping(this.contact.topics());
    this.#emitState(undefined);
    this.#flush();
    this.#watchDeadlines();
  }

  #onHeartbeat(heartbeat: Fields): void {
    this.#probeAfterStandstill();
    this.#endpoints.learn(heartbeat.texts(Heartbeat.endpoints), heartbeat.texts(Heartbeat.fallbacks));
    const ends = heartbeat.number(Heartbeat.loginEndsMs);
    if (ends > 0) this.#login.endsIn(ends);
    const { contact } = this;
    const wasPartitioned = contact.partitioned;
    contact.onHeartbeat(this.#heard, heartbeat.number(Heartbeat.partitioned) !== 0);
    for (const topic of this.#pings.reached(heartbeat)) contact.confirm(topic, this.#heard);
    if (contact.partitioned && !wasPartitioned) this.#ping(contact.topics());
    if (this.#probe !== undefined && heartbeat.number(Heartbeat.nonce) >= this.#probe) {
      this.#timers.clear('probe');
      this.#probe = undefined;
      this.#flush();
    }
  }

  #beat(): void {
    const now = performance.now();
    this.#probeAfterStandstill();
    if (now - this.#heard >= SILENT_INTERVALS * this.#heartbeat) return this.#abandonNode(this.#unresponsive(SILENT_INTERVALS * this.#heartbeat));
    this.#ping(this.contact.partitioned ? this.contact.topics() : []);
    this.#timers.set('heartbeat', this.#heartbeat, () => this.#beat());
  }
  // If this process has stood still, the broker may have ended the session, and the news has not been read yet. A publish that is
  // written now would have an unknown outcome, so publishes wait until a ping is answered, or for the next connection.
  #probeAfterStandstill(): void {
    const now = performance.now();
    const silence = Math.max(now - this.#pinged.steady, Date.now() - this.#pinged.wall);
    if (silence <= (SILENT_INTERVALS - 1) * this.#heartbeat || this.#phase !== 'live') return;
    this.#heard = Math.max(this.#heard, now - (SILENT_INTERVALS - 1) * this.#heartbeat);
    this.#timers.set('heartbeat', this.#heartbeat, () => this.#beat());
    this.#ping([]);
    this.#probe = this.#pings.nonce;
    this.#watchProbe(now);
  }
  // The end of the connection may never arrive, for instance through a NAT that has forgotten it.
  #watchProbe(since: number): void {
    this.#timers.set('probe', ANSWER_PATIENCE, () => {
      // The answer may be behind other frames.
      if (this.#heard > since) this.#watchProbe(performance.now());
      else this.#endNow(this.#unresponsive(ANSWER_PATIENCE));
    });
  }
  #ping(topics: string[]): void {
    this.#pinged = { steady: performance.now(), wall: Date.now() };
    this.#unacknowledged = 0;
    for (const ping of this.#pings.next(this.#received, topics)) this.#write([[ClientFrame.ping, ping]]);
  }

  #onGoAway(goAway: Fields): void {
    if (this.#moving || this.#phase !== 'live') return;
    const reason = goAway.has(GoAway.reason) ? errorFrom(goAway.message(GoAway.reason)) : new BelfryError('SHUTTING_DOWN', 'the node is shutting down');
    this.#timers.set('move', goAway.number(GoAway.afterMs), () => {
      this.#moving = true;
      this.#endReason = reason;
      this.#endpoints.prefer(goAway.texts(GoAway.targets));
      // Nothing new is published here any more. What is in flight may still get its outcomes.
      this.#timers.set('leave', MOVE_GRACE, () => this.#leave());
      this.#leaveIfIdle();
    });
  }
  #leaveIfIdle(): void {
    if (this.#moving && this.#phase === 'live' && !this.publishes.inFlight) this.#leave();
  }
  #leave(): void {
    this.#timers.clear('leave');
    if (this.#phase === 'live') this.#goodbye('asked to leave');
  }

  // ---- writing

  // Once for all that happens in this turn.
  #wake(): void {
    if (this.#flushing || this.#phase !== 'live') {
      this.#watchDeadlines();
      return;
    }
    this.#flushing = true;
    process.nextTick(() => {
      this.#flushing = false;
      this.#flush();
    });
  }
  #flush(): void {
    if (this.#phase !== 'live') return;
    for (let frame; (frame = this.routes.nextFrame(this.#frameMax)) !== undefined; ) this.#send(withRoom(frame));
    this.#leaveIfIdle();
    if (this.publishes.hasUnsent) this.#probeAfterStandstill();
    while (!this.#moving && this.#probe === undefined) {
      const next = this.publishes.nextFrame(this.#writing > 0);
      if (next === undefined) break;
      this.#send(next.frame, next.written);
    }
    this.#watchDeadlines();
  }
  #send(frame: Frame, written?: () => void): void {
    const call = this.#call;
    ++this.#writing;
    call!.write(frame, () => {
      if (call !== this.#call) return;
      --this.#writing;
      written?.();
      this.#flush();
    });
  }
  #write(frame: Field[]): void {
    this.#call?.write(withRoom(encode(frame)));
  }

  // ---- time

  #watchDeadlines(): void {
    const next = this.publishes.nextDeadline;
    if (next >= this.#watched || this.#closing) return;
    this.#watched = next;
    // Somebody may wait for it, and nothing else may keep the process.
    this.#timers.set('deadline', Math.max(10, next - performance.now()), () => {
      this.#watched = Infinity;
      this.publishes.expire(performance.now(), this.problem);
      this.#watchDeadlines();
    }, /*keepsProcess=*/ true);
  }
  #clearTimers(): void {
    this.#timers.clearAll();
    this.#watched = Infinity;
  }
  #emitState(why: BelfryError | undefined): void {
    for (const { onState } of [...this.observers]) {
      guard(() => onState?.(this.state, why), error => {
        this.notices.report(new BelfryError('HANDLER_THREW', `onState threw: ${toError(error).message}`, { cause: error }));
      });
    }
  }
}
