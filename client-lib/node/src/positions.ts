// SPDX-License-Identifier: Apache-2.0
//
// Places in logs, and where the application keeps them.
import { mkdir, open, readFile, rename } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { checkWhole, describe } from './arguments.js';
import { InvalidOption, toError } from './errors.js';

/** A place in a topic's log. The epoch tells one log from another that takes its place. */
export interface Position {
  epoch: string;
  offset: number;
}

/** As `message.id`. */
export function idOfPosition({ epoch, offset }: Position): string {
  return `${epoch}-${offset}`;
}

/** Of an id that this library has made. */
export function positionOfId(id: string): Position {
  const [epoch, offset] = id.split('-');
  return { epoch, offset: Number(offset) };
}

/** Of an id that the application passes as `name`. */
export function checkId(name: string, id: unknown): Position {
  const [, epoch, offset] = /^([0-9a-f]{1,16})-(\d+)$/i.exec(String(id).trim()) ?? [];
  if (epoch !== undefined && Number.isSafeInteger(Number(offset))) return { epoch, offset: Number(offset) };
  throw new InvalidOption(`${name}: ${describe(id)} is not the id of a message`);
}

/** The commit that a store of the cluster had reached. */
export interface StorePosition {
  store: string;
  sequence: number;
}

/** How far a subscription has come; plain data, for JSON. */
export interface Positions {
  /** By topic: the next message that is wanted. */
  topics: Record<string, Position>;
  /** Topics that are not listed: from their beginning, or from the first message behind `after`. */
  othersFromEarliest?: boolean;
  after?: StorePosition[];
  /** The subscription began with values: so do topics that are not listed, and those whose log no longer has the next message. */
  state?: boolean;
}

/** Positions may come from anywhere: a file, a database, a request. Returns a copy. */
export function checkPositions(given: unknown): Positions {
  const { topics, othersFromEarliest = false, after, state } = (given ?? {}) as Partial<Positions>;
  if (typeof topics !== 'object' || topics === null) throw new InvalidOption(`positions: ${describe(given)} has no topics`);
  const checked: Positions = {
    topics: Object.fromEntries(Object.entries(topics).map(([topic, next]) => [topic, {
      epoch: checkHexadecimal(`positions: epoch of ${topic}`, next?.epoch),
      offset: checkWhole(`positions: offset of ${topic}`, next?.offset),
    }])),
    othersFromEarliest: Boolean(othersFromEarliest),
  };
  if (state) checked.state = true;
  if (after === undefined || after === null) return checked;
  if (!Array.isArray(after)) throw new InvalidOption(`positions: after must be a list, not ${describe(after)}`);
  checked.after = after.map(each => ({ store: checkHexadecimal('positions: store', each?.store), sequence: checkWhole('positions: sequence', each?.sequence) }));
  return checked;
}
function checkHexadecimal(name: string, id: unknown): string {
  if (typeof id === 'string' && /^[0-9a-f]{1,16}$/i.test(id)) return id;
  throw new InvalidOption(`${name}: must have 1 to 16 hexadecimal digits, not ${describe(id)}`);
}

/** Where the positions of named subscriptions are kept: a file, a database, or what the application likes. */
export interface PositionStore {
  load(name: string): Positions | undefined | null | Promise<Positions | undefined | null>;
  save(name: string, positions: Positions): void | Promise<void>;
}

/** Keeps each name in a file of its own in this folder. A crash leaves the old file or the new one, never a part. */
export function filePositions(folder: string): PositionStore {
  const fileOf = (name: string): string => join(folder, `${encodeURIComponent(name).replaceAll('.', '%2E')}.json`);
  return {
    async load(name) {
      let text;
      try {
        text = await readFile(fileOf(name), 'utf8');
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
        throw error;
      }
      try {
        return checkPositions(JSON.parse(text));
      } catch (error) {
        throw new Error(`${fileOf(name)} is corrupt (${toError(error).message}); repair or delete it`, { cause: error });
      }
    },
    async save(name, positions) {
      const file = fileOf(name);
      await mkdir(dirname(file), { recursive: true });
      const next = await open(`${file}.new`, 'w');
      try {
        await next.writeFile(JSON.stringify(positions));
        await next.sync();
      } finally {
        await next.close();
      }
      await rename(`${file}.new`, file);
    },
  };
}
