/**
 * Raft test fixtures without real I/O or clocks: a manually driven member, and a cluster with an
 * in-memory message queue.
 *
 * @module
 */
import { MemoryDisk } from "../../../../lib/storage/disk.ts";
import { Raft } from "../../../../apps/glomers/raft/raft.ts";
import type {
  AppendResponse,
  RaftEntry,
  RaftMessage,
  VoteRequest,
} from "../../../../apps/glomers/raft/messages.ts";
import type { Json } from "../../../../lib/json.ts";
import { DiskStorage } from "../../../../apps/glomers/raft/storage.ts";

export const HEARTBEAT_MS = 50;
export const ELECTION_MS = 300;

/** Upper bound of the randomized election timeout. */
export const ELECTION_MS_MAX = 2 * ELECTION_MS;

export interface Sent {
  readonly from: string;
  readonly to: string;
  readonly message: RaftMessage;
}

export interface MemberOptions {
  readonly ids?: readonly string[];
  readonly disk?: MemoryDisk;
  readonly logMax?: number;
  readonly random?: () => number;
  readonly nowMs?: number;
}

/**
 * Test wrapper around one Raft member, with a state machine that records the applied commands. A
 * restart creates a new instance.
 */
export class Member {
  readonly raft: Raft<string>;
  readonly id: string;
  readonly disk: MemoryDisk;
  applied: Json[] = [];
  readonly readable: (readonly [ticket: string, index: number])[] = [];
  /** Side effects in chronological order. Each is either `save` or the type of a sent message. */
  readonly actions: string[] = [];
  readonly #sent: Sent[] = [];

