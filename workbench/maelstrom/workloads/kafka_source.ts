/**
 * Generates kafka operations like jepsen.tests.kafka: an even mix of sends and polls, with
 * occasional key reassignments and client crashes.
 *
 * @module
 */
import { randomBelow } from "../../../lib/random.ts";
import type { Random } from "../../../lib/random.ts";
import type { JsonNumber } from "../../../lib/json.ts";
import type { HistoryEvent, ProcessId } from "../../checkers/history.ts";
import { NS_PER_S } from "../../clock/clock.ts";
import type { TestPlan } from "../plan.ts";
import type { Invocation, OperationGenerator, WorkerContext } from "../workload.ts";
import { mergeOffsets, observedOffsets } from "./kafka_offsets.ts";
import type { ClientOffsets } from "./kafka_offsets.ts";
import { TransactionGenerator } from "./transactions.ts";
import type { MicroOperation } from "./transactions.ts";

/** Mean number of operations between two `assign` operations. */
const OPERATIONS_PER_ASSIGN = 64;

/**
 * Mean number of `assign` operations per catch-up. A catch-up assigns the client every key with
 * unread messages.
 */
const ASSIGNS_PER_CATCH_UP = 3;

/** Mean time between crashes of each client. */
const CRASH_INTERVAL_NS = 30 * NS_PER_S;

/** Mean number of operations between `list_committed_offsets` requests. Strict mode only. */
const OPERATIONS_PER_LISTING = 64;
const LISTED_KEYS_MAX = 32;

/** Follow-up operations queued for one process. */
interface PendingWork {
  readonly process: number;
  /** Offsets polled but not yet committed. */
  readonly seen: Map<string, JsonNumber>;
  assign?: Invocation | undefined;
}

export class LogSource implements OperationGenerator {
  readonly #strict: boolean;
  readonly #concurrency: number;
  readonly #generator: TransactionGenerator;
  /** A transaction step that has been generated but not yet used. */
  #lookahead: MicroOperation | undefined;
  #crashDueNs: number | undefined;
  readonly #known: ClientOffsets;
  /** Highest offset written to each key that still has unread messages. */
  readonly #sent = new Map<string, JsonNumber>();
  /** Highest offset read per key. Includes only keys with unread messages. */
  readonly #polled = new Map<string, JsonNumber>();
  readonly #pendingWork = new Map<number, PendingWork>();
  readonly #threadOf = new Map<ProcessId, number>();

  /** @param known Highest offset seen per key, maintained by the clients. */
  constructor(
    { checkMode, concurrency, keyCount, maxWritesPerKey }: TestPlan,
    known: ClientOffsets,
  ) {
    this.#known = known;
    this.#strict = checkMode === "strict";
    this.#concurrency = concurrency;
    this.#generator = new TransactionGenerator("append", {
      keyCount,
      maxLength: 1,
      maxWritesPerKey,
    });
  }

  next(worker: WorkerContext, random: Random): Invocation {
    if (this.#crashIsDue(worker.nowNs, random)) return { f: "crash", value: null };
    return this.#strict ? this.#nextStrict(worker, random) : this.#generate(random);
  }

  onEvent(event: HistoryEvent): void {
    const { sent, polled } = observedOffsets(event);
    mergeOffsets(this.#sent, sent);
    mergeOffsets(this.#polled, polled);
    for (const key of [...sent.keys(), ...polled.keys()]) {
      if ((this.#polled.get(key) ?? -1) < (this.#sent.get(key) ?? -1)) continue;
      this.#sent.delete(key);
      this.#polled.delete(key);
    }
    const thread = this.#threadOf.get(event.process);
    if (thread !== undefined) mergeOffsets(this.#pendingWork.get(thread)!.seen, polled);
  }

  /**
   * Generates the next operation for strict mode. Clients fetch committed offsets before each
   * `assign` and commit after each poll.
   */
  #nextStrict(worker: WorkerContext, random: Random): Invocation {
    const pending = this.#pendingWorkOf(worker);
    const { assign, seen } = pending;
    if (seen.size > 0) {
      const value = Object.fromEntries(seen);
      seen.clear();
      return { f: "commit_offsets", value };
    }
    if (assign !== undefined) {
      pending.assign = undefined;
      return assign;
    }
    if (this.#known.size > 0 && randomBelow(random, OPERATIONS_PER_LISTING) === 0)
      return listCommitted([...this.#known.keys()].slice(-LISTED_KEYS_MAX));
    const invocation = this.#generate(random);
    if (invocation.f !== "assign") return invocation;
    pending.assign = invocation;
    return { ...invocation, f: LISTING };
  }

  #generate(random: Random): Invocation {
    this.#lookahead ??= this.#generator.next(random)[0]!;
    const [f, number, message] = this.#lookahead;
    const key = String(number);
    if (randomBelow(random, OPERATIONS_PER_ASSIGN) === 0) {
      const catchesUp = randomBelow(random, ASSIGNS_PER_CATCH_UP) === 0;
      const keys = catchesUp ? [...new Set([...this.#sent.keys(), key])] : [key];
      return { f: "assign", value: keys };
    }
    this.#lookahead = undefined;
    return f === "r"
      ? { f: "poll", value: [["poll"]] }
      : { f: "send", value: [["send", key, message]] };
  }

  #crashIsDue(nowNs: number, random: Random): boolean {
    const isDue = this.#crashDueNs !== undefined && nowNs >= this.#crashDueNs;
    if (isDue || this.#crashDueNs === undefined)
      this.#crashDueNs = nowNs + (random() * 2 * CRASH_INTERVAL_NS) / this.#concurrency;
    return isDue;
  }

  /**
   * Returns the worker's pending work, which is reset when the worker starts a new client process.
   */
  #pendingWorkOf({ thread, process: client }: WorkerContext): PendingWork {
    const before = this.#pendingWork.get(thread);
    if (before?.process === client) return before;
    if (before !== undefined) this.#threadOf.delete(before.process);
    const fresh: PendingWork = { process: client, seen: new Map() };
    this.#pendingWork.set(thread, fresh);
    this.#threadOf.set(client, thread);
    return fresh;
  }
}

const LISTING = "list_committed_offsets";

/** Creates a `list_committed_offsets` invocation. */
export function listCommitted(keys: readonly string[]): Invocation {
  return { f: LISTING, value: keys };
}
