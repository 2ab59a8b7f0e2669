// SPDX-License-Identifier: Apache-2.0
// Users' bytes on the screen: text as text, JSON and MessagePack indented, anything else as hex. The node sends bytes in
// base64.
import { h } from "./dom.js";
import { visible, visibleLines } from "./format.js";
import { messagePackTokens, socketIoTokens } from "./msgpack.js";

// A browser takes seconds to lay out more.
const SHOWN_BYTES_MAX = 256 << 10;
const COLOURED_TOKENS_MAX = 3000;
const REST = "… download the payload to see the rest";
const PREVIEW_BYTES = 300;
const INDENT_MAX = 32;

export const decode = (base64) => Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
export const encodeBytes = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
export const encode = (text) => encodeBytes(new TextEncoder().encode(text));

const hex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join(" ");

/** Null if the bytes are not text. `isCut`: they may end within a character. */
export function textOf(bytes, isCut = false) {
  if (bytes.some((byte) => byte < 9)) return null;
  try {
    return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes, { stream: isCut });
  } catch {
    return null;
  }
}

/** A key, a header or a reason. */
export function label(base64) {
  const bytes = decode(base64);
  const text = textOf(bytes);
  return text === null ? `0x${hex(bytes).replaceAll(" ", "")}` : visible(text);
}

// Parsed values would round large numbers, reorder keys and drop duplicates.
const jsonTokens = (text) => text.match(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:]+/g);

// { format, tokens, isLikely } of a whole payload that is no text, if it is MessagePack or a frame of the Socket.IO adapter.
function unpacked({ payload, payload_bytes }) {
  const bytes = decode(payload);
  if (bytes.length < payload_bytes || textOf(bytes) !== null) return null;
  const [packed, framed] = [messagePackTokens(bytes), socketIoTokens(bytes, jsonTokens)];
  // Many short binary payloads are a valid number by chance.
  if (packed) return { format: "MessagePack", tokens: packed, isLikely: /^[{["]/.test(packed[0]) };
  return framed && { format: "Socket.IO", tokens: framed, isLikely: true };
}

function previewOf(message) {
  const bytes = decode(message.payload.slice(0, (PREVIEW_BYTES / 3) * 4));
  const { tokens, isLikely } = unpacked(message) ?? {};
  const text = isLikely ? tokens.slice(0, PREVIEW_BYTES).join("").slice(0, PREVIEW_BYTES) : textOf(bytes, bytes.length < message.payload_bytes);
  return h("bdi.preview", { class: text === null && "hex" }, text === null ? hex(bytes) : visibleLines(text).replace(/\s+/g, " "));
}

const previews = new WeakMap();

/** The start of a message's payload, in one line. */
export function preview(message, ifEmpty = "empty") {
  if (message.payload_bytes === 0) return h("span.preview.faint", ifEmpty);
  if (!previews.has(message)) previews.set(message, previewOf(message));
  return previews.get(message);
}

function isJson(text) {
  try {
    return text.length <= SHOWN_BYTES_MAX && typeof JSON.parse(text) === "object";
  } catch {
    return false;
  }
}

function indented(tokens) {
  let depth = 0;
  const newLine = () => `\n${"  ".repeat(Math.min(depth, INDENT_MAX))}`;
  const isColoured = tokens.length <= COLOURED_TOKENS_MAX;
  const parts = tokens.map((token, i) => {
    if (token === "{" || token === "[") return ++depth, token + newLine();
    if (token === "}" || token === "]") return --depth, newLine() + token;
    if (token === ",") return token + newLine();
    if (token === ":") return ": ";
    const kind = tokens[i + 1] === ":" ? "key" : token[0] === '"' ? "string" : "literal";
    return isColoured ? h("bdi", { class: `json-${kind}` }, visibleLines(token)) : visibleLines(token);
  });
  return isColoured ? parts : parts.join("");
}

function hexDump(bytes) {
  const lines = [];
  for (let at = 0; at < Math.min(bytes.length, SHOWN_BYTES_MAX); at += 16) {
    const row = bytes.subarray(at, at + 16);
    const ascii = String.fromCharCode(...row.map((byte) => (byte >= 32 && byte < 127 ? byte : 46)));
    lines.push(`${at.toString(16).padStart(6, "0")}  ${hex(row).padEnd(47)}  ${ascii}`);
  }
  if (bytes.length > SHOWN_BYTES_MAX) lines.push(REST);
  return lines.join("\n");
}

/** The ways to show a message's payload, the best first: by name, each a function that returns the view. */
export function viewsOf(message) {
  const { payload, payload_bytes } = message;
  const bytes = decode(payload);
  const text = textOf(bytes, bytes.length < payload_bytes);
  const block = (kind, content) => h("pre.payload", { class: kind, tabindex: 0 }, content);
  const binary = unpacked(message);
  const decoded = binary && { [binary.format]: () => block("", indented(binary.tokens)) };
  return {
    ...(binary?.isLikely && decoded),
    ...(text !== null && isJson(text) && { JSON: () => block("", indented(jsonTokens(text))) }),
    ...(text !== null && { Text: () => block("", visibleLines(text.slice(0, SHOWN_BYTES_MAX)) + (text.length > SHOWN_BYTES_MAX ? `\n${REST}` : "")) }),
    Hex: () => block("hex", hexDump(bytes)),
    ...decoded,
  };
}

export function download({ payload }, name) {
  const href = URL.createObjectURL(new Blob([decode(payload)], { type: "application/octet-stream" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
