/**
 * A node process that exchanges messages over stdin and stdout. The program is untrusted: it may
 * write garbage, stay silent, flood its output, never read, never exit or spawn other processes.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import { DISK_VARIABLE } from "../../../lib/storage/file_disk.ts";
import { stringifyJson } from "../../../lib/json.ts";
import type { Message } from "../../node/message.ts";
import type { Envelope } from "../network/envelope.ts";
import { LineReader } from "../../node/line_reader.ts";
import { BacklogMeter } from "./backlog.ts";
import type { Crash, PartialLine } from "./node_host.ts";
import type { NodeLog } from "./node_log.ts";
import { printablePrefix, readMessage } from "./node_output.ts";
import { hasProcessGroups, killTree, MARK_VARIABLE, signalGroup } from "./process_group.ts";

/** Maximum message size. Large enough for programs that send their full state in one line. */
const LINE_BYTES_MAX = 16 * 1024 * 1024;

/**
 * Maximum amount of unread input to buffer for a node. Further messages from nodes are dropped, as
 * a full socket buffer would. Those from clients and services are dropped only at twice this size.
 */
export const BACKLOG_CHARACTERS_MAX = LINE_BYTES_MAX;

/**
 * How long to keep reading a node's output after it exits. A limit is needed because its child
 * processes may hold stdout open.
 */
const DRAIN_TIMEOUT_MS = 500;

/**
 * Grace period before reporting a closed stdin or stdout. A closed pipe usually means the process
 * is about to exit.
 */
const CLOSE_GRACE_MS = 500;

/**
 * How long to wait for a process to exit after SIGKILL. Only a process that is blocked in the
 * kernel takes longer.
 */
const EXIT_TIMEOUT_MS = 5000;

/** Interval at which a node under backpressure checks whether it may be read again. */
const BACKPRESSURE_MS = 5;

/**
 * How long a running node may leave a line unfinished before it counts as abandoned. A node that
 * writes a line in pieces needs far less, even on a busy machine.
 */
const PARTIAL_LINE_GRACE_MS = 2000;

export interface NodeProcessOptions {
  readonly node: string;
  readonly file: string;
  readonly args: readonly string[];
  readonly dir: string;
  /** Directory for state that survives restarts. */
  readonly disk: string;
  /** Value of the environment variable that identifies the process and its descendants. */
  readonly mark: string;
  readonly log: NodeLog;
  /** Returns whether enough messages are in flight to require backpressure. */
  readonly isFull: () => boolean;
  readonly events: NodeProcessEvents;
}

export interface NodeProcessEvents {
  /** Sends a message. Returns an error string if it cannot be sent. */
  send(message: Message, line: string): string | undefined;
  /** Reports invalid output. `line` is 0 if the problem is not tied to a line. */
  badOutput(text: string, line: number, reason: string): void;
  /** Reports a dropped message, and for how long the input has been queued without a break. */
  overflowed(queuedMs: number): void;
  /** Reports a line that has outgrown the maximum message size, and may never end. */
  overlong(): void;
  crashed(how: string, lastLines: readonly string[], code: Crash["code"]): void;
}

export class NodeProcess {
  /** Process ID, which is also the group ID. Undefined if spawning failed. */
  readonly pid: number | undefined;
  readonly #options: NodeProcessOptions;
  readonly #stdin: Socket | undefined;
  readonly #stdout: Socket | undefined;
  readonly #stderr: Readable | undefined;
  readonly #reader: LineReader;
  /** Resolves when the process exits. */
  readonly #exit = Promise.withResolvers<void>();
  /** Resolves when the process's output streams have closed. */
  readonly #drained = Promise.withResolvers<void>();
  #lastLines: () => readonly string[] = () => [];
  readonly #backlog = new BacklogMeter(performance.now());
  readonly #timers = new Set<NodeJS.Timeout>();
  /** Whether this process has been shut down. No events are emitted afterward. */
  #isClosed = false;
  #hasExited = false;
  /** The last time at which a message found no input queued ahead of it. */
  #caughtUpMs = performance.now();
  #isFlushing = false;
  /** Lines not yet written to stdin. */
  #unwritten = "";
  /** Number of lines that the node has finished. */
  #lineCount = 0;
  /** Time of the node's last newline, resumption or first byte after a newline. */
  #lineStartedMs = 0;
  /** Time at which the node was paused or stopped, or `undefined` while it is running. */
  #stoppedMs: number | undefined;

