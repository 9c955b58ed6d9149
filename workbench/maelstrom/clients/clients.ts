/**
 * Clients that drive a test. Each client thread performs one operation at a time against one node
 * and records the invocation and completion in the history. As in Jepsen, after an operation with
 * an unknown outcome, the thread continues with a new process ID and a new client.
 *
 * @module
 */
import { isDeepStrictEqual } from "node:util";
import { stringifyJson } from "../../../lib/json.ts";
import { type Body, errorName, isDefinite } from "../../node/message.ts";
import type { Content } from "../../node/node.ts";
import type { HistoryEvent, Json } from "../../checkers/history.ts";
import { type Cancel, type Clock, NS_PER_MS } from "../../clock/clock.ts";
import type { Envelope } from "../network/envelope.ts";
import {
  type UnmatchedResponse,
  type UnmatchedResponses,
  formatBody,
  formatUnmatched,
} from "./unmatched_responses.ts";
import type { Network } from "../network/network.ts";
import type { BadResponse } from "../record/record.ts";
import {
  type Invocation,
  type Client,
  type ClientProtocol,
  type Completion,
  MalformedResponseError,
} from "../workload.ts";
import type { WorkerContext, Workload } from "../workload.ts";

/** Timeout for client requests. Maelstrom uses the same value. */
export const CLIENT_TIMEOUT_MS = 5000;

/** The `error` of an operation whose request timed out, as in Maelstrom. */
export const TIMED_OUT = "net-timeout";

/** The `error` of an operation that was still waiting when its node restarted. */
const CONNECTION_RESET = "connection-reset";

/** The `error` of a request that timed out after its node was killed or paused. */
const NODE_DOWN = "node-down";

/** The name in the `error` of an operation whose response violated the protocol. */
export const MALFORMED = "malformed-answer";

/** Returns whether a kill or pause of its node kept an operation from getting a response. */
export function isCutOff({ error }: HistoryEvent): boolean {
  return error === CONNECTION_RESET || error === NODE_DOWN;
}

/** Returns whether an event completes an operation to which a node responded. */
export function isAnswered(event: HistoryEvent): boolean {
  return event.type !== "invoke" && event.error !== TIMED_OUT && !isCutOff(event);
}

export interface ClientsOptions {
  readonly clock: Clock;
  readonly network: Network;
  readonly workload: Workload;
  readonly unmatched: UnmatchedResponses;
  readonly nodes: readonly string[];
  readonly concurrency: number;
  /** Returns whether a node is killed or paused, or has resumed after `sinceNs`. */
  readonly wasDown: (node: string, sinceNs: number) => boolean;
  /** Allocates a unique client name. */
  readonly clientName: () => string;
  readonly write: (event: HistoryEvent) => void;
  readonly onOpen: (process: number, node: string) => void;
  /** If `isConfirmed` is given, the report counts only if it returns `true` after the run. */
  readonly onBadResponse: (bad: BadResponse, isConfirmed?: () => boolean) => void;
  /** Called when a thread becomes idle. */
  readonly onIdle: (thread: number) => void;
}

/** A request that is awaiting its response. */
interface PendingRequest {
  readonly messageId: number;
  readonly content: Content;
  readonly sentNs: number;
  readonly onResponse: (body: Body) => void;
  readonly cancel: Cancel;
}

/** A request of an operation, and the first response to it. */
interface Answer {
  readonly operation: Pick<PendingOperation, "invocation" | "invokedAt">;
  readonly request: Content;
  readonly response: Body;
  /** The endpoint that wrote the response. */
  readonly writer: string;
}

/** An operation that has been invoked but has not completed. */
interface PendingOperation {
  readonly invocation: Invocation;
  /** Index of the invocation in the history. */
  readonly invokedAt: number;
  readonly protocol: ClientProtocol;
}

interface Thread {
  readonly index: number;
  process: number;
  node: string;
  name: string;
  /**
   * Name of the thread's previous client. As in Jepsen, it stays connected until the next operation
   * starts.
   */
  previousName: string | undefined;
  client: Client;
  lastMessageId: number;
  /**
   * ID of the last request that timed out. A response to this request or an earlier one is treated
   * as late.
   */
  lastTimedOutId: number;
  pending: PendingRequest | undefined;
  /** The operation in progress. */
  operation: PendingOperation | undefined;
  /** The answered requests by message ID, kept to detect a second response. */
  readonly answers: Map<unknown, Answer>;
}

