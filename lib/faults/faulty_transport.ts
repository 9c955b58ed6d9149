/**
 * Transport wrapper that injects faults. The fault plan is applied only by the sender, so each
 * message is evaluated exactly once. The underlying transport may lose further messages.
 *
 * @module
 */
import type { NodeId } from "../ids.ts";
import type { Environment } from "../environment.ts";
import { checkOptionNames } from "../options.ts";
import { REAL_TIME } from "../platform/clock.ts";
import {
  MESSAGE_BYTES_MAX,
  type MessageLabel,
  messageTooLargeError,
  rejectKeys,
  type SendOptions,
  type Transport,
  TransportClosedError,
  type TransportHandlers,
} from "../transport/transport.ts";
import { type Fault, faultOf } from "./fault.ts";
import { parsePlan } from "./parse_plan.ts";
import { type FaultPlan, NO_FAULTS } from "./plan.ts";
import { type Copy, FaultInjector } from "./fault_injector.ts";
import { checkTransportRules } from "./transport_rules.ts";

export type { Fault } from "./fault.ts";

/** Maximum number of delayed messages: enough for 1,000 messages/s with a delay of 16 s. */
export const HELD_MESSAGES_MAX = 16_384;

/** Maximum total size of delayed messages. */
export const HELD_BYTES_MAX = 64 * 1024 * 1024;

/** Maximum number of links with their own fault state: all links among 64 robots. */
export const LINKS_MAX = 4096;

/** A clock and timer source. Timers with the same deadline must fire in creation order. */
export type Timers = Pick<Environment, "nowMs" | "after">;

/** Options for {@linkcode FaultyTransport}. */
export interface FaultyTransportOptions {
  /** The transport to wrap. */
  readonly inner: Transport;
  /** The initial fault plan (see docs/robots/faults.md). @default NO_FAULTS */
  readonly plan?: FaultPlan;
  /**
   * Seed to use if the plan has none. Use a different seed after each restart to vary the faults.
   */
  readonly seed: string;
  /**
   * Default seed for decisions that all robots must agree on, such as the sides of a partition.
   * Must not depend on the robot or its generation.
   *
   * @default `seed`
   */
  readonly sharedSeed?: string;
  /** All robots in the run, in order. Random partitions are chosen among them. @default [] */
  readonly robots?: readonly string[];
  /** Clock and timers for delays and time windows. @default REAL_TIME */
  readonly timers?: Timers;
  /**
   * Start time of the run in milliseconds, according to `timers`. The start and end times of fault
   * rules are relative to this time.
   *
   * @default now
   */
  readonly startedAtMs?: number;
  /** Called synchronously from `send` for each fault. Must not throw or change the plan. */
  readonly onFault?: (fault: Fault) => void;
  /**
   * Whether the caller labels its messages, as `replicate` does. Rules with a `carrying` filter
   * are rejected otherwise.
   *
   * @default false
   */
  readonly hasLabels?: boolean;
  /**
   * Accepts rules that the transport cannot apply. Set it only if other components apply the process
   * and store rules, or if the robots for random partitions are not known until `setRobots()`.
   *
   * @default false
   */
  readonly allowUnappliedRules?: boolean;
}

const OPTION_NAMES = Object.keys({
  inner: true,
  plan: true,
  seed: true,
  sharedSeed: true,
  robots: true,
  timers: true,
  startedAtMs: true,
  onFault: true,
  hasLabels: true,
  allowUnappliedRules: true,
} satisfies Record<keyof FaultyTransportOptions, true>);

/** A transport that drops, duplicates, delays and corrupts messages according to a fault plan. */
export class FaultyTransport implements Transport {
  /** The local robot's ID. */
  readonly self: NodeId;
  readonly #inner: Transport;
  readonly #seed: string;
  readonly #sharedSeed: string;
  readonly #timers: Timers;
  readonly #startedAtMs: number;
  readonly #onFault: ((fault: Fault) => void) | undefined;
  readonly #cancels = new Set<() => void>();
  readonly #hasLabels: boolean;
  readonly #allowUnappliedRules: boolean;
  #heldBytes = 0;
  #robots: readonly string[];
  #injector: FaultInjector;
  #handlers: TransportHandlers | undefined;
  #closed = false;

  /**
   * Wraps `options.inner` without starting it.
   *
   * @throws InvalidValueError if an option is unknown, the plan is invalid, or the plan has a rule
   *   that the transport cannot apply: a process or store rule, a random partition without robots,
   *   or a `carrying` filter without `hasLabels`.
   */
  constructor(options: FaultyTransportOptions) {
    rejectKeys(options, "FaultyTransport", "pass them to the inner transport");
    checkOptionNames(options, OPTION_NAMES);
    this.self = options.inner.self;
    this.#inner = options.inner;
    this.#seed = options.seed;
    this.#sharedSeed = options.sharedSeed ?? options.seed;
    this.#robots = options.robots ?? [];
    this.#timers = options.timers ?? REAL_TIME;
    this.#startedAtMs = options.startedAtMs ?? this.#timers.nowMs();
    this.#onFault = options.onFault;
    this.#hasLabels = options.hasLabels ?? false;
    this.#allowUnappliedRules = options.allowUnappliedRules ?? false;
    const { plan = NO_FAULTS } = options;
    this.#injector = this.#createInjector(plan);
  }

