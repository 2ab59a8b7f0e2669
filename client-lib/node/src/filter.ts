// SPDX-License-Identifier: Apache-2.0
//
// Which topics a subscription wants, by the same rules as the broker's.
import { describe } from './arguments.js';
import { BelfryError, InvalidOption, SubscribeError } from './errors.js';
import { glob } from './glob.js';

/**
 * A text is a topic, or a wildcard if one of its segments is '*' (any one segment) or its last is '>' (one or more). A glob is
 * a pattern as Redis has them: '*', '?', '[a-c]', '[^x]', and '\' before what is meant as it is. With `topic`, '*' and '>'
 * mean themselves.
 */
export type Filter = string | { glob: string } | { topic: string };

/** One topic. `{ topic }` is for names that come from users: in a filter, too, '*' and '>' then mean themselves. */
export type Topic = string | { topic: string };

export const TOPIC_BYTES_MAX = 4096;
// eslint-disable-next-line no-control-regex
const CONTROL = /[\u0000-\u001f\u007f-\u009f]/;
const WILD = /[*>]/;
const HALF_A_CHARACTER = /\p{Surrogate}/u;

/** Why the broker would refuse a topic, or the text of a filter; undefined: it would not. */
export function whyNoTopic(topic: unknown): string | undefined {
  if (typeof topic !== 'string') return `is ${describe(topic)}, not a string`;
  if (topic === '') return 'is empty';
  if (topic.startsWith('$')) return 'starts with "$", which is reserved for the broker';
  if (CONTROL.test(topic)) return 'has a control character';
  if (HALF_A_CHARACTER.test(topic)) return 'contains a lone surrogate';
  const bytes = Buffer.byteLength(topic);
  return bytes > TOPIC_BYTES_MAX ? `is ${bytes} bytes long; the limit is ${TOPIC_BYTES_MAX}` : undefined;
}

/** Not checked yet. */
export function nameOf(topic: Topic): string {
  return typeof topic === 'object' && topic !== null && 'topic' in topic ? topic.topic : topic;
}

/** For a call that reads one topic. A text that is a valid wildcard is more likely a mistake than a name. */
export function checkOneTopic(call: string, topic: Topic): string {
  const name = nameOf(topic);
  const wrong = whyNoTopic(name);
  if (wrong !== undefined) throw new BelfryError('BAD_TOPIC', `the topic ${wrong}`);
  if (name !== topic || !WILD.test(name)) return name;
  if (name.split('.').some((segment, at, segments) => WILD.test(segment) && !isWild(segments, segment, at))) return name;
  throw new InvalidOption(`${call}: reads one topic, and ${name} is a wildcard; for a topic with this name use { topic }`);
}

export class CheckedFilter {
  /** As belfry.v1.FilterKind. */
  readonly kind: 0 | 1 | 2;
  readonly text: string;
  readonly matches: (this: CheckedFilter, topic: string) => boolean;

  /** `hidden`: a topic of client-topics.ts. No pattern matches those. */
  constructor(filter: Filter, hidden = false) {
    if (typeof filter === 'object' && filter !== null && 'glob' in filter) {
      if (typeof filter.glob !== 'string') throw badFilter(`the pattern is ${describe(filter.glob)}, not a string`);
      this.kind = 2;
      this.text = filter.glob;
      const matches = glob(this.text);
      this.matches = topic => !topic.startsWith('$') && matches(topic);
      return;
    }
    const plain = typeof filter === 'object' && filter !== null && 'topic' in filter;
    const text: unknown = plain ? filter.topic : filter;
    const wrong = hidden ? undefined : whyNoTopic(text);
    if (wrong !== undefined) throw badFilter(`the filter ${wrong}`);
    this.text = text as string;
    if (plain || !WILD.test(this.text)) {
      this.kind = 0;
      this.matches = isText;
      return;
    }
    const segments = this.text.split('.');
    this.kind = 1;
    for (const [at, segment] of segments.entries()) {
      if (WILD.test(segment) && !isWild(segments, segment, at)) {
        throw badFilter(`${JSON.stringify(this.text)}: "${segment}" is neither a name nor a wildcard; for a topic with this name ` +
          'use { topic }, for a pattern { glob }');
      }
    }
    this.matches = topic => !topic.startsWith('$') && matchesWildcard(segments, topic);
  }

  get literal(): boolean {
    return this.kind === 0;
  }
}

function isText(this: CheckedFilter, topic: string): boolean {
  return topic === this.text;
}

function badFilter(why: string): BelfryError {
  return new SubscribeError('BAD_FILTER', why);
}

function isWild(segments: string[], segment: string, at: number): boolean {
  return segment === '*' || (segment === '>' && at === segments.length - 1);
}

function matchesWildcard(wanted: string[], topic: string): boolean {
  const segments = topic.split('.');
  const open = wanted.at(-1) === '>';
  if (open ? segments.length < wanted.length : segments.length !== wanted.length) return false;
  const fixed = open ? wanted.length - 1 : wanted.length;
  for (let at = 0; at < fixed; at++) if (wanted[at] !== '*' && wanted[at] !== segments[at]) return false;
  return true;
}
