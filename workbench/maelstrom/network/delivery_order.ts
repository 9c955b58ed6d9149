/**
 * Schedules message delivery, either exactly on time or serially per receiver as in Maelstrom.
 *
 * Maelstrom runs one thread per receiver, which takes the earliest message and sleeps until it is
 * due (`recv!` in net.clj). Messages sent in the meantime wait behind it, even zero-latency client
 * requests. This head-of-line blocking slows operations down. Because reads queue behind in-flight
 * updates, those updates also appear to arrive up to one hop early.
 *
 * @module
 */
import { TimerQueue } from "../../../lib/timer_queue.ts";
import type { Clock } from "../../clock/clock.ts";
import type { DeliveryMode } from "../plan.ts";

export class DeliveryScheduler {
  readonly #clock: Clock;
  readonly #delivery: DeliveryMode;
  /**
   * For each receiver, the messages waiting for the current delivery to finish. Idle receivers have
   * no entry.
   */
  readonly #queues = new Map<string, TimerQueue>();

  constructor(clock: Clock, delivery: DeliveryMode) {
    this.#clock = clock;
    this.#delivery = delivery;
  }

  /** Calls `arrive` asynchronously when the message reaches its receiver. */
  schedule(receiver: string, dueNs: number, arrive: () => void): void {
    const queue = this.#queues.get(receiver);
    if (this.#delivery === "exact") this.#clock.at(dueNs, arrive);
    else if (queue === undefined) this.#take(receiver, new TimerQueue(), dueNs, arrive);
    else queue.add(dueNs, arrive);
  }

  /**
   * Holds back all other messages to the receiver until this one arrives. Messages that become due
   * in the meantime are delivered right after it.
   */
  #take(receiver: string, queue: TimerQueue, dueNs: number, arrive: () => void): void {
    this.#queues.set(receiver, queue);
    this.#clock.at(dueNs, () => {
      arrive();
      const nextNs = queue.nextDue;
      const next = queue.take(Infinity);
      if (next === undefined) this.#queues.delete(receiver);
      else this.#take(receiver, queue, nextNs, next);
    });
  }
}
