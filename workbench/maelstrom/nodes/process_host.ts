/**
 * Runs nodes as child processes. Supports any executable that implements the Maelstrom protocol
 * over stdio.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { makeDirectories } from "../../../lib/platform/make_directories.ts";
import { UserError } from "../../../lib/platform/user_error.ts";
import type { Envelope } from "../network/envelope.ts";
import { resolveExecutable } from "./executable.ts";
import type {
  BadOutput,
  NodeHost,
  HostEvents,
  HostFactory,
  LogSummary,
  PartialLine,
} from "./node_host.ts";
import { NodeLog } from "./node_log.ts";
import { NodeProcess } from "./node_process.ts";
import { killMarked } from "./process_group.ts";
import type { WallClock } from "../clock/wall_clock.ts";
import { fileName } from "../store.ts";
import { Watchdog } from "./watchdog.ts";

/** Maximum number of invalid-output reports per node. */
export const BAD_OUTPUT_MAX = 100;

/** A node that has written this many invalid lines is probably printing them in a loop. */
const GARBLED_LINES = 10_000;

/**
 * Backpressure threshold for in-flight messages and timers. It corresponds to a few hundred
 * megabytes of small messages. Normal runs stay far below it.
 */
export const WAITING_MAX = 200_000;

/**
 * Backpressure threshold for the delay of deliveries. The test's own timers wait in the same queue,
 * so reading faster than delivering would keep it from ending.
 */
const LAG_NS_MAX = 50_000_000;

export interface ProcessHostOptions {
  readonly clock: Pick<WallClock, "nowNs" | "waiting" | "lagNs">;
  /** File path or command on PATH. See {@linkcode resolveExecutable}. */
  readonly bin: string;
  readonly args: readonly string[];
  /**
   * Directory for the nodes' stderr logs (`n0.log` and so on), created if missing. If omitted, no
   * files are written.
   */
  readonly logDirectory?: string;
  /** Receives each line of stderr after its control characters have been escaped. */
  readonly log?: (node: string, line: string) => void;
}

/**
 * Creates a host that starts one process per node.
 *
 * @throws UserError (exit 2) if the executable is not found.
 */
export function processHost(options: ProcessHostOptions): HostFactory {
  const file = resolveExecutable(options.bin);
  if (options.logDirectory !== undefined) makeDirectories(options.logDirectory);
  return (events) => new ProcessHost(file, options, events);
}

class ProcessHost implements NodeHost {
  readonly #file: string;
  readonly #options: ProcessHostOptions;
  readonly #events: HostEvents;
  /**
   * Unique prefix for the `HEARSAY_NODE` environment variable. It is used to find this host's
   * processes and their descendants.
   */
  readonly #mark = `${randomUUID()}.`;
  /**
   * The nodes' working directory, which is deleted when the run ends. Nodes create their storage
   * directories (`HEARSAY_DISK`) in it on demand.
   */
  readonly #directory = makePrivateDirectory();
  /**
   * Each node's storage directory. They are numbered, because a node's name need not be a valid file
   * name, and some file systems ignore case.
   */
  readonly #diskPaths = new Map<string, string>();
  readonly #watchdog: Watchdog;
  readonly #processes = new Map<string, NodeProcess>();
  readonly #logs = new Map<string, NodeLog>();
  readonly #badOutputs = new Map<string, number>();
  #startCount = 0;
  #isStopped = false;

  constructor(file: string, options: ProcessHostOptions, events: HostEvents) {
    this.#file = file;
    this.#options = options;
    this.#events = events;
    this.#watchdog = new Watchdog(this.#mark, this.#directory);
  }

