// SPDX-License-Identifier: Apache-2.0
//
// Any value that JSON can hold, with bytes anywhere in it, as the body of a frame.
import { randomBytes } from 'node:crypto';
import type { Part } from './frames.js';

export function encodeValue(value: unknown): Part[] {
  const bytes: Uint8Array[] = [];
  // Stands for bytes in the text. The mark is random, so that no text of the application is taken for it.
  let mark = '';
  const text = JSON.stringify(value, function (this: Record<string, unknown>, key, written: unknown) {
    // For a Buffer, `written` is the result of its toJSON().
    const found = bytesOf(this[key]);
    if (found === undefined) return written;
    mark ||= randomBytes(9).toString('base64url');
    return `${mark}${bytes.push(found) - 1}`;
  });
  return [text ?? 'null', ...(mark === '' ? [] : [mark, ...bytes])];
}

export function decodeValue([text, mark, ...bytes]: Part[]): unknown {
  if (mark === undefined) return JSON.parse(text as string);
  return JSON.parse(text as string, (_, value: unknown) =>
    typeof value === 'string' && value.startsWith(mark as string) ? bytes[Number(value.slice(mark.length))] : value);
}

function bytesOf(value: unknown): Uint8Array | undefined {
  if (value instanceof Uint8Array) return value;
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return value instanceof ArrayBuffer ? new Uint8Array(value) : undefined;
}
