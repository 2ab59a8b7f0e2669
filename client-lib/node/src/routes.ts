// SPDX-License-Identifier: Apache-2.0
//
// The client's subscriptions at the broker, and which of this process's subscriptions each message is for. All with the same
// filter and overflow policy share one route; one with a start has its own.
//
// Messages come in lanes. Lanes 0 to 3 carry live messages, one lane for each policy: a message comes once, and is matched here
// again. Each route with a start has a lane from 4 on. What it matches beside, live topics, comes in the live lane of its
// policy.
//
//     unsent -> sent -> confirmed, or refused           refused for now -> unsent, some time later
import { laneOf, readMessages, TopicCache, type Listener, type Target } from './deliveries.js';
import { errorFrom, SubscribeError, type BelfryError } from './errors.js';
import type { CheckedFilter } from './filter.js';
import { FilterIndex } from './filter-index.js';
import { gapFrom, mergeGaps, verdictOf, type Gap } from './gap.js';
import { OVERFLOWS, type Overflow } from './item-queue.js';
import type { StorePosition } from './positions.js';
import { encode, type Field, type Fields } from './protobuf.js';
import type { Subscription } from './subscription.js';
import * as wire from './wire.js';

const { Subscribe, SubscribeResult, TopicAttached } = wire;

const REPLAY_LANES = 4;
const REMOVED = 5;
const REFUSED = 4;
const FRAME_BYTES = 64 << 10;

export interface Route {
  id: number;
  filter: CheckedFilter;
  overflow: Overflow;
  replay: boolean;
  /** -1: the broker has not said it yet. */
  lane: number;
  state: 'unsent' | 'sent' | 'confirmed' | 'refused';
  members: Subscription[];
  /** Lost before the route was confirmed in a new session. */
  lost: Gap | undefined;
  /** Why the broker has refused it for now. */
  refusal: BelfryError | undefined;
  /** Of the lane of a route with a start, all of whose messages are for its one member. */
  topics: TopicCache | undefined;
}

export class Routes {
  readonly #wake: () => void;
  readonly #byId = new Map<number, Route>();
  readonly #live = new Map<string, Route>();
  readonly #byFilter = new FilterIndex<Route>();
  readonly #byLane = new Map<number, Route>();
  // One for each live lane.
  readonly #topics = OVERFLOWS.map((_, lane) => new TopicCache(16_384, name => this.#listeners(name, lane)));
  #replays = 0;
  #lastId = 0;
  #unsent = new Set<Route>();
  #removals: number[] = [];
  readonly #unanswered = new Set<number>();
  // Routes of servers that have closed, by id. The requests that still come are declined. REMOVED overtakes the messages in the
  // broker's queue, so each is removed twice: the second answer comes a round trip later.
  readonly #draining = new Map<number, { route: Route; listener: Listener; removed: boolean }>();
  #onDrained: (() => void)[] = [];
  #session = 0;

  /** `wake`: there is something to send. */
  constructor(wake: () => void) {
    this.#wake = wake;
  }

  add(subscription: Subscription): void {
    const { filter, overflow } = subscription;
    const replay = subscription.replay !== undefined;
    const key = keyOf(filter, overflow);
    let route = replay ? undefined : this.#live.get(key);
    if (route === undefined) {
      route = { id: ++this.#lastId, filter, overflow, replay, lane: -1, state: 'unsent', members: [], lost: undefined, refusal: undefined, topics: undefined };
      this.#byId.set(route.id, route);
      if (replay) ++this.#replays;
      else this.#live.set(key, route);
      this.#byFilter.add(route);
      this.#send(route);
    }
    route.members.push(subscription);
    subscription.route = route;
    if (route.state !== 'confirmed') return;
    subscription.since = this.#session;
    subscription.confirm();
    this.#changed(route);
  }

  remove(subscription: Subscription): void {
    const { route } = subscription;
    if (route === undefined) return;
    subscription.route = undefined;
    route.members.splice(route.members.indexOf(subscription), 1);
    const { server } = subscription;
    const isLast = route.members.length === 0;
    if (isLast && server !== undefined && route.state === 'confirmed') this.#draining.set(route.id, { route, listener: { take: server.decline }, removed: false });
    this.#changed(route);
    if (isLast) this.#withdraw(route);
  }
  /** Resolves when no more requests come for servers that have closed. */
  drained(): Promise<void> {
    return this.#draining.size === 0 ? Promise.resolve() : new Promise(resolve => this.#onDrained.push(resolve));
  }
  #onRemoved(id: number): void {
    this.#unanswered.delete(id);
    const draining = this.#draining.get(id);
    if (draining === undefined) return;
    if (draining.removed) return this.#endDraining(id);
    draining.removed = true;
    this.#changed(draining.route);
    this.#removals.push(id);
    this.#wake();
  }
  #endDraining(id: number): void {
    const { route } = this.#draining.get(id)!;
    this.#draining.delete(id);
    this.#changed(route);
    if (this.#draining.size === 0) for (const resolve of this.#onDrained.splice(0)) resolve();
  }

