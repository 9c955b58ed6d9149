/**
 * Linearizable service replicated with Raft (see raft.ts). Any node accepts requests. It forwards
 * updates to the leader and responds after applying them locally. For reads, it gets a read index
 * from the leader and waits until that index is applied.
 *
 * Requests wait while there is no leader. After `--request-timeout` they fail with
 * temporarily-unavailable (11) if they definitely had no effect, or with timeout (0) if the outcome
 * is indeterminate.
 *
 * ```text
 * --heartbeat-interval DURATION  heartbeat interval (default: 50ms)
 * --election-timeout DURATION  election timeout (default: 300ms)
 * --log-max N        log entries that trigger a snapshot (default: 1000)
 * --request-timeout DURATION  request timeout
 * ```
 *
 * @module
 */
import type { Json } from "../../../lib/json.ts";
import type { Content, Node } from "../../../workbench/node/node.ts";
import { parseOptions, durationOption, integerOption } from "../../../workbench/node/options.ts";
import { Raft } from "./raft.ts";
import { RAFT_TYPES, type RaftMessage } from "./messages.ts";
import { RaftOutbox } from "./outbox.ts";
import { RaftSessions, type RequestId } from "./sessions.ts";
import { DiskStorage } from "./storage.ts";

/**
 * The replicated state machine. It must be deterministic, so it cannot use clocks or randomness.
 */
export interface ServiceMachine {
  /** Applies an operation and returns the client response, which may be an error. */
  apply(operation: Json): Content;
  /** Returns a copy of the current state. Later operations do not affect the copy. */
  snapshot(): Json;
  restore(state: Json): void;
}

/** The resolution of Raft's timers. */
const TICK_MS = 10;

/**
 * Retransmission delay for requests forwarded to the leader. It allows for four network hops of 50
 * ms each.
 */
const RESEND_MS = 250;

/** Maximum pending requests per node, which bounds memory use. */
const WAITING_MAX = 10_000;

/** Name of the file that stores this node's restart count. */
const GENERATION_FILE = "generation";

/** Upper bound for the timing options. */
const WAIT_MS_MAX = 60_000;

/** A log command: an operation and the id of its request. */
type Command = { readonly by: RequestId; readonly operation: Json };

interface Update {
  readonly operation: Json;
  readonly respond: (content: Content) => void;
}

interface Read {
  readonly query: () => Content;
  readonly respond: (content: Content) => void;
}

/**
 * Identifies a batch of reads that is waiting for a read index (the log index that must be applied
 * before the reads can run).
 */
interface Ticket {
  readonly node: string;
  readonly generation: number;
  readonly numbers: readonly number[];
}

export class RaftService {
  readonly #node: Node;
  readonly #machine: ServiceMachine;
  readonly #timeoutMs: number;
  readonly #raft: Raft<Ticket>;
  readonly #generation: number;
  readonly #sessions = new RaftSessions();
  readonly #updates = new RaftOutbox<Update>();
  readonly #reads = new RaftOutbox<Read>();
  /** Pending reads. Each group is served once this node has applied the log up to `index`. */
  #waitingReads: { readonly index: number; readonly numbers: readonly number[] }[] = [];
  /**
   * Followers whose forwarded requests have just been committed. They need the new commit index in
   * order to respond to their clients.
   */
  readonly #toNotify = new Set<string>();

