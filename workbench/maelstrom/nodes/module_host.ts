/**
 * Runs a JavaScript module as a node program in virtual time. A restart resets all state except
 * module-level variables.
 *
 * @module
 */
import { format } from "node:util";
import { seededRandom } from "../../../lib/random.ts";
import { MemoryDisk } from "../../../lib/storage/disk.ts";
import { parseJson, stringifyJson } from "../../../lib/json.ts";
import { NodeRuntime } from "../../node/node_runtime.ts";
import type { Message } from "../../node/message.ts";
import type { NodeProgram } from "../../node/node.ts";
import { type Clock, NS_PER_MS } from "../../clock/clock.ts";
import { isOwnFrame } from "../../own_frames.ts";
import type { Envelope } from "../network/envelope.ts";
import { currentRun } from "../../clock/forbid_nondeterminism.ts";
import { CrashExcerpt } from "./crash_excerpt.ts";
import { connectGlobals } from "./module_globals.ts";
import type { NodeHost, HostEvents, HostFactory, LogSummary } from "./node_host.ts";

export interface ModuleHostOptions {
  readonly program: NodeProgram;
  readonly clock: Clock;
  readonly seed: string;
  readonly args: readonly string[];
  /** Called with each line that a node logs. */
  readonly log?: (node: string, line: string) => void;
  /** Called just before a node's code runs. Receives the node's name. */
  readonly acting?: (node: string) => void;
}

/**
 * Maximum number of events that a node may handle without virtual time advancing. Even a busy node
 * handles only a few thousand.
 */
const EVENTS_PER_INSTANT_MAX = 100_000;

interface NodeInstance {
  readonly name: string;
  readonly node: NodeRuntime;
  readonly onError: (error: unknown) => void;
  readonly excerpt: CrashExcerpt;
  isPaused: boolean;
  /** Virtual time of the node's most recent event. */
  instantNs: number;
  /** Number of events that the node has handled at `instantNs`. */
  instantEvents: number;
  /** Events queued while the node is paused. */
  queued: (() => void)[];
}

export function moduleHost(options: ModuleHostOptions): HostFactory {
  return (events) => new ModuleHost(options, events);
}

class ModuleHost implements NodeHost {
  readonly #options: ModuleHostOptions;
  readonly #events: HostEvents;
  readonly #instances = new Map<string, NodeInstance>();
  /** Start count per node. Used to reseed the node's random generator on each restart. */
  readonly #startCounts = new Map<string, number>();
  /** Each node's disk, which survives restarts within the run. */
  readonly #disks = new Map<string, MemoryDisk>();
  /** For each node, the excerpt of its last start that logged an error. */
  readonly #failed = new Map<string, CrashExcerpt>();
  /** The node whose code ran most recently. Unhandled rejections and globals belong to this node. */
  #active: NodeInstance | undefined;
  readonly #run = currentRun();

