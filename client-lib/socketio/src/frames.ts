// SPDX-License-Identifier: Apache-2.0
//
// What servers send each other, as the payload of a message: the sender's id, a header as a line of JSON, and a body of texts
// and bytes.
import { isAnyArrayBuffer } from 'node:util/types';

export type Part = string | Uint8Array;

export interface Frame<Header> {
  from: string;
  header: Header;
  body: Part[];
}

export const ID_LENGTH = 8;
const LINE_BREAK = 10;

/** Unless the body is a single text: the size of each part, as a negative number for bytes. */
interface Sizes {
  parts?: number[];
  /** Which of the parts with the size 0 are bytes. */
  empty?: number[];
}

/** The bytes of any kind of buffer or typed array. */
export function bytesOf(value: unknown): Uint8Array | undefined {
  if (value instanceof Uint8Array) return value;
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return isAnyArrayBuffer(value) ? new Uint8Array(value) : undefined;
}

export function writeFrame(from: string, header: object, body: readonly Part[]): string | Buffer {
  if (body.length === 1 && typeof body[0] === 'string') return `${from}${JSON.stringify(header)}\n${body[0]}`;
  const bytes = body.map(part => bytesOf(part) ?? Buffer.from(part));
  const sizes: Sizes = { parts: body.map((part, at) => (typeof part === 'string' ? bytes[at].length : -bytes[at].length)) };
  for (const [at, part] of body.entries()) if (typeof part !== 'string' && bytes[at].length === 0) (sizes.empty ??= []).push(at);
  return Buffer.concat([Buffer.from(`${from}${JSON.stringify({ ...header, ...sizes })}\n`), ...bytes]);
}

export function isFrom(id: string, payload: Buffer): boolean {
  for (let at = 0; at < ID_LENGTH; at++) if (payload[at] !== id.charCodeAt(at)) return false;
  return true;
}

export function readFrame<Header extends object>(payload: Buffer): Frame<Header> {
  let at = payload.indexOf(LINE_BREAK);
  const line = payload.toString('utf8', 0, at++);
  const from = line.slice(0, ID_LENGTH);
  const header = JSON.parse(line.slice(ID_LENGTH)) as Header & Sizes;
  if (header.parts === undefined) return { from, header, body: [payload.toString('utf8', at)] };
  const body = header.parts.map((size, index) => {
    const part = payload.subarray(at, (at += Math.abs(size)));
    return size < 0 || header.empty?.includes(index) ? part : part.toString();
  });
  return { from, header, body };
}
