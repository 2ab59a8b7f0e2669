// SPDX-License-Identifier: Apache-2.0
//
// Field numbers of proto/belfry/v1/broker.proto, by message. deliveries.ts and publish-writer.ts have their own, for speed.

export const ServerFrame = {
  welcome: 1, subscribed: 2, attached: 3, deliver: 4, gap: 5, published: 6, heartbeat: 7, goAway: 8, notice: 9,
} as const;
export const ClientFrame = {
  hello: 1, subscribe: 2, unsubscribe: 3, publish: 4, ack: 5, ping: 6, auth: 7, goodbye: 8,
} as const;

export const Hello = {
  minVersion: 1, maxVersion: 2, clientId: 3, incarnation: 4, resumeToken: 5, receivedThrough: 6, library: 8, libraryVersion: 9,
} as const;
export const Welcome = {
  resumeToken: 4, resumed: 5, publishesThrough: 6, limits: 7, heartbeatMs: 8, endpoints: 10, endpoint: 11, loginEndsMs: 12, user: 13,
  partitioned: 14, fallbacks: 15, idempotencyKeys: 16,
} as const;
export const Limits = { payloadBytes: 1, frameBytes: 4 } as const;
export const Acknowledge = { framesThrough: 1 } as const;
export const Ping = { nonce: 1, framesThrough: 2, topics: 3, queued: 4, dropped: 5 } as const;
export const Auth = { token: 1 } as const;
export const Goodbye = { reason: 1 } as const;
export const Heartbeat = { nonce: 1, endpoints: 3, loginEndsMs: 4, partitioned: 5, unreachable: 6, fallbacks: 7 } as const;
export const GoAway = { reason: 1, afterMs: 2, targets: 3 } as const;
export const Error = { code: 1, text: 2, retryable: 3 } as const;

export const SubscribeBatch = { subscriptions: 1 } as const;
export const UnsubscribeBatch = { ids: 1 } as const;
export const Subscribe = { id: 1, filter: 2, overflow: 3, start: 4, keys: 5, withoutKeys: 6 } as const;
export const Filter = { kind: 1, text: 2 } as const;
export const Start = {
  now: 1, earliest: 2, lastN: 3, offset: 4, timeUnixUs: 5, resume: 6, ageUs: 7, skipDamaged: 8, state: 9, lastMatching: 10, caughtUp: 11,
  checkpoints: 12,
} as const;
export const Resume = { topics: 1, othersFromEarliest: 2, othersAfter: 3, state: 4 } as const;
export const TopicPosition = { topic: 1, next: 2 } as const;
export const Position = { epoch: 1, offset: 2 } as const;
export const StorePosition = { store: 1, sequence: 2 } as const;
export const SubscribeResults = { results: 1 } as const;
export const SubscribeResult = {
  id: 1, verdict: 2, lane: 3, error: 4, asOf: 5, liveToo: 6, nothingLeftOut: 7, topicsWithValues: 8,
} as const;
export const TopicAttached = {
  lane: 1, topic: 2, next: 3, floor: 4, verdict: 5, head: 6, passed: 7, valuesSent: 8, caughtUp: 9, checkpoint: 10,
} as const;
export const Checkpoint = { asOf: 1, forgotten: 2 } as const;
export const Gap = { lane: 1, cause: 2, topics: 3, count: 4, countKnown: 5, subscriptions: 6 } as const;
export const TopicGap = { topic: 1, count: 2, epoch: 3, fromOffset: 4, toOffset: 5 } as const;

export const Message = { topic: 1, payload: 2, headers: 3, key: 4, timeUnixUs: 5, publisher: 6 } as const;
export const Header = { key: 1, value: 2 } as const;
export const Run = { epoch: 2, baseOffset: 3, count: 4, firstIndex: 5 } as const;
export const Publish = { topic: 1, headers: 3, key: 4, ack: 5, wantOutcome: 6, idempotencyKey: 7 } as const;
export const PublishResults = { okThrough: 2, outcomes: 3 } as const;
export const PublishOutcome = {
  sequence: 1, outcome: 2, achieved: 3, position: 4, subscribers: 5, nodes: 6, error: 7, count: 8, sum: 9, idempotent: 10, duplicate: 11,
} as const;

export const MessageBatch = { gap: 3, values: 4 } as const;
export const FetchRequest = { topic: 1, from: 2, toOffset: 3, maxMessages: 4, keys: 6, countValues: 7, before: 8 } as const;

// Of gRPC.
export const Status = { invalidArgument: 3, failedPrecondition: 9, aborted: 10 } as const;

// Of groups.proto and admin.proto.
export const SetTopicRequest = { topic: 1, settings: 2, wildcard: 3, glob: 7 } as const;
export const TopicSettings = { replay: 1, durability: 2, retainAge: 3, retainBytes: 4, retainMessages: 5, replicas: 6, keys: 7 } as const;
export const GroupRequest = {
  kind: 1, group: 2, mailbox: 3, filter: 4, settings: 5, start: 6, worker: 7, parallel: 8, window: 9, held: 10, done: 11, failed: 12,
  clockMs: 13, returned: 14, extend: 15, acknowledgesGaps: 18, inventory: 19,
} as const;
export const GroupRequestKind = { work: 0, join: 1, leave: 2 } as const;
export const GroupInventory = { held: 1, done: 2, failed: 3 } as const;
export const GroupFailure = { id: 1, reason: 2 } as const;
export const GroupExtension = { id: 1, ms: 2 } as const;
export const GroupSettings = { deadline: 1, tries: 2, backoff: 3, deadLetter: 4, orderByKey: 5, expireAfter: 6 } as const;
export const GroupStart = { now: 1, timeUnixUs: 2, ageUs: 3 } as const;
export const GroupReply = {
  errorCode: 1, errorText: 2, deadlineMs: 3, deliveries: 4, gaps: 5, clockMs: 8, giveBack: 9, gapsReceipt: 12, voided: 13,
} as const;
export const GroupDelivery = { id: 1, tries: 2, epoch: 3, offset: 4, message: 5, waitedMs: 6 } as const;