  constructor(options: ModuleHostOptions, events: HostEvents) {
    this.#options = options;
    this.#events = events;
    process.on("unhandledRejection", this.#onUnhandledRejection);
    connectGlobals({
      // Each node has its own generator, so that shrinking one node's work leaves the others alone.
      random: () => this.#active?.node.random() ?? 0,
      printed: (text, isError) => this.#active && this.#recordLog(this.#active, text, isError),
    });
  }

  /**
   * Reports an unhandled promise rejection as an error of the active node. The event is
   * process-wide, so rejections from other runs must be filtered out.
   */
  readonly #onUnhandledRejection = (error: unknown): void => {
    if (currentRun() === this.#run) this.#active?.onError(error);
  };

  start(name: string): void {
    const { program, clock, seed, args } = this.#options;
    const startCount = (this.#startCounts.get(name) ?? 0) + 1;
    this.#startCounts.set(name, startCount);
    const excerpt = new CrashExcerpt();
    const log = (logged: unknown): void => {
      // A JavaScript program may log an error object.
      const text = format(logged);
      this.#recordLog(instance, text, false);
      for (const line of text.split("\n")) this.#options.log?.(name, line);
    };
    const onError = (error: unknown): void => {
      if (this.#instances.get(name) !== instance) return;
      this.#instances.delete(name);
      node.end();
      log(formatStack(error));
      const how = `uncaught error: ${error instanceof Error ? error.message : String(error)}`;
      this.#events.crashed({ node: name, atNs: clock.nowNs(), how, lastLines: excerpt.lines() });
    };
    const disk = this.#disks.get(name) ?? new MemoryDisk();
    this.#disks.set(name, disk);
    let sent = 0;
    const node = new NodeRuntime(program, {
      args,
      disk,
      nowMs: () => this.#events.clockMs(name),
      random: seededRandom(`${seed}:${name}:${startCount}`),
      after: (delayMs, action) =>
        clock.at(clock.nowNs() + delayMs * NS_PER_MS, () => this.#dispatch(instance, action)),
      send: (message) => {
        sent += 1;
        // Serialize as a real node would, so that later mutation of the object has no effect.
        const line = stringifyJson(message);
        const reason = this.#events.send(parseJson(line) as Message, line);
        if (reason === undefined) return;
        this.#events.badOutput({ node: name, atNs: clock.nowNs(), line: sent, text: line, reason });
      },
      log,
      onError,
    });
    const instance: NodeInstance = {
      name,
      node,
      onError,
      excerpt,
      isPaused: false,
      instantNs: 0,
      instantEvents: 0,
      queued: [],
    };
    this.#instances.set(name, instance);
  }

  deliver(name: string, envelope: Envelope): void {
    const instance = this.#instances.get(name);
    if (instance === undefined) return;
    // Give each receiver its own copy, which it may mutate.
    const { src, dest, body, line = stringifyJson({ src, dest, body }) } = envelope;
    this.#dispatch(instance, () => instance.node.receive(parseJson(line) as Message));
  }

  kill(name: string): Promise<void> {
    this.#instances.get(name)?.node.end();
    this.#instances.delete(name);
    return Promise.resolve();
  }

  wipeDisk(name: string): void {
    this.#disks.delete(name);
  }

  logSummaries(): LogSummary[] {
    return [...this.#failed].map(([node, excerpt]) => ({
      node,
      errorLines: excerpt.errorLines(),
      isTruncated: false,
    }));
  }

  pause(name: string): void {
    const instance = this.#instances.get(name);
    if (instance !== undefined) instance.isPaused = true;
  }

  resume(name: string): void {
    const instance = this.#instances.get(name);
    if (instance === undefined) return;
    instance.isPaused = false;
    const { queued } = instance;
    instance.queued = [];
    for (const action of queued) this.#dispatch(instance, action);
  }

  stop(): Promise<void> {
    for (const { node } of this.#instances.values()) node.end();
    this.#instances.clear();
    process.off("unhandledRejection", this.#onUnhandledRejection);
    return Promise.resolve();
  }

  #recordLog({ name, excerpt }: NodeInstance, text: string, isError: boolean): void {
    for (const [at, line] of text.split("\n").entries())
      if (!isOwnFrame(line)) excerpt.push(line, isError && at === 0);
    if (excerpt.hasError) this.#failed.set(name, excerpt);
  }

  #dispatch(instance: NodeInstance, action: () => void): void {
    if (instance.isPaused) {
      instance.queued.push(action);
      return;
    }
    if (this.#detectLivelock(instance)) return;
    this.#active = instance;
    this.#options.acting?.(instance.name);
    action();
  }

  /**
   * Checks whether a node has handled too many events without virtual time advancing. If so,
   * crashes the node and returns true.
   */
  #detectLivelock(instance: NodeInstance): boolean {
    const nowNs = this.#options.clock.nowNs();
    if (nowNs !== instance.instantNs) {
      instance.instantNs = nowNs;
      instance.instantEvents = 0;
    }
    instance.instantEvents += 1;
    if (instance.instantEvents <= EVENTS_PER_INSTANT_MAX) return false;
    const message = `livelock: ${EVENTS_PER_INSTANT_MAX} messages and timers without time advancing`;
    instance.onError(new LivelockError(message));
    return true;
  }
}

/**
 * Error that indicates a livelock. It has no stack trace, because the stack would show only where
 * the livelock was detected, not what caused it.
 */
class LivelockError extends Error {
  override readonly name = "LivelockError";
  override readonly stack = "";
}

/** Formats an error's stack trace without hearsay's own frames. */
function formatStack(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const lines = (error.stack || error.message).split("\n");
  return lines.filter((line) => !isOwnFrame(line)).join("\n");
}
