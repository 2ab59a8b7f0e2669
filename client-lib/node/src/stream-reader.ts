// SPDX-License-Identifier: Apache-2.0
//
// Reads a resumable stream from its topic (stream-records.ts). The stream closes only after all of its text; otherwise it fails.
import type { Client } from './client.js';
import { BelfryError } from './errors.js';
import type { GapCause } from './gap.js';
import type { Message } from './message.js';
import { HEADERS, isEnd, lastRecord, streamOf, TEXT, type Piece, type ResumableStream, type StreamTopic } from './stream-records.js';

// Other gaps concern live messages.
const LOSSES: GapCause[] = ['retention', 'topic-reset', 'damaged', 'unknown'];

/** `patience`: in ms; after so much silence, the reader checks that it reaches the broker and that the stream still exists. */
export function readStream(client: Client, topic: StreamTopic, skip: number, patience: number): ResumableStream {
  const ending = new AbortController();
  return streamOf(textsOf(client, topic, patience, ending), skip, () => ending.abort());
}

async function* textsOf(client: Client, topic: StreamTopic, patience: number, ending: AbortController): AsyncGenerator<string, boolean> {
  const incomplete = (why: string): BelfryError => new BelfryError('STREAM_INCOMPLETE', `the stream ${topic.topic} is incomplete: ${why}`);
  let failure: Error | undefined;
  const fail = (error: Error): void => {
    failure = error;
    ending.abort(error);
  };
  // A subscription waits for an absent broker, and hears of a deleted log only when another log begins.
  const watch = (): NodeJS.Timeout => setInterval(() => {
    lastRecord(client, topic).then(last => last ?? fail(incomplete('its messages were deleted')), fail);
  }, patience).unref();
  let silence = watch();
  let length = 0;
  try {
    const subscription = await client.subscribe<Piece>(topic, { start: 'earliest', signal: ending.signal });
    for await (const item of subscription.items()) {
      if (item.kind === 'gap' && LOSSES.includes(item.cause)) throw incomplete(`its log has lost messages (${item.cause})`);
      if (item.kind !== 'message' || item.key !== TEXT) continue;
      if (isEnd(item)) {
        const stopped = wasStopped(topic, item);
        if (Number(item.headers[HEADERS.length]) !== length) throw incomplete('retention has removed its text');
        return stopped;
      }
      const { at, text } = item.json();
      if (at !== length) throw incomplete('retention has removed its beginning');
      length += text.length;
      clearInterval(silence);
      yield text;
      silence = watch();
    }
  } finally {
    clearInterval(silence);
  }
  throw failure ?? new BelfryError('CLIENT_CLOSED', 'the client was closed');
}

// Throws unless the writer has finished or stopped.
function wasStopped({ topic }: StreamTopic, { headers }: Message): boolean {
  const end = headers[HEADERS.end];
  if (end === 'done' || end === 'stopped') return end === 'stopped';
  if (end === 'failed') throw new BelfryError('STREAM_FAILED', `the source of the stream ${topic} has failed: ${headers[HEADERS.error]}`);
  throw new BelfryError('STREAM_ABANDONED', `the writer of the stream ${topic} has died or lost its connection`);
}
