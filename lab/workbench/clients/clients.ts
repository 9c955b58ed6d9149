/**
 * Clients that drive a test. Each client thread performs one operation at a time against one node
 * and records the invocation and completion in the history. As in Jepsen, after an operation with
 * an unknown outcome, the thread continues with a new process ID and a new client.
 *
 * @module
 */
import { stringifyJson } from "../../../lib/json.ts";
import { type Body, errorName, isDefinite } from "../../node/message.ts";
import type { Content } from "../../node/node.ts";
import type { HistoryEvent, Json } from "../../checkers/history.ts";
import { type Cancel, type Clock, NS_PER_MS } from "../../clock/clock.ts";
import type { Envelope } from "../network/envelope.ts";
import {
  type UnmatchedResponse,
  type UnmatchedResponses,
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

export interface ClientsOptions {
  readonly clock: Clock;
  readonly network: Network;
  readonly workload: Workload;
  readonly unmatched: UnmatchedResponses;
  readonly nodes: readonly string[];
  readonly concurrency: number;
  /** Allocates a unique client name. */
  readonly clientName: () => string;
  readonly write: (event: HistoryEvent) => void;
  readonly onOpen: (process: number, node: string) => void;
  readonly onBadResponse: (bad: BadResponse) => void;
  /** Called when a thread becomes idle. */
  readonly onIdle: (thread: number) => void;
}

/** A request that is awaiting its response. */
interface PendingRequest {
  readonly messageId: number;
  readonly onResponse: (body: Body) => void;
  readonly cancel: Cancel;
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
      this.#complete(thread, "info", undefined, ["malformed-answer", error.message]);
      return;
    }
    if (next.done === true) {
      this.#complete(thread, next.value.type, next.value.value);
      return;
    }
    const content = next.value;
    this.#request(thread, content, (body, unmatched) => {
      if (unmatched !== undefined) {
        const reason = `invalid response: ${unmatched.reason}`;
        this.#reportBadResponse(thread, content as Json, unmatched.response, reason);
      }
      if (body === undefined) this.#fail(thread, false, "net-timeout");
      else if (body.type === "error") this.#failWithError(thread, content as Json, body);
      else this.#step(thread, content as Json, body);
    });
  }

  #reportBadResponse(thread: Thread, request: Json, response: Json, reason: string): void {
    this.#options.onBadResponse({
      node: thread.node,
      atNs: this.#options.clock.nowNs(),
      event: thread.operation!.invokedAt,
      request: { ...(request as object), msg_id: thread.lastMessageId },
      response,
      reason,
    });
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

  /**
   * Records an unsuccessful operation. Its outcome is `fail` if it certainly had no effect, and
   * `info` (unknown) otherwise.
   */
  #fail(thread: Thread, isDefiniteFailure: boolean, error: Json): void {
    const { f } = thread.operation!.invocation;
    const isFailure = isDefiniteFailure || this.#options.workload.idempotent.includes(f);
    this.#complete(thread, isFailure ? "fail" : "info", undefined, error);
  }

  #complete(thread: Thread, type: Completion["type"], result?: Json, error?: Json): void {
    const { invocation } = thread.operation!;
    const value = result === undefined ? invocation.value : result;
    this.#write(thread, invocation, type, value, error);
    thread.operation = undefined;
    if (type === "info") {
      const { index, name } = thread;
      this.#threads[index] = this.#open(index, thread.process + this.#options.concurrency, name);
    }
    this.#options.onIdle(thread.index);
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
    };
    network.attach(thread.name, {
      kind: "client",
      deliver: (envelope) => {
        const { pending } = thread;
        const { body } = envelope;
        if (pending === undefined || body.in_reply_to !== pending.messageId) {
          this.#recordUnmatched(thread, envelope);
          return;
        }
        thread.pending = undefined;
        pending.cancel();
        pending.onResponse(body);
      },
    });
    onOpen(id, node);
    return thread;
  }

  /**
   * Records a message that matches no pending request. Late and duplicate responses are ignored.
   */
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
    thread.pending = { messageId, onResponse, cancel };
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

function describeResponse(body: Body | undefined, unmatched?: UnmatchedResponse): string {
  if (unmatched !== undefined) return formatUnmatched(unmatched);
  return body === undefined ? "request timed out" : `got ${stringifyJson(body)}`;
}
