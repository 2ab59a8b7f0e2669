// SPDX-License-Identifier: Apache-2.0
//
// What the application may send, and the bytes that it becomes.
import { isAnyArrayBuffer } from 'node:util/types';
import { describe } from './arguments.js';
import { InvalidOption, toError } from './errors.js';

/** A text, bytes, or anything else as JSON. */
export type Payload = string | Uint8Array | ArrayBuffer | object | number | boolean | null;

export function encodePayload(payload: unknown): string | Uint8Array {
  if (typeof payload === 'string' || payload instanceof Uint8Array) return payload;
  if (isAnyArrayBuffer(payload)) return new Uint8Array(payload);
  if (ArrayBuffer.isView(payload)) return new Uint8Array(payload.buffer, payload.byteOffset, payload.byteLength);
  let text: string | undefined;
  try {
    text = JSON.stringify(payload);
  } catch (error) {
    throw new InvalidOption(`payload: cannot be serialized as JSON: ${toError(error).message}`);
  }
  const kind = typeof payload === 'object' ? describe(payload) : typeof payload;
  // JSON has nothing to say of a Promise, a Map, a Blob or an Error.
  if (text === undefined || (text === '{}' && kind !== 'Object')) {
    throw new InvalidOption(`payload: must be a string, bytes, or a JSON-serializable value, not ${kind}${kind === 'Promise' ? '; await it first' : ''}`);
  }
  return text;
}
