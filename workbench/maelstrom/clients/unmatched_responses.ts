/**
 * Tracks responses that match no pending request, so that a later timeout can be explained. Clients
 * ignore these responses, as they do in Maelstrom.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import type { Message } from "../../node/message.ts";
import type { Json } from "../../checkers/history.ts";
import { clip, clipJson } from "../format.ts";
import type { PartialLine } from "../nodes/node_host.ts";
import { messagesIn } from "../nodes/node_output.ts";

/**
 * Maximum number of unmatched responses to keep per node. The limit is needed because a faulty node
 * may send one for every request.
 */
const RETAINED_MAX = 32;

/** Maximum display width of a response quoted in a report. */
const RESPONSE_COLUMNS = 160;

export const MISSING_NEWLINE = "the line must end with a newline";

/** A request that timed out. */
export interface TimedOutRequest {
  readonly client: string;
  readonly node: string;
  readonly messageId: number;
  readonly sentNs: number;
}

/** A message that was probably intended as the response to a timed-out request. */
export interface UnmatchedResponse {
  readonly response: Json;
  /**
   * Description of the mismatch, such as `in_reply_to must be 1 (the request's msg_id), got "1"`.
   */
  readonly reason: string;
  /** If present, the mismatch counts only if this returns `true` after the nodes have stopped. */
  readonly isConfirmed?: () => boolean;
}

interface Entry {
  readonly message: Message;
  readonly atNs: number;
  readonly isMisaddressed: boolean;
}

export class UnmatchedResponses {
  readonly #byNode = new Map<string, Entry[]>();
  readonly #partialLine: (node: string) => PartialLine | undefined;

  /** @param partialLine Returns the output that a node has written since its last newline. */
  constructor(partialLine: (node: string) => PartialLine | undefined = () => undefined) {
    this.#partialLine = partialLine;
  }

  /**
   * Records a response from `node` that matches none of the receiver's requests.
   *
   * @param isMisaddressed Whether the response may have been intended for another receiver.
   */
  record(node: string, message: Message, atNs: number, isMisaddressed: boolean): void {
    const entries = this.#byNode.getOrInsert(node, []);
    if (entries.push({ message, atNs, isMisaddressed }) > RETAINED_MAX) entries.shift();
  }

  /**
   * Finds the output that a node probably intended as its response to a timed-out request. The
   * candidates, in order of preference, are:
   * - any message to the client
   * - a response with the right ID but the wrong receiver
   * - a complete response to this request that lacks only its newline
   */
  find(request: TimedOutRequest): UnmatchedResponse | undefined {
    const { client, node, messageId, sentNs } = request;
    const since = (this.#byNode.get(node) ?? []).filter(({ atNs }) => atNs >= sentNs);
    const misaddressed = since.filter(
      ({ isMisaddressed, message: { body } }) => isMisaddressed && body.in_reply_to === messageId,
    );
    const candidate = (
      since.find(({ message }) => message.dest === client) ??
      misaddressed.find(({ message }) => message.src === client) ??
      misaddressed[0]
    )?.message;
    if (candidate !== undefined)
      return { response: candidate.body as Json, reason: mismatchReason(candidate, request) };
    const partial = this.#partialLine(node);
    if (partial === undefined) return undefined;
    const unsent = messagesIn(partial.text).find(
      ({ dest, body }) => dest === client && body.in_reply_to === messageId,
    );
    if (unsent === undefined) return undefined;
    return {
      response: unsent.body as Json,
      reason: MISSING_NEWLINE,
      isConfirmed: partial.isAbandoned,
    };
  }
}

/** Explains why a message does not match a request. */
function mismatchReason(
  { src, dest, body }: Message,
  { client, node, messageId }: Pick<TimedOutRequest, "client" | "node" | "messageId">,
): string {
  if (dest === client)
    return `in_reply_to must be ${messageId} (the request's msg_id), got ${formatValue(body.in_reply_to)}`;
  const given = `got src ${clipJson(src)} and dest ${clipJson(dest)}`;
  if (src === client)
    return `src must be ${node} and dest must be ${client} (the reverse of the request), ${given}`;
  return `dest must be ${client} (the request's src), got ${clipJson(dest)}`;
}

function formatValue(value: unknown): string {
  return value === undefined ? "none" : clipJson(value as Json);
}

/** Formats an unmatched response and the reason for the mismatch. */
export function formatUnmatched({ response, reason }: UnmatchedResponse): string {
  return `the node wrote ${formatBody(response)}, but ${reason}`;
}

/** Formats a message body or raw line for a report, truncating it if necessary. */
export function formatBody(response: Json): string {
  return clip(typeof response === "string" ? response : stringifyJson(response), RESPONSE_COLUMNS);
}
