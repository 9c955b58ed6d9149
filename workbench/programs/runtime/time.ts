/**
 * Virtual timers and clocks for simulated processes.
 *
 * @module
 */
import { AsyncResource } from "node:async_hooks";
import timers from "node:timers";
import type { Cancel } from "../../../lib/environment.ts";
import {
  currentProcess,
  type ProgramProcess,
  type Patches,
  type ProcessResource,
} from "./context.ts";

/** The private fields of a Node.js timer. */
export interface RealTimeout extends NodeJS.Timeout {
  _idleTimeout: number;
  _onTimeout: (...args: unknown[]) => void;
  _timerArgs: unknown[] | undefined;
  _repeat: number | null;
  _destroyed: boolean;
}

/** The private fields of a Node.js immediate. */
export interface RealImmediate extends NodeJS.Immediate {
  _onImmediate: (...args: unknown[]) => void;
  _argv: unknown[] | undefined;
}

/** The longest real delay, almost 25 days. The real timer waits this long, and so never fires. */
const PARKED_MS = 2 ** 31 - 1;

/** A turn that reads the clock this often is waiting for it to change, which it never will. */
const CLOCK_READS_MAX = 5_000_000;

const TIMERS = new WeakMap<RealTimeout, VirtualTimer>();

/**
 * Makes a real timer fire in virtual time. Adopting the object, rather than replacing `setTimeout`,
 * also covers the timers that Node.js creates internally, such as socket timeouts.
 */
export function adoptTimeout(process: ProgramProcess, timeout: RealTimeout): void {
  // Node.js announces a timer again when it is refreshed or reused after it has fired.
  const previous = TIMERS.get(timeout);
  const isRefreshed = previous !== undefined && timeout._idleTimeout === PARKED_MS;
  const delayMs = isRefreshed ? previous.delayMs : Math.trunc(timeout._idleTimeout);
  previous?.stop();
  if (process.hasExited) Object.assign(timeout, { _idleTimeout: 1, _onTimeout: null });
  else TIMERS.set(timeout, new VirtualTimer(process, timeout, delayMs));
  // A reused timer has already been scheduled with its real delay.
  if (previous !== undefined) refreshReal(timeout);
}

function refreshReal(timeout: RealTimeout): void {
  (Object.getPrototypeOf(timeout) as RealTimeout).refresh.call(timeout);
}

/** Makes a real immediate run in virtual time. */
export function adoptImmediate(process: ProgramProcess, immediate: RealImmediate): void {
  const { _onImmediate: callback, _argv: args = [] } = immediate;
  const scope = new AsyncResource("VirtualTimer");
  immediate._onImmediate = () => {};
  let isReferenced = true;
  const hasRef = (): boolean => isReferenced && process.resources.has(resource);
  const resource = { type: "Immediate", hasRef, release() {} };
  const clear = (): void => {
    cancel();
    process.resources.delete(resource);
  };
  const cancel = process.afterUnref(0, () => {
    process.resources.delete(resource);
    process.isInImmediate = true;
    scope.runInAsyncScope(callback, immediate, ...args);
  });
  process.resources.add(resource);
  Object.assign(immediate, {
    hasRef,
    ref: () => ((isReferenced = true), immediate),
    unref: () => ((isReferenced = false), immediate),
    [Symbol.dispose]: clear,
  });
}

class VirtualTimer implements ProcessResource {
  readonly type = "Timeout";
  readonly delayMs: number;
  readonly #process: ProgramProcess;
  readonly #timeout: RealTimeout;
  readonly #scope = new AsyncResource("VirtualTimer");
  #cancel: Cancel | undefined;

  constructor(process: ProgramProcess, timeout: RealTimeout, delayMs: number) {
    this.delayMs = delayMs;
    this.#process = process;
    this.#timeout = timeout;
    timeout._idleTimeout = PARKED_MS;
    timeout.refresh = () => {
      if (timeout._destroyed) refreshReal(timeout);
      else this.#start();
      return timeout;
    };
    this.#start();
  }

  hasRef(): boolean {
    // Node.js clears its own timers without notice, so this is where they are dropped.
    if (this.#isCleared()) this.stop();
    return !this.#isCleared() && this.#timeout.hasRef();
  }

  release(): void {
    timers.clearTimeout(this.#timeout);
  }

  stop(): void {
    this.#cancel?.();
    this.#process.resources.delete(this);
  }

  #isCleared(): boolean {
    return this.#timeout._destroyed;
  }

  #start(): void {
    this.#cancel?.();
    this.#cancel = this.#process.afterUnref(this.delayMs, () => this.#fire());
    this.#process.resources.add(this);
  }

