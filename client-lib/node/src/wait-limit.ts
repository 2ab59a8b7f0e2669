// SPDX-License-Identifier: Apache-2.0
//
// The options `timeout` and `signal` of a call that waits.
import { checkAboveZero } from './arguments.js';
import { millisecondsOf } from './quantity.js';

// Of a timer: 24 days.
const LONGEST = 2 ** 31 - 1;

/** In ms. */
export function timeoutOf(given: number | string): number {
  const timeout = typeof given === 'string' ? millisecondsOf('timeout', given) : given;
  checkAboveZero('timeout', timeout);
  return timeout;
}

// Many calls may have the same signal, and addEventListener() looks through all listeners that it has.
const listenersOf = new WeakMap<AbortSignal, Set<() => void>>();

/** Returns a function that removes the listener. */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal === undefined) return () => {};
  const listeners = listenersOf.get(signal) ?? new Set();
  listenersOf.set(signal, listeners);
  if (listeners.size === 0) signal.addEventListener('abort', callListeners);
  listeners.add(listener);
  return () => {
    if (listeners.delete(listener) && listeners.size === 0) signal.removeEventListener('abort', callListeners);
  };
}
function callListeners(this: AbortSignal): void {
  for (const listener of listenersOf.get(this) ?? []) listener();
}

/** Waits for `work`, but at most `timeout` ms. */
export async function within(timeout: number, work: Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  await Promise.race([work, new Promise<void>(resolve => (timer = setTimeout(resolve, Math.min(timeout, LONGEST))))]);
  clearTimeout(timer);
}

/** Returns a function to call when the wait is over, whatever has ended it. */
export function limitWait(timeout: number, signal: AbortSignal | undefined, onTimeout: () => void, onAborted: (reason: Error) => void): () => void {
  const timer = timeout > LONGEST ? undefined : setTimeout(onTimeout, Math.max(0, timeout));
  const stopListening = onAbort(signal, () => onAborted(signal!.reason as Error));
  return () => {
    clearTimeout(timer);
    stopListening();
  };
}