/** Pool of client threads for one run. */
export class Clients {
  readonly #options: ClientsOptions;
  readonly #threads: Thread[] = [];
  /** Number of events recorded so far, which is also the next history index. */
  #eventCount = 0;

  constructor(options: ClientsOptions) {
    this.#options = options;
    for (let index = 0; index < options.concurrency; index++)
      this.#threads.push(this.#open(index, index));
  }

  get count(): number {
    return this.#threads.length;
  }

  isFree(thread: number): boolean {
    return this.#threads[thread]!.operation === undefined;
  }

  get busy(): number {
    return this.#threads.filter(({ operation }) => operation !== undefined).length;
  }

  worker(thread: number): WorkerContext {
    const { index, process: client, node } = this.#threads[thread]!;
    return { thread: index, process: client, node, nowNs: this.#options.clock.nowNs() };
  }

  /**
   * Sends the setup request from every client thread. Resolves with the first error message, or
   * `undefined` if all requests succeed.
   */
  async setUp(setupRequest: Content, responseType: string): Promise<string | undefined> {
    const results = this.#threads.map(
      (thread) =>
        new Promise<string | undefined>((resolve) => {
          this.#request(thread, setupRequest, (body, unmatched) => {
            if (body?.type === responseType) resolve(undefined);
            else
              resolve(
                `${thread.node} must respond to ${setupRequest.type} with ${responseType}: ${describeResponse(body, unmatched)}`,
              );
          });
        }),
    );
    return (await Promise.all(results)).find((problem) => problem !== undefined);
  }

  /** Starts an operation on an idle thread. */
  perform(index: number, invocation: Invocation): void {
    const thread = this.#threads[index]!;
    this.#closePrevious(thread);
    const protocol = thread.client.perform(invocation);
    thread.operation = { invocation, invokedAt: this.#eventCount, protocol };
    this.#write(thread, invocation, "invoke", invocation.value);
    this.#step(thread);
  }

  /**
   * Ends the operations that wait for a node that has just restarted, as a TCP reset would. Their
   * clients would otherwise send the node nothing until they time out.
   */
  resetConnections(node: string): void {
    const waiting = this.#threads.filter(
      (each) => each.node === node && each.pending !== undefined,
    );
    for (const thread of waiting) {
      const { cancel, messageId } = thread.pending!;
      cancel();
      thread.pending = undefined;
      thread.lastTimedOutId = messageId;
      this.#record(thread, this.#failureType(thread, false), undefined, CONNECTION_RESET);
    }
    // Start new operations only now, which is the order in which a replay starts them.
    for (const { index } of waiting) this.#options.onIdle(index);
  }

  /** Cancels pending requests and detaches all clients from the network. */
  close(): void {
    for (const thread of this.#threads) {
      thread.pending?.cancel();
      thread.pending = undefined;
      this.#closePrevious(thread);
      this.#options.network.detach(thread.name);
    }
  }

  #closePrevious(thread: Thread): void {
    if (thread.previousName !== undefined) this.#options.network.detach(thread.previousName);
    thread.previousName = undefined;
  }

  /**
   * Resumes the operation's generator with `response`. Sends the next request that it yields, or
   * completes the operation if it returns.
   */
  #step(thread: Thread, request: Json = null, response?: Body): void {
    const { protocol } = thread.operation!;
    let next;
    try {
      next = response === undefined ? protocol.next() : protocol.next(response);
    } catch (error) {
      if (!(error instanceof MalformedResponseError)) throw error;
      this.#reportBadResponse(thread, request, (response ?? null) as Json, error.message);
      this.#complete(thread, "info", undefined, [MALFORMED, error.message]);
      return;
    }
    if (next.done === true) {
      this.#complete(thread, next.value.type, next.value.value);
      return;
    }
    const content = next.value;
    const sentNs = this.#options.clock.nowNs();
    this.#request(thread, content, (body, unmatched) => {
      if (unmatched !== undefined) {
        const reason = `invalid response: ${unmatched.reason}`;
        this.#reportBadResponse(
          thread,
          content as Json,
          unmatched.response,
          reason,
          unmatched.isConfirmed,
        );
      }
      if (body === undefined) {
        const wasDown = this.#options.wasDown(thread.node, sentNs);
        this.#fail(thread, false, wasDown ? NODE_DOWN : TIMED_OUT);
      } else if (body.type === "error") this.#failWithError(thread, content as Json, body);
      else this.#step(thread, content as Json, body);
    });
  }

  #reportBadResponse(
    thread: Thread,
    request: Json,
    response: Json,
    reason: string,
    isConfirmed?: () => boolean,
  ): void {
    const bad = {
      node: thread.node,
      atNs: this.#options.clock.nowNs(),
      event: thread.operation!.invokedAt,
      request: { ...(request as object), msg_id: thread.lastMessageId },
      response,
      reason,
    };
    this.#options.onBadResponse(bad, isConfirmed);
  }

  /** Completes the operation with the error in the response body. */
  #failWithError(thread: Thread, request: Json, body: Body): void {
    const { code = null, text = null } = body as { readonly code?: Json; readonly text?: Json };
    const isNumber = typeof code === "number";
    if (!isNumber) {
      const reason = `${INVALID_ERROR_CODE}, got ${stringifyJson(code)}`;
      this.#reportBadResponse(thread, request, body as Json, reason);
    }
    const number = isNumber ? code : Number.NaN;
    this.#fail(thread, isDefinite(number), [errorName(number), text]);
  }

  #fail(thread: Thread, isDefiniteFailure: boolean, error: Json): void {
    this.#complete(thread, this.#failureType(thread, isDefiniteFailure), undefined, error);
  }

  /** Returns `fail` if an unsuccessful operation certainly had no effect, and otherwise `info`. */
  #failureType({ operation }: Thread, isDefiniteFailure: boolean): "fail" | "info" {
    const { idempotent } = this.#options.workload;
    return isDefiniteFailure || idempotent.includes(operation!.invocation.f) ? "fail" : "info";
  }

  #complete(thread: Thread, type: Completion["type"], result?: Json, error?: Json): void {
    this.#record(thread, type, result, error);
    this.#options.onIdle(thread.index);
  }

  /** Records the completion of a thread's operation and frees the thread. */
  #record(thread: Thread, type: Completion["type"], result?: Json, error?: Json): void {
    const { invocation } = thread.operation!;
    const value = result === undefined ? invocation.value : result;
    this.#write(thread, invocation, type, value, error);
    thread.operation = undefined;
    if (type === "info") {
      const { index, name } = thread;
      this.#threads[index] = this.#open(index, thread.process + this.#options.concurrency, name);
    }
  }

  #open(index: number, id: number, previousName?: string): Thread {
    const { nodes, network, workload, clientName, clock, onOpen } = this.#options;
    const node = nodes[id % nodes.length]!;
    const worker: WorkerContext = { thread: index, process: id, node, nowNs: clock.nowNs() };
    const thread: Thread = {
      index,
      process: id,
      node,
      name: clientName(),
      previousName,
      client: workload.newClient(worker),
      lastMessageId: 0,
      lastTimedOutId: 0,
      pending: undefined,
      operation: undefined,
      answers: new Map(),
    };
    network.attach(thread.name, {
      kind: "client",
      deliver: (envelope) => this.#receive(thread, envelope),
    });
    onOpen(id, node);
    return thread;
  }

  #receive(thread: Thread, envelope: Envelope): void {
    const { pending, operation, answers } = thread;
    const { src, writer = src, body } = envelope;
    if (pending === undefined || body.in_reply_to !== pending.messageId) {
      const first = answers.get(body.in_reply_to);
      if (first !== undefined) this.#checkSecondResponse(thread, first, envelope);
      this.#recordUnmatched(thread, envelope);
      return;
    }
    const { content, messageId, sentNs } = pending;
    if (operation !== undefined) {
      const { invocation, invokedAt } = operation;
      answers.set(messageId, {
        operation: { invocation, invokedAt },
        request: content,
        response: body,
        writer,
      });
      const reason = this.#findWrongSender(thread.node, envelope, sentNs);
      if (reason !== undefined)
        this.#reportBadResponse(thread, content as Json, body as Json, reason);
    }
    thread.pending = undefined;
    pending.cancel();
    pending.onResponse(body);
  }

  /**
   * Explains why a response cannot come from its sender, if so. A node may forward a request, so
   * another node or a service may respond, in its own name or in that of the first node.
   */
  #findWrongSender(
    node: string,
    { src, writer = src }: Envelope,
    sentNs: number,
  ): string | undefined {
    if (src !== writer && src !== node)
      return `invalid response: src must be ${writer}, got ${stringifyJson(src)}`;
    if (writer === node || this.#options.network.hasHeardFromServer(writer, sentNs))
      return undefined;
    return `invalid response: it came from ${writer}, which never received the request`;
  }

  /** Reports a second response to a request, unless a correct node could have sent it. */
  #checkSecondResponse(
    { node }: Thread,
    first: Answer,
    { src, writer = src, body }: Envelope,
  ): void {
    const { operation, request, response } = first;
    // An indefinite error makes no claim, so it contradicts nothing.
    if (isIndefiniteError(response) || isIndefiniteError(body)) return;
    const isSame = isDeepStrictEqual(claimOf(response), claimOf(body));
    // The network may duplicate a forwarded request, in which case a read may run twice.
    const wasForwarded = writer !== node || first.writer !== node;
    const isRead = this.#options.workload.idempotent.includes(operation.invocation.f);
    if (wasForwarded && (isSame || isRead)) return;
    this.#options.onBadResponse({
      node,
      atNs: this.#options.clock.nowNs(),
      event: operation.invokedAt,
      request: { ...request, msg_id: body.in_reply_to } as Json,
      response: body as Json,
      reason: isSame
        ? "duplicate response: the request was already answered"
        : `contradictory response: the first was ${formatBody(claimOf(response))}`,
    });
  }

  /** Records a message that matches no pending request. Late responses are ignored. */
  #recordUnmatched(thread: Thread, envelope: Envelope): void {
    const { src, writer = src, body } = envelope;
    const { node, pending, lastMessageId, lastTimedOutId } = thread;
    const done = pending === undefined ? lastMessageId : lastTimedOutId;
    const { in_reply_to: id } = body;
    const isOwn = writer === node && typeof id === "number" && id > 0;
    if (isOwn && id <= done) return;
    this.#options.unmatched.record(writer, envelope, this.#options.clock.nowNs(), !isOwn);
  }

  /**
   * Sends a request to the thread's node. The callback receives the response, or `undefined` on
   * timeout.
   */
  #request(
    thread: Thread,
    content: Content,
    onResponse: (body: Body | undefined, unmatched?: UnmatchedResponse) => void,
  ): void {
    const { clock, network, workload, unmatched } = this.#options;
    const messageId = ++thread.lastMessageId;
    const timeoutNs = (workload.timeoutMs ?? CLIENT_TIMEOUT_MS) * NS_PER_MS;
    const sentNs = clock.nowNs();
    const cancel = clock.at(sentNs + timeoutNs, () => {
      thread.pending = undefined;
      thread.lastTimedOutId = messageId;
      onResponse(
        undefined,
        unmatched.find({ client: thread.name, node: thread.node, messageId, sentNs }),
      );
    });
    thread.pending = { messageId, content, sentNs, onResponse, cancel };
    network.send({ src: thread.name, dest: thread.node, body: { ...content, msg_id: messageId } });
  }

  #write(
    { process: id }: Thread,
    { f, final = false }: Invocation,
    type: HistoryEvent["type"],
    value: Json,
    error?: Json,
  ): void {
    this.#eventCount += 1;
    this.#options.write({
      process: id,
      type,
      f,
      value,
      timeNs: this.#options.clock.nowNs(),
      ...(final ? { final } : {}),
      ...(error === undefined ? {} : { error }),
    });
  }
}

const INVALID_ERROR_CODE = "invalid response: error code must be a number";

function isIndefiniteError(body: Body): boolean {
  return body.type === "error" && !isDefinite(body["code"] as number);
}

/** Returns a response without its message IDs. */
function claimOf({ msg_id: _id, in_reply_to: _requestId, ...claim }: Body): Json {
  return claim as Json;
}

function describeResponse(body: Body | undefined, unmatched?: UnmatchedResponse): string {
  if (unmatched !== undefined) return formatUnmatched(unmatched);
  return body === undefined ? "request timed out" : `got ${stringifyJson(body)}`;
}