  #fire(): void {
    const timeout = this.#timeout;
    if (this.#isCleared()) return this.stop();
    const { _onTimeout: callback, _timerArgs: args = [] } = timeout;
    const fired = this.#cancel;
    try {
      this.#scope.runInAsyncScope(callback, timeout, ...args);
    } catch (error) {
      // If a listener handles the error, an interval continues.
      this.#process.onUncaught(error);
    }
    if (this.#process.hasExited) return;
    // The callback may have refreshed, reused or cleared its own timer.
    if (this.#cancel !== fired || TIMERS.get(timeout) !== this) return;
    if (this.#isCleared()) return this.stop();
    if (timeout._repeat) return this.#start();
    this.stop();
    this.release();
    // Unlike a cleared timer, one that has fired can be refreshed.
    Object.assign(timeout, { _onTimeout: callback, _timerArgs: args, _idleTimeout: PARKED_MS });
  }
}

export function patchTime(patches: Patches): void {
  for (const owner of [globalThis, timers])
    patches.route(owner, "clearImmediate", (_process, [immediate]: [Partial<RealImmediate>?]) => {
      if (immediate?._onImmediate) immediate[Symbol.dispose]!();
    });
  patchWallClock(patches);
  patchMonotonicClock(patches);
}

function patchWallClock(patches: Patches): void {
  patches.route(Date, "now", wallMs);
  patches.routeNew(globalThis, "Date", (process, args, real) =>
    args.length === 0 ? real(wallMs(process)) : real(...args),
  );
  patches.route(globalThis, "Date", () => new Date().toString());
  patches.define(Date.prototype, "constructor", { value: Date, writable: true });

  const { prototype } = Intl.DateTimeFormat;
  const formatter = Object.getOwnPropertyDescriptor(prototype, "format")!;
  patches.route(prototype, "formatToParts", (_process, [date = Date.now()], real) => real(date));
  patches.define(prototype, "format", {
    get(this: Intl.DateTimeFormat) {
      const format = formatter.get!.call(this) as (date: unknown) => string;
      return currentProcess() ? (date: unknown = Date.now()) => format(date) : format;
    },
  });

  const { Temporal } = globalThis as { Temporal?: TemporalNamespace };
  if (Temporal === undefined) return;
  const instant = () => Temporal.Instant.fromEpochMilliseconds(Date.now());
  const zoned = (zone: unknown = Temporal.Now.timeZoneId()) => instant().toZonedDateTimeISO(zone);
  patches.route(Temporal.Now, "instant", instant);
  patches.route(Temporal.Now, "zonedDateTimeISO", (_process, [zone]) => zoned(zone));
  for (const type of ["DateTime", "Date", "Time"])
    patches.route(Temporal.Now, `plain${type}ISO`, (_, [zone]) => zoned(zone)[`toPlain${type}`]!());
}

/** The part of `Temporal`, which Node.js 26 added, that reads the clock. */
interface TemporalNamespace {
  readonly Now: { timeZoneId(): string };
  readonly Instant: {
    fromEpochMilliseconds(ms: number): {
      toZonedDateTimeISO(zone: unknown): Record<string, () => unknown>;
    };
  };
}

function patchMonotonicClock(patches: Patches): void {
  const uptimeNs = (process: ProgramProcess): number => Math.round(uptimeMs(process) * 1e6);
  patches.route(performance, "now", uptimeMs);
  const { timeOrigin } = performance;
  patches.define(performance, "timeOrigin", { get: () => currentProcess()?.startMs ?? timeOrigin });
  const eventTime = Object.getOwnPropertyDescriptor(Event.prototype, "timeStamp")!;
  patches.define(Event.prototype, "timeStamp", {
    get(this: Event): unknown {
      return currentProcess() ? performance.now() : eventTime.get!.call(this);
    },
  });
  patches.route(process, "uptime", (process) => uptimeMs(process) / 1000);
  patches.route(process.hrtime, "bigint", (process) => BigInt(uptimeNs(process)));
  patches.route(process, "hrtime", (process, [[seconds, ns] = [0, 0]]: [[number, number]?]) => {
    const elapsedNs = uptimeNs(process) - seconds * 1e9 - ns;
    return [Math.floor(elapsedNs / 1e9), elapsedNs % 1e9];
  });
  patches.refuse(performance, "performance", ["mark", "measure", "timerify"]);
}

function wallMs(process: ProgramProcess): number {
  countClockRead(process);
  return process.system.platform.wallMs();
}

function uptimeMs(process: ProgramProcess): number {
  countClockRead(process);
  return process.system.platform.nowMs() - process.startMs;
}

function countClockRead(process: ProgramProcess): void {
  process.clockReadCount += 1;
  if (process.clockReadCount > CLOCK_READS_MAX)
    throw process.escape("a loop waits for the clock, which advances only between callbacks");
}
