/**
 * Keeps answers that match no open request. When a client's request times out, they explain why. The client
 * itself ignores them, as Maelstrom's does.
 *
 * @module
 */
import { stringifyJson } from "../../../robots/engine/json.ts";
import type { Message } from "../../../robots/node/message.ts";
import type { Json } from "../checkers/history.ts";
import { clipped, clippedJson } from "../words.ts";

/** Of each node: one that never gives a right answer says as many as it is asked. */
const KEPT_MAX = 32;

/** Of an answer: most are shorter. */
const ANSWER_COLUMNS = 160;

/** A request that timed out. */
export interface Unanswered {
  readonly client: string;
  readonly node: string;
  readonly messageId: number;
  readonly sentNs: number;
}

/** What was meant for its answer. */
export interface MissedAnswer {
  readonly answer: Json;
  /** What it must have been, and what it was: `in_reply_to must be 1, …: got "1"`. */
  readonly reason: string;
}

interface Note {
  readonly message: Message;
  readonly atNs: number;
  readonly isAstray: boolean;
}

export class MissedAnswers {
  readonly #byNode = new Map<string, Note[]>();
  readonly #unfinished: (node: string) => string;

  /** @param unfinished What a node has written without ending the line. */
  constructor(unfinished: (node: string) => string = () => "") {
    this.#unfinished = unfinished;
  }

  /**
   * Records an answer of `node` to a receiver that had not asked for it.
   *
   * @param isAstray Whether it may have been meant for somebody else.
   */
  note(node: string, message: Message, atNs: number, isAstray: boolean): void {
    let kept = this.#byNode.get(node);
    if (kept === undefined) this.#byNode.set(node, (kept = []));
    if (kept.push({ message, atNs, isAstray }) > KEPT_MAX) kept.shift();
  }

  /**
   * What the node seems to have meant for an answer: whatever it told the client, an answer of that number
   * to somebody else, or a line without an end.
   */
  of(request: Unanswered): MissedAnswer | undefined {
    const { client, node, messageId, sentNs } = request;
    const since = (this.#byNode.get(node) ?? []).filter(({ atNs }) => atNs >= sentNs);
    const astray = since.filter(
      ({ isAstray, message: { body } }) => isAstray && body.in_reply_to === messageId,
    );
    const missed = (
      since.find(({ message }) => message.dest === client) ??
      astray.find(({ message }) => message.src === client) ??
      astray[0]
    )?.message;
    if (missed !== undefined)
      return { answer: missed.body as Json, reason: whyMissed(missed, request) };
    const answer = this.#unfinished(node);
    return answer === ""
      ? undefined
      : { answer, reason: "its line must end with a newline: got none" };
  }
}

/** Why a message is no answer to a request. */
export function whyMissed(
  { src, dest, body }: Message,
  { client, node, messageId }: Pick<Unanswered, "client" | "node" | "messageId">,
): string {
  if (dest === client)
    return `in_reply_to must be ${messageId}, the msg_id of the request: got ${shown(body.in_reply_to)}`;
  const given = `got src ${clippedJson(src)} and dest ${clippedJson(dest)}`;
  if (src === client)
    return `src must be ${node} and dest ${client}, not as in the request: ${given}`;
  return `dest must be ${client}, the src of the request: got ${clippedJson(dest)}`;
}

function shown(value: unknown): string {
  return value === undefined ? "none" : clippedJson(value as Json);
}

/** `it wrote {"type":"init_ok"}, but in_reply_to must be 1, the msg_id of the request: got none`. */
export function toldMissed({ answer, reason }: MissedAnswer): string {
  return `it wrote ${toldAnswer(answer)}, but ${reason}`;
}

/** An answer as its node wrote it. */
export function toldAnswer(answer: Json): string {
  return clipped(typeof answer === "string" ? answer : stringifyJson(answer), ANSWER_COLUMNS);
}
