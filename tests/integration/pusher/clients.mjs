// SPDX-License-Identifier: Apache-2.0
// Clients: unchanged pusher-js, and a socket that sends and records frames as they are.
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import Pusher from "pusher-js";
import WebSocket from "ws";
import { HOST, eventually } from "../node/support.mjs";
import { atEnd } from "./nodes.mjs";

// Closing a WebSocket of pusher-js that has already ended leaves a timer, which would keep the process for 30 s.
const { prototype } = Pusher.Runtime.getWebSocketAPI();
const { close } = prototype;
prototype.close = function (...reason) {
  close.apply(this, reason);
  this._closeTimer?.unref();
};

export const SUCCEEDED = "pusher_internal:subscription_succeeded";
export const range = (from, to) => Array.from({ length: to - from }, (_, index) => from + index);
export const memberOf = (name) => ({ user_id: name, user_info: { name } });

// Until `look` returns `expected`. A failure shows the difference.
export async function becomes(look, expected) {
  let seen;
  const isThere = async () => isDeepStrictEqual(seen = await Promise.resolve().then(look).catch((error) => error), expected);
  await eventually("", isThere).catch(() => assert.deepEqual(seen, expected));
}

// The options of pusher-js, whose defaults name pusher.com. `server` stands for the application's endpoints that sign.
export function optionsOf(port, server, user) {
  return {
    cluster: "",
    wsHost: HOST,
    wsPort: port,
    httpHost: HOST,
    forceTLS: false,
    enabledTransports: ["ws"],
    channelAuthorization: {
      customHandler: ({ socketId, channelName }, done) =>
        done(null, server.authorizeChannel(socketId, channelName, channelName.startsWith("presence-") && memberOf(user))),
    },
    userAuthentication: {
      customHandler: ({ socketId }, done) => done(null, server.authenticateUser(socketId, { id: user, user_info: { name: user } })),
    },
  };
}

// The function of /pusher-resume.js, as the node serves it.
export async function resumeScriptOf(node) {
  const module = {};
  new Function("module", await (await fetch(`${node.url}/pusher-resume.js`)).text())(module);
  return module.exports;
}

export class Browser {
  // The codes of errors and closes.
  codes = [];
  connects = 0;

  constructor(node, { user, app = node.app, port = node.ports.web, ...options } = {}) {
    this.pusher = new Pusher(app.key, { ...optionsOf(port, node.server(app), user), ...options });
    this.pusher.connection.bind("error", (error) => this.codes.push((error.error ?? error).data?.code));
    this.pusher.connection.bind("connected", () => ++this.connects);
    atEnd(node.stage, () => {
      // The library may still retry after disconnect(), and would then keep the process alive.
      this.pusher.connection.connect = () => {};
      this.pusher.disconnect();
    });
  }

  get id() {
    return this.pusher.connection.socket_id;
  }

  // The library's channel, and on it: `heard`, all its events as [name, data]; all(name), the data of some; `ids`, its members.
  async subscribe(name) {
    const channel = this.pusher.subscribe(name);
    channel.heard = [];
    channel.bind_global((event, data) => channel.heard.push([event, data]));
    channel.all = (wanted) => channel.heard.filter(([event]) => event === wanted).map(([, data]) => data);
    channel.ids = () => Object.keys(channel.members.members).sort();
    await eventually(`${name} is subscribed`, () => {
      assert.deepEqual(channel.all("pusher:subscription_error"), []);
      return channel.subscribed;
    });
    return channel;
  }

  async signIn() {
    this.pusher.signin();
    await eventually("the user's channel is subscribed", () => this.pusher.user.serverToUserChannel?.subscribed);
  }
}

export class Socket {
  frames = [];
  #taken = new Set();

  // Returns after the first frame. `options` are those of ws.
  static async connect(node, { app = node.app, path = `/app/${app.key}?protocol=7`, ...options } = {}) {
    const socket = Object.assign(new Socket(), { server: node.server(app) });
    socket.ws = new WebSocket(`ws://${HOST}:${node.ports.web}${path}`, options);
    socket.ws.on("message", (text) => socket.frames.push(JSON.parse(text)));
    socket.ws.on("error", (error) => (socket.error = error)).on("close", (code) => (socket.code = code));
    atEnd(node.stage, () => socket.ws.terminate());
    await eventually("the first frame", () => socket.frames.length > 0 || socket.code);
    if (socket.frames.length === 0) throw socket.error ?? new Error(`closed with ${socket.code}`);
    if (socket.frames[0].event === "pusher:connection_established") socket.id = JSON.parse(socket.frames[0].data).socket_id;
    return socket;
  }

  send(event, data, channel) {
    this.ws.send(JSON.stringify({ event, data, channel }));
  }

  // The first frame with one of these events that no earlier call has returned.
  async next(...events) {
    const find = () => this.frames.find((frame) => events.includes(frame.event) && !this.#taken.has(frame));
    await eventually(`a frame ${events}`, () => find() || this.code);
    const frame = find();
    assert.ok(frame, `closed with ${this.code} before ${events}, after ${JSON.stringify(this.frames.slice(-3))}`);
    this.#taken.add(frame);
    return frame;
  }

  // The node has then read all that was sent.
  ping() {
    this.send("pusher:ping", {});
    return this.next("pusher:pong");
  }

  // The data of the answer, which has `status` and `error` if it is a refusal.
  async request(data) {
    this.send("pusher:subscribe", data);
    const answer = await this.next(SUCCEEDED, "pusher:subscription_error");
    assert.equal(answer.channel, data.channel);
    return JSON.parse(answer.data);
  }

  signed(channel, member) {
    return { channel, ...(/^(private|presence)-/.test(channel) && this.server.authorizeChannel(this.id, channel, member)) };
  }

  async subscribe(channel, member) {
    const answer = await this.request(this.signed(channel, member));
    assert.equal(answer.error, undefined);
    return answer;
  }

  signIn(user) {
    this.send("pusher:signin", this.server.authenticateUser(this.id, user));
    return this.next("pusher:signin_success");
  }

  // The data of these events.
  all(event) {
    return this.frames.filter((frame) => frame.event === event).map(({ data }) => data);
  }

  // The close code.
  closed(patience) {
    return eventually("the socket is closed", () => this.code, patience);
  }
}

// The numbered events of one channel, in a cluster whose leaders may change: an API call that got no 200 may or may not
// have been published.
export class Numbers {
  published = [];
  #inDoubt = new Set();
  #next = 0;

  constructor(channel) {
    this.channel = channel;
  }

  // Until `count` more have got 200.
  async publish(node, count = 1) {
    for (let done = 0; done < count; ++done) {
      await eventually("an event is published", async () => {
        const number = this.#next++;
        try {
          await node.server().trigger(this.channel, "number", number);
          return this.published.push(number);
        } catch (error) {
          if (![undefined, 500, 503].includes(error.status)) throw error;
          if (error.status !== 503) this.#inDoubt.add(number);
        }
      });
    }
  }

  // A channel of a Browser gets each number once, in order, and no gap.
  async arriveAt(channel) {
    await eventually(`the last event of ${this.channel}`, () =>
      channel.all("number").includes(this.published.at(-1)) || channel.all("pusher:gap").length > 0);
    const numbers = channel.all("number");
    assert.deepEqual(channel.all("pusher:gap"), []);
    assert.deepEqual(numbers.filter((number) => !this.#inDoubt.has(number)), this.published);
    assert.equal(new Set(numbers).size, numbers.length, "an event was repeated");
  }
}
