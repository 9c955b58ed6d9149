/**
 * The clients of a test. Each thread performs one operation at a time, sends its requests to one node, and
 * writes invocation and completion into the history. As in Jepsen, a thread whose operation stays open
 * continues as a new process with a new client.
 *
 * @module
 */
import { stringifyJson } from "../../../robots/engine/json.ts";
import { type Body, errorName, isDefinite } from "../../../robots/node/message.ts";
import type { Content } from "../../../robots/node/node.ts";
import type { HistoryEvent, Json } from "../checkers/history.ts";
import { type Cancel, type Clock, NS_PER_MS } from "../clock/clock.ts";
import type { Envelope } from "../network/envelope.ts";
import { type MissedAnswer, type MissedAnswers, toldMissed } from "./missed_answers.ts";
import type { Network } from "../network/network.ts";
import type { BadAnswer } from "../record/record.ts";
import {
  type Invocation,
  type Client,
  type ClientProtocol,
  type Done,
  MalformedAnswer,
} from "../workload.ts";
import type { Worker, Workload } from "../workload.ts";

/** Timeout of a request, as in Maelstrom. */
export const CLIENT_TIMEOUT_MS = 5000;

export interface ClientsOptions {
  readonly clock: Clock;
  readonly network: Network;
  readonly workload: Workload;
  readonly missed: MissedAnswers;
  readonly nodes: readonly string[];
  readonly concurrency: number;
  /** Gives each client its name. */
  readonly clientName: () => string;
  readonly write: (event: HistoryEvent) => void;
  readonly opened: (process: number, node: string) => void;
  readonly badAnswer: (bad: BadAnswer) => void;
  /** Some thread became free. */
  readonly freed: (thread: number) => void;
}

/** A request without an answer yet. */
interface Waiting {
  readonly messageId: number;
  readonly heard: (body: Body) => void;
  readonly cancel: Cancel;
}

/** An operation that was invoked and is not completed. */
interface OpenOperation {
  readonly invocation: Invocation;
  /** Position in the history. */
  readonly invokedAt: number;
  readonly protocol: ClientProtocol;
}

interface Thread {
  readonly index: number;
  process: number;
  node: string;
  name: string;
  /** The client before this one: as in Jepsen it stays until this one has something to do. */
  former: string | undefined;
  client: Client;
  lastMessageId: number;
  /** Answers to it and to those before it are too late. */
  lastUnanswered: number;
  waiting: Waiting | undefined;
  /** What it performs now. */
  operation: OpenOperation | undefined;
}

/** All clients of a run. */
export class Clients {
  readonly #options: ClientsOptions;
  readonly #threads: Thread[] = [];
  /** Events written so far: positions in the history. */
  #written = 0;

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

