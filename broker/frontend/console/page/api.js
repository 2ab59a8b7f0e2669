// SPDX-License-Identifier: Apache-2.0
// Requests to the node that served the page (broker/frontend/console/console_api.h). All paths are relative, so the console
// works under a proxy's prefix.
import { poll } from "./watch.js";

const PATIENCE_MS = 5000;
// The node ends a silent call sooner, so this much silence means that the node itself is gone.
const SILENCE_MS = 35_000;
const CODES = { 400: "INVALID_ARGUMENT", 401: "UNAUTHENTICATED", 403: "PERMISSION_DENIED", 404: "NOT_FOUND" };

/** `code` is a gRPC status code, or NO_RESPONSE. */
export class Failure extends Error {
  constructor(code, text) {
    super(text);
    this.code = code;
    this.isFinal = ["INVALID_ARGUMENT", "OUT_OF_RANGE", "UNAUTHENTICATED", "PERMISSION_DENIED"].includes(code);
  }
}

const asFailure = (error) => (error instanceof Failure ? error : new Failure("NO_RESPONSE", "the node is not responding"));

// The page's own address may contain a password, which fetch refuses.
const urlOf = (path, parameters) => new URL(`${path}?${new URLSearchParams(parameters)}`.replace(/[=?]$/, ""), location.origin + location.pathname);

async function refusalOf(response) {
  // Anything else is a proxy's error page.
  const isOwn = response.headers.get("content-type")?.startsWith("text/plain");
  const code = CODES[response.status] ?? (isOwn ? "UNAVAILABLE" : "NO_RESPONSE");
  return new Failure(code, isOwn ? (await response.text()).trim() : `the answer has HTTP status ${response.status}`);
}

/** status.json, topic.json or session.json. */
export async function get(path, parameters, signal) {
  try {
    const response = await fetch(urlOf(path, parameters), { signal: AbortSignal.any([signal, AbortSignal.timeout(PATIENCE_MS)]) });
    if (!response.ok) throw await refusalOf(response);
    return await response.json();
  } catch (error) {
    throw asFailure(error);
  }
}

/** Calls a method, and `onLine` with each line of its answer. Returns the last line's { more }. */
export async function stream(method, request, { signal, ...parameters }, onLine) {
  const silence = new AbortController();
  let timer = setTimeout(() => silence.abort(), SILENCE_MS);
  try {
    const response = await fetch(urlOf(`api/${method}`, parameters), {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(request),
      // With the page's own policy, some browsers hide the origin that the node checks.
      referrerPolicy: "same-origin",
      signal: AbortSignal.any([silence.signal, signal].filter(Boolean)),
    });
    if (response.headers.get("content-type") !== "application/x-ndjson") throw await refusalOf(response);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    let end = null;
    for (let rest = "", part; !(part = await reader.read()).done;) {
      clearTimeout(timer);
      timer = setTimeout(() => silence.abort(), SILENCE_MS);
      const texts = (rest + part.value).split("\n");
      rest = texts.pop();
      for (const line of texts.map((text) => JSON.parse(text))) {
        if (line.error) throw new Failure(line.error.code, line.error.text);
        if (line.end) end = line.end;
        else onLine(line);
      }
    }
    if (!end) throw new Error("cut off");
    return end;
  } catch (error) {
    throw asFailure(error);
  } finally {
    clearTimeout(timer);
  }
}

/** { items, more, missing, scanned } of a method that lists. `missing` are the nodes that did not answer. */
export async function list(method, request, options = {}, onProgress = () => {}) {
  const answer = { items: [], missing: [] };
  const { more } = await stream(method, request, options, ({ item, scanned }) => {
    if (!item) onProgress((answer.scanned = scanned));
    else if (item.missing_nodes?.length > 0) answer.missing.push(...item.missing_nodes);
    else answer.items.push(item);
  });
  return { ...answer, more };
}

/** The one response of a method. */
export async function call(method, request, options = {}) {
  let response;
  await stream(method, request, options, ({ item }) => (response = item));
  return response;
}

export const pollList = (method, request, parameters = {}, options = {}) =>
  poll([method, request, parameters], (signal) => list(method, request, { ...parameters, signal }), options);

/** With its own `key`, the poll keeps its data while the request changes. */
export const pollCall = (method, request, { key = [method, request], ...options } = {}) => poll(key, (signal) => call(method, request, { signal }), options);

/** The cluster's Overview. */
export const pollStatus = () => poll("status", async (signal, { data: before }) => {
  const status = await get("status.json", { cluster: "" }, signal);
  return { ...status, node_before: before?.node };
}, { periodMs: 1000, share: 1 });

/** { user, logged_in, has_users, full }. `full`: the user may ask for payloads and changes. */
export const pollAccess = () => pollCall("Access", {}, { periodMs: 30_000 });
