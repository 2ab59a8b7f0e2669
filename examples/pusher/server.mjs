// SPDX-License-Identifier: Apache-2.0
// The application behind the chat. It holds no sockets: it authorizes subscriptions, and publishes what people say.
//
//   PORT=3000 BELFRY_WEB=127.0.0.1:7454 node server.mjs
import { randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";
import Pusher from "pusher";

const BODY_BYTES_MAX = 32 << 10;
const PUBLISH_ATTEMPTS = 40;
const ROOM = /^presence-chat\.[\w-]{1,50}$/;

// The defaults are the app of `belfryd --dev`.
const { PUSHER_APP_ID: appId = "app-id", PUSHER_APP_KEY: key = "app-key", PUSHER_APP_SECRET: secret = "app-secret",
        BELFRY_WEB: belfry = "127.0.0.1:7454" } = process.env;
const [host, port] = belfry.split(":");
const pusher = new Pusher({ appId, key, secret, host, port, timeout: 10_000 });

const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8");
const files = new Map([
  ["/", ["text/html", read("index.html").replaceAll("{{host}}", host).replaceAll("{{port}}", port).replaceAll("{{key}}", key)]],
  ["/chat.css", ["text/css", read("chat.css")]],
  ["/pusher.js", ["text/javascript", read("node_modules/pusher-js/dist/web/pusher.min.js")]],
  ["/echo.js", ["text/javascript", read("node_modules/laravel-echo/dist/echo.js")]],
]);

// Tries again while a node fails over. After status 503 the event was not published. After 500, or without a response, it may
// have been; a chat prefers a rare repetition to a lost line.
async function publish(channel, event, data) {
  for (let attempt = 1; ; ++attempt) {
    try {
      return await pusher.trigger(channel, event, data);
    } catch (error) {
      if (error.status < 500 || attempt === PUBLISH_ATTEMPTS) throw error;
      await sleep(250);
    }
  }
}

// Each takes the user, the channel and the posted form.
const actions = new Map([
  // The signature admits this socket to this channel. A real application first checks that the user may enter.
  ["/broadcasting/auth", (user, channel, form) =>
    pusher.authorizeChannel(form.get("socket_id"), channel, { user_id: user.id, user_info: user })],
  ["/say", async (user, channel, form) => {
    await publish(channel, "said", { user, text: form.get("text") });
    return {};
  }],
]);

// In place of a login: each browser gets a random ID in a cookie.
function userOf(request, response) {
  const id = /\buser=([\w-]{8})/.exec(request.headers.cookie ?? "")?.[1] ?? randomUUID().slice(0, 8);
  response.setHeader("Set-Cookie", `user=${id}; HttpOnly; SameSite=Lax; Path=/`);
  return { id, name: `Guest ${id.slice(0, 4)}` };
}

async function formOf(request) {
  let body = "";
  for await (const text of request.setEncoding("utf8")) {
    body += text;
    if (body.length > BODY_BYTES_MAX) throw new Error("the request is too large");
  }
  return new URLSearchParams(body);
}

// The status, the content type and the body.
async function answer(request, user) {
  const path = request.url.split("?")[0];
  if (files.has(path)) return [200, ...files.get(path)];
  if (request.method !== "POST" || !actions.has(path)) return [404, "text/plain", "Not here; the chat is at /"];
  const form = await formOf(request);
  const channel = form.get("channel_name");
  if (!ROOM.test(channel)) return [403, "text/plain", "This is no room of the chat"];
  return [200, "application/json", JSON.stringify(await actions.get(path)(user, channel, form))];
}

const web = createServer(async (request, response) => {
  const [status, type, body] = await answer(request, userOf(request, response)).catch((error) => {
    console.error(error.message, error.body ?? "");
    return [500, "text/plain", "The request failed"];
  });
  response.writeHead(status, { "Content-Type": `${type}; charset=utf-8` }).end(body);
});
web.listen(Number(process.env.PORT || 3000), "127.0.0.1", () => console.log(`http://127.0.0.1:${web.address().port}/`));
process.on("SIGTERM", () => process.exit());
