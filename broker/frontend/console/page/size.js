// SPDX-License-Identifier: Apache-2.0
// What a topic stores: its messages, its entries, and a log that is no longer served.
import { bytes, plural } from "./format.js";

const logBytes = (log) => (log ? log.bytes + log.entry_bytes : 0);

export const messageCount = (log) => log.head - log.floor;

/** The whole size of a TopicStatus, as text. Null if the topic stores nothing. */
export const sizeOf = ({ log, unserved }) => (log || unserved ? bytes(logBytes(log) + logBytes(unserved?.log)) : null);

export const messagesText = (log) => `${plural(messageCount(log), "stored message")} (${bytes(log.bytes)})`;
export const entriesText = (log) => `${plural(log.values, "entry", "entries")} (${bytes(log.entry_bytes)})`;
export const contentsText = (log) => messagesText(log) + (log.values > 0 ? ` and ${entriesText(log)}` : "");

/** The terms of the size. */
export const sizeParts = ({ log, unserved }) => [
  log && `${bytes(log.bytes)} of messages`,
  log?.values > 0 && `${bytes(log.entry_bytes)} of entries`,
  unserved && `${bytes(logBytes(unserved.log))} not served`,
].filter(Boolean).join(" + ");
