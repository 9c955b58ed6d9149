/**
 * Nodes as processes: any executable that speaks Maelstrom's protocol on stdin and stdout.
 *
 * @module
 */
import { randomUUID } from "node:crypto";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { makeDirectories } from "../../../robots/storage/make_folders.ts";
import type { Envelope } from "../network/envelope.ts";
import { executable } from "./executable.ts";
import type { BadOutput, NodeHost, HostEvents, HostMaker } from "./node_host.ts";
import { NodeLog } from "./node_log.ts";
import { NodeProcess } from "./node_process.ts";
import { killMarked } from "./process_group.ts";
import type { WallClock } from "../clock/wall_clock.ts";
import { fileName } from "../store.ts";
import { Watchdog } from "./watchdog.ts";

/** Reports of one node: by then it is clear what it does wrong. */
export const BAD_OUTPUT_MAX = 100;

/**
 * Messages and other things under way before nodes are read no faster than they arrive: more than any
 * honest run has, and some hundred megabytes of small messages.
 */
export const WAITING_MAX = 200_000;

export interface ProcessHostOptions {
  readonly clock: Pick<WallClock, "nowNs" | "waiting">;
  /** A path, or a command on the PATH: see {@linkcode executable}. */
  readonly bin: string;
  readonly args: readonly string[];
  /** Gets `n0.log` and so on: what nodes write on stderr. It is made. @default none */
  readonly logDirectory?: string;
  /** Hears the lines that nodes write for people, made printable. */
  readonly log?: (node: string, line: string) => void;
  /** Where nodes run. @default the system's folder for temporary files, as under Maelstrom */
  readonly dir?: string;
}

/**
 * A host that starts an executable once for each node.
 *
 * @throws UserError (exit 2) when there is no such executable.
 */
export function processHost(options: ProcessHostOptions): HostMaker {
  const file = executable(options.bin);
  if (options.logDirectory !== undefined) makeDirectories(options.logDirectory);
  return (events) => new ProcessHost(file, options, events);
}

class ProcessHost implements NodeHost {
  readonly #file: string;
  readonly #options: ProcessHostOptions;
  readonly #events: HostEvents;
  /** All its processes have it, and so does whatever they start. */
  readonly #mark = `${randomUUID()}.`;
  /**
   * Whatever nodes write as `node.disk` (HEARSAY_DISK in their environment), in a folder for each. They
   * make it when they need it; it ends with the run.
   */
  readonly #disks = join(tmpdir(), `hearsay-disks-${randomUUID()}`);
  /** Disks that each node has lost: the next one is another folder. */
  readonly #disksLost = new Map<string, number>();
  readonly #watchdog: Watchdog;
  readonly #generations = new Map<string, NodeProcess>();
  readonly #logs = new Map<string, NodeLog>();
  readonly #badOutputs = new Map<string, number>();
  #births = 0;
  #isOver = false;

  constructor(file: string, options: ProcessHostOptions, events: HostEvents) {
    this.#file = file;
    this.#options = options;
    this.#events = events;
    this.#watchdog = new Watchdog(this.#mark);
  }

  start(node: string): void {
    if (this.#isOver) return;
    const { args, clock, dir = tmpdir() } = this.#options;
    void this.kill(node);
    const mark = `${this.#mark}${++this.#births}.`;
    const generation = new NodeProcess({
      node,
      file: this.#file,
      args,
      dir,
      // Whatever its name: it must not lead out of the folder.
      disk: join(this.#disks, `of-${encodeURIComponent(node)}-${this.#disksLost.get(node) ?? 0}`),
      mark,
      log: this.#logOf(node),
      isFull: () => clock.waiting > WAITING_MAX,
      events: {
        send: (message, line) => this.#events.send(message, line, node),
        bad: (text, line, reason) => this.#bad(node, text, line, reason),
        crashed: (how, lastLines) => {
          this.#forget(node, generation);
          void killMarked(generation.mark);
          this.#events.crashed({ node, atNs: clock.nowNs(), how, lastLines });
        },
      },
    });
    this.#generations.set(node, generation);
    if (generation.pid !== undefined) this.#watchdog.watch(generation.pid);
  }

  deliver(node: string, envelope: Envelope): void {
    this.#generations.get(node)?.deliver(envelope);
  }

  async kill(node: string): Promise<void> {
    const generation = this.#generations.get(node);
    if (generation === undefined) return;
    const gone = generation.kill();
    await killMarked(generation.mark);
    await gone;
    this.#forget(node, generation);
  }

  forget(node: string): void {
    this.#disksLost.set(node, (this.#disksLost.get(node) ?? 0) + 1);
  }

  unfinished(node: string): string {
    return this.#generations.get(node)?.unfinished ?? "";
  }

  pause(node: string): void {
    this.#generations.get(node)?.pause();
  }

  resume(node: string): void {
    this.#generations.get(node)?.resume();
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    const gone = [...this.#generations.values()].map((generation) => generation.kill());
    await killMarked(this.#mark);
    await Promise.all(gone);
    await rm(this.#disks, { recursive: true, force: true, maxRetries: 3 });
    this.#watchdog.stop();
    await Promise.all([...this.#logs.values()].map((log) => log.close()));
  }

  #forget(node: string, generation: NodeProcess): void {
    // It may live again already.
    if (this.#generations.get(node) === generation) this.#generations.delete(node);
    if (generation.pid !== undefined) this.#watchdog.forget(generation.pid);
  }

  #bad(node: string, text: string, line: number, reason: string): void {
    const count = (this.#badOutputs.get(node) ?? 0) + 1;
    this.#badOutputs.set(node, count);
    if (count > BAD_OUTPUT_MAX) return;
    const bad: BadOutput = { node, atNs: this.#options.clock.nowNs(), line, text, reason };
    const isLast = count === BAD_OUTPUT_MAX;
    const andMore = "; what else is wrong with its output is not reported";
    this.#events.badOutput(isLast ? { ...bad, reason: reason + andMore } : bad);
  }

  #logOf(node: string): NodeLog {
    const { logDirectory, log } = this.#options;
    let known = this.#logs.get(node);
    if (known === undefined) {
      known = new NodeLog({
        ...(logDirectory === undefined
          ? {}
          : { file: join(logDirectory, `${fileName(node)}.log`) }),
        ...(log === undefined ? {} : { line: (line: string) => log(node, line) }),
      });
      this.#logs.set(node, known);
    }
    return known;
  }
}
