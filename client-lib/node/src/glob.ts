// SPDX-License-Identifier: Apache-2.0
//
// Redis' patterns, on the bytes of a text: '*', '?', '[a-c]', '[^x]', and '\' before what is meant as it is. The broker
// matches in the same way, so that both agree on who gets a message.

const STAR = -1;
const ANY = -2;

/** A byte, STAR, ANY, or the set of bytes that fit. */
type Element = number | Set<number>;

const signed = (byte: number): number => (byte << 24) >> 24;

function parse(pattern: Buffer): Element[] {
  const elements: Element[] = [];
  let at = 0;
  while (at < pattern.length) {
    const char = String.fromCharCode(pattern[at]);
    if (char === '*') {
      if (elements.at(-1) !== STAR) elements.push(STAR);
    } else if (char === '?') {
      elements.push(ANY);
    } else if (char === '[') {
      const [set, end] = parseSet(pattern, at + 1);
      elements.push(set);
      at = end;
    } else {
      // A last backslash means itself.
      if (char === '\\' && at + 1 < pattern.length) ++at;
      elements.push(pattern[at]);
    }
    ++at;
  }
  return elements;
}

// Returns where its ']' stands.
function parseSet(pattern: Buffer, at: number): [Set<number>, number] {
  const [caret, closing, backslash, hyphen] = Buffer.from('^]\\-');
  const negated = pattern[at] === caret;
  if (negated) ++at;
  const set = new Set<number>();
  while (at < pattern.length && pattern[at] !== closing) {
    if (pattern[at] === backslash && at + 1 < pattern.length) {
      set.add(pattern[at + 1]);
      at += 2;
    } else if (pattern[at + 1] === hyphen && at + 2 < pattern.length) {
      const [low, high] = [signed(pattern[at]), signed(pattern[at + 2])].sort((a, b) => a - b);
      for (let byte = low; byte <= high; byte++) set.add(byte & 255);
      at += 3;
    } else {
      set.add(pattern[at++]);
    }
  }
  if (!negated) return [set, at];
  const others = new Set<number>();
  for (let byte = 0; byte < 256; byte++) if (!set.has(byte)) others.add(byte);
  return [others, at];
}

/** Whether a text matches the pattern. */
export function glob(pattern: string): (text: string) => boolean {
  const elements = parse(Buffer.from(pattern));
  return text => {
    const bytes = Buffer.from(text);
    let at = 0;
    let element = 0;
    // Behind the last star, and where its text ends so far.
    let star = -1;
    let tried = 0;
    while (at < bytes.length) {
      const wanted = elements[element];
      if (wanted === STAR) {
        star = ++element;
        tried = at;
      } else if (wanted === ANY || wanted === bytes[at] || (wanted instanceof Set && wanted.has(bytes[at]))) {
        ++element;
        ++at;
      } else if (star >= 0) {
        element = star;
        at = ++tried;
      } else {
        return false;
      }
    }
    while (elements[element] === STAR) ++element;
    return element === elements.length;
  };
}
