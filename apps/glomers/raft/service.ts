/**
 * A service whose state is replicated by a Raft cluster of all nodes (raft.ts): every node accepts
 * requests, forwards changes to the leader and answers when it has applied them itself; for reads
 * it asks the leader for the index up to which it must have applied the log. So all answers are
 * linearizable.
 *
 * A request waits if there is no leader. After `--patience-ms` it ends with temporarily-unavailable
 * (11) if it certainly did not happen, and with timeout (0) if it may still happen.
 *
 * ```text
 * --heartbeat-ms N   between messages of a leader [50]
 * --election-ms N    without a leader before a node starts an election [300]
 * --log-max N        entries that are kept before a snapshot replaces them [1000]
 * --patience-ms N    before a request fails
 * ```
 *
 * @module
 */
import type { Json } from "../../../robots/engine/json.ts";
import type { Content, Node } from "../../../robots/node/node.ts";
import { optionsOf, wholeNumber } from "../../../robots/node/options.ts";
import { Raft } from "./raft.ts";
import { RAFT_TYPES, type RaftMessage } from "./messages.ts";
import { RaftOutbox } from "./outbox.ts";
import { RaftSessions, type RequestName } from "./sessions.ts";
import { DiskStorage } from "./storage.ts";

/** What the requests of a service change. It must do the same everywhere: it knows no time and chance. */
export interface ServiceMachine {
  /** Carries out a request and returns the answer for its client, which may be an error. */
  apply(operation: Json): Content;
  /** The whole state, which must not be changed afterwards. */
  snapshot(): Json;
  restore(state: Json): void;
}

/** The resolution of Raft's timers. */
const TICK_MS = 10;

/** Before a request is repeated: an answer takes four hops, at most 200 ms at 50 ms a hop. */
const RESEND_MS = 250;

/** Requests of one node that wait. More are refused, so that memory is bounded. */
const WAITING_MAX = 10_000;

/** The key of the number of incarnations. */
const GENERATIONS = "lives";

/** A minute without a leader, or with one request, is no service. */
const WAIT_MS_MAX = 60_000;

/** A request in the log, and its source. */
type Command = { readonly by: RequestName; readonly operation: Json };

interface Update {
  readonly operation: Json;
  readonly answer: (content: Content) => void;
}

interface Read {
  readonly look: () => Content;
  readonly answer: (content: Content) => void;
}

/** A request for a read index. */
interface Ticket {
  readonly node: string;
  readonly generation: number;
  readonly numbers: readonly number[];
}

export class RaftService {
  readonly #node: Node;
  readonly #machine: ServiceMachine;
  readonly #patienceMs: number;
  readonly #raft: Raft<Ticket>;
  readonly #generation: number;
  readonly #sessions = new RaftSessions();
  readonly #updates = new RaftOutbox<Update>();
  readonly #reads = new RaftOutbox<Read>();
  /** Reads that wait until this node has applied the log up to `index`. */
  #lagging: { readonly index: number; readonly numbers: readonly number[] }[] = [];
  /** Nodes whose clients wait until this leader reports a commit. */
  readonly #curious = new Set<string>();

