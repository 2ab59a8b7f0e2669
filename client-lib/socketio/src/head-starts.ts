// SPDX-License-Identifier: Apache-2.0
//
// A recovered socket can be ahead of its server. The socket has got packets from the log that may still be on their way to the server,
// because emitters, and servers that count as gone, cannot be asked what they have sent. When such a packet arrives, only the other
// sockets get it. Until then, only the offsets of the recovered socket include it.
import type { SocketId } from 'socket.io-adapter';
import { REPAIR_PATIENCE } from './outbox.js';
import type { Place } from './place.js';

// In ms: after this time, a sender has given up both a packet and the order to repair its loss.
const ON_THE_WAY = 2 * REPAIR_PATIENCE;

export interface HeadStart {
  /** The socket has all its packets up to this place. */
  has: Place;
  /** The part of `has` that the server had not reached. */
  lead: Place;
}

export class HeadStarts {
  readonly #place: Place;
  readonly #sockets = new Map<SocketId, HeadStart>();

  /** `place`: of the server. */
  constructor(place: Place) {
    this.#place = place;
  }

  /** These sockets had come back from their places, and have now got their packets up to `given`. */
  add(sockets: [SocketId, Place][], given: Place): void {
    const lead = given.beyond(this.#place);
    for (const [id, place] of sockets) this.#sockets.set(id, { has: place.and(given), lead });
    setTimeout(() => {
      this.#place.merge(lead);
      for (const [id] of sockets) if (this.#sockets.get(id)?.lead === lead) this.remove(id);
    }, ON_THE_WAY).unref();
  }
  of(id: SocketId): HeadStart | undefined {
    return this.#sockets.get(id);
  }
  remove(id: SocketId): void {
    this.#sockets.delete(id);
  }
}
