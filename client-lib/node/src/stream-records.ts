// SPDX-License-Identifier: Apache-2.0
//
// How a resumable stream is stored: in a key-value topic of its own, whose log is the stream.
//
//     key 'text'   { at, text } ...   `at` counts the characters before it. Each write is conditional on the one before, and renews
//                                     the entry's TTL, so the entry is the writer's claim. The first has no text.
//                  a removal          the end: by the writer, with the headers stream-end and stream-length, or by the broker
//     key 'stop'   any value          asks the writer to stop
import { describe } from './arguments.js';
import type { Client } from './client.js';
import { InvalidOption } from './errors.js';
import { whyNoTopic } from './filter.js';
import type { Message } from './message.js';

export const TEXT = 'text';
export const STOP = 'stop';
export const HEADERS = { end: 'stream-end', length: 'stream-length', error: 'stream-error', write: 'stream-write' } as const;

export interface Piece {
  at: number;
  text: string;
}
export type End = 'done' | 'stopped' | 'failed';
export interface StreamTopic {
  topic: string;
}

/** A stream of text. Once it has closed, `stopped` says whether `stopStream` has cut it short. */
export type ResumableStream = ReadableStream<string> & { readonly stopped: boolean };

/** Different IDs become different last segments, without wildcards. */
export function topicOf(prefix: string, id: unknown): StreamTopic {
  const text = typeof id === 'number' ? String(id) : id;
  if (typeof text !== 'string' || text === '') throw new InvalidOption(`streamId: must be a non-empty string, not ${describe(id)}`);
  const segment = text.replace(/[.%*>\p{Cc}\p{Cs}]/gu, character => `%${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
  const topic = `${prefix}.${segment}`;
  const wrong = whyNoTopic(topic);
  if (wrong !== undefined) throw new InvalidOption(`streamId: its topic ${wrong}`);
  return { topic };
}

export function isEnd(record: Message): boolean {
  return record.payload.length === 0;
}

/** The stream's last record, or the last one before the record with the ID `before`. Creates no topic. */
export async function lastRecord(client: Client, topic: StreamTopic, before?: string): Promise<Message | undefined> {
  return (await client.history(topic, { keys: [TEXT], count: 1, before }))[0];
}

/**
 * `texts` returns whether the stream was stopped, and is read only on demand: a ReadableStream would drop what it has queued when it
 * fails. The first `skip` characters are left out.
 */
export function streamOf(texts: AsyncGenerator<string, boolean>, skip: number, cancel: () => void): ResumableStream {
  const stream = Object.assign(new ReadableStream<string>({
    async pull(controller) {
      for (;;) {
        const next = await texts.next();
        if (next.done) {
          stream.stopped = next.value;
          return controller.close();
        }
        const text = next.value.slice(skip);
        skip -= next.value.length - text.length;
        if (text !== '') return controller.enqueue(text);
      }
    },
    cancel,
  }, { highWaterMark: 0 }), { stopped: false });
  return stream;
}