  /** The handler of a subscription with a start is so slow that its lane is given up. It is taken up later, from there. */
  #giveUp(route: Route): void {
    this.#removals.push(route.id);
    this.#byLane.delete(route.lane);
    this.#byId.delete(route.id);
    route.id = ++this.#lastId;
    route.lane = -1;
    route.state = 'refused';
    route.members[0].keys?.restart();
    this.#byId.set(route.id, route);
    this.#wake();
  }
  takeUp(subscription: Subscription): void {
    const { route } = subscription;
    if (route?.state === 'refused') this.#send(route);
  }

  changeKeys(subscription: Subscription): void {
    const { route, keys } = subscription;
    // The broker has the earlier keys, and gets the change after its answer.
    if (route?.state === 'sent') return;
    if (route?.state !== 'confirmed') return keys!.restart();
    this.#unsent.add(route);
    this.#wake();
  }

  /** Those that the broker could not take for now. */
  tryAgain(): void {
    for (const route of this.#byId.values()) {
      if (route.state === 'refused' && route.lane === -1 && !route.members[0]?.paused) this.#send(route);
    }
  }

  // ---- to the broker

  /** A ClientFrame; undefined: there is nothing to send. `broker`: the largest that it reads. */
  nextFrame(broker: number): Buffer | undefined {
    if (this.#removals.length > 0) {
      const ids = this.#removals.splice(0, 10_000);
      for (const id of ids) this.#unanswered.add(id);
      return encode([[wire.ClientFrame.unsubscribe, ids.map((id): Field => [wire.UnsubscribeBatch.ids, id])]]);
    }
    const batch: Field[] = [];
    let bytes = 0;
    for (const route of this.#unsent) {
      const { keys } = route.members[0];
      // The broker has this subscription. Only its keys have changed.
      const known = route.state === 'confirmed';
      if (known && !keys!.changed) {
        this.#unsent.delete(route);
        continue;
      }
      const subscribe: Field[] = [
        [Subscribe.id, route.id],
        [Subscribe.filter, [[wire.Filter.kind, route.filter.kind], [wire.Filter.text, route.filter.text]]],
        [Subscribe.overflow, OVERFLOWS.indexOf(route.overflow)],
      ];
      let size = 32 + route.filter.text.length * 3 + (known ? 0 : keys?.size ?? 0);
      if (known) {
        subscribe.push([Subscribe.start, [[wire.Start.now, 1]]]);
      } else if (route.replay) {
        const start = route.members[0].replay!.nextStart();
        subscribe.push([Subscribe.start, start]);
        size += start[0][0] === wire.Start.resume ? encode(start).length : 32;
      }
      if (bytes > 0 && bytes + size > FRAME_BYTES) break;
      this.#unsent.delete(route);
      if (size > Math.max(broker, FRAME_BYTES)) {
        this.#refuse(route, new SubscribeError('RESUME_TOO_LARGE', `${route.filter.text} has positions in too many topics, or too many keys, for one frame`));
        continue;
      }
      bytes += size;
      batch.push([wire.SubscribeBatch.subscriptions, subscribe]);
      if (known) {
        subscribe.push(...keys!.changes(FRAME_BYTES));
        if (keys!.changed) this.#unsent.add(route);
        // The changes may fill the frame.
        break;
      }
      if (keys !== undefined) subscribe.push(...keys.allFields());
      route.state = 'sent';
    }
    return batch.length === 0 ? undefined : encode([[wire.ClientFrame.subscribe, batch]]);
  }

  /** The broker goes on where the last connection ended, or knows nothing of this client. */
  onSession(resumed: boolean): void {
    if (resumed) {
      this.#removals.unshift(...this.#unanswered);
    } else {
      ++this.#session;
      this.#removals = [];
      this.#byLane.clear();
      for (const id of this.#draining.keys()) this.#endDraining(id);
    }
    this.#unanswered.clear();
    for (const route of [...this.#byId.values()]) {
      const keys = route.members[0]?.keys;
      // The answers to changes of its keys may be lost, or still to come. The subscription is made again, with another lane.
      if (resumed && keys?.unanswered) this.#giveUp(route);
      else if (!resumed) keys?.restart();
      if (resumed && route.state === 'confirmed') continue;
      if (!resumed) {
        route.lane = -1;
        for (const member of route.members) member.onNewSession();
      }
      if (route.members[0]?.paused) continue;
      route.state = 'unsent';
      this.#unsent.add(route);
    }
    if (!resumed) for (const topics of this.#topics) topics.clear();
  }

  // ---- from the broker

  /** Returns why some were refused for now. */
  onResults(results: Fields): BelfryError | undefined {
    let forNow: BelfryError | undefined;
    for (const result of results.messages(wire.SubscribeResults.results)) {
      const id = result.number(SubscribeResult.id);
      const verdict = result.number(SubscribeResult.verdict);
      if (verdict === REMOVED) {
        this.#onRemoved(id);
        continue;
      }
      const route = this.#byId.get(id);
      if (route === undefined) continue;
      if (verdict !== REFUSED) {
        this.#confirm(route, result);
        continue;
      }
      const error = errorFrom(result.message(SubscribeResult.error));
      const later = error.retryable && route.state !== 'confirmed';
      const { replay, keys } = route.members[0];
      this.#unsent.delete(route);
      keys?.restart();
      route.state = 'refused';
      if (later) forNow = route.refusal = error;
      else this.#refuse(route, subscribeError(replay?.explain(error, route.filter.text) ?? error));
    }
    return forNow;
  }

  #confirm(route: Route, result: Fields): void {
    const keys = route.members[0]?.keys;
    keys?.onAnswer();
    if (keys !== undefined && route.state === 'confirmed') return;
    this.#unsent.delete(route);
    route.state = 'confirmed';
    route.refusal = undefined;
    if (keys?.changed) this.changeKeys(route.members[0]);
    route.lane = result.number(SubscribeResult.lane);
    if (route.replay) this.#byLane.set(route.lane, route);
    const { lost } = route;
    route.lost = undefined;
    for (const member of route.members) {
      // What was lost before its first confirmation does not concern a subscription.
      const concerned = member.since !== 0;
      if (!concerned) member.since = this.#session;
      if (route.replay) {
        member.liveToo ||= result.number(SubscribeResult.liveToo) !== 0;
        const asOf = result.messages(SubscribeResult.asOf).map(storePositionFrom);
        member.start(verdictOf(result.number(SubscribeResult.verdict)), asOf, result.number(SubscribeResult.nothingLeftOut) !== 0,
          result.number(SubscribeResult.topicsWithValues));
      } else {
        member.confirm();
      }
      if (concerned && lost !== undefined && !missesNothing(member, lost)) member.lose(structuredClone(lost));
    }
    this.#changed(route);
  }

  deliver(buffer: Buffer, at: number, end: number): void {
    const lane = laneOf(buffer, at, end);
    if (lane < REPLAY_LANES) {
      readMessages(buffer, at, end, 2, this.#topics[lane], this.#replays > 0);
      return;
    }
    const route = this.#byLane.get(lane);
    const [member] = route?.members ?? [];
    if (route === undefined || member === undefined) return;
    if (route.topics === undefined) {
      const listeners: Listener[] = [{ take: message => member.takeReplay(message) }];
      route.topics = new TopicCache(route.filter.literal ? 1 : 256, () => ({ live: listeners, logged: listeners }));
    }
    readMessages(buffer, at, end, 2, route.topics, false);
    if (member.paused) this.#giveUp(route);
  }

  onAttached(attached: Fields): void {
    const [member] = this.#byLane.get(attached.number(TopicAttached.lane))?.members ?? [];
    if (attached.number(TopicAttached.caughtUp) !== 0) return member?.catchUp();
    if (attached.has(TopicAttached.checkpoint)) {
      const checkpoint = attached.message(TopicAttached.checkpoint);
      return member?.checkpoint(checkpoint.texts(wire.Checkpoint.forgotten), checkpoint.messages(wire.Checkpoint.asOf).map(storePositionFrom));
    }
    const topic = attached.text(TopicAttached.topic);
    const next = {
      epoch: attached.message(TopicAttached.next).id(wire.Position.epoch),
      offset: attached.message(TopicAttached.next).number(wire.Position.offset),
    };
    if (attached.number(TopicAttached.valuesSent) !== 0) return member?.complete(topic, next.epoch === '0' ? undefined : next);
    if (attached.number(TopicAttached.passed) !== 0) return member?.pass(topic, next);
    member?.attach({
      kind: 'attached',
      topic,
      next,
      floor: attached.number(TopicAttached.floor),
      verdict: verdictOf(attached.number(TopicAttached.verdict)),
      head: attached.number(TopicAttached.head),
    });
  }

  onGap(lost: Fields): void {
    const gap = gapFrom(lost);
    const lane = lost.number(wire.Gap.lane);
    if (lane >= REPLAY_LANES) {
      this.#byLane.get(lane)?.members[0]?.lose(gap);
      return;
    }
    const named = lost.numbers(wire.Gap.subscriptions);
    const affected = (): Route[] => (named.length === 0 ? [...this.#byId.values()] : named.flatMap(id => this.#byId.get(id) ?? []));
    const routes = gap.topics.length === 0 ? affected() : new Set(gap.topics.flatMap(({ topic }) => this.#byFilter.matching(topic)));
    for (const route of routes) {
      // Until they are confirmed, routes have no lane; but each policy has its own.
      if (OVERFLOWS.indexOf(route.overflow) !== lane) continue;
      const topics = gap.topics.filter(({ topic, epoch }) => !(route.replay && epoch !== '0') && route.filter.matches(topic));
      if (gap.topics.length > 0 && topics.length === 0) continue;
      const count = gap.topics.length === 0 || gap.count === undefined ? gap.count : topics.reduce((sum, topic) => sum + topic.count, 0);
      const part: Gap = { ...gap, topics, count };
      if (route.state !== 'confirmed') {
        if (route.lost === undefined) route.lost = structuredClone(part);
        else mergeGaps(route.lost, part);
        continue;
      }
      for (const member of route.members) {
        if (part.cause === 'reconnect' && member.since === this.#session) continue;
        if (!missesNothing(member, part)) member.lose(structuredClone(part));
      }
    }
  }

  /** The session ended because the handlers were too slow, and that is what these have asked for. */
  endSlow(error: BelfryError): void {
    for (const route of [...this.#byId.values()]) {
      // The log does not mind how slowly it is read.
      if (route.overflow === 'disconnect' && (!route.replay || route.members[0].hadLive)) this.#refuse(route, error);
    }
  }
  close(error: BelfryError | undefined): void {
    for (const route of [...this.#byId.values()]) for (const member of [...route.members]) member.end(error);
  }

  // ---- who wants what

  #listeners(name: string, lane: number): Pick<Target, 'logged' | 'live'> {
    const logged: Listener[] = [];
    const more: Subscription[] = [];
    for (const route of this.#byFilter.matching(name).sort((a, b) => Number(b.filter.literal) - Number(a.filter.literal) || a.id - b.id)) {
      if (route.state !== 'confirmed' || (route.replay ? OVERFLOWS.indexOf(route.overflow) : route.lane) !== lane) continue;
      for (const member of route.members) (route.replay ? more : logged).push(member);
    }
    // After the removal, a request may have come for another route alone.
    const isWanted = logged.length + more.length > 0;
    for (const { route, listener, removed } of this.#draining.values()) {
      if (!(removed && isWanted) && route.lane === lane && route.filter.matches(name)) logged.push(listener);
    }
    return { logged, live: more.length === 0 ? logged : [...logged, ...more] };
  }
  #changed({ filter }: Route): void {
    for (const topics of this.#topics) {
      if (filter.literal) topics.forget(filter.text);
      else topics.clear();
    }
  }

  #send(route: Route): void {
    route.state = 'unsent';
    this.#unsent.add(route);
    this.#wake();
  }
  #refuse(route: Route, error: BelfryError): void {
    for (const member of [...route.members]) member.end(error);
  }
  #withdraw(route: Route): void {
    this.#byId.delete(route.id);
    this.#byFilter.delete(route);
    this.#unsent.delete(route);
    if (this.#byLane.get(route.lane) === route) this.#byLane.delete(route.lane);
    if (route.replay) --this.#replays;
    else this.#live.delete(keyOf(route.filter, route.overflow));
    if (route.state === 'sent' || route.state === 'confirmed') {
      this.#removals.push(route.id);
      this.#wake();
    }
  }
}

function subscribeError(why: BelfryError): SubscribeError {
  return new SubscribeError(why.code, why.message, { ...why, told: true });
}

function storePositionFrom(position: Fields): StorePosition {
  return { store: position.id(wire.StorePosition.store), sequence: position.number(wire.StorePosition.sequence) };
}

function keyOf({ kind, text }: CheckedFilter, overflow: Overflow): string {
  return `${kind} ${overflow} ${text}`;
}

// Who has all from the log has lost nothing of what nobody can name.
function missesNothing(member: Subscription, gap: Gap): boolean {
  return member.replay !== undefined && gap.topics.length === 0 && !member.liveToo;
}
