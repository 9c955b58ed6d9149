/**
 * Runtime for node programs. The caller provides time, randomness and message delivery.
 *
 * @module
 */
import { InvalidTypeError, InvalidValueError } from "../../lib/errors.ts";
import { MemoryDisk } from "../../lib/storage/disk.ts";
import { isNumber, stringifyJson } from "../../lib/json.ts";
import type { Environment } from "../../lib/environment.ts";
import { keyValue, timestamp } from "./key_value.ts";
import type { Body, ErrorName, Fields, Message } from "./message.ts";
import { isRpcError, RpcError } from "./message.ts";
import type { Cancel, Content, Handler, KeyValue, Node, NodeProgram } from "./node.ts";
import type { Disk } from "../../lib/storage/disk_contract.ts";
import { Requests } from "./requests.ts";

/** Default RPC timeout. It is long enough for a busy network with 100 ms of latency per hop. */
const RPC_TIMEOUT_MS = 1000;

/**
 * Deadline for replying to a client. Maelstrom's clients time out after 5 s. If a node replies
 * later than that, Maelstrom stops reading its output. The 500 ms margin covers network latency,
 * queueing and late timers.
 */
const REPLY_DEADLINE_MS = 4500;

/** Minimum timer period. A period of zero would keep virtual time from advancing. */
const PERIOD_MS_MIN = 1;

/**
 * Maximum number of messages buffered during initialization. Peers that start first may already be
 * sending gossip, although normally only a few messages.
 */
const EARLY_MESSAGES_MAX = 10_000;

/** Maximum number of distinct unhandled message types to log. */
const LOGGED_TYPES_MAX = 100;

/** The clock, randomness, storage and I/O that a {@linkcode NodeRuntime} uses. */
export interface NodeEnvironment extends Environment {
  /** Program arguments, exposed as `node.args`. */
  readonly args: readonly string[];
  /**
   * Storage for the node's persistent data.
   *
   * @default an in-memory disk, whose contents are lost on restart
   */
  readonly disk?: Disk;
  /** Delivers an outgoing message. */
  send(message: Message): void;
  /** Writes one log line. */
  log(text: string): void;
  /** Called once when the program throws an uncaught error. The node has already stopped. */
  onError(error: unknown): void;
}

/** The node's identity, from the `init` message. */
interface Identity {
  readonly id: string;
  readonly ids: readonly string[];
  readonly peers: readonly string[];
}

/**
 * Property key for a request's arrival time. The runtime uses that time to determine whether the
 * client has timed out.
 */
const RECEIVED_MS = Symbol("receivedMs");

interface Request extends Message<object> {
  [RECEIVED_MS]?: number;
}

const UNINITIALIZED: Identity = { id: "", ids: [], peers: [] };

/**
 * Runs a node program from startup until it stops, and dispatches incoming messages to its
 * handlers.
 */
export class NodeRuntime implements Node {
  /** Storage that survives restarts. */
  readonly disk: Disk;
  readonly #program: NodeProgram;
  readonly #environment: NodeEnvironment;
  readonly #requests: Requests;
  readonly #handlers = new Map<string, Handler<never>>();
  readonly #inFlight = new Set<Promise<void>>();
  readonly #loggedTypes = new Set<string>();
  #self = UNINITIALIZED;
  /** Messages received during initialization; `undefined` once the program is ready. */
  #earlyMessages: Message[] | undefined = [];
  #isStopped = false;

  /** Creates a node that calls `program` when it receives `init`. */
  constructor(program: NodeProgram, environment: NodeEnvironment) {
    this.#program = program;
    this.#environment = environment;
    this.disk = environment.disk ?? new MemoryDisk();
    this.#requests = new Requests(environment.random(), (ms, action) => this.after(ms, action));
  }

  /** This node's ID. Empty before `init`. */
  get id(): string {
    return this.#self.id;
  }

  /** IDs of all nodes, including this one. Empty before `init`. */
  get ids(): readonly string[] {
    return this.#self.ids;
  }

  /** IDs of all other nodes. Empty before `init`. */
  get peers(): readonly string[] {
    return this.#self.peers;
  }

  /** The program's arguments. */
  get args(): readonly string[] {
    return this.#environment.args;
  }

