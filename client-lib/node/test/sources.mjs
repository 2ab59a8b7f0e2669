// SPDX-License-Identifier: Apache-2.0
// Sources and readers for the tests of resumable streams.

/** A stream that a test writes by hand. `signal` is what makeStream has received. */
export class Source {
  calls = 0;
  cancelled = false;
  #controller;
  #stream = new ReadableStream({ start: controller => (this.#controller = controller), cancel: () => void (this.cancelled = true) });

  make = signal => {
    ++this.calls;
    this.signal = signal;
    return this.#stream;
  };
  write(...texts) {
    for (const text of texts) this.#controller.enqueue(text);
  }
  close() {
    this.#controller.close();
  }
  fail(error) {
    this.#controller.error(error);
  }
}

/** Reads a stream in the background. `end` resolves to 'closed', 'stopped', or the code or message of its error. */
export class Reader {
  text = '';

  constructor(stream) {
    this.end = (async () => {
      for await (const text of stream) this.text += text;
      return stream.stopped ? 'stopped' : 'closed';
    })().catch(error => error.code ?? error.message);
  }
  async all() {
    const end = await this.end;
    return [this.text, end];
  }
}
