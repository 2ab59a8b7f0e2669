// SPDX-License-Identifier: Apache-2.0
//
// Any value that JSON can hold, with bytes anywhere in it, as the body of a frame.
import { randomBytes } from 'node:crypto';
import { isDate } from 'node:util/types';
import { bytesOf, type Part } from './frames.js';

/** A date, or a number that is not finite, and the keys that lead to it. JSON changes these values, but parsers such as msgpack do not. */
export type Special = [path: string[], kind: 'date' | 'number', number: string];

/** `exact`: special values are decoded as they are now. They are listed in a last part. */
export function encodeValue(value: unknown, exact = false): Part[] {
  const bytes: Uint8Array[] = [];
  // Stands for bytes in the text. The mark is random, so that no text of the application is taken for it.
  let mark = '';
  const text = JSON.stringify(value, function (this: Record<string, unknown>, key, written: unknown) {
    // For a Buffer, `written` is the result of its toJSON().
    const found = bytesOf(this[key]);
    if (found === undefined) return written;
    mark ||= newMark();
    return `${mark}${bytes.push(found) - 1}`;
  });
  const specials = exact ? specialsOf(value) : undefined;
  if (specials !== undefined) return [text, mark || newMark(), ...bytes, JSON.stringify(specials)];
  return [text ?? 'null', ...(mark === '' ? [] : [mark, ...bytes])];
}

export function decodeValue([text, mark, ...rest]: Part[]): unknown {
  if (mark === undefined) return JSON.parse(text as string);
  const decoded: unknown = JSON.parse(text as string, (_, value: unknown) =>
    typeof value === 'string' && value.startsWith(mark as string) ? rest[Number(value.slice(mark.length))] : value);
  const specials = rest.at(-1);
  if (typeof specials === 'string') restoreSpecials(decoded, JSON.parse(specials) as Special[]);
  return decoded;
}

/** Of an object or array without cycles; undefined if there are none. */
export function specialsOf(root: unknown): Special[] | undefined {
  let specials: Special[] | undefined;
  const path: string[] = [];
  const visit = (value: unknown): void => {
    if (typeof value === 'number' && !Number.isFinite(value)) (specials ??= []).push([[...path], 'number', String(value)]);
    if (typeof value !== 'object' || value === null) return;
    if (isDate(value)) (specials ??= []).push([[...path], 'date', String(value.getTime())]);
    if ('toJSON' in value && typeof value.toJSON === 'function' || bytesOf(value) !== undefined) return;
    for (const [key, inner] of Object.entries(value)) {
      path.push(key);
      visit(inner);
      path.pop();
    }
  };
  visit(root);
  return specials;
}

/** Puts the special values back into what JSON has made of an object or array. */
export function restoreSpecials(root: unknown, specials: Special[]): void {
  const has = (holder: unknown, key: string): holder is Record<string, unknown> =>
    typeof holder === 'object' && holder !== null && Object.hasOwn(holder, key);
  for (const [path, kind, number] of specials) {
    const holder = path.slice(0, -1).reduce((outer, key) => (has(outer, key) ? outer[key] : undefined), root);
    const key = path[path.length - 1];
    if (has(holder, key)) holder[key] = kind === 'date' ? new Date(Number(number)) : Number(number);
  }
}

function newMark(): string {
  return randomBytes(9).toString('base64url');
}
