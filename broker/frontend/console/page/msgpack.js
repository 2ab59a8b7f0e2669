// SPDX-License-Identifier: Apache-2.0
// Decodes MessagePack for display, into the tokens of a text like JSON. It builds no objects, so keys of any type, duplicate
// keys and 64-bit integers stay as they are, and a key such as __proto__ means nothing.

const BYTES_MAX = 256 << 10;
const DEPTH_MAX = 64;
const HEX_BYTES_MAX = 64;
const TIMESTAMP = -1;
// The years 0 to 9999.
const SECONDS = [-62_167_219_200n, 253_402_300_799n];
// As in client-lib/socketio/src/frames.ts.
const SENDER_ID_BYTES = 8;
const LINE_BREAK = 10;

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
const viewOf = (bytes) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
const quoted = (bytes) => JSON.stringify(utf8.decode(bytes));

// Null if `decode` finds its input malformed.
function orNull(decode) {
  try {
    return decode();
  } catch {
    return null;
  }
}

function bytesText(bytes) {
  const digits = Array.from(bytes.subarray(0, HEX_BYTES_MAX), (byte) => byte.toString(16).padStart(2, "0")).join(" ");
  return bytes.length > HEX_BYTES_MAX ? `${digits} … ${bytes.length} bytes` : digits;
}

function timestampText(data) {
  const view = viewOf(data);
  const [seconds, nanoseconds] = {
    4: () => [BigInt(view.getUint32(0)), 0],
    8: () => [view.getBigUint64(0) & (2n ** 34n - 1n), view.getUint32(0) >>> 2],
    12: () => [view.getBigInt64(4), view.getUint32(0)],
  }[data.length]?.() ?? [];
  if (!(seconds >= SECONDS[0] && seconds <= SECONDS[1] && nanoseconds < 1e9)) return null;
  const fraction = `.${String(nanoseconds).padStart(9, "0")}`.replace(/\.?0*$/, "");
  return `timestamp(${new Date(Number(seconds) * 1000).toISOString().slice(0, 19)}${fraction}Z)`;
}

// The Python library writes dates, decimals and UUIDs as extensions with text.
const extensionText = (type, data) => (type === TIMESTAMP && timestampText(data)) ||
  `ext(${type}, ${(data.every((byte) => byte >= 32) && orNull(() => quoted(data))) || bytesText(data)})`;

// The fewest digits that mean the same 32-bit float.
const float32Text = (value) => String([6, 7, 8, 9].map((digits) => Number(value.toPrecision(digits))).find((near) => Math.fround(near) === value) ?? value);

// Throws unless the bytes are exactly one value.
function tokensOf(bytes) {
  const tokens = [];
  let at = 0;
  const take = (size) => {
    if (size > bytes.length - at) throw new RangeError("the value is cut off");
    return bytes.subarray(at, (at += size));
  };
  const unsigned = (size) => take(size).reduce((all, byte) => (all << 8n) | BigInt(byte), 0n);
  const length = (size) => Number(unsigned(size));
  const extension = (size) => extensionText(viewOf(take(1)).getInt8(0), take(size));

  function scalar(type) {
    if (type < 0x80) return String(type);
    if (type >= 0xe0) return String(type - 256);
    if (type < 0xc0) return quoted(take(type - 0xa0));
    if (type === 0xc1) throw new RangeError("the type is reserved");
    if (type <= 0xc3) return type === 0xc0 ? "null" : String(type === 0xc3);
    if (type <= 0xc6) return `bin(${bytesText(take(length(1 << (type - 0xc4))))})`;
    if (type <= 0xc9) return extension(length(1 << (type - 0xc7)));
    if (type === 0xca) return float32Text(viewOf(take(4)).getFloat32(0));
    if (type === 0xcb) return String(viewOf(take(8)).getFloat64(0));
    if (type <= 0xcf) return String(unsigned(1 << (type - 0xcc)));
    if (type <= 0xd3) return String(BigInt.asIntN(8 << (type - 0xd0), unsigned(1 << (type - 0xd0))));
    if (type <= 0xd8) return extension(1 << (type - 0xd4));
    return quoted(take(length(1 << (type - 0xd9))));
  }

  // Each item takes at least a byte, so a false size ends with the input.
  function container([open, close], size, depth) {
    if (depth === DEPTH_MAX) throw new RangeError("the value is nested too deeply");
    if (size === 0) return tokens.push(open + close);
    for (let i = 0; i < size; ++i) {
      tokens.push(i === 0 ? open : ",");
      value(depth + 1);
      if (open === "{") {
        tokens.push(":");
        value(depth + 1);
      }
    }
    tokens.push(close);
  }

  function value(depth) {
    const [type] = take(1);
    if (type >= 0x80 && type < 0xa0) container(type < 0x90 ? "{}" : "[]", type & 15, depth);
    else if (type >= 0xdc && type < 0xe0) container(type < 0xde ? "[]" : "{}", length(type & 1 ? 4 : 2), depth);
    else tokens.push(scalar(type));
  }

  value(0);
  if (at < bytes.length) throw new RangeError("bytes follow the value");
  return tokens;
}

/** The tokens of bytes that are exactly one MessagePack value, or else null. */
export const messagePackTokens = (bytes) => (bytes.length > BYTES_MAX ? null : orNull(() => tokensOf(bytes)));

/**
 * The same for a binary frame of the Socket.IO adapter: a sender's id, a line of JSON, and parts whose sizes that line lists,
 * negative for bytes. With a MessagePack parser, the packet is such a part. `jsonTokens` splits the line.
 */
export const socketIoTokens = (bytes, jsonTokens) => orNull(() => {
  let at = bytes.indexOf(LINE_BREAK) + 1;
  if (bytes.length > BYTES_MAX || at <= SENDER_ID_BYTES) return null;
  const line = utf8.decode(bytes.subarray(SENDER_ID_BYTES, at));
  const { parts } = JSON.parse(line);
  if (!parts.every(Number.isInteger) || parts.reduce((end, size) => end + Math.abs(size), at) !== bytes.length) return null;
  const body = parts.flatMap((size, i) => {
    const part = bytes.subarray(at, (at += Math.abs(size)));
    // After a text, bytes are the attachments of the default parser.
    return [",", ...(size >= 0 ? [quoted(part)] : (i === 0 && messagePackTokens(part)) || [`bin(${bytesText(part)})`])];
  }).slice(1);
  return ["{", '"body"', ":", "[", ...body, "]", ",", '"from"', ":", quoted(bytes.subarray(0, SENDER_ID_BYTES)), ",", '"header"', ":", ...jsonTokens(line), "}"];
});
