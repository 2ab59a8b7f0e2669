// SPDX-License-Identifier: Apache-2.0
export type { BelfryAdapter } from './adapter.js';
export { createAdapter, type AdapterOptions } from './create-adapter.js';
export { Emitter, type EmitterOptions } from './emitter.js';
export { Presence, type PresenceOptions, type RoomEvent, type RoomMember } from './presence.js';
