/**
 * An in-process network for tests, single-process clusters and benchmark baselines. Messages are
 * copied, as on a real network. Inboxes survive node restarts.
 *
 * @module
 */
import { type NodeId, nodeId } from "../ids.ts";
import {
  MESSAGE_BYTES_MAX,
  messageTooLargeError,
  type MessageSource,
  rejectKeys,
  type Transport,
  TransportClosedError,
  type TransportHandlers,
} from "./transport.ts";

/** Default inbox capacity in messages. */
export const INBOX_MAX_DEFAULT = 1024;

/** Options for {@linkcode MemoryNetwork}. */
export interface MemoryNetworkOptions {
  /** Inbox capacity in messages. Messages sent to a full inbox are dropped. @default 1024 */
  readonly inboxMax?: number;
  /**
   * Schedules `deliver` asynchronously. Avoid microtasks: two nodes replying to each other would
   * starve timers and I/O.
   *
   * @default setImmediate
   */
  readonly schedule?: (deliver: () => void) => void;
}

interface Entry {
  readonly source: MessageSource;
  readonly bytes: Uint8Array;
}

/** The transport instance that consumes an inbox. */
interface Reader {
  readonly handlers: TransportHandlers;
}

/** An in-process network that routes messages by node ID. */
export class MemoryNetwork {
  readonly #inboxes = new Map<NodeId, Inbox>();
  readonly #inboxMax: number;
  readonly #schedule: (deliver: () => void) => void;

  /** Creates an empty network. Add nodes with {@linkcode transport}. */
  constructor(options: MemoryNetworkOptions = {}) {
    rejectKeys(options, "MemoryNetwork", "its messages never leave the process");
    this.#inboxMax = options.inboxMax ?? INBOX_MAX_DEFAULT;
    this.#schedule = options.schedule ?? setImmediate;
  }

  /**
   * Creates a transport for `self`. Its inbox remains after the transport closes, so a new
   * transport with the same ID receives the messages sent in between.
   *
   * @throws InvalidValueError if `self` is not a valid node ID.
   */
  transport(self: string): Transport {
    const id = nodeId(self);
    if (!this.#inboxes.has(id)) this.#inboxes.set(id, new Inbox(this.#inboxMax, this.#schedule));
    return new MemoryTransport(id, this.#inboxes);
  }

  /** Returns the number of undelivered messages for `node`. */
  backlog(node: NodeId): number {
    return this.#inboxes.get(node)?.backlog ?? 0;
  }
}

/** A node's message queue, which exists whether or not the node is running. */
class Inbox {
  readonly #capacity: number;
  readonly #schedule: (deliver: () => void) => void;
  #queue: Entry[] = [];
  #seq = 0;
  #reader: Reader | undefined;
  #scheduled = false;

  constructor(max: number, schedule: (deliver: () => void) => void) {
    this.#capacity = max;
    this.#schedule = schedule;
  }

  get backlog(): number {
    return this.#queue.length;
  }

  /** Queues a message. Returns false if the inbox is full. */
  add(bytes: Uint8Array): boolean {
    if (this.#queue.length >= this.#capacity) return false;
    this.#seq += 1;
    // Avoid bytes.slice(): on a Buffer it returns a view that the sender could still modify.
    this.#queue.push({ source: String(this.#seq), bytes: new Uint8Array(bytes) });
    this.#deliverLater();
    return true;
  }

  /** Starts delivering to `reader`, replacing any previous reader. */
  open(reader: Reader): void {
    this.#reader = reader;
    this.#deliverLater();
  }

  close(reader: Reader): void {
    if (this.#reader === reader) this.#reader = undefined;
  }

  #deliverLater(): void {
    if (this.#scheduled || this.#reader === undefined || this.#queue.length === 0) return;
    this.#scheduled = true;
    this.#schedule(() => {
      this.#scheduled = false;
      this.#deliver();
    });
  }

  /**
   * Delivers the messages queued so far. Messages that arrive in the meantime wait for the next
   * event loop turn, so that other nodes are not starved.
   */
  #deliver(): void {
    const reader = this.#reader;
    if (reader === undefined) return;
    const last = this.#seq;
    try {
      while (this.#reader === reader && Number(this.#queue[0]?.source) <= last) {
        const { bytes, source } = this.#queue.shift()!;
        reader.handlers.message(bytes, source);
      }
    } finally {
      this.#deliverLater();
    }
  }
}

class MemoryTransport implements Transport {
  readonly self: NodeId;
  readonly #inboxes: ReadonlyMap<NodeId, Inbox>;
  #reader: Reader | undefined;
  #closed = false;

  constructor(self: NodeId, inboxes: ReadonlyMap<NodeId, Inbox>) {
    this.self = self;
    this.#inboxes = inboxes;
  }

  start(handlers: TransportHandlers): Promise<void> {
    if (this.#closed) return Promise.reject(new TransportClosedError(this.self));
    this.#reader = { handlers };
    this.#inboxes.get(this.self)!.open(this.#reader);
    return Promise.resolve();
  }

  send(to: NodeId, bytes: Uint8Array): Promise<void> {
    if (this.#closed) return Promise.reject(new TransportClosedError(this.self));
    if (bytes.length > MESSAGE_BYTES_MAX) return Promise.reject(messageTooLargeError(bytes.length));
    const inbox = this.#inboxes.get(to);
    if (inbox !== undefined && !inbox.add(bytes)) {
      this.#reader?.handlers.lost(to, 1, "inbox-full");
    }
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.#closed = true;
    if (this.#reader !== undefined) this.#inboxes.get(this.self)!.close(this.#reader);
    return Promise.resolve();
  }
}