  /** Handles an incoming message. Uncaught program errors go to the environment's `onError`. */
  receive(message: Message): void {
    if (this.#isStopped) return;
    const { type, in_reply_to: requestId } = message.body;
    if (isNumber(requestId)) {
      this.#requests.settle(requestId, message.body);
      return;
    }
    (message as Request)[RECEIVED_MS] ??= this.now();
    if (type === "init" && this.#self === UNINITIALIZED) this.#initialize(message);
    else if (this.#earlyMessages !== undefined) this.#buffer(this.#earlyMessages, message);
    else if (type === "init") this.#handleDuplicateInit(message);
    else this.#handle(message);
  }

  /** Stops the node, so that it no longer handles messages, sends messages or runs timers. */
  end(): void {
    this.#isStopped = true;
    this.#requests.end();
  }

  /** Resolves once initialization and all running handlers have finished. */
  async settled(): Promise<void> {
    while (this.#inFlight.size > 0) await Promise.all(this.#inFlight);
  }

  /** Registers the handler for a message type. See {@linkcode Node.on}. */
  on<B extends object = Fields>(type: string, handler: Handler<B>): void {
    this.#handlers.set(type, handler);
  }

  /** Responds to `request`. See {@linkcode Node.reply}. */
  reply(request: Message<object>, response: Content): void {
    const { src, body } = request;
    // Do not reply if the sender expects no response or has already timed out.
    if (!isNumber(body.msg_id) || this.#hasExpired(request)) return;
    // Before `init`, the node has no ID, so use the request's destination as the source.
    this.#post(src, { ...response, in_reply_to: body.msg_id }, this.id || request.dest);
  }

  /** Sends a one-way message. See {@linkcode Node.send}. */
  send(to: string, content: Content): void {
    this.#post(to, content);
  }

  /** Sends a request and resolves with the response. See {@linkcode Node.rpc}. */
  rpc<B extends object = Fields>(
    to: string,
    content: Content,
    timeoutMs: number = RPC_TIMEOUT_MS,
  ): Promise<Body<B>> {
    const { id, response } = this.#requests.open(`${content.type} to ${to}`, timeoutMs);
    this.#post(to, { ...content, msg_id: id });
    // The caller specifies the response type, which is not validated at runtime.
    return response as Promise<Body<B>>;
  }

  /** Creates an error for a handler to throw. See {@linkcode Node.error}. */
  error(error: ErrorName | number, text?: string): RpcError {
    return new RpcError(error, text);
  }

  /**
   * Returns whether a thrown value is an {@linkcode RpcError}. If an error name or code is given,
   * it must also match.
   */
  isError(caught: unknown, error?: ErrorName | number): caught is RpcError {
    return isRpcError(caught, error);
  }

  /** Calls `action` every `periodMs` milliseconds. See {@linkcode Node.every}. */
  every(periodMs: number, action: () => void | Promise<void>): Cancel {
    if (!(periodMs >= PERIOD_MS_MIN))
      throw invalidDurationError("periodMs", PERIOD_MS_MIN, periodMs);
    let dueMs = this.now() + periodMs;
    const next = (): Cancel =>
      this.after(Math.max(0, dueMs - this.now()), () => {
        const lateMs = this.now() - dueMs;
        dueMs += periodMs * Math.max(1, Math.floor(lateMs / periodMs) + 1);
        cancel = next();
        return action();
      });
    let cancel = next();
    return () => cancel();
  }

  /** Calls `action` after `delayMs` milliseconds. See {@linkcode Node.after}. */
  after(delayMs: number, action: () => void | Promise<void>): Cancel {
    if (typeof delayMs !== "number" || Number.isNaN(delayMs))
      throw invalidDurationError("delayMs", 0, delayMs);
    return this.#environment.after(Math.max(0, delayMs), () => {
      if (!this.#isStopped) void this.#call(action, () => {}, this.#crash);
    });
  }

  /** Resolves after `ms` milliseconds. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.after(ms, resolve));
  }

  /** Returns the environment's monotonic time in milliseconds. */
  now(): number {
    return this.#environment.nowMs();
  }

  /** Returns a uniform random number in [0, 1). */
  random(): number {
    return this.#environment.random();
  }

  /** Writes one log line, unless the node has stopped. */
  log(text: string): void {
    if (!this.#isStopped) this.#environment.log(text);
  }

  /** Returns a client for a key-value service. See {@linkcode Node.kv}. */
  kv(service: string, timeoutMs: number = RPC_TIMEOUT_MS): KeyValue {
    return keyValue((content) => this.rpc(service, content, timeoutMs));
  }

  /** Requests a timestamp from `lin-tso`. See {@linkcode Node.timestamp}. */
  timestamp(): Promise<number> {
    return timestamp((content) => this.rpc("lin-tso", content));
  }

  #initialize(init: Message): void {
    const { node_id: id, node_ids: ids } = init.body;
    if (typeof id !== "string" || id === "" || !isStringArray(ids)) {
      this.#replyWithError(
        init,
        malformedRequestError("the init message must have node_id and node_ids fields"),
      );
      return;
    }
    if (!ids.includes(id) || new Set(ids).size < ids.length) {
      this.#replyWithError(
        init,
        malformedRequestError("node_ids must include node_id and must not contain duplicates"),
      );
      return;
    }
    this.#self = { id, ids, peers: ids.filter((each) => each !== id) };
    const start = (): void | Promise<void> => this.#program(this);
    this.#track(this.#call(start, () => this.#ready(init), this.#crash));
  }

  #ready(init: Message): void {
    this.reply(init, { type: "init_ok" });
    const early = this.#earlyMessages ?? [];
    this.#earlyMessages = undefined;
    for (const message of early) this.receive(message);
  }

  /** Returns whether a client's request has timed out. Peer requests and `init` never expire. */
  #hasExpired({ src, body, [RECEIVED_MS]: receivedMs = Infinity }: Request): boolean {
    const isLate = this.now() - receivedMs > REPLY_DEADLINE_MS;
    return isLate && body.type !== "init" && !this.ids.includes(src);
  }

