// SPDX-License-Identifier: Apache-2.0
//
// The option `compression`: gzip for single messages of gRPC. It is synchronous, so that frames keep their order without a queue.
import { constants, gunzipSync, gzipSync } from 'node:zlib';
import { BelfryError, toError } from './errors.js';

// gzip gains little on a smaller message.
const ABOVE_BYTES = 1024;
// Twice the largest payload that a broker can be set to accept.
const INFLATED_MAX = 32 << 20;

/** undefined: it is better sent as it is. */
export function compress(message: Buffer): Buffer | undefined {
  if (message.length <= ABOVE_BYTES) return undefined;
  const packed = gzipSync(message, { level: constants.Z_BEST_SPEED });
  return packed.length < message.length ? packed : undefined;
}

/** Stops as soon as the result exceeds the limit. */
export function inflate(packed: Buffer): Buffer | BelfryError {
  try {
    return gunzipSync(packed, { maxOutputLength: INFLATED_MAX });
  } catch (cause) {
    const isTooLarge = (cause as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE';
    const what = isTooLarge ? `inflates to more than ${INFLATED_MAX >> 20} MiB` : `is not valid gzip (${toError(cause).message})`;
    return new BelfryError('PROTOCOL_ERROR', `the broker sent a message that ${what}`, { cause });
  }
}
