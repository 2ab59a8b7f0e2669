// SPDX-License-Identifier: Apache-2.0
// A broker that says what a transcript makes it say: one Session call at a time, over HTTP/2.
import http2 from "node:http2";
import { once } from "node:events";
import { join } from "node:path";
import protoLoader from "@grpc/proto-loader";
import protobuf from "protobufjs";
import { HOST, root } from "./support.mjs";

const proto = protoLoader.loadSync("belfry/v1/broker.proto", {
  includeDirs: [join(root, "proto")], keepCase: true, longs: Number, enums: String,
});
const { requestDeserialize, responseSerialize } = proto["belfry.v1.Broker"].Session;
const types = Object.assign(new protobuf.Root(), { resolvePath: (_, file) => join(root, "proto", file) })
  .loadSync("belfry/v1/groups.proto", { keepCase: true }).loadSync("belfry/v1/broker.proto", { keepCase: true });
const encode = (type, body) => types.lookupType(`belfry.v1.${type}`).encode(types.lookupType(`belfry.v1.${type}`).fromObject(wired(body))).finish();

// An enum's first value is what a field has that was not sent.
const DEFAULTS = new Set(Object.values(proto).flatMap(({ type }) => (type?.value?.[0].number === 0 ? [type.value[0].name] : [])));
// Fields of bytes: the first are ids, in hexadecimal digits, the others texts.
const IDS = new Set(["producer_id", "resume_token"]);
const TEXTS = new Set(["payload", "key", "value", "error_text"]);

function readable(value, name) {
  if (value.topic === "$g") return { topic: "$g", request: groupRequestOf(value.payload) };
  if (Buffer.isBuffer(value)) return value.toString(IDS.has(name) ? "hex" : "utf8");
  if (name === "headers") return Object.fromEntries(value.map((header) => [header.key, String(header.value ?? "")]));
  if (Array.isArray(value)) return value.map((each) => readable(each, name));
  if (typeof value !== "object") return DEFAULTS.has(value) ? "" : value;
  return Object.fromEntries(Object.entries(value).map(([inner, each]) => [inner, readable(each, inner)]));
}

function groupRequestOf(bytes) {
  const type = types.lookupType("belfry.v1.GroupRequest");
  return readable(type.toObject(type.decode(bytes), { longs: Number, enums: String }));
}

// The Deliver that carries a GroupReply.
export function groupReply({ mailbox, deliveries = [], gaps = [], ...reply }) {
  const payload = encode("GroupReply", {
    ...reply,
    deliveries: deliveries.map(({ message, ...delivery }) => ({ ...delivery, message: encode("Message", message) })),
    gaps: gaps.map((gap) => encode("Gap", gap)),
  });
  return { messages: [{ topic: mailbox, payload }] };
}

function wired(value, name) {
  if (typeof value === "string" && IDS.has(name)) return Buffer.from(value, "hex");
  if (typeof value === "string" && TEXTS.has(name)) return Buffer.from(value);
  if (name === "headers") return Object.entries(value).map(([key, text]) => ({ key, value: Buffer.from(text) }));
  if (Array.isArray(value)) return value.map((each) => wired(each, name));
  if (typeof value !== "object" || Buffer.isBuffer(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([inner, each]) => [inner, wired(each, inner)]));
}

// How many go into a frame, and in which order its subscriptions are, is the library's matter.
function* singly(kind, { subscriptions, ids, messages, ...body }) {
  if (kind === "subscribe") yield* subscriptions.sort((one, other) => one.id - other.id);
  else if (kind === "unsubscribe") for (const id of ids) yield { id };
  else if (kind === "publish") for (const [at, message] of messages.entries()) yield { ...body, first_sequence: body.first_sequence + at, ...message };
  else yield body;
}

export class ScriptedNode {
  frameBytes = 8 << 20;
  // `heard(kind, body)` gets each thing that the client sends.
  constructor(heard) {
    this.heard = heard;
    this.server = http2.createServer();
    this.server.on("connection", (socket) => (this.socket = socket));
    this.server.on("stream", (stream, headers) => this.begin(stream, headers));
  }
  async listen() {
    this.server.listen(0, HOST);
    await once(this.server, "listening");
    return `${HOST}:${this.server.address().port}`;
  }

  begin(stream, { authorization }) {
    this.stream = stream;
    stream.on("error", () => {});
    stream.respond({ ":status": 200, "content-type": "application/grpc" }, { waitForTrailers: true });
    let bytes = Buffer.alloc(0);
    stream.on("data", (chunk) => {
      bytes = Buffer.concat([bytes, chunk]);
      while (bytes.length >= 5 && bytes.length >= 5 + bytes.readUInt32BE(1)) {
        const end = 5 + bytes.readUInt32BE(1);
        if (end - 5 > this.frameBytes) return this.heard("too_large", { bytes: end - 5 });
        const [[kind, frame]] = Object.entries(readable(requestDeserialize(bytes.subarray(5, end))));
        bytes = bytes.subarray(end);
        for (const body of singly(kind, frame)) this.heard(kind, kind === "hello" ? { ...body, authorization } : body);
        if (kind === "goodbye") this.end(0, "");
      }
    });
  }

  say(kind, body) {
    if (kind === "welcome") {
      this.inSession = true;
      this.frameBytes = body.limits.frame_bytes;
    }
    this.sayBytes(responseSerialize({ [kind]: wired(body) }));
  }
  sayBytes(bytes) {
    const head = Buffer.alloc(5);
    head.writeUInt32BE(bytes.length, 1);
    this.stream.write(Buffer.concat([head, bytes]));
  }
  end(status, message) {
    this.inSession = false;
    this.stream.once("wantTrailers", () => this.stream.sendTrailers({ "grpc-status": status, "grpc-message": encodeURIComponent(message) }));
    this.stream.end();
  }
  // Without a word.
  breakOff() {
    this.inSession = false;
    this.socket.destroy();
  }
  close() {
    this.server.close();
    this.socket?.destroy();
  }
}