  /** @param patienceMs Somewhat less than the clients'. */
  constructor(node: Node, machine: ServiceMachine, patienceMs: number) {
    const options = optionsOf(node.args, {
      "heartbeat-ms": wholeNumber(50, 1, WAIT_MS_MAX, "between messages of a leader"),
      "election-ms": wholeNumber(
        300,
        1,
        WAIT_MS_MAX,
        "without a leader before it stands for election",
      ),
      "log-max": wholeNumber(1000, 1, 1_000_000, "entries before a snapshot takes their place"),
      "patience-ms": wholeNumber(
        patienceMs,
        0,
        WAIT_MS_MAX,
        "before a client is told that it does not work out",
      ),
    });
    this.#node = node;
    this.#machine = machine;
    this.#patienceMs = options["patience-ms"];
    const [generations = "0"] = node.disk.texts(GENERATIONS);
    this.#generation = Number(generations) + 1;
    node.disk.write(GENERATIONS, [String(this.#generation)]);
    const storage = new DiskStorage(node.disk);
    const raftOptions = {
      id: node.id,
      ids: node.ids,
      timing: { heartbeatMs: options["heartbeat-ms"], electionMs: options["election-ms"] },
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

  /** Changes the state exactly once with a request; resolves with the answer. */
  update(operation: Json): Promise<Content> {
    const { promise, resolve } = Promise.withResolvers<Content>();
    this.#await(this.#updates, { operation, answer: resolve });
    return promise;
  }

  /** Reads a state that is at least as new as any that was shown before this call. */
  read(look: () => Content): Promise<Content> {
    const { promise, resolve } = Promise.withResolvers<Content>();
    this.#await(this.#reads, { look, answer: resolve });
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
        // Numbers of an earlier incarnation do not count.
        if (body.generation === this.#generation) this.#wasReadable(body.numbers, body.index);
      }),
    );
  }

  #fromPeer(src: string, action: (nowMs: number) => void): void {
    if (!this.#node.peers.includes(src))
      throw this.#node.error("not-supported", "only nodes of the cluster may ask this");
    this.#act(action);
  }

  /** Does something with the member, and then whatever follows from it. */
  #act(action: (nowMs: number) => void): void {
    const nowMs = this.#node.now();
    action(nowMs);
    this.#push(nowMs);
    for (const node of this.#curious) this.#raft.inform(node, nowMs);
    this.#curious.clear();
    const { applied } = this.#raft.state;
    const ready = this.#lagging.filter(({ index }) => index <= applied);
    if (ready.length === 0) return;
    this.#lagging = this.#lagging.filter(({ index }) => index > applied);
    for (const { numbers } of ready)
      for (const number of numbers) {
        const read = this.#reads.take(number)?.value;
        read?.answer(read.look());
      }
  }

  /** Sends the leader all new requests. */
  #push(nowMs: number): void {
    const { leader: who, term } = this.#raft;
    if (who === undefined) return;
    const isOwn = who === this.#node.id;
    // What a leader has taken it has until it is one no more.
    const resendMs = isOwn ? Infinity : RESEND_MS;
    const updates = this.#updates.due({ who, term }, resendMs, nowMs);
    if (updates.length > 0) {
      const open = this.#updates.firstOpen;
      const commands = updates.map(([number, { operation }]): Command => {
        return { by: [this.#node.id, this.#generation, number, open], operation };
      });
      if (isOwn) this.#raft.propose(commands, nowMs);
      else this.#node.send(who, { type: "raft_propose", commands });
    }
    const numbers = this.#reads.due({ who, term }, resendMs, nowMs).map(([number]) => number);
    if (numbers.length === 0) return;
    const { id: node } = this.#node;
    if (isOwn) this.#raft.read({ node, generation: this.#generation, numbers }, nowMs);
    else this.#node.send(who, { type: "raft_read", generation: this.#generation, numbers });
  }

  #await<T extends Update | Read>(outbox: RaftOutbox<T>, request: T): void {
    if (outbox.size >= WAITING_MAX)
      throw this.#node.error("temporarily-unavailable", `${WAITING_MAX} requests wait`);
    const number = outbox.add(request);
    this.#act(() => {});
    this.#node.after(this.#patienceMs, () => {
      const ended = outbox.take(number);
      if (ended === undefined) return;
      const isSure = !ended.wasSent || "look" in request;
      const error = isSure
        ? this.#node.error("temporarily-unavailable", "no leader could be asked")
        : this.#node.error("timeout", "no majority has confirmed it: it may happen yet");
      request.answer({ type: "error", code: error.code, text: error.message });
    });
  }

  #apply({ by, operation }: Command): void {
    const [node, generation, number] = by;
    if (this.#raft.role === "leader" && node !== this.#node.id) this.#curious.add(node);
    if (!this.#sessions.admit(by)) return;
    const answer = this.#machine.apply(operation);
    if (node !== this.#node.id || generation !== this.#generation) return;
    this.#updates.take(number)?.value.answer(answer);
  }

  #restore([sessions, state]: readonly [Json, Json]): void {
    this.#sessions.become(sessions);
    this.#machine.restore(state);
  }

  #sendReadable({ node, generation, numbers }: Ticket, index: number): void {
    if (node === this.#node.id) this.#wasReadable(numbers, index);
    else this.#node.send(node, { type: "raft_readable", generation, numbers, index });
  }

  #wasReadable(numbers: readonly number[], index: number): void {
    this.#lagging.push({ index, numbers });
  }
}
