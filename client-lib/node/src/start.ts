// SPDX-License-Identifier: Apache-2.0
//
// Where a subscription begins in topics with replay, as the application writes it and as the broker reads it.
import { checkWhole, describe } from './arguments.js';
import { InvalidOption } from './errors.js';
import { checkId, checkPositions, type Positions } from './positions.js';
import { idOf, type Field } from './protobuf.js';
import { millisecondsOf } from './quantity.js';
import * as wire from './wire.js';

/** `age` and `time`: the first message published so long ago (in ms, or as '90s', '15m', '2h', '7d'), or at that time. */
export type Start =
  | 'now'
  | 'earliest'
  /** The value of each key, and then what is new. An empty message removes its key. Needs topics with the setting `keys`. */
  | 'state'
  | { last: number }
  /** The last so many that have one of the `keys`, whereas `last` counts the messages of all keys. For a single topic. */
  | { lastMatching: number }
  | { offset: number }
  | { time: Date | number | string }
  | { age: number | string }
  /** Behind the message with this `id`. For a single topic. */
  | { after: string }
  /** Where another subscription stood. */
  | { positions: Positions };

/** A Start that has been checked. `fields`: as the broker reads it, at this moment. */
export interface CheckedStart {
  kind: 'now' | 'earliest' | 'state' | 'last' | 'lastMatching' | 'offset' | 'time' | 'resume';
  positions: Positions;
  fields(): Field[];
}

export function checkStart(start: Start, topic: string, literal: boolean): CheckedStart {
  const none: Positions = { topics: {} };
  if (start === 'now') return { kind: 'now', positions: none, fields: () => [[wire.Start.now, 1]] };
  if (start === 'earliest') return { kind: 'earliest', positions: none, fields: () => [[wire.Start.earliest, 1]] };
  if (start === 'state') return { kind: 'state', positions: none, fields: () => [[wire.Start.state, 1]] };
  if (typeof start === 'object' && start !== null) {
    if ('last' in start) {
      const last = checkWhole('start: last', start.last);
      return { kind: 'last', positions: none, fields: () => [[wire.Start.lastN, last]] };
    }
    if ('lastMatching' in start) {
      if (!literal) throw new InvalidOption('start: `lastMatching` needs a single topic');
      const last = checkWhole('start: lastMatching', start.lastMatching);
      return { kind: 'lastMatching', positions: none, fields: () => [[wire.Start.lastMatching, last]] };
    }
    if ('offset' in start) {
      if (!literal) throw new InvalidOption('start: an offset needs a single topic');
      const offset = checkWhole('start: offset', start.offset);
      return { kind: 'offset', positions: none, fields: () => [[wire.Start.offset, offset]] };
    }
    if ('time' in start) {
      const time = new Date(start.time).getTime();
      if (Number.isNaN(time)) throw new InvalidOption(`start: ${describe(start.time)} is not a time; use a Date, or ISO 8601`);
      return { kind: 'time', positions: none, fields: () => [[wire.Start.timeUnixUs, Math.max(0, time) * 1000]] };
    }
    if ('age' in start) {
      // Before 1970 there is nothing.
      const age = Math.min(millisecondsOf('start', start.age), Date.now());
      const begin = performance.now() - age;
      const fields = (): Field[] => {
        const now = Math.max(1, Math.round((performance.now() - begin) * 1000));
        return [[wire.Start.timeUnixUs, Math.max(0, Math.round(Date.now() * 1000 - now))], [wire.Start.ageUs, now]];
      };
      return { kind: 'time', positions: none, fields };
    }
    if ('after' in start) {
      const { epoch, offset } = checkId('start', start.after);
      if (!literal) throw new InvalidOption('start: `after` needs a single topic; use `positions`');
      const positions = { topics: { [topic]: { epoch, offset: offset + 1 } }, othersFromEarliest: true };
      return { kind: 'resume', positions, fields: () => resumeFields(positions) };
    }
    if ('positions' in start) {
      const positions = checkPositions(start.positions);
      return { kind: 'resume', positions, fields: () => resumeFields(positions) };
    }
  }
  throw new InvalidOption(
    `start: ${typeof start === 'object' ? JSON.stringify(start) : describe(start)} is unknown; use 'now', 'earliest', 'state', { last }, { lastMatching }, { offset }, { time }, { age }, { after } or { positions }`,
  );
}

export function resumeFields({ topics, othersFromEarliest, after, state }: Positions): Field[] {
  const resume: Field[] = Object.entries(topics).map(([topic, { epoch, offset }]) => [
    wire.Resume.topics,
    [[wire.TopicPosition.topic, topic], [wire.TopicPosition.next, [[wire.Position.epoch, idOf(epoch)], [wire.Position.offset, offset]]]],
  ]);
  if (othersFromEarliest) resume.push([wire.Resume.othersFromEarliest, 1]);
  for (const { store, sequence } of after ?? []) {
    resume.push([wire.Resume.othersAfter, [[wire.StorePosition.store, idOf(store)], [wire.StorePosition.sequence, sequence]]]);
  }
  if (state) resume.push([wire.Resume.state, 1]);
  return [[wire.Start.resume, resume]];
}
