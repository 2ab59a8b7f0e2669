// SPDX-License-Identifier: Apache-2.0
//
// What stands in a stream beside messages.
import { Fields } from './protobuf.js';
import type { Position } from './positions.js';
import * as wire from './wire.js';

/**
 * overflow: a queue of the broker was full. reconnect: the connection was lost, and the session could not be resumed.
 * peer-link: a link between two nodes lost them. retention: the log no longer had them. memory: the broker was short of
 * memory. topic-reset: the log was deleted or replaced. damaged: they are damaged on the broker's disk. local-overflow: the
 * queue in this process was full, because the handler is too slow. unknown: a newer broker has reported a cause that this
 * library does not know.
 */
export type GapCause =
  | 'overflow' | 'reconnect' | 'peer-link' | 'retention' | 'memory' | 'topic-reset' | 'damaged' | 'local-overflow'
  | 'unknown';
const CAUSES: GapCause[] = ['overflow', 'reconnect', 'peer-link', 'retention', 'memory', 'topic-reset', 'damaged'];

export interface TopicGap {
  topic: string;
  count: number;
  /** Of topics with replay: the offsets lost, from `from` up to but without `to`. */
  epoch: string;
  from: number;
  to: number;
}

/** Messages were lost here, between the one before and the one behind. */
export interface Gap {
  readonly kind: 'gap';
  cause: GapCause;
  /** How many; undefined if nobody knows. */
  count: number | undefined;
  /** Of which topics; empty if there are too many, or nobody knows. */
  topics: TopicGap[];
}

/**
 * new: a first start. resumed: it goes on exactly where it was. gapped: retention had removed what was next. reset: the log
 * was replaced, and is read from its beginning. In the last two cases a gap says more.
 */
export type Verdict = 'new' | 'resumed' | 'gapped' | 'reset';
const VERDICTS: Verdict[] = ['new', 'resumed', 'gapped', 'reset'];

/** A subscription with a start begins, or begins again after a lost session. */
export interface Started {
  readonly kind: 'started';
  verdict: Verdict;
  /** With the start 'state': how many topics begin with their values. An item 'complete' follows the values of each. */
  topicsWithValues: number;
}

/** The first message of this topic follows. */
export interface Attached {
  readonly kind: 'attached';
  topic: string;
  verdict: Verdict;
  next: Position;
  /** What the log keeps now: from `floor` up to but without `head`. */
  floor: number;
  head: number;
}

/** With the start 'state': all values that the topic had have come. */
export interface Complete {
  readonly kind: 'complete';
  topic: string;
  /** Where it goes on; undefined: its log was deleted, and its values with it. */
  next: Position | undefined;
}

export function verdictOf(number: number): Verdict {
  return VERDICTS[number] ?? 'new';
}

export function gapFrom(gap: Fields): Gap {
  return {
    kind: 'gap',
    cause: CAUSES[gap.number(wire.Gap.cause)] ?? 'unknown',
    count: gap.number(wire.Gap.countKnown) === 0 ? undefined : gap.number(wire.Gap.count),
    topics: gap.messages(wire.Gap.topics).map(topic => ({
      topic: topic.text(wire.TopicGap.topic),
      count: topic.number(wire.TopicGap.count),
      epoch: topic.id(wire.TopicGap.epoch),
      from: topic.number(wire.TopicGap.fromOffset),
      to: topic.number(wire.TopicGap.toOffset),
    })),
  };
}

const TOPICS_MAX = 64;

/** One gap that says what both say. */
export function mergeGaps(into: Gap, other: Gap): void {
  into.count = into.count === undefined || other.count === undefined ? undefined : into.count + other.count;
  if (other.topics.length === 0 || into.topics.length === 0) {
    into.topics = [];
    return;
  }
  for (const added of other.topics) {
    const same = into.topics.find(topic => topic.topic === added.topic && topic.epoch === added.epoch);
    if (same !== undefined) {
      same.count += added.count;
      same.from = Math.min(same.from, added.from);
      same.to = Math.max(same.to, added.to);
    } else if (into.topics.length < TOPICS_MAX) {
      into.topics.push({ ...added });
    } else {
      into.topics = [];
      return;
    }
  }
}
