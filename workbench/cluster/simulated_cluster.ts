/**
 * Simulated hosts that share a virtual clock, a network and DNS. As in FoundationDB (Zhou et al.
 * 2021), only the operating system is simulated, and everything above it is production code. Each
 * process implements `Platform` (lib/platform/platform.ts), through which the mesh performs its I/O.
 *
 * @module
 */
import type { Cancel } from "../../lib/environment.ts";
import { seededRandom } from "../../lib/random.ts";
import { NS_PER_MS } from "../clock/clock.ts";
import { VirtualClock } from "../clock/virtual_clock.ts";
import { SimulatedHost } from "./simulated_host.ts";
import { type SimulatedNetworkOptions, SimulatedNetwork } from "./simulated_network.ts";
import type { Infrastructure } from "./simulated_process.ts";

export interface ClusterOptions extends SimulatedNetworkOptions {
  /** Seed for all randomness. @default "1" */
  readonly seed?: string;
  /** Virtual time after which `run` fails instead of waiting forever. @default one hour */
  readonly timeLimitMs?: number;
}

const TIME_LIMIT_MS_DEFAULT = 3_600_000;

/** Default polling interval of `until`, short compared to protocol timeouts. */
const POLL_INTERVAL_MS = 50;

/** Events that would crash a real process. */
const CRASH_EVENTS = ["uncaughtException", "unhandledRejection"] as const;

export class SimulatedCluster implements Infrastructure {
  readonly network: SimulatedNetwork;
  /** IP addresses by host name. New hosts are added automatically. */
  readonly dns = new Map<string, readonly string[]>();
  /** Errors that any process passed to `platform.warn`. */
  readonly warnings: Error[] = [];
  readonly #clock = new VirtualClock();
  readonly #hosts = new Map<string, SimulatedHost>();
  readonly #seed: string;
  readonly #timeLimitMs: number;

  constructor(options: ClusterOptions = {}) {
    this.#seed = options.seed ?? "1";
    this.#timeLimitMs = options.timeLimitMs ?? TIME_LIMIT_MS_DEFAULT;
    const random = seededRandom(`${this.#seed}:network`);
    this.network = new SimulatedNetwork({ nowMs: this.nowMs, after: this.after, random }, options);
  }

  /** Number of timers, deliveries and I/O completions so far. */
  get events(): number {
    return this.#clock.steps;
  }

  /** Returns the virtual time since the cluster was created. */
  readonly nowMs = (): number => this.#clock.nowNs() / NS_PER_MS;

  /** Starts a timer that does not belong to any process. */
  readonly after = (delayMs: number, action: () => void): Cancel =>
    this.#clock.at(this.#clock.nowNs() + Math.ceil(delayMs * NS_PER_MS), action);

  /** See {@linkcode VirtualClock.skipStep}. */
  skipStep(): void {
    this.#clock.skipStep();
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.after(delayMs, resolve));
  }

  /** Polls `condition` and returns whether it became true within `timeoutMs`. */
  async until(
    condition: () => boolean,
    timeoutMs: number,
    intervalMs = POLL_INTERVAL_MS,
  ): Promise<boolean> {
    const endMs = this.nowMs() + timeoutMs;
    while (!condition()) {
      if (this.nowMs() >= endMs) return false;
      await this.sleep(intervalMs);
    }
    return true;
  }

  hasHost(name: string): boolean {
    return this.#hosts.has(name);
  }

  /** Returns the host called `name`, creating it with a new IP address on first use. */
  host(name: string): SimulatedHost {
    const known = this.#hosts.get(name);
    if (known !== undefined) return known;
    const number = this.#hosts.size + 1;
    const ip = `10.0.${number >> 8}.${number & 0xff}`;
    const host = new SimulatedHost(this, name, ip, `${this.#seed}:host:${name}`);
    this.#hosts.set(name, host);
    this.network.attach(host.networkInterface);
    this.dns.set(host.hostname, [ip]);
    return host;
  }

  /**
   * Advances virtual time until `work` settles. `work` must not wait for real I/O. Uncaught errors
   * are reported per thread, so only one cluster should run at a time.
   *
   * @throws The first uncaught exception or unhandled rejection, or an Error at the time limit.
   */
  async run<T>(work: () => Promise<T>): Promise<T> {
    const { promise: crashed, reject: crash } = Promise.withResolvers<never>();
    const cancelLimit = this.after(this.#timeLimitMs, () =>
      crash(new Error(`simulation exceeded its limit of ${this.#timeLimitMs} ms of virtual time`)),
    );
    const workAndSettle = async (): Promise<T> => {
      const result = await work();
      // Node.js reports unhandled rejections only at the end of a turn.
      await this.sleep(0);
      return result;
    };
    for (const event of CRASH_EVENTS) process.on(event, crash);
    try {
      return await this.#clock.run(() => Promise.race([crashed, workAndSettle()]));
    } finally {
      cancelLimit();
      for (const event of CRASH_EVENTS) process.off(event, crash);
    }
  }
}
