// SPDX-License-Identifier: Apache-2.0
// The console's parsers, without a browser: the units of settings, MessagePack, and wildcards.
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { root } from "./support.mjs";

const moduleUrl = (name) => pathToFileURL(join(root, "broker/frontend/console/page", name));
const { durationText, parseCount, parseDuration, parseSize, sizeText } = await import(moduleUrl("quantity.js"));
const { messagePackTokens, socketIoTokens } = await import(moduleUrl("msgpack.js"));
const { doubtOf, isFilter } = await import(moduleUrl("wildcards.js"));

const HOUR = 3_600_000;
const bytesOf = (hex) => Buffer.from(hex.replaceAll(" ", ""), "hex");
const unpacked = (hex) => messagePackTokens(bytesOf(hex))?.join("") ?? null;

test("durations are read and written as in the configuration", () => {
  for (const [text, ms] of [["7d", 168 * HOUR], ["480h", 480 * HOUR], ["90m", 1.5 * HOUR], ["1h 30min", 1.5 * HOUR], ["1.5 Hours", 1.5 * HOUR], ["2w", 336 * HOUR],
    ["1w1d", 192 * HOUR], ["250ms", 250], ["2000us", 2], ["none", 0], ["0", 0], ["0s", 0]]) {
    assert.equal(parseDuration(text, 1e12), ms, text);
    assert.equal(parseDuration(durationText(ms), 1e12), ms, text);
  }
  for (const text of ["7", "1.5", "", "d", "-1d", "1M", "30m1h", "1h1h", "1h30", "1y", "1e3s", "1,5h", "7d!", "1500us", "1GiB", "99999999999999999999d"]) {
    assert.throws(() => parseDuration(text, 1e12), /^Error: "/, text);
  }
  assert.deepEqual([480 * HOUR, 25.5 * HOUR, 1500].map(durationText), ["20d", "1530m", "1500ms"]);
});

test("so are sizes and counts, but a size needs its unit", () => {
  for (const [text, bytes] of [["1GiB", 2 ** 30], ["500MB", 500 << 20], ["1.5 k", 1536], ["100 bytes", 100], ["1024TiB", 2 ** 50], ["none", 0]]) {
    assert.equal(parseSize(text, 2 ** 50), bytes, text);
    assert.equal(parseSize(sizeText(bytes), 2 ** 50), bytes, text);
  }
  for (const text of ["500", "1.5B", "1GiB 1MiB", "7d", "1025TiB", "GiB"]) assert.throws(() => parseSize(text, 2 ** 50), /^Error: "/, text);
  assert.deepEqual(["10", "none"].map((text) => parseCount(text, 10)), [10, 0]);
  for (const text of ["11", "1k", "1.0", "1,0", "1e0", "-1"]) assert.throws(() => parseCount(text, 10), /^Error: "/, text);
});

test("each type of MessagePack is decoded without loss", () => {
  for (const [hex, text] of [
    ["94 c0 c2 c3 7f", "[null,false,true,127]"],
    ["95 ff d0 80 d1 ff00 cd 0100 d3 8000000000000000", "[-1,-128,-256,256,-9223372036854775808]"],
    ["93 ca 3dcccccd cb 3ff8000000000000 ca 7fc00000", "[0.1,1.5,NaN]"],
    ["dc 0003 d9 02 c3a9 da 0001 22 db 00000000", '["é","\\"",""]'],
    ["de 0003 01 80 91 02 90 a9 5f5f70726f746f5f5f 81 a1 61 01", '{1:{},[2]:[],"__proto__":{"a":1}}'],
    ["df 00000002 a1 61 01 a1 61 02", '{"a":1,"a":2}'],
    ["93 c4 02 00ff d4 00 00 c7 03 07 312e35", '[bin(00 ff),ext(0, 00),ext(7, "1.5")]'],
    ["92 d6 ff 0000003c d7 ff 77359400 00000001", "[timestamp(1970-01-01T00:01:00Z),timestamp(1970-01-01T00:00:01.5Z)]"],
  ]) assert.equal(unpacked(hex), text);
});

test("anything but exactly one bounded value is no MessagePack", () => {
  for (const hex of ["", "c1", "92 01", "01 02", "a2 61", "a1 ff", "81 01", "dd ffffffff 01", "c6 ffffffff 00", `${"91".repeat(100_000)}01`, `dd 00050000 ${"01".repeat(0x50000)}`]) {
    assert.equal(unpacked(hex), null, hex.slice(0, 20));
  }
});

test("a frame of the Socket.IO adapter has its packet decoded", () => {
  const frame = (header, hex) => socketIoTokens(Buffer.concat([Buffer.from(`server-1${header}\n`), bytesOf(hex)]), (line) => [line.trim()])?.join("");
  assert.equal(frame('{"parts":[-4]}', "81 a1 61 01"), '{"body":[{"a":1}],"from":"server-1","header":{"parts":[-4]}}');
  assert.match(frame('{"parts":[1,-1]}', "35 01"), /^\{"body":\["5",bin\(01\)\]/);
  for (const header of ['{"parts":[-5]}', '{"parts":"abcd"}', "null", "{"]) assert.equal(frame(header, "81 a1 61 01"), undefined, header);
});

test("a wildcard filter is distinguished from a topic name, and from the wildcard syntax of other brokers", () => {
  assert.deepEqual([">", "a.*.b", "a.>", "a*", "a.b", "room:*", "$a.*"].filter(isFilter), [">", "a.*.b", "a.>"]);
  assert.deepEqual(["a.#", "a.+.>", "a/+/b"].map((name) => doubtOf(name).filter), ["a.>", "a.*.>", false]);
  assert.deepEqual(["sales*", "glob:a.*"].map((name) => doubtOf(name).glob), ["sales*", "a.*"]);
  assert.deepEqual(["a.*", "c#", "a+b", "a.b"].map(doubtOf), [null, null, null, null]);
});
