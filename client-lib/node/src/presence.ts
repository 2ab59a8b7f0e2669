// SPDX-License-Identifier: Apache-2.0
//
// Turns the changes of a mirror into events of members.
import type { Message, Untyped } from './message.js';
import type { ChangeHandler } from './mirror.js';

export interface MemberEvent<T = Untyped> {
  type: 'joined' | 'updated' | 'left';
  topic: string;
  member: string;
  /** Has the member's data; for 'left', the last data. */
  message: Message<T>;
  /** Of 'left'. 'gone': the last client that had the member has lost its connection for good. */
  cause?: 'left' | 'gone';
}

/** If it returns a promise, the next event does not wait for it. */
export type PresenceHandler<T = Untyped> = (event: MemberEvent<T>) => unknown;

export function memberEvents(handler: PresenceHandler): ChangeHandler {
  return ({ topic, key: member, message, previous, removal }) => {
    if (message === undefined) {
      const cause = removal?.headers['belfry-removed'] === 'gone' ? 'gone' : 'left';
      return handler({ type: 'left', topic, member, message: previous!, cause });
    }
    // A value also changes when a second client joins with the member, or one of several leaves.
    if (previous?.payload.equals(message.payload)) return undefined;
    return handler({ type: previous === undefined ? 'joined' : 'updated', topic, member, message });
  };
}
