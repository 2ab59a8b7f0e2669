// SPDX-License-Identifier: Apache-2.0
// Compares what the applications of a fleet have sent with what they have received.

/** In place of a list of receivers: exactly one application gets each message. */
export const ANY = ['any'];

export class Ledger {
  #receivers;
  #sentAt = new Map();
  #receipts = [];
  #missing = new Set();
  #arrived = new Set();
  #failures = [];
  #gaps = [];

  /** `receivers`: for each stream, the names of the applications that must get all of it. */
  constructor(receivers) {
    this.#receivers = receivers;
  }

  /** Takes a line of an application's output. The lines of different applications may come in any order. */
  add(application, time, event, text) {
    const receivers = this.#receivers[text.split(' ')[0]] ?? [];
    if (event === 'sent') {
      this.#sentAt.set(text, time);
      for (const receiver of receivers) if (!this.#arrived.has(`${receiver}: ${text}`)) this.#missing.add(`${receiver}: ${text}`);
    } else if (event === 'got' && (receivers === ANY || receivers.includes(application))) {
      const id = `${receivers === ANY ? ANY[0] : application}: ${text}`;
      this.#receipts.push({ id, text, time });
      this.#arrived.add(id);
      this.#missing.delete(id);
    } else {
      (event === 'gap' ? this.#gaps : this.#failures).push(`${application}: ${event} ${text}`);
    }
  }
  get isComplete() {
    return this.#missing.size === 0;
  }

  /** `problems` has a list for each count. `streams` has the deliveries and the longest pause of each stream. */
  result() {
    const problems = { failures: [...this.#failures], gaps: this.#gaps, losses: [...this.#missing], repeats: [], reorderings: [] };
    const streams = Object.fromEntries(Object.keys(this.#receivers).map(stream => [stream, { deliveries: 0, pauseMs: 0 }]));
    const seen = new Set();
    const highest = new Map();
    for (const { id, text, time } of this.#receipts.sort((a, b) => a.time - b.time)) {
      const [receiver, stream, sender, number] = id.split(' ');
      const route = `${receiver} ${stream} ${sender}`;
      if (!this.#sentAt.has(text)) problems.failures.push(`${id} was never sent`);
      else if (seen.has(id)) problems.repeats.push(id);
      // Two workers handle a sender's calls at the same time.
      else if (Number(number) < highest.get(route) && stream !== 'call') problems.reorderings.push(id);
      else highest.set(route, Number(number));
      seen.add(id);
      ++streams[stream].deliveries;
      streams[stream].pauseMs = Math.max(streams[stream].pauseMs, Math.round((time - (this.#sentAt.get(text) ?? time)) / 1000));
    }
    return { problems, streams };
  }
}
