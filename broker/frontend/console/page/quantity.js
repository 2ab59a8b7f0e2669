// SPDX-License-Identifier: Apache-2.0
// Durations, sizes and counts in the spelling of the configuration file (common/quantity.cc). Each parser returns 0 for
// "none", and throws what is wrong with any other text that it does not accept.
import { visible } from "./format.js";

const SECOND = 1e9;
const DAY = 86_400 * SECOND;
// [factor, names]. The first name is written, with the first factor that divides the amount.
const TIME_UNITS = [
  [DAY, "d day days"], [3600 * SECOND, "h hr hrs hour hours"], [60 * SECOND, "m min mins minute minutes"], [SECOND, "s sec secs second seconds"],
  [1e6, "ms msec millisecond milliseconds"], [1e3, "us usec microsecond microseconds"], [1, "ns"], [7 * DAY, "w week weeks"],
];
const SIZE_UNITS = [[2 ** 40, "TiB TB T"], [2 ** 30, "GiB GB G"], [2 ** 20, "MiB MB M"], [2 ** 10, "KiB KB K"], [1, "B byte bytes"]];
const MILLISECOND = 1_000_000n;

// The { amount, factor, unit } of each part of "1h 30m". Null if the text has anything else.
function partsOf(text, units) {
  const matches = [...text.matchAll(/ *(\d+)(\.\d+)? *([a-z]+) */giy)];
  const parts = matches.map(([, whole, fraction = 0, unit]) => {
    const [factor] = units.find(([, names]) => names.toLowerCase().split(" ").includes(unit.toLowerCase())) ?? [];
    const isValid = factor > 1 || (factor === 1 && Number(fraction) === 0);
    return isValid && { amount: BigInt(whole) * BigInt(factor) + BigInt(Math.round(fraction * factor)), factor, unit };
  });
  return parts.length > 0 && parts.every(Boolean) && matches.map(([part]) => part).join("") === text ? parts : null;
}

function written(amount, units) {
  const [factor, names] = units.find(([each]) => amount % BigInt(each) === 0n);
  return `${amount / BigInt(factor)}${names.split(" ")[0]}`;
}

export const durationText = (ms) => (ms === 0 ? "none" : written(BigInt(ms) * MILLISECOND, TIME_UNITS));
export const sizeText = (bytes) => (bytes === 0 ? "none" : written(BigInt(bytes), SIZE_UNITS));
export const countText = (n) => (n === 0 ? "none" : String(n));

const isNone = (text) => /^(none|0+)$/.test(text);
const refusal = (text, problem) => new Error(`"${visible(text)}" ${problem}`);
const lacksUnit = (text) => /^\d+(\.\d+)?$/.test(text);

/** In milliseconds. */
export function parseDuration(text, most) {
  if (isNone(text)) return 0;
  const parts = partsOf(text, TIME_UNITS);
  // "1h30m", not "30m1h"; and M means months elsewhere.
  if (!parts || parts.some(({ factor, unit }, i) => unit === "M" || factor >= parts[i - 1]?.factor)) {
    throw refusal(text, `${lacksUnit(text) ? "has no unit" : "is not a duration"}; write it as 7d, 12h, 90m or 30s, or none`);
  }
  const nanoseconds = parts.reduce((all, { amount }) => all + amount, 0n);
  if (nanoseconds % MILLISECOND !== 0n) throw refusal(text, "is finer than a millisecond");
  if (nanoseconds / MILLISECOND > most) throw refusal(text, `is longer than ${durationText(most)}`);
  return Number(nanoseconds / MILLISECOND);
}

/** In bytes. A bare number is refused, because 500 bytes in place of 500 MiB would delete nearly all messages. */
export function parseSize(text, most) {
  if (isNone(text)) return 0;
  const parts = partsOf(text, SIZE_UNITS);
  if (parts?.length !== 1) throw refusal(text, `${lacksUnit(text) ? "has no unit" : "is not a size"}; write it as 10GiB, 500MiB or 4096B, or none`);
  if (parts[0].amount > most) throw refusal(text, `is more than ${sizeText(most)}`);
  return Number(parts[0].amount);
}

export function parseCount(text, most) {
  if (isNone(text)) return 0;
  if (!/^\d+$/.test(text)) throw refusal(text, "is not a whole number; write only digits, or none");
  if (BigInt(text) > most) throw refusal(text, `is more than ${most}`);
  return Number(text);
}