  worker(thread: number): Worker {
    const { index, process: client, node } = this.#threads[thread]!;
    return { thread: index, process: client, node, nowNs: this.#options.clock.nowNs() };
  }

  /** Sends a greeting from every thread and waits for the answers; resolves with what went wrong. */
  async greet(greeting: Content, answer: string): Promise<string | undefined> {
    const heard = this.#threads.map(
      (thread) =>
        new Promise<string | undefined>((resolve) => {
          this.#request(thread, greeting, (body, missed) => {
            if (body?.type === answer) resolve(undefined);
            else
              resolve(
                `${thread.node} must answer ${greeting.type} with ${answer}: ${told(body, missed)}`,
              );
          });
        }),
    );
    return (await Promise.all(heard)).find((problem) => problem !== undefined);
  }

  /** Begins an operation on a free thread. */
  perform(index: number, invocation: Invocation): void {
    const thread = this.#threads[index]!;
    this.#closeFormer(thread);
    const protocol = thread.client.perform(invocation);
    thread.operation = { invocation, invokedAt: this.#written, protocol };
    this.#write(thread, invocation, "invoke", invocation.value);
    this.#step(thread);
  }

  /** Gives up all requests and leaves the network. */
  close(): void {
    for (const thread of this.#threads) {
      thread.waiting?.cancel();
      thread.waiting = undefined;
      this.#closeFormer(thread);
      this.#options.network.detach(thread.name);
    }
  }

  #closeFormer(thread: Thread): void {
    if (thread.former !== undefined) this.#options.network.detach(thread.former);
    thread.former = undefined;
  }

  /** Lets the protocol take an answer, and sends its next request or completes the operation. */
  #step(thread: Thread, request: Json = null, answer?: Body): void {
    const { protocol } = thread.operation!;
    let next;
    try {
      next = answer === undefined ? protocol.next() : protocol.next(answer);
    } catch (error) {
      if (!(error instanceof MalformedAnswer)) throw error;
      this.#badAnswer(thread, request, (answer ?? null) as Json, error.message);
      this.#complete(thread, "info", undefined, ["malformed-answer", error.message]);
      return;
    }
    if (next.done === true) {
      this.#complete(thread, next.value.type, next.value.value);
      return;
    }
    const content = next.value;
    this.#request(thread, content, (body, missed) => {
      if (missed !== undefined) {
        const reason = `cannot use the answer because ${missed.reason}`;
        this.#badAnswer(thread, content as Json, missed.answer, reason);
      }
      if (body === undefined) this.#fail(thread, false, "net-timeout");
      else if (body.type === "error") this.#failAs(thread, content as Json, body);
      else this.#step(thread, content as Json, body);
    });
  }

  #badAnswer(thread: Thread, request: Json, answer: Json, reason: string): void {
    this.#options.badAnswer({
      node: thread.node,
      atNs: this.#options.clock.nowNs(),
      event: thread.operation!.invokedAt,
      request: { ...(request as object), msg_id: thread.lastMessageId },
      answer,
      reason,
    });
  }

  /** Takes the answer's error. */
  #failAs(thread: Thread, request: Json, body: Body): void {
    const { code = null, text = null } = body as { readonly code?: Json; readonly text?: Json };
    const isNumber = typeof code === "number";
    if (!isNumber) {
      const reason = `${CODE_MUST_BE}: got ${stringifyJson(code)}`;
      this.#badAnswer(thread, request, body as Json, reason);
    }
    const number = isNumber ? code : Number.NaN;
    this.#fail(thread, isDefinite(number), [errorName(number), text]);
  }

  /** What failed for certain is `fail`; what changes nothing may count as failed, too. */
  #fail(thread: Thread, isDefiniteFailure: boolean, error: Json): void {
    const { f } = thread.operation!.invocation;
    const isFailure = isDefiniteFailure || this.#options.workload.idempotent.includes(f);
    this.#complete(thread, isFailure ? "fail" : "info", undefined, error);
  }

  #complete(thread: Thread, type: Done["type"], result?: Json, error?: Json): void {
    const { invocation } = thread.operation!;
    const value = result === undefined ? invocation.value : result;
    this.#write(thread, invocation, type, value, error);
    thread.operation = undefined;
    if (type === "info") {
      const { index, name } = thread;
      this.#threads[index] = this.#open(index, thread.process + this.#options.concurrency, name);
    }
    this.#options.freed(thread.index);
  }

  #open(index: number, id: number, former?: string): Thread {
    const { nodes, network, workload, clientName, clock, opened } = this.#options;
    const node = nodes[id % nodes.length]!;
    const worker: Worker = { thread: index, process: id, node, nowNs: clock.nowNs() };
    const thread: Thread = {
      index,
      process: id,
      node,
      name: clientName(),
      former,
      client: workload.newClient(worker),
      lastMessageId: 0,
      lastUnanswered: 0,
      waiting: undefined,
      operation: undefined,
    };
    network.attach(thread.name, {
      kind: "client",
      deliver: (envelope) => {
        const { waiting } = thread;
        const { body } = envelope;
        if (waiting === undefined || body.in_reply_to !== waiting.messageId) {
          this.#heardNothing(thread, envelope);
          return;
        }
        thread.waiting = undefined;
        waiting.cancel();
        waiting.heard(body);
      },
    });
    opened(id, node);
    return thread;
  }

  /** Takes down what is no answer, unless it came too late or is the second copy of one. */
  #heardNothing(thread: Thread, envelope: Envelope): void {
    const { src, writer = src, body } = envelope;
    const { node, waiting, lastMessageId, lastUnanswered } = thread;
    const done = waiting === undefined ? lastMessageId : lastUnanswered;
    const { in_reply_to: id } = body;
    const isOwn = writer === node && typeof id === "number" && id > 0;
    if (isOwn && id <= done) return;
    this.#options.missed.note(writer, envelope, this.#options.clock.nowNs(), !isOwn);
  }

  /** Asks the thread's node; hears the answer, or nothing when none comes in time. */
  #request(
    thread: Thread,
    content: Content,
    heard: (body: Body | undefined, missed?: MissedAnswer) => void,
  ): void {
    const { clock, network, workload, missed } = this.#options;
    const messageId = ++thread.lastMessageId;
    const timeoutNs = (workload.timeoutMs ?? CLIENT_TIMEOUT_MS) * NS_PER_MS;
    const sentNs = clock.nowNs();
    const cancel = clock.at(sentNs + timeoutNs, () => {
      thread.waiting = undefined;
      thread.lastUnanswered = messageId;
      heard(undefined, missed.of({ client: thread.name, node: thread.node, messageId, sentNs }));
    });
    thread.waiting = { messageId, heard, cancel };
    network.send({ src: thread.name, dest: thread.node, body: { ...content, msg_id: messageId } });
  }

  #write(
    { process: id }: Thread,
    { f, final = false }: Invocation,
    type: HistoryEvent["type"],
    value: Json,
    error?: Json,
  ): void {
    this.#written += 1;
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

const CODE_MUST_BE = "cannot use the answer because an error's code must be a number, such as 11";

function told(body: Body | undefined, missed?: MissedAnswer): string {
  if (missed !== undefined) return toldMissed(missed);
  return body === undefined ? "it did not answer in time" : `got ${stringifyJson(body)}`;
}
