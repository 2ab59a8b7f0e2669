// SPDX-License-Identifier: Apache-2.0
// Answers of a model, each a resumable stream.
import { randomUUID } from 'node:crypto';
import { createResumableStreamContext } from 'belfry/resumable-stream';
import { client, finishBeforeExit } from './belfry.server.js';
import { generate } from './model.server.js';

const streams = createResumableStreamContext({ client, keyPrefix: 'answers', waitUntil: finishBeforeExit });

/** Begins an answer, and returns its id. It is written to its end, even if nobody reads it. */
export async function ask(question) {
  const id = randomUUID();
  await streams.createNewResumableStream(id, signal => ReadableStream.from(generate(question, signal)));
  return id;
}

export const stop = streams.stopStream;

/** Yields the events of an answer: { text } …, then { done } or { failed }. An event's id counts the characters so far. */
export async function* read(id, lastId) {
  let length = /^\d{1,9}$/.test(lastId) ? Number(lastId) : 0;
  const event = part => ({ id: length, text: JSON.stringify(part) });
  try {
    const answer = await streams.readStream(id, length);
    for await (const text of answer ?? []) {
      length += text.length;
      yield event({ text });
    }
    yield event(answer ? { done: true } : { failed: 'there is no such answer' });
  } catch (error) {
    console.error(error.message);
    // After any other error, the browser reconnects.
    if (error.code?.startsWith('STREAM_')) yield event({ failed: 'it was not written to its end' });
  }
}
