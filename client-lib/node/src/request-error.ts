// SPDX-License-Identifier: Apache-2.0
import { BelfryError, shareInstanceof, type ErrorDetails } from './errors.js';
import type { Message } from './message.js';

/** A request has not got the replies that it wanted. For REQUEST_FAILED the message is that of the handler's error. */
export class RequestError extends BelfryError {
  override name = 'RequestError';
  /** The successful replies that did come. */
  readonly replies: Message[];

  constructor(code: string, why: string, replies: Message[], details?: ErrorDetails) {
    super(code, why, details);
    this.replies = replies;
  }
}

shareInstanceof(RequestError, 'RequestError');
