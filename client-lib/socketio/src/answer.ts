// SPDX-License-Identifier: Apache-2.0
//
// The answer of this server to a question of another. It may be larger than a message, and than the queue that the broker keeps for the
// other server. So large frames are cut into pieces, and after each window of bytes the other server has to ask for more.
import { writeFrame, type Part } from './frames.js';
import { joinsOf } from './joining.js';
import { report } from './report.js';
import { isTooLarge, type Sender } from './sender.js';
import { encodeValue } from './values.js';

// With its header, a piece fits into 64 KiB. For a broker with a lower limit, pieces are halved down to the minimum.
const PIECE_BYTES = 60_000;
const PIECE_BYTES_MIN = 64;
// Dozens of servers can answer at the same time without filling a queue of the default size.
const WINDOW_BYTES = 256 << 10;

/** Sends an answer, in one part or in several. */
export type Reply = (values: unknown[], last?: boolean) => void;

export interface QuestionHeader {
  kind: 'question';
  namespace: string;
  question: string;
  /** Without it, nobody waits for an answer. */
  id?: number;
  /** Servers of 0.6 answer in pieces only if this is set. */
  pieces?: true;
  /** Dates and other special values in the answer are to be kept. */
  exact?: true | undefined;
  /** The topics of rooms to which the sender is still subscribing. */
  joining?: string[] | undefined;
}
interface PartHeader {
  id: number;
  /** Counts the messages of an answer. */
  part?: number;
  /** Nothing follows until the other server asks for more. */
  pause?: true | undefined;
  joining?: string[] | undefined;
}
/** `last`: the answer is complete. */
export type AnswerHeader = PartHeader & { kind: 'answer'; last: boolean; failure?: string };
/** Up to the `last`, the bodies of pieces add up to a frame with an AnswerHeader. */
export type PieceHeader = PartHeader & { kind: 'piece'; last: boolean };

export class Answer {
  readonly #sender: Sender;
  readonly #topic: string;
  readonly #question: QuestionHeader;
  readonly #onPause: () => void;
  readonly #unsent: [AnswerHeader, Part[]][] = [];
  // What is left of a frame that is sent in pieces.
  #rest: Buffer | undefined;
  #pieceBytes = PIECE_BYTES;
  #parts = 0;
  #window = WINDOW_BYTES;

  /** After `onPause`, the answer waits for `resume`. */
  constructor(sender: Sender, to: string, question: QuestionHeader, onPause: () => void) {
    this.#sender = sender;
    this.#topic = sender.topics.server(to);
    this.#question = question;
    this.#onPause = onPause;
  }

  /** Never throws: the values come from the application and from browsers, and the caller is often Socket.IO. */
  readonly reply: Reply = (values, last = true) => {
    const header: AnswerHeader = { kind: 'answer', id: this.#question.id!, last };
    try {
      this.#unsent.push([header, encodeValue(values, this.#question.exact)]);
    } catch (error) {
      report('cannot serialize a response to another server', error);
      this.#unsent.push([{ ...header, failure: error instanceof Error ? error.message : String(error) }, ['[]']]);
    }
    this.#sendWindow();
  };
  resume(): void {
    this.#window = WINDOW_BYTES;
    this.#sendWindow();
  }

  #sendWindow(): void {
    while (this.#window > 0 && (this.#rest !== undefined || this.#unsent.length > 0)) {
      if (this.#rest === undefined) this.#sendFrame(...this.#unsent.shift()!);
      else this.#sendPiece(this.#rest);
    }
  }
  #sendFrame(header: AnswerHeader, body: Part[]): void {
    const bytes = body.reduce((sum, part) => sum + Buffer.byteLength(part), 0);
    const whole = { ...header, joining: header.last ? joinsOf(this.#sender.id) : undefined };
    if (bytes <= this.#pieceBytes && this.#send(whole, body, bytes)) return;
    this.#rest = Buffer.from(writeFrame(this.#sender.id, header, body));
  }
  #sendPiece(rest: Buffer): void {
    const piece = rest.subarray(0, this.#pieceBytes);
    const last = piece.length === rest.length;
    if (this.#send({ kind: 'piece', id: this.#question.id!, last }, [piece], piece.length)) this.#rest = last ? undefined : rest.subarray(piece.length);
    else if (this.#pieceBytes > PIECE_BYTES_MIN) this.#pieceBytes >>= 1;
    else this.#window = 0;
  }
  /** Returns false if the message is over the broker's limit. */
  #send(header: AnswerHeader | PieceHeader, body: Part[], bytes: number): boolean {
    const window = this.#window - bytes;
    const pause = window <= 0 || undefined;
    try {
      void this.#sender.publish(this.#topic, writeFrame(this.#sender.id, { ...header, part: this.#parts, pause }, body));
    } catch (error) {
      if (isTooLarge(error)) return false;
      throw error;
    }
    ++this.#parts;
    this.#window = window;
    if (pause) this.#onPause();
    return true;
  }
}