  /** Acknowledges a duplicate `init`, but rejects a change of node ID. */
  #handleDuplicateInit(init: Message): void {
    const { node_id: id } = init.body;
    if (id === this.id) this.reply(init, { type: "init_ok" });
    else
      this.#replyWithError(
        init,
        malformedRequestError(`cannot change the node ID: already initialized as ${this.id}`),
      );
  }

  /** Buffers a message until the program is ready, or drops it if the buffer is full. */
  #buffer(early: Message[], message: Message): void {
    if (early.push(message) <= EARLY_MESSAGES_MAX) return;
    early.pop();
    this.#logUnhandled(
      message,
      `was dropped: ${EARLY_MESSAGES_MAX} messages are already waiting for init`,
    );
  }

  #handle(message: Message): void {
    const handler = this.#handlers.get(message.body.type);
    if (handler === undefined) {
      this.#logUnhandled(message, "has no handler");
      const description = message.body.type || "a request without a type";
      this.#replyWithError(
        message,
        new RpcError("not-supported", `${description} is not supported`),
      );
      return;
    }
    const pending = this.#call(
      () => handler(message as Message<never>),
      (response) => response && this.reply(message, response),
      (error) => (isRpcError(error) ? this.#replyWithError(message, error) : this.#crash(error)),
    );
    this.#track(pending);
  }

  #replyWithError(request: Message, { code, message: text }: RpcError): void {
    this.reply(request, { type: "error", code, text });
  }

  /** Logs an unhandled message, once per message type. */
  #logUnhandled({ src, body: { type } }: Message, description: string): void {
    if (this.#loggedTypes.size >= LOGGED_TYPES_MAX || this.#loggedTypes.has(type)) return;
    this.#loggedTypes.add(type);
    this.log(`${type} from ${src} ${description}`);
  }

  /**
   * Runs a callback of the node program. A synchronous result is handled immediately rather than in
   * a microtask.
   *
   * @returns `undefined` if `action` is synchronous, or otherwise a promise that never rejects.
   */
  #call<T>(
    action: () => T | Promise<T>,
    onResult: (result: T) => void,
    onError: (error: unknown) => void,
  ): Promise<void> | undefined {
    try {
      const result = action();
      if (result instanceof Promise) return result.then(onResult).catch(onError);
      if (isGenerator(result))
        throw new InvalidTypeError("cannot run a generator: use a plain or async function");
      onResult(result);
    } catch (error) {
      onError(error);
    }
    return undefined;
  }

  #track(pending: Promise<void> | undefined): void {
    if (pending === undefined) return;
    this.#inFlight.add(pending);
    void pending.finally(() => this.#inFlight.delete(pending));
  }

  readonly #crash = (error: unknown): void => {
    if (this.#isStopped) return;
    this.end();
    this.#environment.onError(error);
  };

  #post(dest: string, body: Body, src: string = this.id): void {
    if (this.#isStopped) return;
    if (typeof dest !== "string" || typeof body.type !== "string") {
      const actual = `destination ${dest} and body ${stringifyJson(body)}`;
      throw new InvalidTypeError(`message must have a destination and a type, got ${actual}`);
    }
    this.#environment.send({ src, dest, body });
  }
}

function malformedRequestError(text: string): RpcError {
  return new RpcError("malformed-request", text);
}

function invalidDurationError(name: string, minMs: number, actual: unknown): RangeError {
  return new InvalidValueError(`${name} must be at least ${minMs}, got ${String(actual)}`);
}

function isGenerator(value: unknown): boolean {
  if (typeof value !== "object" || value === null || !(Symbol.toStringTag in value)) return false;
  const tag = value[Symbol.toStringTag];
  return tag === "Generator" || tag === "AsyncGenerator";
}

function isStringArray(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((each) => typeof each === "string");
}