  start(node: string): void {
    if (this.#isStopped) return;
    const { args, clock } = this.#options;
    void this.kill(node);
    const mark = `${this.#mark}${++this.#startCount}.`;
    const disk = this.#diskPaths.get(node) ?? join(this.#directory, `disk-${this.#startCount}`);
    this.#diskPaths.set(node, disk);
    const child = new NodeProcess({
      node,
      file: this.#file,
      args,
      dir: this.#directory,
      disk,
      mark,
      log: this.#logOf(node),
      isFull: () => clock.waiting > WAITING_MAX || clock.lagNs > LAG_NS_MAX,
      events: {
        send: (message, line) => this.#events.send(message, line, node),
        badOutput: (text, line, reason) => this.#reportBadOutput(node, text, line, reason),
        overflowed: (queuedMs) => this.#events.overflowed(node, queuedMs),
        overlong: () => this.#events.garbled(node),
        crashed: (how, lastLines, code) => {
          this.#untrack(node, child);
          void killMarked(child.mark);
          this.#events.crashed({ node, atNs: clock.nowNs(), how, lastLines, code });
        },
      },
    });
    this.#processes.set(node, child);
    if (child.pid !== undefined) this.#watchdog.watch(child.pid);
  }

  deliver(node: string, envelope: Envelope): void {
    this.#processes.get(node)?.deliver(envelope);
  }

  async kill(node: string): Promise<void> {
    const child = this.#processes.get(node);
    if (child === undefined) return;
    const exited = child.kill();
    await killMarked(child.mark);
    await exited;
    this.#untrack(node, child);
  }

  wipeDisk(node: string): void {
    this.#diskPaths.delete(node);
  }

  partialLine(node: string): PartialLine | undefined {
    return this.#processes.get(node)?.partialLine;
  }

  behindMs(node: string): number {
    return this.#processes.get(node)?.behindMs ?? 0;
  }

  logSummaries(): LogSummary[] {
    return [...this.#logs].map(([node, { errorLines, isTruncated }]) => ({
      node,
      errorLines,
      isTruncated,
    }));
  }

  pause(node: string): void {
    this.#processes.get(node)?.pause();
  }

  resume(node: string): void {
    this.#processes.get(node)?.resume();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    const exited = [...this.#processes.values()].map((child) => child.kill());
    await killMarked(this.#mark);
    await Promise.all(exited);
    await rm(this.#directory, { recursive: true, force: true, maxRetries: 3 });
    await this.#watchdog.stop();
    await Promise.all([...this.#logs.values()].map((log) => log.close()));
  }

  #untrack(node: string, child: NodeProcess): void {
    // If the node has already restarted, the entry belongs to its new process and must be kept.
    if (this.#processes.get(node) === child) this.#processes.delete(node);
    if (child.pid !== undefined) this.#watchdog.unwatch(child.pid);
  }

  #reportBadOutput(node: string, text: string, line: number, reason: string): void {
    const count = (this.#badOutputs.get(node) ?? 0) + 1;
    this.#badOutputs.set(node, count);
    if (count === GARBLED_LINES) this.#events.garbled(node);
    if (count > BAD_OUTPUT_MAX) return;
    const bad: BadOutput = { node, atNs: this.#options.clock.nowNs(), line, text, reason };
    const isLast = count === BAD_OUTPUT_MAX;
    const suffix = "; further output errors from this node are suppressed";
    this.#events.badOutput(isLast ? { ...bad, reason: reason + suffix } : bad);
  }

  #logOf(node: string): NodeLog {
    const { logDirectory, log } = this.#options;
    return this.#logs.getOrInsertComputed(node, () => {
      return new NodeLog({
        ...(logDirectory !== undefined && { file: join(logDirectory, `${fileName(node)}.log`) }),
        ...(log !== undefined && { line: (line: string) => log(node, line) }),
      });
    });
  }
}

/**
 * Creates a directory that only this user can access. Maelstrom uses the shared temporary directory,
 * where another user could plant a module for a command such as `python -m` to load.
 */
function makePrivateDirectory(): string {
  try {
    return mkdtempSync(resolve(tmpdir(), "hearsay-nodes-"));
  } catch (error) {
    throw new UserError(`cannot create a directory for the nodes: ${(error as Error).message}`, 2);
  }
}
