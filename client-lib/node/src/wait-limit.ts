// SPDX-License-Identifier: Apache-2.0
//
// The options `timeout` and `signal` of a call that waits.
import { setMaxListeners } from 'node:events';

// Of a timer: 24 days.
const LONGEST = 2 ** 31 - 1;

/** Waits for `work`, but at most `timeout` ms. */
export async function within(timeout: number, work: Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  await Promise.race([work, new Promise<void>(resolve => (timer = setTimeout(resolve, Math.min(timeout, LONGEST))))]);
  clearTimeout(timer);
}

/** Returns a function to call when the wait is over, whatever has ended it. */
export function limitWait(timeout: number, signal: AbortSignal | undefined, onTimeout: () => void, onAbort: (reason: Error) => void): () => void {
  const timer = timeout > LONGEST ? undefined : setTimeout(onTimeout, timeout);
  const abort = (): void => onAbort(signal!.reason as Error);
  // Many calls may have the same signal.
  if (signal !== undefined) setMaxListeners(0, signal);
  signal?.addEventListener('abort', abort);
  return () => {
    clearTimeout(timer);
    signal?.removeEventListener('abort', abort);
  };
}
