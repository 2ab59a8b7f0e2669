// SPDX-License-Identifier: Apache-2.0
//
// Gives each call of a handler its own asynchronous context. Otherwise an AsyncLocalStorage would show a handler the store of the code that
// opened the connection, or what an earlier handler has set with enterWith().
import { AsyncResource } from 'node:async_hooks';

type Callback = (...given: unknown[]) => unknown;

/** Each call begins with the stores that are set now. Anything but a function is returned as it is. */
export function isolated<T>(handler: T): T {
  if (typeof handler !== 'function') return handler;
  const origin = new AsyncResource('BelfrySubscriber');
  function begin(this: unknown, given: unknown[]): unknown {
    return new AsyncResource('BelfryHandler').runInAsyncScope(handler as Callback, this, ...given);
  }
  return function (this: unknown, ...given: unknown[]) {
    return origin.runInAsyncScope(begin, this, given);
  } as T;
}

/** A copy of the options in which each callback is isolated. */
export function withIsolated<T>(options: T): T {
  if (typeof options !== 'object' || options === null) return options;
  const callbacks = Object.entries(options).filter(([name, value]) => name.startsWith('on') && typeof value === 'function');
  if (callbacks.length === 0) return options;
  const copy = Object.create(Object.getPrototypeOf(options) as object | null) as object;
  return Object.assign(copy, options, Object.fromEntries(callbacks.map(([name, value]) => [name, isolated(value)])));
}