  constructor(id: string, options: MemberOptions = {}) {
    const { ids = ["a", "b", "c"], disk = new MemoryDisk(), logMax = 1000 } = options;
    this.id = id;
    this.disk = disk;
    const storage = new DiskStorage(disk);
    this.raft = new Raft<string>(
      {
        id,
        ids,
        timing: { heartbeatMs: HEARTBEAT_MS, electionMs: ELECTION_MS },
        logMax,
        memory: storage.load(),
        storage: {
          saveBallot: (...args) => storage.saveBallot(...this.#save(args)),
          saveEntries: (...args) => storage.saveEntries(...this.#save(args)),
          saveSnapshot: (...args) => storage.saveSnapshot(...this.#save(args)),
        },
        machine: {
          apply: (command) => void this.applied.push(command),
          snapshot: () => [...this.applied],
          restore: (state) => {
            this.applied = [...(state as Json[])];
          },
        },
        world: {
          send: (to, message) => {
            this.actions.push(message.type);
            // Copy the message, as a network would, so that members share no objects.
            const copy = JSON.parse(JSON.stringify(message)) as RaftMessage;
            this.#sent.push({ from: id, to, message: copy });
          },
          readable: (ticket, index) => void this.readable.push([ticket, index]),
        },
        random: options.random ?? (() => 0),
      },
      options.nowMs ?? 0,
    );
  }

  /** Returns and clears the messages sent so far. */
  take(): Sent[] {
    return this.#sent.splice(0);
  }

  /** Delivers a message and returns the response. */
  receive(from: string, message: RaftMessage, nowMs = 0): RaftMessage | undefined {
    this.take();
    this.raft.receive(from, message, nowMs);
    return this.take().find(({ to }) => to === from)?.message;
  }

  #save<A>(args: A): A {
    this.actions.push("save");
    return args;
  }

  /** The term of each log entry. */
  get terms(): number[] {
    const { log } = this.raft.state;
    return log.from(log.base.index + 1).map(({ term }) => term);
  }

  /** Returns a new member that recovers from this member's disk. */
  restart(options: MemberOptions = {}): Member {
    return new Member(this.id, { ...options, disk: this.disk });
  }
}

export function entries(...terms: readonly number[]): RaftEntry[] {
  return terms.map((term, i) => ({ term, command: `${term}.${i}` }));
}

/** Builds an AppendEntries request, by default a heartbeat for an empty log. */
export function append(
  term: number,
  fields: Partial<Extract<RaftMessage, { type: "raft_append" }>> = {},
): RaftMessage {
  const defaults = { round: 1, prevIndex: 0, prevTerm: 0, entries: [], commit: 0 };
  return { type: "raft_append", term, ...defaults, ...fields };
}

/** Builds a RequestVote request. `last` is the candidate's last log entry. */
export function vote(
  term: number,
  last: readonly [index: number, term: number] = [0, 0],
): VoteRequest {
  return { type: "raft_vote", term, lastIndex: last[0], lastTerm: last[1] };
}

export function preVote(term: number, last: readonly [number, number] = [0, 0]): VoteRequest {
  return { ...vote(term, last), type: "raft_pre_vote" };
}

export function appendResponse(term: number, fields: Partial<AppendResponse> = {}): RaftMessage {
  return { type: "raft_append_answer", term, round: 1, agreed: true, index: 0, ...fields };
}

/** Makes `member` the leader of `term` with votes from b and c. */
export function makeLeader(member: Member, term: number): void {
  member.raft.receive("b", { type: "raft_vote_answer", term: term - 1, granted: false }, 0);
  member.raft.tick(ELECTION_MS_MAX);
  for (const type of ["raft_pre_vote_answer", "raft_vote_answer"] as const)
    for (const from of ["b", "c"])
      member.raft.receive(from, { type, term, granted: true }, ELECTION_MS_MAX);
  if (member.raft.role !== "leader" || member.raft.term !== term)
    throw new Error(`${member.id} must be the leader of term ${term}, got ${member.raft.role}`);
}

/** A set of members connected by an in-memory network. */
export class Cluster {
  readonly ids: readonly string[];
  readonly members = new Map<string, Member>();
  readonly options: MemberOptions;
  /** In-flight messages in send order. */
  network: Sent[] = [];
  nowMs = 0;
  /** Members that are partitioned from all others. */
  readonly isolated = new Set<string>();

  constructor(ids: readonly string[], options: MemberOptions = {}) {
    this.ids = ids;
    this.options = { ...options, ids };
    for (const id of ids) this.members.set(id, new Member(id, this.options));
  }

  of(id: string): Member {
    return this.members.get(id)!;
  }

  /** Runs an action on a member and queues the messages it sends. */
  act(id: string, action: (member: Member) => void): void {
    const member = this.of(id);
    action(member);
    for (const sent of member.take()) this.network.push(sent);
  }

  propose(id: string, ...commands: readonly Json[]): void {
    this.act(id, ({ raft }) => void raft.propose(commands, this.nowMs));
  }

  /** Delivers messages until the queue is empty, dropping those to or from isolated members. */
  deliver(): void {
    for (let sent = this.network.shift(); sent !== undefined; sent = this.network.shift()) {
      const { from, to, message } = sent;
      if (this.isolated.has(from) || this.isolated.has(to)) continue;
      this.act(to, ({ raft }) => raft.receive(from, message, this.nowMs));
    }
  }

  /** Advances the clock, delivering all messages without delay. */
  advance(ms: number, ids: readonly string[] = this.ids): void {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; this.nowMs += HEARTBEAT_MS / 5) {
      for (const id of ids) this.act(id, ({ raft }) => raft.tick(this.nowMs));
      this.deliver();
    }
  }

  /** Triggers an election timeout on this member only. */
  elect(id: string): void {
    this.nowMs += ELECTION_MS_MAX;
    this.act(id, ({ raft }) => raft.tick(this.nowMs));
    this.deliver();
  }

  kill(id: string): void {
    this.members.set(id, this.of(id).restart({ ...this.options, nowMs: this.nowMs }));
  }

  get leaders(): string[] {
    return this.ids.filter((id) => this.of(id).raft.role === "leader");
  }
}
