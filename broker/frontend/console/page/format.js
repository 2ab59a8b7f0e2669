// SPDX-License-Identifier: Apache-2.0
// Numbers, times and names as text.

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const tenths = new Intl.NumberFormat("en", { minimumFractionDigits: 1, maximumFractionDigits: 1 });

export const sum = (items, read) => items.reduce((all, item) => all + read(item), 0);
export const count = (n) => whole.format(n);
export const rate = (n) => (n > 0 && n < 99.95 ? tenths : whole).format(n);
export const perSecond = (n) => `${rate(n)} /s`;
export const milliseconds = (us) => `${tenths.format(us / 1000)} ms`;
export const plural = (n, noun, nouns = `${noun}s`) => `${count(n)} ${n === 1 ? noun : nouns}`;
export const joined = (names) => (names.length > 1 ? `${names.slice(0, -1).join(", ")} and ${names.at(-1)}` : names.join(""));

export function bytes(n) {
  let unit = 0;
  for (; n >= 1023.95 && unit < 4; ++unit) n /= 1024;
  return `${(unit === 0 ? whole : tenths).format(n)} ${["B", "KiB", "MiB", "GiB", "TiB"][unit]}`;
}

export function age(ms) {
  const seconds = Math.floor(ms / 1000);
  const two = (large, largeUnit, small, smallUnit) => `${large} ${largeUnit}${small > 0 ? ` ${small} ${smallUnit}` : ""}`;
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 86400) return two(Math.floor(seconds / 3600), "h", Math.floor(seconds / 60) % 60, "min");
  return two(Math.floor(seconds / 86400), "d", Math.floor(seconds / 3600) % 24, "h");
}

/** For settings, which may be shorter than a second, or not a whole number of minutes. */
export const duration = (ms) => (ms % 1000 !== 0 ? `${count(ms)} ms` : ms % 60_000 !== 0 ? `${count(ms / 1000)} s` : age(ms));

export const TIME_ZONE = new Intl.DateTimeFormat().resolvedOptions().timeZone;

/** 2026-01-05T09:30:00.123 in the browser's time zone. */
export const localTime = (ms) => new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, -1);
export const clock = (ms) => localTime(ms).slice(11, 19);

/** With the date, unless it is today. */
export function moment(unixUs) {
  const [date, time] = localTime(Math.floor(unixUs / 1000)).split("T");
  return date === localTime(Date.now()).slice(0, 10) ? time : `${date} ${time.slice(0, 8)}`;
}

const escaped = (character) => `\\u{${character.codePointAt(0).toString(16)}}`;

/** Characters that show nothing, or that turn the writing around them, become visible. */
export const visible = (text) => text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, escaped);
/** The same for payloads, which keep their lines, and the joiners that emoji and some scripts need. */
export const visibleLines = (text) => text.replace(/(?![\n\t\u200c]|\u200d|\r\n)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, escaped);

/** One of the broker's own messages as a sentence. */
export const sentence = (text) => visible(text).replace(/^[A-Z_]+: (?=[a-z])/, "").replace(/^[a-z]+(?=[ ,:])/, (word) => word[0].toUpperCase() + word.slice(1)).replace(/[^.]$/, "$&.");
