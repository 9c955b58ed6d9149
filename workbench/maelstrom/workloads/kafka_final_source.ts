/**
 * Final phase of the kafka workload. Each thread opens a new client, assigns all keys from offset 0
 * and polls until it reaches every known offset. This never finishes if the log lost messages, so
 * the caller must enforce a timeout.
 *
 * @module
 */
import type { Random } from "../../../lib/random.ts";
import type { JsonNumber } from "../../../lib/json.ts";
import type { HistoryEvent, CheckMode, ProcessId } from "../../checkers/history.ts";
import { NS_PER_MS } from "../../clock/clock.ts";
import type { Next, OperationGenerator, WorkerContext } from "../workload.ts";
import { FROM_THE_BEGINNING } from "./kafka_client.ts";
import { mergeOffsets, observedOffsets } from "./kafka_offsets.ts";
import type { ClientOffsets } from "./kafka_offsets.ts";
import { listCommitted } from "./kafka_source.ts";

/** Mean poll interval per thread. The pause gives new messages time to replicate. */
const POLL_INTERVAL_NS = 200 * NS_PER_MS;

/** Polling state of one thread. */
interface Progress {
  /**
   * The client process to which all keys were assigned. If the process is replaced, the keys must
   * be assigned again.
   */
  process: number | undefined;
  listed: boolean;
  /** Highest offset seen per key. */
  readonly seen: Map<string, JsonNumber>;
  pollDueNs: number;
}

export class FinalPolls implements OperationGenerator {
  readonly #strict: boolean;
  readonly #target: ClientOffsets;
  readonly #threads = new Map<number, Progress>();
  readonly #byProcess = new Map<ProcessId, Progress>();

  /** @param target Per-key offsets that every client thread must reach. */
  constructor(target: ClientOffsets, checkMode: CheckMode) {
    this.#strict = checkMode === "strict";
    this.#target = target;
  }

  next({ thread, process: client, nowNs }: WorkerContext, random: Random): Next {
    if (this.#target.size === 0) return "done";
    const progress = this.#threads.get(thread);
    if (progress === undefined) {
      const fresh = { process: undefined, listed: false, seen: new Map(), pollDueNs: nowNs };
      this.#threads.set(thread, fresh);
      return { f: "crash", value: null };
    }
    const keys = [...this.#target.keys()];
    if (this.#strict && !progress.listed) {
      progress.listed = true;
      return listCommitted(keys);
    }
    if (progress.process !== client) {
      if (progress.process !== undefined) this.#byProcess.delete(progress.process);
      progress.process = client;
      this.#byProcess.set(client, progress);
      return { f: "assign", value: keys, hint: FROM_THE_BEGINNING };
    }
    const isCaughtUp = keys.every(
      (key) => (progress.seen.get(key) ?? -Infinity) >= this.#target.get(key)!,
    );
    if (isCaughtUp) return "done";
    if (nowNs < progress.pollDueNs) return "later";
    progress.pollDueNs = nowNs + random() * 2 * POLL_INTERVAL_NS;
    // Maelstrom does not mark these polls, but strict mode checks that each one makes progress.
    return { f: "poll", value: [["poll"]], ...(this.#strict && { final: true }) };
  }

  onEvent(event: HistoryEvent): void {
    const progress = this.#byProcess.get(event.process);
    if (progress !== undefined) mergeOffsets(progress.seen, observedOffsets(event).polled);
  }
}
