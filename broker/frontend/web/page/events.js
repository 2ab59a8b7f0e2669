// SPDX-License-Identifier: Apache-2.0
// An EventSource that does not give up. A browser's own ends for good at any status but 200, as when a proxy answers 502
// during a restart, and then it forgets how far it was.
//
//     import { Events } from 'https://belfry.example/events.js';
//     const events = new Events('/subscribe?topic=room.1&from=now');
//     events.addEventListener('message', event => console.log(event.data));
//
// It reads the stream with fetch(), because an EventSource hides the IDs of events without data, such as "position".

const WAIT_MS = [1000, 30_000];

/** Yields the complete lines of a response body. */
async function* linesOf(body) {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  let rest = '';
  let isAfterReturn = false;
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const text = decoder.decode(chunk.value, { stream: true });
    if (text === '') continue;
    const lines = text.slice(isAfterReturn && text[0] === '\n' ? 1 : 0).split(/\r\n|\r|\n/);
    isAfterReturn = text.endsWith('\r');
    lines[0] = rest + lines[0];
    rest = lines.pop();
    yield* lines;
  }
}

export class Events extends EventTarget {
  lastEventId = '';
  #url;
  #request;
  #timer;
  // The backoff after a failed request, and the stream's own wait after its end.
  #wait = WAIT_MS[0];
  #retry = 3000;
  #credentials = 'include';
  #closed = false;
  #tasks = new MessageChannel();

  /** `url`: of a stream; without a host, at the node that this script is from. */
  constructor(url) {
    super();
    this.#url = new URL(url, import.meta.url);
    this.#open();
  }

  async #open() {
    this.#request = new AbortController();
    const response = await this.#fetch().catch(() => null);
    const isStream = response?.status === 200 && /^text\/event-stream/i.test(response.headers.get('content-type'));
    // A broken stream is resumed like one that has ended.
    if (isStream && !this.#closed) await this.#read(response.body).catch(() => {});
    this.#request.abort();
    if (!response && !this.#closed && await this.#dropCredentials() && !this.#closed) return this.#open();
    if (!this.#closed) this.dispatchEvent(new Event('error'));
    if (this.#closed) return;
    // If nothing answers, the node or the network is down, and the page should not have to wait long once it is back.
    const isRefused = response ? !isStream : await this.#isAnswered();
    if (this.#closed) return;
    // Not all browsers at the same moment.
    this.#timer = setTimeout(() => this.#open(), isRefused ? this.#wait * (0.5 + Math.random() / 2) : this.#retry);
    if (isRefused) this.#wait = Math.min(2 * this.#wait, WAIT_MS[1]);
  }
  #fetch() {
    const headers = { accept: 'text/event-stream' };
    if (this.lastEventId !== '') {
      // This spelling would take precedence.
      this.#url.searchParams.delete('lastEventId');
      this.#url.searchParams.set('last_event_id', this.lastEventId);
      // For a server of the page's own that relays the stream. Across origins, the header would need a preflight request.
      const isOwn = this.#url.origin === globalThis.location?.origin;
      if (isOwn && /^[ -~]+$/.test(this.lastEventId)) headers['last-event-id'] = this.lastEventId;
    }
    return fetch(this.#url, { headers, credentials: this.#credentials, cache: 'no-store', signal: this.#request.signal });
  }
  // To fetch(), an answer without CORS headers, such as a proxy's 502, is a network error, except in this mode.
  #isAnswered() {
    this.#request = new AbortController();
    const options = { method: 'HEAD', mode: 'no-cors', credentials: 'omit', cache: 'no-store', signal: this.#request.signal };
    return fetch(this.#url, options).then(() => true, () => false);
  }
  // A browser blocks a stream with credentials on a site that only "*" in web.origins allows.
  async #dropCredentials() {
    if (this.#credentials === 'omit' || this.lastEventId !== '') return false;
    const response = await fetch(this.#url, { method: 'HEAD', credentials: 'omit' }).catch(() => null);
    if (response?.headers.get('belfry-credentials') === 'omit') this.#credentials = 'omit';
    return this.#credentials === 'omit';
  }

  async #read(body) {
    this.dispatchEvent(new Event('open'));
    let event = { data: [] };
    for await (const line of linesOf(body)) {
      if (this.#closed) return;
      const [, field, value] = /^([^:]*):? ?(.*)$/s.exec(line);
      if (field === 'data') event.data.push(value);
      else if (field === 'event') event.type = value;
      else if (field === 'id' && !value.includes('\0')) event.id = value;
      else if (field === 'retry' && /^\d+$/.test(value)) this.#retry = Math.min(Number(value), 2 ** 31 - 1);
      if (line !== '') continue;
      // Only a complete event advances the position.
      this.lastEventId = event.id ?? this.lastEventId;
      if (event.data.length > 0) await this.#pass(event);
      event = { data: [] };
    }
  }
  #pass({ type, data }) {
    this.#wait = WAIT_MS[0];
    this.dispatchEvent(new MessageEvent(type || 'message', { data: data.join('\n'), lastEventId: this.lastEventId }));
    if (this.#closed) return;
    // Each event has its own task, so code that awaits one event can listen in time for the next. Hidden tabs throttle
    // timers, but not ports.
    return new Promise(resolve => {
      this.#tasks.port1.onmessage = resolve;
      this.#tasks.port2.postMessage(null);
    });
  }

  close() {
    this.#closed = true;
    clearTimeout(this.#timer);
    this.#request.abort();
    this.#tasks.port1.close();
  }
}
