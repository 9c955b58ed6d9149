/**
 * Injects the faults that an observer orders, and finds out when they really happened. Whoever kills
 * or pauses a robot reports that in a `faulted` event.
 *
 * @module
 */
import { AIMED_PARTITION, type HearsayEvent } from "../../lib/events.ts";
import { DELAY_MS_MAX, type RuleOf, RULES_MAX } from "../../lib/faults/plan.ts";
import { formatList } from "../../lib/format.ts";
import type { AimedFault } from "../../lib/gossip/aimed_faults.ts";
import { robotName } from "../../lib/ids.ts";
import { monotonicNowMs } from "../../lib/platform/clock.ts";
import { ignoreOutage, outlastOutage } from "../../redis/errors.ts";
import { hasWords } from "../../robots/protocols/choice.ts";
import { appendEvents } from "../../robots/redis/event_stream.ts";
import { type ControlCommand, sendControl } from "../host/control.ts";
import type { FaultOutcome } from "../observer/observer_child.ts";
import type { FaultNemesis, FaultNemesisOptions } from "./planned_faults.ts";

/** Hosts and robots poll Redis every 250 ms, so they know of a fault after this time. */
const NOTICE_MS = 350;

/** An order that nobody confirms within this many seconds, apart from outages, has found no host. */
const CONFIRMATION_SECONDS_MAX = 5;

export class AimedNemesis {
  readonly #options: FaultNemesisOptions;
  readonly #planned: FaultNemesis;
  readonly #stopping = new AbortController();
  /** The orders without an outcome, by their index. */
  readonly #pending = new Map<number, { atMs: number } & PromiseWithResolvers<void>>();
  readonly #outcomes: FaultOutcome[] = [];
  #partitions: RuleOf<"partition">[] = [];

  constructor(options: FaultNemesisOptions, planned: FaultNemesis) {
    this.#options = options;
    this.#planned = planned;
  }

  order(fault: AimedFault): void {
    this.#pending.set(fault.index, { atMs: fault.atMs, ...Promise.withResolvers<void>() });
    void (fault.kind === "partition" ? this.#partition(fault) : this.#hit(fault))
      .catch((error: unknown) => this.#stopping.signal.aborted || ignoreOutage(error))
      .catch(this.#options.onError)
      .then(() => this.#settle(fault.index, null));
  }

  /** Waits for the orders that were due by `timeMs`, and returns the outcomes since the last call. */
  async outcomesBy(timeMs: number): Promise<FaultOutcome[]> {
    for (const { atMs, promise } of this.#pending.values()) if (atMs <= timeMs) await promise;
    return this.#outcomes.splice(0);
  }

  onEvent({ cause, batch, atMs }: HearsayEvent): void {
    if (cause === "missed") this.#settle(batch! - 1, null);
    else if (cause === "aimed")
      this.#settle(batch! - 1, this.#options.elapsedMs() - (monotonicNowMs() - atMs!));
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #hit(fault: AimedFault & { robot: number }): Promise<void> {
    const { store, config, elapsedMs, executeLocally } = this.#options;
    const { kind, atMs, forMs, index } = fault;
    const robot = robotName(fault.robot - 1);
    const forget = kind === "crash-amnesia";
    // The host waits for the exact time, unless a share must be deleted first.
    await this.#sleepUntil(forget && hasWords(config) ? atMs : atMs - NOTICE_MS);
    if (forget && !(await this.#retry(() => this.#planned.deleteShare(robot)))) return;
    const command: ControlCommand = {
      command: kind === "pause" ? "pause" : "kill",
      robot,
      forMs,
      forget,
      atMs,
      order: index + 1,
      reason: `aimed ${kind} of ${robot}`,
    };
    if (!executeLocally(command)) {
      // A command that has timed out may still arrive, so it is sent only once.
      if (await this.#retry(() => store.isReplaced())) return;
      await sendControl(store, command).catch(ignoreOutage);
    }
    for (let seconds = 0; seconds < CONFIRMATION_SECONDS_MAX; seconds++) {
      await this.#sleepUntil(elapsedMs() + 1000);
      if (!this.#pending.has(index) || (await this.#retry(() => store.isReplaced()))) return;
    }
  }

  /** Starts a partition late enough for all robots to know of it, so that it has one exact time. */
  async #partition({
    groups,
    atMs,
    forMs,
    index,
  }: AimedFault & { kind: "partition" }): Promise<void> {
    const { store, elapsedMs } = this.#options;
    const names = groups.map((group) => group.map((robot) => robotName(robot - 1)));
    await this.#sleepUntil(atMs - 2 * NOTICE_MS);
    await this.#retry(() => store.isReplaced());
    const afterMs = Math.max(atMs, Math.ceil(elapsedMs() + NOTICE_MS));
    const untilMs = afterMs + Math.max(1, forMs);
    const rule = { kind: "partition", groups: names, afterMs, untilMs } as const;
    this.#partitions = this.#partitions.filter((each) => each.untilMs! > elapsedMs());
    if (this.#partitions.push(rule) > RULES_MAX)
      throw new Error(`the observer has ordered more than ${RULES_MAX} partitions at once`);
    await this.#retry(() => store.faults.setPartitions({ rules: this.#partitions }));
    // If Redis has stalled, only the rest of the partition happens.
    const fromMs = Math.max(afterMs, elapsedMs());
    if (fromMs >= untilMs) return;
    await this.#sleepUntil(fromMs);
    this.#settle(index, fromMs);
    const event: HearsayEvent = {
      kind: "faulted",
      robot: "",
      cause: "aimed",
      reason: `${AIMED_PARTITION} of ${formatList(names.map((group) => `{${formatList(group)}}`))}`,
      batch: index + 1,
      plan: JSON.stringify({ rules: [rule] }),
      atMs: monotonicNowMs() - elapsedMs() + fromMs,
      durationMs: untilMs - fromMs,
    };
    await this.#retry(() => appendEvents(store.redis, store.keys, [event], store));
  }

  #settle(index: number, atMs: number | null): void {
    const order = this.#pending.get(index);
    if (order === undefined) return;
    this.#pending.delete(index);
    // The clocks of two processes agree only to about a millisecond.
    this.#outcomes.push([index, atMs && Math.max(order.atMs, Math.round(10 * atMs) / 10)]);
    order.resolve();
  }

  #retry<T>(step: () => Promise<T>): Promise<T> {
    return outlastOutage(step, { signal: this.#stopping.signal });
  }

  /** @throws DOMException if the run has ended meanwhile. */
  async #sleepUntil(atMs: number): Promise<void> {
    for (;;) {
      this.#stopping.signal.throwIfAborted();
      const waitMs = Math.min(Math.ceil(atMs - this.#options.elapsedMs()), DELAY_MS_MAX);
      if (waitMs <= 0) return;
      await new Promise((resolve) => void setTimeout(resolve, waitMs).unref());
    }
  }
}