  /** @param timeoutMs Default request timeout; should be slightly below the client timeout. */
  constructor(node: Node, machine: ServiceMachine, timeoutMs: number) {
    const options = parseOptions(node.args, {
      "heartbeat-interval": durationOption(50, 1, WAIT_MS_MAX, "heartbeat interval"),
      "election-timeout": durationOption(300, 1, WAIT_MS_MAX, "election timeout"),
      "log-max": integerOption(
        1000,
        1,
        1_000_000,
        "number of log entries that triggers a snapshot",
      ),
      "request-timeout": durationOption(timeoutMs, 0, WAIT_MS_MAX, "request timeout"),
    });
    this.#node = node;
    this.#machine = machine;
    this.#timeoutMs = options["request-timeout"];
    const [generations = "0"] = node.disk.texts(GENERATION_FILE);
    this.#generation = Number(generations) + 1;
    node.disk.write(GENERATION_FILE, [String(this.#generation)]);
    const storage = new DiskStorage(node.disk);
    const raftOptions = {
      id: node.id,
      ids: node.ids,
      timing: {
        heartbeatMs: options["heartbeat-interval"],
        electionMs: options["election-timeout"],
      },
      logMax: options["log-max"],
      memory: storage.load(),
      storage,
      machine: {
        apply: (command: Json) => this.#apply(command as Command),
        snapshot: () => [this.#sessions.toJson(), machine.snapshot()],
        restore: (state: Json) => this.#restore(state as readonly [Json, Json]),
      },
      world: {
        send: (to: string, message: RaftMessage) => node.send(to, { ...message }),
        readable: (ticket: Ticket, index: number) => this.#sendReadable(ticket, index),
      },
      random: () => node.random(),
    };
    this.#raft = new Raft(raftOptions, node.now());
    this.#listen();
    node.every(TICK_MS, () => this.#act((nowMs) => this.#raft.tick(nowMs)));
  }

  /** Submits an operation, which is applied at most once, and resolves with the response. */
  update(operation: Json): Promise<Content> {
    const { promise, resolve } = Promise.withResolvers<Content>();
    this.#enqueue(this.#updates, { operation, respond: resolve });
    return promise;
  }

  /** Runs `query` on a state that includes every operation completed before this call. */
  read(query: () => Content): Promise<Content> {
    const { promise, resolve } = Promise.withResolvers<Content>();
    this.#enqueue(this.#reads, { query, respond: resolve });
    return promise;
  }

  #listen(): void {
    const node = this.#node;
    for (const type of RAFT_TYPES)
      node.on<RaftMessage>(type, ({ src, body }) =>
        this.#fromPeer(src, (nowMs) => this.#raft.receive(src, body, nowMs)),
      );
    node.on<{ commands: readonly Command[] }>("raft_propose", ({ src, body }) =>
      this.#fromPeer(src, (nowMs) => this.#raft.propose(body.commands, nowMs)),
    );
    node.on<Omit<Ticket, "node">>("raft_read", ({ src, body: { generation, numbers } }) =>
      this.#fromPeer(src, (nowMs) => this.#raft.read({ node: src, generation, numbers }, nowMs)),
    );
    node.on<Omit<Ticket, "node"> & { readonly index: number }>("raft_readable", ({ src, body }) =>
      this.#fromPeer(src, () => {
        // Request numbers are reused after a restart, so ignore responses to requests made before
        // the restart.
        if (body.generation === this.#generation) this.#onReadIndex(body.numbers, body.index);
      }),
    );
  }

  #fromPeer(src: string, action: (nowMs: number) => void): void {
    if (!this.#node.peers.includes(src))
      throw this.#node.error("not-supported", "only cluster members may send Raft messages");
    this.#act(action);
  }

  /**
   * Runs a Raft action, then forwards pending requests, announces commits and completes ready
   * reads.
   */
  #act(action: (nowMs: number) => void): void {
    const nowMs = this.#node.now();
    action(nowMs);
    this.#forward(nowMs);
    for (const node of this.#toNotify) this.#raft.notifyCommit(node, nowMs);
    this.#toNotify.clear();
    const { applied } = this.#raft.state;
    const ready = this.#waitingReads.filter(({ index }) => index <= applied);
    if (ready.length === 0) return;
    this.#waitingReads = this.#waitingReads.filter(({ index }) => index > applied);
    for (const { numbers } of ready)
      for (const number of numbers) {
        const read = this.#reads.take(number)?.value;
        read?.respond(read.query());
      }
  }

  /** Forwards new and overdue requests to the leader. */
  #forward(nowMs: number): void {
    const { leader, term } = this.#raft;
    if (leader === undefined) return;
    const isLeader = leader === this.#node.id;
    // The leader appends its own requests directly to its log, so it never needs to retransmit them
    // within a term.
    const resendMs = isLeader ? Infinity : RESEND_MS;
    const updates = this.#updates.due({ id: leader, term }, resendMs, nowMs);
    if (updates.length > 0) {
      const open = this.#updates.firstOpen;
      const commands = updates.map(([number, { operation }]): Command => {
        return { by: [this.#node.id, this.#generation, number, open], operation };
      });
      if (isLeader) this.#raft.propose(commands, nowMs);
      else this.#node.send(leader, { type: "raft_propose", commands });
    }
    const numbers = this.#reads
      .due({ id: leader, term }, resendMs, nowMs)
      .map(([number]) => number);
    if (numbers.length === 0) return;
    const { id: node } = this.#node;
    if (isLeader) this.#raft.read({ node, generation: this.#generation, numbers }, nowMs);
    else this.#node.send(leader, { type: "raft_read", generation: this.#generation, numbers });
  }

  #enqueue<T extends Update | Read>(outbox: RaftOutbox<T>, request: T): void {
    if (outbox.size >= WAITING_MAX)
      throw this.#node.error(
        "temporarily-unavailable",
        `too many pending requests (limit ${WAITING_MAX})`,
      );
    const number = outbox.add(request);
    this.#act(() => {});
    this.#node.after(this.#timeoutMs, () => {
      const expired = outbox.take(number);
      if (expired === undefined) return;
      const isDefinite = !expired.wasSent || "query" in request;
      const error = isDefinite
        ? this.#node.error("temporarily-unavailable", "no leader is available")
        : this.#node.error("timeout", "request timed out and may still take effect");
      request.respond({ type: "error", code: error.code, text: error.message });
    });
  }

  #apply({ by, operation }: Command): void {
    const [node, generation, number] = by;
    if (this.#raft.role === "leader" && node !== this.#node.id) this.#toNotify.add(node);
    if (!this.#sessions.admit(by)) return;
    const response = this.#machine.apply(operation);
    if (node !== this.#node.id || generation !== this.#generation) return;
    this.#updates.take(number)?.value.respond(response);
  }

  #restore([sessions, state]: readonly [Json, Json]): void {
    this.#sessions.restore(sessions);
    this.#machine.restore(state);
  }

  #sendReadable({ node, generation, numbers }: Ticket, index: number): void {
    if (node === this.#node.id) this.#onReadIndex(numbers, index);
    else this.#node.send(node, { type: "raft_readable", generation, numbers, index });
  }

  #onReadIndex(numbers: readonly number[], index: number): void {
    this.#waitingReads.push({ index, numbers });
  }
}