  constructor(options: NodeProcessOptions) {
    this.#options = options;
    this.#reader = new LineReader(
      {
        line: (text, number) => this.#handleLine(text, number),
        bad: (text, number, reason) => this.#report(text, number, reason),
      },
      LINE_BYTES_MAX,
    );
    const child = this.#spawn();
    // If spawning failed, the streams may not exist.
    if (child?.pid === undefined) return;
    this.pid = child.pid;
    this.#stdin = child.stdin as Socket;
    this.#stdout = child.stdout as Socket;
    this.#stderr = child.stderr!;
    this.#lastLines = options.log.follow(this.#stderr);
    child.once("exit", (code, signal) => void this.#onExit(code, signal));
    child.once("close", this.#drained.resolve);
    this.#stdin.on("error", () => this.#onStreamClosed("stdin"));
    this.#stdin.on("drain", () => this.#flush());
    this.#stdout.on("error", () => {});
    this.#stdout.on("data", (chunk: Buffer) => this.#read(chunk));
    this.#stdout.on("end", () => {
      this.#reader.end();
      this.#onStreamClosed("stdout");
    });
  }

  /** Value of the environment variable that identifies the process and its descendants. */
  get mark(): string {
    return this.#options.mark;
  }

  /** Time for which the node has been behind with its messages without a break. */
  get behindMs(): number {
    return this.#backlog.behindMs(performance.now());
  }

  /** Output written since the last newline, if any. */
  get partialLine(): PartialLine | undefined {
    const text = this.#reader.unfinished;
    if (text === "" || this.#isClosed) return undefined;
    const lineCount = this.#lineCount;
    const isAbandoned = (): boolean =>
      this.#lineCount === lineCount &&
      (this.#stoppedMs ?? performance.now()) - this.#lineStartedMs >= PARTIAL_LINE_GRACE_MS;
    return { text, isAbandoned };
  }

  /**
   * Queues a message for stdin. Messages from the same event loop turn are written as one batch.
   */
  deliver({ line, id, src, dest, body }: Envelope): void {
    if (this.#isClosed || this.#hasExited || this.#stdin?.writable !== true) return;
    const queued = this.#stdin.writableLength + this.#unwritten.length;
    if (queued === 0) this.#caughtUpMs = performance.now();
    // Only messages that a node wrote have a line.
    if (queued > (line === undefined ? 2 : 1) * BACKLOG_CHARACTERS_MAX) {
      this.#options.events.overflowed(performance.now() - this.#caughtUpMs);
      return;
    }
    this.#unwritten += `${line ?? stringifyJson({ id, src, dest, body })}\n`;
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    queueMicrotask(() => {
      this.#isFlushing = false;
      this.#flush();
    });
  }

  /** Kills the process and its descendants. Resolves when the process has exited. */
  async kill(): Promise<void> {
    // Kill before closing stdin, which would give the node a chance to shut down gracefully.
    if (this.pid !== undefined && !this.#hasExited) killTree(this.pid);
    this.#end();
    if (this.pid === undefined) return;
    await waitAtMost(EXIT_TIMEOUT_MS, this.#exit.promise);
    await waitAtMost(DRAIN_TIMEOUT_MS, this.#drained.promise);
    this.#stderr!.destroy();
  }

  pause(): void {
    this.#stoppedMs ??= performance.now();
    if (this.pid !== undefined && !this.#hasExited) signalGroup(this.pid, "SIGSTOP");
  }

  resume(): void {
    this.#stoppedMs = undefined;
    this.#lineStartedMs = performance.now();
    if (this.pid !== undefined && !this.#hasExited) signalGroup(this.pid, "SIGCONT");
  }

  #read(chunk: Buffer): void {
    if (this.#isClosed) return;
    if (!this.#reader.hasUnfinished || chunk.includes("\n"))
      this.#lineStartedMs = performance.now();
    const lineCount = this.#lineCount;
    this.#reader.push(chunk);
    if (this.#reader.isSkipping) this.#options.events.overlong();
    const isInputQueued = this.#stdin!.writableNeedDrain;
    this.#backlog.recordRead(this.#lineCount - lineCount, isInputQueued, performance.now());
    this.#readWhenReady();
  }

  /** Applies backpressure: the node blocks once its stdout pipe is full. */
  #readWhenReady(): void {
    if (this.#isClosed) return;
    // The output of a node that has exited is finite, and must be read before its crash is reported.
    if (this.#hasExited || !this.#options.isFull()) {
      this.#stdout!.resume();
      return;
    }
    this.#stdout!.pause();
    this.#setTimer(BACKPRESSURE_MS, () => this.#readWhenReady());
  }

  #handleLine(line: string, number: number): void {
    if (this.#isClosed) return;
    this.#lineCount = number;
    const message = readMessage(line);
    const reason = typeof message === "string" ? message : this.#options.events.send(message, line);
    if (reason !== undefined) this.#report(line, number, reason);
  }

  #report(text: string, line: number, reason: string): void {
    if (!this.#isClosed) this.#options.events.badOutput(printablePrefix(text), line, reason);
  }

  #flush(): void {
    const stdin = this.#stdin!;
    // While the pipe is full, keep buffering and write everything after `drain`.
    if (this.#unwritten === "" || stdin.writableNeedDrain || !stdin.writable) return;
    const lines = this.#unwritten;
    this.#unwritten = "";
    stdin.write(lines);
  }

  #onStreamClosed(stream: "stdin" | "stdout"): void {
    if (this.#isClosed) return;
    if (stream === "stdin") this.#unwritten = "";
    this.#setTimer(CLOSE_GRACE_MS, () => {
      // After an event loop stall, the timer fires before a pending exit event is handled.
      setImmediate(() => {
        if (!this.#hasExited) this.#report("", 0, `node closed its ${stream} while still running`);
      });
    });
  }

  async #onExit(code: number | null, signal: NodeJS.Signals | null): Promise<void> {
    this.#hasExited = true;
    // Kill remaining children, which would keep stdout open.
    if (hasProcessGroups()) signalGroup(this.pid!, "SIGKILL");
    this.#exit.resolve();
    if (this.#isClosed) return;
    await waitAtMost(DRAIN_TIMEOUT_MS, this.#drained.promise);
    if (this.#isClosed) return;
    this.#end();
    this.#stderr!.destroy();
    const how = signal === null ? `exit code ${code}` : `signal ${signal}`;
    this.#options.events.crashed(how, this.#lastLines(), code ?? undefined);
  }

  #spawn(): ChildProcess | undefined {
    const { file, args, dir, disk, mark } = this.#options;
    const onError = (error: NodeJS.ErrnoException): void => {
      // Handle only spawn failures. The `error` event also fires if a signal cannot be sent to a
      // running process.
      if (this.pid !== undefined || this.#isClosed) return;
      this.#end();
      this.#options.events.crashed(`cannot start: ${error.message}`, [], error.code);
    };
    try {
      const env = { ...process.env, [MARK_VARIABLE]: mark, [DISK_VARIABLE]: disk };
      // Use a separate process group so that descendants can be killed and Ctrl-C does not reach
      // the node. On Windows, a hidden console keeps Ctrl-C away, and a child that is not detached
      // ends with this process.
      const options = { cwd: dir, env, detached: hasProcessGroups(), windowsHide: true };
      return spawn(file, args, options).once("error", onError);
    } catch (error) {
      queueMicrotask(() => onError(error as Error));
      return undefined;
    }
  }

  #end(): void {
    this.#isClosed = true;
    this.#stoppedMs ??= performance.now();
    this.#unwritten = "";
    for (const timer of this.#timers) clearTimeout(timer);
    this.#stdin?.destroy();
    this.#stdout?.destroy();
  }

  #setTimer(ms: number, action: () => void): void {
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      action();
    }, ms);
    this.#timers.add(timer);
  }
}

/** Waits for a promise for at most `ms` milliseconds. */
async function waitAtMost(ms: number, pending: Promise<void>): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  // Handle pending I/O before giving up, in case the event loop stalled for the whole time.
  const limit = setTimeout(() => setImmediate(resolve), ms);
  await Promise.race([pending, promise]);
  clearTimeout(limit);
}
