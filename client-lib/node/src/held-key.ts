// SPDX-License-Identifier: Apache-2.0
//
// Keeps one value in the broker as a client's claims want it. At most one write is under way.
//
//     to write -- stored --> held -- a later message without this holder, or a doubt --> to write
//         '-- CONDITION_FAILED --> taken -- its turn after a later removal, or a doubt --> to write     (leases)
//     the last claim ends, or the one that has the lease --> to release -- stored --> to write for the next claim, or forgotten
import type { Claim, ClaimOwner } from './claim.js';
import { addressOf, hiddenFilter, SILENT, watch, type Link } from './client-topics.js';
import { BelfryError, isShortage, type PublishError } from './errors.js';
import type { Message } from './message.js';
import { idOfPosition, positionOfId, type Position } from './positions.js';
import type { Published } from './publishes.js';
import type { Serving } from './serving.js';
import type { Subscription } from './subscription.js';

/** What a key needs of its topic. */
export interface KeyOwner {
  link: Link;
  serving: Serving;
  /** The client's holder topic. */
  holder(): string;
  /** The broker has confirmed the subscriptions to the holder and to the log, which will bring the messages of this key. */
  isReady(key: HeldKey): boolean;
  /** Why the broker refuses one of them for now. */
  refusal(): BelfryError | undefined;
  /** The broker refuses a write until it has memory or disk space again. */
  onShortage(why: BelfryError): void;
  /** The topic's leader has answered a write, which has found the value in this log. */
  onOutcome(epoch: string): void;
  forget(key: HeldKey): void;
}

// In ms, after a write that has failed for now.
const WRITE_AGAIN = 250;
// In ms: how long each waiter for a lease leaves to the one before it, and over how long those that the broker has not named spread out.
const TURN = 100;
const SPREAD = 400;
const REMOVED = 'the broker removed it or granted it to another client';
const OUT_OF_TOUCH = "the client has not reached the topic's leader for almost leaveAfter";

export class HeldKey implements ClaimOwner {
  readonly topic: string;
  readonly key: string;
  readonly kind: Claim['kind'];
  readonly #owner: KeyOwner;
  // A lease is for the first. Of members, the last has the latest data.
  #claims: Claim[] = [];
  readonly #requests = new Map<Claim, { subscription: Subscription; confirmed: boolean }>();
  #stage: 'to write' | 'held' | 'taken' | 'to release' = 'to write';
  #writer: 'idle' | 'writing' | 'stopped' = 'idle';
  // The client is closing, and finishes its work before the key is released.
  #pause: Promise<void> | undefined;
  // Rises when the write under way is not enough any more.
  #version = 0;
  // The versions at which a member's data last changed, and which the broker has stored.
  #changedAt = 0;
  #storedAt = -1;
  // The broker may count this client among the holders.
  #written = false;
  // Of the last outcome; older messages are no news.
  #asOf: Position | undefined;
  #seen: { position: Position; hasValue: boolean; isMine: boolean; next: string | undefined } | undefined;
  // While the lease is free, and other waiters go first.
  #turn: NodeJS.Timeout | undefined;
  // Of the last write, if it may pass.
  #failure: BelfryError | undefined;
  #leaseNumber = 0;
  #onReleased: (() => void)[] = [];

  constructor(owner: KeyOwner, { topic, key, kind }: Claim) {
    this.#owner = owner;
    this.topic = topic;
    this.key = key;
    this.kind = kind;
  }

  // ---- claims

