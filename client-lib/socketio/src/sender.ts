// SPDX-License-Identifier: Apache-2.0
//
// A server, or all emitters of a client, as other servers know it. Receivers recognise a message by the id of its sender and by its
// number, so both outlive the namespaces and emitters that use them.
import { randomBytes } from 'node:crypto';
import { BelfryError, type Client, type Published, type PublishOptions } from 'belfry';
import { ID_LENGTH } from './frames.js';
import type { Recorder } from './recorder.js';
import type { Topics } from './topics.js';

const TOO_LARGE = 'PAYLOAD_TOO_LARGE';

export function newId(): string {
  return randomBytes((ID_LENGTH * 3) / 4).toString('base64url');
}

export function isTooLarge(error: unknown): boolean {
  return error instanceof BelfryError && error.code === TOO_LARGE;
}

export class Sender {
  readonly id = newId();
  /** Of the last message. All namespaces share the count: a receiver only needs numbers that rise. */
  number = 0;
  /** The namespaces for which a note, or an order to repair, is about to be sent. */
  readonly noting = new Set<string>();
  readonly repairing = new Set<string>();

  /** With a recorder, browsers can recover the packets that they have missed. */
  constructor(readonly client: Client, readonly topics: Topics, readonly recorder?: Recorder) {}

  /** Throws if the frame is over the broker's limit. Other failures are rejections that need no handler: the client reports them. */
  publish(topic: string, frame: string | Buffer, options?: PublishOptions): Promise<Published> {
    const published = this.client.publish(topic, frame, options);
    // Socket.IO's emit() is synchronous, so the rejection is not enough.
    const limit = this.client.payloadBytesMax;
    if (3 * frame.length > limit && Buffer.byteLength(frame) > limit) {
      throw new BelfryError(TOO_LARGE, `the packet has ${Buffer.byteLength(frame)} bytes, which is over the broker's limit (limits.payload_bytes)`);
    }
    return published;
  }
}
