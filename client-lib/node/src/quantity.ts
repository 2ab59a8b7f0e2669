// SPDX-License-Identifier: Apache-2.0
//
// Durations and sizes, spelled as in the broker's configuration.
import { checkWhole, describe } from './arguments.js';
import { InvalidOption } from './errors.js';

function unitsOf(spellings: [number, string][]): Map<string, number> {
  return new Map(spellings.flatMap(([factor, names]) => names.split(' ').map((name): [string, number] => [name, factor])));
}
const MILLISECONDS = unitsOf([
  [1e-6, 'ns'], [1e-3, 'us usec microsecond microseconds'], [1, 'ms msec millisecond milliseconds'], [1000, 's sec secs second seconds'],
  [60_000, 'm min mins minute minutes'], [3_600_000, 'h hr hrs hour hours'], [86_400_000, 'd day days'], [604_800_000, 'w week weeks'],
]);
const BYTES = unitsOf([[1, 'b byte bytes'], [2 ** 10, 'k kb kib'], [2 ** 20, 'm mb mib'], [2 ** 30, 'g gb gib'], [2 ** 40, 't tb tib']]);

// NaN unless the text consists of numbers with units, the largest unit first. A number alone is in the smallest unit.
function amountOf(text: string, units: Map<string, number>): number {
  if (/^\s*\d+(\.\d+)?\s*$/.test(text)) return Number(text);
  let amount = 0;
  let last = Infinity;
  const rest = text.replace(/\s*(\d+(?:\.\d+)?)\s*([a-z]+)\s*/giy, (_, number: string, unit: string) => {
    const factor = units.get(unit.toLowerCase()) ?? NaN;
    amount += factor < last ? Number(number) * factor : NaN;
    last = factor;
    return '';
  });
  return rest === '' && text !== '' ? amount : NaN;
}

/** Of `name`, for an error message. */
export function millisecondsOf(name: string, duration: number | string): number {
  const milliseconds = typeof duration === 'number' ? duration : amountOf(String(duration), MILLISECONDS);
  if (milliseconds >= 0) return milliseconds;
  throw new InvalidOption(`${name}: ${describe(duration)} is not a duration; use milliseconds, or a string such as '90s', '15m' or '1h30m'`);
}

/** All units are powers of 1024. */
export function bytesOf(name: string, size: number | string): number {
  if (typeof size !== 'string' || !/[a-df-z]/i.test(size)) return checkWhole(name, size);
  const bytes = Math.round(amountOf(size, BYTES));
  if (Number.isSafeInteger(bytes)) return bytes;
  throw new InvalidOption(`${name}: ${describe(size)} is not a size; use bytes, or a string such as '64KiB' or '1GB'`);
}