  add(claim: Claim): void {
    claim.begin(this);
    this.#claims.push(claim);
    if (this.kind === 'member') {
      // Also instead of a release that has not been sent yet.
      this.#stage = 'to write';
      this.#tellReleased();
      claim.since = this.#changedAt = ++this.#version;
    } else if (this.#claims.length > 1) {
      claim.onTaken();
    }
    this.reconcile();
  }
  update(claim: Claim): number {
    if (this.kind === 'member') this.#claims = [...this.#claims.filter(other => other !== claim), claim];
    this.#changedAt = this.#version + 1;
    this.doubt();
    return this.#version;
  }
  remove(claim: Claim): Promise<void> {
    // The next claim of this client gets a lease with a new number.
    const releases = this.kind === 'lease' ? this.#claims[0] === claim : this.#claims.length === 1;
    this.#claims = this.#claims.filter(other => other !== claim);
    this.#stopServing(claim);
    // The others may have waited for this claim's subscription.
    queueMicrotask(() => this.reconcile());
    if (releases) this.#stage = 'to release';
    // The work that a closing client waits for may itself wait for this promise.
    if (!releases || this.#writer === 'stopped' || this.#pause !== undefined) return Promise.resolve();
    return new Promise(resolve => this.#onReleased.push(resolve));
  }
  obstacle(claim: Claim): BelfryError | undefined {
    return this.#owner.link.connection.problem ?? this.#owner.refusal() ?? this.#requests.get(claim)?.subscription.route?.refusal ?? this.#failure;
  }
  notice(error: Error): void {
    this.#owner.link.connection.notices.report(error);
  }

  fail(why: BelfryError): void {
    for (const claim of [...this.#claims]) claim.fail(why);
  }
  /** The client is closing: ends all claims. The release of a lease waits for `work`. */
  drain(why: BelfryError, handOver: boolean, work: Promise<void>): void {
    if (this.#claims.length === 0) return;
    if (this.kind === 'lease') this.#pause = work;
    else if (handOver) this.abandon();
    for (const claim of [...this.#claims]) claim.cancel(why);
  }
  /** Nothing is written any more: the broker removes the value when the holder has been away for `leaveAfter`. */
  abandon(): void {
    this.#writer = 'stopped';
    clearTimeout(this.#turn);
    this.#owner.forget(this);
    this.#tellReleased();
  }

  // ---- news

  onMessage(message: Message, position: Position): void {
    const holder = ` ${this.#owner.holder()}`;
    const isMine = message.headerValues('belfry-hold').some(hold => hold.endsWith(holder));
    this.#seen = { position, hasValue: message.payload.length > 0, isMine, next: message.headerValues('belfry-next').at(0) };
    this.reconcile();
  }
  /** What is known of the key may be outdated; a write finds out. */
  doubt(): void {
    ++this.#version;
    if (this.#stage !== 'to release') this.#stage = 'to write';
    this.reconcile();
  }
  /** Of the log that the last outcome came from. */
  get epoch(): string | undefined {
    return this.#asOf?.epoch;
  }
  get isWriting(): boolean {
    return this.#writer === 'writing';
  }
  /** Gives up a lease before the broker gives it to another client. `away`: for so many ms the broker may have missed this client. */
  onAway(away: number): void {
    const [first] = this.#claims;
    if (first?.state === 'held' && away >= first.leaveAfter * 0.75) first.lose(OUT_OF_TOUCH);
  }

  // ---- writing

  /** Takes the next step, if one is due. */
  reconcile(): void {
    if (this.#writer === 'idle') this.#takeSeen();
    // The listener of a lost lease may have started a write.
    if (this.#writer !== 'idle') return;
    if (this.#stage === 'to release' && !this.#written) {
      this.#tellReleased();
      if (this.#claims.length === 0) return this.abandon();
      this.#stage = 'to write';
    }
    if (this.#stage === 'to release') {
      void this.#write(undefined);
    } else if (this.#stage === 'to write' && this.#owner.isReady(this)) {
      // Clients that see a member can ask it at once.
      if (this.kind === 'lease') void this.#write(this.#claims[0]);
      else if (this.#claims.filter(claim => !this.#serve(claim)).length === 0) void this.#write(this.#claims.at(-1));
    } else if (this.#stage === 'held' && this.kind === 'lease' && this.#serve(this.#claims[0])) {
      this.#claims[0].onHeld(this.#leaseNumber);
    }
  }

  #takeSeen(): void {
    const seen = this.#seen;
    this.#seen = undefined;
    // The topic deals with messages of other logs.
    if (seen === undefined || seen.position.epoch !== this.#asOf?.epoch || seen.position.offset <= this.#asOf.offset) return;
    clearTimeout(this.#turn);
    if (this.#stage === 'held' && !seen.isMine) {
      this.#stage = 'to write';
      this.#loseLease();
    } else if (this.#stage === 'taken' && (!seen.hasValue || seen.isMine)) {
      const wait = seen.next === undefined || seen.isMine ? 0 : waitBehind(seen.next, this.#owner.holder());
      if (wait === 0) this.#stage = 'to write';
      else this.#turn = setTimeout(() => this.#stage === 'taken' && this.doubt(), wait).unref();
    }
  }
  #loseLease(): void {
    const [first] = this.#claims;
    if (this.kind !== 'lease' || first === undefined) return;
    if (first.state === 'held') first.lose(REMOVED);
    else this.#stopServing(first);
  }

  // Without a claim: the release.
  async #write(claim: Claim | undefined): Promise<void> {
    const version = this.#version;
    this.#writer = 'writing';
    this.#written = true;
    clearTimeout(this.#turn);
    if (this.#pause !== undefined) await this.#pause;
    if (!this.isWriting) return;
    const headers = {
      // A release goes by the holder alone.
      'belfry-hold': `${claim?.leaveAfter ?? 10_000}ms ${this.#owner.holder()}`,
      'belfry-lease': claim?.kind === 'lease' ? 'new' : undefined,
      // A write that only checks must not replace the data of another client's later join.
      'belfry-renew': claim?.kind === 'member' && this.#storedAt >= this.#changedAt ? idOfPosition(this.#asOf!) : undefined,
    };
    const outcome = await this.#owner.link.connection.publishes.add(this.topic, claim?.data ?? '', { ack: 'stored', key: this.key, headers })
      .catch((error: PublishError) => error);
    this.#failure = outcome instanceof BelfryError && (outcome.retryable || outcome.published === 'unknown') ? outcome : undefined;
    if (this.#failure !== undefined) {
      if (isShortage(this.#failure)) this.#owner.onShortage(this.#failure);
      this.#tellReleased();
      await new Promise(resolve => setTimeout(resolve, WRITE_AGAIN).unref());
    } else if (claim === undefined) {
      // After a refusal another release would be refused, too.
      this.#written = false;
      this.#tellReleased();
    } else {
      this.#onWritten(outcome, version);
    }
    if (!this.isWriting) return;
    this.#writer = 'idle';
    this.reconcile();
  }

  #onWritten(outcome: Published | PublishError, version: number): void {
    const taken = outcome instanceof BelfryError;
    if (taken && (this.kind === 'member' || outcome.code !== 'CONDITION_FAILED')) return this.fail(outcome);
    this.#asOf = taken ? positionOfId(outcome.currentId ?? '0-0') : outcome.position!;
    this.#owner.onOutcome(this.#asOf.epoch);
    if (taken) this.#written = false;
    else this.#storedAt = version;
    const number = taken ? 0 : outcome.sum ?? 0;
    // The claim that this write was for has ended.
    if (this.#stage === 'to release') return;
    if (this.#version === version) this.#stage = taken ? 'taken' : 'held';
    const claims = this.kind === 'lease' ? this.#claims.slice(0, 1) : this.#claims;
    if (number !== this.#leaseNumber) this.#loseLease();
    this.#leaseNumber = number;
    for (const claim of claims) {
      if (taken) claim.onTaken();
      else claim.onStored(version);
      if (this.kind === 'member' && claim.since <= version) claim.onHeld(0);
    }
  }

  #tellReleased(): void {
    for (const resolve of this.#onReleased.splice(0)) resolve();
  }

  // ---- requests for the key

  // False: the broker has not confirmed yet that requests reach the claim.
  #serve(claim: Claim): boolean {
    const { onRequest } = claim;
    const known = this.#requests.get(claim);
    if (onRequest === undefined || known !== undefined) return known?.confirmed ?? true;
    const filter = hiddenFilter(addressOf(this.topic, this.key));
    // The application gets its member or lease before the first request.
    const subscription = this.#owner.serving.serve(filter, request => onRequest(request.withTopic(this.topic)),
      take => this.#owner.link.subscribe(filter, take, SILENT), { after: claim.result });
    const requests = { subscription, confirmed: false };
    this.#requests.set(claim, requests);
    watch(requests.subscription, () => {
      requests.confirmed = true;
      this.reconcile();
    }, why => claim.fail(why));
    return false;
  }
  #stopServing(claim: Claim): void {
    this.#requests.get(claim)?.subscription.end(undefined);
    this.#requests.delete(claim);
  }
}

// In ms. `next`: the header belfry-next, which names the first waiters. The others ask later, in case those have left.
function waitBehind(next: string, holder: string): number {
  const place = `${next} `.indexOf(`${holder} `);
  if (place === -1) return next.split(' ').length * TURN + Math.random() * SPREAD;
  return (next.slice(0, place).split(' ').length - 1) * TURN;
}