  /**
   * The injector for the active plan. It counts how often each rule has fired since the plan was
   * set.
   */
  get injector(): FaultInjector {
    return this.#injector;
  }

  /** Number of messages currently being delayed. */
  get heldCount(): number {
    return this.#cancels.size;
  }

  /**
   * Applies `plan` to subsequent messages. Messages that are already delayed are unaffected.
   *
   * @throws InvalidValueError if the plan is invalid or has a rule that the transport cannot apply.
   *   The previous plan then stays active.
   */
  setPlan(plan: FaultPlan): void {
    this.#injector = this.#createInjector(plan);
  }

  /** Sets the list of robots. Every robot must pass the list in the same order. */
  setRobots(robots: readonly string[]): void {
    this.#robots = robots;
    this.#injector.setRobots(robots);
  }

  /** Starts the underlying transport. Incoming messages reach `handlers` unchanged. */
  start(handlers: TransportHandlers): Promise<void> {
    this.#handlers = handlers;
    return this.#inner.start(handlers);
  }

  /**
   * Sends `bytes` to robot `to`, subject to the plan. Does not wait for delayed copies.
   *
   * @throws TransportClosedError (as a rejection) after {@linkcode close}.
   * @throws InvalidValueError (as a rejection) if the message exceeds `MESSAGE_BYTES_MAX`.
   */
  send(to: NodeId, bytes: Uint8Array, options?: SendOptions): Promise<void> {
    if (this.#injector.idle) return this.#inner.send(to, bytes, options);
    // Validate first, so that an invalid send fails even if the plan would drop the message.
    if (this.#closed) return Promise.reject(new TransportClosedError(this.self));
    if (bytes.length > MESSAGE_BYTES_MAX) return Promise.reject(messageTooLargeError(bytes.length));
    const label = options?.label;
    const sinceStartMs = this.#timers.nowMs() - this.#startedAtMs;
    const outcome = this.#injector.decide(this.self, to, sinceStartMs, bytes, carriesUpdate(label));
    switch (outcome.kind) {
      case "pass":
        return this.#inner.send(to, bytes, options);
      case "drop":
      case "reject":
        this.#report(to, 1, outcome.rule, label);
        return Promise.resolve();
      case "deliver":
        for (const { rule, count } of outcome.firings) this.#report(to, count, rule, label);
        return this.#deliver(to, outcome.copies, bytes, options);
      default:
        return outcome satisfies never;
    }
  }

  /** Drops all delayed messages and closes the underlying transport. */
  close(): Promise<void> {
    this.#closed = true;
    for (const cancel of this.#cancels) cancel();
    this.#cancels.clear();
    this.#heldBytes = 0;
    return this.#inner.close();
  }

  #createInjector(input: FaultPlan): FaultInjector {
    const plan = parsePlan(input, "plan");
    if (!this.#allowUnappliedRules)
      checkTransportRules(plan, { robots: this.#robots, hasLabels: this.#hasLabels });
    return new FaultInjector(plan, this.#seed, this.#robots, this.#sharedSeed, LINKS_MAX);
  }

  #deliver(
    to: NodeId,
    copies: readonly Copy[],
    original: Uint8Array,
    options: SendOptions | undefined,
  ): Promise<void> {
    const sent: Promise<void>[] = [];
    for (const { delayMs, bytes, toSender } of copies) {
      const receiver = toSender ? this.self : to;
      if (delayMs <= 0) sent.push(this.#inner.send(receiver, bytes ?? original, options));
      // Copy the bytes, because the sender may reuse its array as soon as `send` returns.
      else this.#hold(receiver, bytes ?? new Uint8Array(original), delayMs, options);
    }
    return sent.length === 0 ? Promise.resolve() : Promise.all(sent).then(ignore);
  }

  #hold(to: NodeId, bytes: Uint8Array, delayMs: number, options: SendOptions | undefined): void {
    const full = this.#heldBytes + bytes.length > HELD_BYTES_MAX;
    if (full || this.#cancels.size >= HELD_MESSAGES_MAX) {
      this.#handlers?.lost(to, 1, "outbox-full");
      return;
    }
    const cancel = this.#timers.after(delayMs, () => {
      this.#cancels.delete(cancel);
      this.#heldBytes -= bytes.length;
      // The caller's `send` has already resolved, so an error here can only be reported as a lost
      // message. If the transport is broken, the next `send` will fail.
      this.#inner.send(to, bytes, options).catch(() => {
        if (!this.#closed) this.#handlers?.lost(to, 1, "unreachable");
      });
    });
    this.#cancels.add(cancel);
    this.#heldBytes += bytes.length;
  }

  #report(to: NodeId, count: number, rule: number, label: MessageLabel | undefined): void {
    if (this.#onFault === undefined) return;
    const kind = faultOf(this.#injector.plan.rules[rule]!);
    this.#onFault({ kind, to, count, rule, ...(label && { label }) });
  }
}

/** Returns whether a message is labeled as carrying an update. */
function carriesUpdate(label: MessageLabel | undefined): boolean {
  return label !== undefined && label.kind.endsWith("update");
}

function ignore(): void {}
