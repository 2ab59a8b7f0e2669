// SPDX-License-Identifier: Apache-2.0
//
// Checks of what the application passes, for programs without a type checker.
import { InvalidOption } from './errors.js';

/** A value for an error message; texts in quotes, so that '5' and 5 differ. */
export function describe(value: unknown): string {
  if (typeof value === 'object' && value !== null) return Object.prototype.toString.call(value).slice(8, -1);
  return typeof value === 'string' ? JSON.stringify(value) : String(value);
}

/** An option that is null counts as left out. */
export function isGiven<T>(value: T | null | undefined): value is T {
  return value !== undefined && value !== null;
}

/** Options that nobody knows are spelled wrongly. */
export function checkNames(of: string, options: object, known: ReadonlySet<string>): void {
  if (typeof options !== 'object') throw new InvalidOption(`${of}: options must be an object, not ${describe(options)}`);
  for (const name in options) {
    if (!known.has(name)) throw new InvalidOption(`${of} has no option "${name}"; it has ${[...known].join(', ')}`);
  }
}

export function checkWhole(name: string, value: unknown, least = 0): number {
  const number = typeof value === 'string' && value.trim() !== '' ? Number(value) : value;
  if (typeof number === 'number' && Number.isSafeInteger(number) && number >= least) return number;
  throw new InvalidOption(`${name}: must be an integer${least > 0 ? ` of at least ${least}` : ''}, not ${describe(value)}`);
}

export function checkAboveZero(name: string, value: unknown): void {
  if (typeof value !== 'number' || !(value > 0)) throw new InvalidOption(`${name}: must be a number above 0, not ${describe(value)}`);
}

export function checkFunctions(options: object, names: string[]): void {
  for (const name of names) {
    const value = (options as Record<string, unknown>)[name];
    if (value !== undefined && typeof value !== 'function') throw new InvalidOption(`${name}: must be a function, not ${describe(value)}`);
  }
}

export function checkSignal(signal: AbortSignal | undefined): void {
  if (signal === undefined) return;
  if (typeof signal?.addEventListener !== 'function') throw new InvalidOption(`signal: must be an AbortSignal, not ${describe(signal)}`);
  signal.throwIfAborted();
}
