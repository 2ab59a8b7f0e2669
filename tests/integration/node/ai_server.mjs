// SPDX-License-Identifier: Apache-2.0
// A chat server as the AI SDK's guide has it, on belfry/resumable-stream and the SDK's mock model. The model says "1 2 3 …", and then
// waits for a message to the topic model.go.ID before each further ten numbers.
import { createServer } from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { JsonToSseTransformStream, streamText, UI_MESSAGE_STREAM_HEADERS } from 'ai';
import { MockLanguageModelV3 } from 'ai/test';
import { connect } from '../../../client-lib/node/dist/index.js';
import { createResumableStreamContext } from '../../../client-lib/node/dist/resumable-stream.js';

const PAGE = `<!doctype html><button id="ask">Ask</button> <button id="stop">Stop</button> <p id="text"></p> <p id="state"></p>
<script type="module">
  const path = '/chat' + location.pathname;
  const [text, state] = ['text', 'state'].map(id => document.getElementById(id));
  async function show(response) {
    if (response.status === 204) return void (state.textContent = 'idle');
    let rest = '';
    try {
      for await (const more of response.body.pipeThrough(new TextDecoderStream())) {
        const events = (rest + more).split('\\n\\n');
        rest = events.pop();
        for (const part of events.map(event => event.slice(6)).filter(data => data !== '[DONE]').map(data => JSON.parse(data))) {
          if (part.type === 'text-delta') text.textContent += part.delta;
          if (part.type === 'finish' || part.type === 'abort') state.textContent = part.type;
        }
      }
    } catch {
      state.textContent = 'error';
    }
  }
  document.getElementById('ask').onclick = async () => show(await fetch(path, { method: 'POST' }));
  document.getElementById('stop').onclick = () => fetch(path, { method: 'DELETE' });
  show(await fetch(path));
</script>`;

const client = await connect(process.env.BELFRY_SERVERS);
const streams = createResumableStreamContext({ client, writerTimeout: process.env.WRITER_TIMEOUT });

async function* numbers(id, signal) {
  const go = await client.subscribe(`model.go.${id}`, { start: 'earliest', signal });
  yield { type: 'text-start', id: 'text' };
  for (let number = 1; number <= 30; number++) {
    yield { type: 'text-delta', id: 'text', delta: `${number} ` };
    if (number % 10 === 0 && number < 30) await go.next();
    signal.throwIfAborted();
  }
  await go.close();
  yield { type: 'text-end', id: 'text' };
  yield { type: 'finish', finishReason: { unified: 'stop' }, usage: { inputTokens: {}, outputTokens: {} } };
}

function answer(id, abortSignal) {
  const model = new MockLanguageModelV3({ doStream: async () => ({ stream: ReadableStream.from(numbers(id, abortSignal)) }) });
  return streamText({ model, prompt: 'Count.', abortSignal }).toUIMessageStream().pipeThrough(new JsonToSseTransformStream());
}

const CALLS = {
  POST: id => streams.createNewResumableStream(id, signal => answer(id, signal)),
  GET: id => streams.resumeExistingStream(id),
  DELETE: id => streams.stopStream(id),
};

const server = createServer(async (request, response) => {
  if (!request.url.startsWith('/chat/')) return response.setHeader('Content-Type', 'text/html').end(PAGE);
  const stream = await CALLS[request.method](request.url.slice('/chat/'.length));
  if (!stream) return response.writeHead(204).end();
  await pipeline(Readable.fromWeb(stream), response.writeHead(200, UI_MESSAGE_STREAM_HEADERS)).catch(error => console.log(error.code));
}).listen(0, process.env.HOST, () => console.log(`http://${process.env.HOST}:${server.address().port}`));
