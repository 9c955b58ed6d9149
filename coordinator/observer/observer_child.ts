/**
 * Runs a protocol's observer in a child process. The coordinator relays ticks and renews leases, so
 * it must not be blocked by an observer that is slow, hangs or runs out of memory.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import type { FaultPlan } from "../../lib/faults/plan.ts";
import type { AimedFault } from "../../lib/gossip/aimed_faults.ts";
import type { ObservedUpdate } from "../../lib/gossip/observed_event.ts";
import { HEARTBEAT_MS } from "../../robots/process/host_protocol.ts";
import type { ProtocolSource } from "../../robots/protocols/compile.ts";
import { describeObserverFailure, NO_RETURN } from "../../robots/protocols/observer.ts";
import type { RunConfig, RunEnd } from "../../robots/redis/run_config.ts";
import { activityOf, FreezeDetector } from "../host/freeze_detector.ts";
import { STDERR_CHARS_MAX, summarizeError } from "../host/robot_child.ts";
import { robotProgram } from "../host/robot_program.ts";
import type { AssembledRound } from "./round_assembler.ts";

const PROGRAM = fileURLToPath(new URL("./main.ts", import.meta.url));

/** The first message to the process. Each further one is an {@linkcode ObserverInput}. */
export interface ObserverSettings {
  readonly config: RunConfig;
  readonly source: ProtocolSource | undefined;
  readonly plan: FaultPlan;
}

/** When the order with an index was carried out, or null if it was skipped. */
export type FaultOutcome = readonly [index: number, atMs: number | null];

export interface ObserverInput extends AssembledRound {
  /** The outcomes since the previous round. They cover all orders that were due by this one. */
  readonly outcomes: readonly FaultOutcome[];
}

export interface ObserverReply {
  readonly orders?: readonly AimedFault[];
  /** Absent if the observer has failed. */
  readonly update?: ObservedUpdate;
  /** Present if this round ends the run. */
  readonly end?: RunEnd | undefined;
}

export class ObserverChild {
  readonly #config: RunConfig;
  readonly #process: ChildProcess;
  /** The reason why the process has ended, if it has. */
  #exit: string | undefined;
  #onExit: (() => void) | undefined;

  /** @param onOutput Receives what the observer prints with `console`. */
  constructor(settings: ObserverSettings, onOutput: (text: string) => void) {
    this.#config = settings.config;
    this.#process = spawn(process.execPath, [PROGRAM], {
      env: { ...process.env, ...robotProgram().env },
      stdio: ["ignore", "ignore", "pipe", "ipc"],
    });
    let stderr = "";
    this.#process.stderr?.setEncoding("utf8").on("data", (text: string) => {
      stderr = (stderr + text).slice(-STDERR_CHARS_MAX);
      onOutput(text);
    });
    const end = (reason: string): void => {
      process.off("exit", this.close);
      this.#exit ??= reason;
      this.#onExit?.();
    };
    this.#process.on("error", ({ message }) => end(message));
    this.#process.once("close", (code, signal) => {
      // Earlier output does not explain a kill.
      const error = signal === "SIGKILL" ? "" : summarizeError(stderr);
      end(error || (signal ? `killed by ${signal}` : `exit code ${code}`));
    });
    // An observer that hangs would not notice that the coordinator has exited.
    process.once("exit", this.close);
    this.#send(settings);
  }

  /** Observes the next round. Only one call may be pending. Never rejects. */
  async observe(assembled: ObserverInput): Promise<ObserverReply> {
    const { protocol, robots } = this.#config;
    const { promise, resolve } = Promise.withResolvers<ObserverReply>();
    const fail = (cause: "error" | "protocol-error", problem: string): void => {
      const reason = describeObserverFailure(protocol, assembled.round, problem);
      resolve({ end: { cause, reason } });
    };
    const freeze = new FreezeDetector(() => activityOf(this.#process.pid ?? 0), robots);
    const watchdog = setInterval(() => {
      if (freeze.check()) fail("protocol-error", NO_RETURN);
    }, HEARTBEAT_MS);
    this.#onExit = () => fail("error", `its process ended: ${this.#exit}`);
    if (this.#exit !== undefined) this.#onExit();
    this.#process.once("message", (reply: ObserverReply) => resolve(reply));
    this.#send(assembled);
    return promise.finally(() => clearInterval(watchdog));
  }

  /** Kills the process, which also ends a pending call. Idempotent. */
  readonly close = (): void => void this.#process.kill("SIGKILL");

  #send(message: ObserverSettings | ObserverInput): void {
    if (this.#process.connected) this.#process.send(message, () => {});
  }
}
