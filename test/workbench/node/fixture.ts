/**
 * Test fixtures: an in-process node with a manual clock, and `hearsay node` child processes.
 *
 * @module
 */
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Writable } from "node:stream";
import { onTestFinished } from "vitest";

import { NodeRuntime } from "../../../workbench/node/node_runtime.ts";
import type { Body, Message } from "../../../workbench/node/message.ts";
import type { NodeProgram } from "../../../workbench/node/node.ts";
import { tempDirectory } from "../../support/hearsay.ts";

const SHIM = join(import.meta.dirname, "../../../bin/hearsay.mjs");

interface Timer {
  readonly dueMs: number;
  readonly action: () => void;
}

/** A node runtime with a fake environment that records messages, logs and errors. */
export class NodeHarness {
  readonly node: NodeRuntime;
  readonly sent: Message[] = [];
  readonly logged: string[] = [];
  readonly errors: unknown[] = [];
  nowMs = 0;
  #timers: Timer[] = [];

  constructor(program: NodeProgram, { args = [] as readonly string[], random = 0 } = {}) {
    this.node = new NodeRuntime(program, {
      args,
      nowMs: () => this.nowMs,
      random: () => random,
      after: (delayMs, action) => {
        const timer = { dueMs: this.nowMs + delayMs, action };
        this.#timers.push(timer);
        return () => {
          this.#timers = this.#timers.filter((each) => each !== timer);
        };
      },
      send: (message) => this.sent.push(JSON.parse(JSON.stringify(message)) as Message),
      log: (text) => this.logged.push(text),
      onError: (error) => this.errors.push(error),
    });
  }

  /** Number of pending timers. */
  get pendingTimers(): number {
    return this.#timers.length;
  }

  /** Returns and clears the message bodies sent so far. */
  bodies(): Body[] {
    return this.sent.splice(0).map(({ body }) => body);
  }

  receive(body: Body, src = "c1"): void {
    this.node.receive({ src, dest: this.node.id || "n1", body });
  }

  init(ids: readonly string[] = ["n1", "n2", "n3"]): void {
    this.receive({ type: "init", msg_id: 1, node_id: "n1", node_ids: ids }, "c0");
  }

  /** Advances the clock, firing timers in order and flushing promises after each. */
  async advance(ms: number): Promise<void> {
    const endMs = this.nowMs + ms;
    for (;;) {
      await nextTurn();
      const [next] = this.#timers.toSorted((a, b) => a.dueMs - b.dueMs);
      if (next === undefined || next.dueMs > endMs) break;
      this.#timers = this.#timers.filter((each) => each !== next);
      this.nowMs = Math.max(this.nowMs, next.dueMs);
      next.action();
    }
    this.nowMs = endMs;
  }
}

/** Creates an initialized node and discards its `init_ok`. */
export function startInitializedNode(
  program: NodeProgram,
  options?: { args?: readonly string[]; random?: number },
): NodeHarness {
  const harness = new NodeHarness(program, options);
  harness.init();
  harness.sent.length = 0;
  return harness;
}

/** Waits one event-loop turn, so that pending promise callbacks run. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}

/** A stream that completes each write only when `take` is called. */
export class ManualStream extends Writable {
  readonly writes: string[] = [];
  take = (): void => {};

  override _write(chunk: Buffer, _encoding: string, taken: () => void): void {
    this.writes.push(chunk.toString());
    this.take = taken;
  }
}

/** A child process and its output so far. */
export interface NodeProcess {
  readonly child: ChildProcessWithoutNullStreams;
  readonly stdout: () => string;
  readonly stderr: () => string;
  /** Resolves with the process's exit code, or with the name of the signal that killed it. */
  readonly closed: Promise<number | string | null>;
  send(body: Body): void;
  /** Returns the bodies of all messages that the process has sent. */
  bodies(): Body[];
}

/** Writes a module and runs it with `hearsay node`. */
export function startNode(source: string, ...args: string[]): NodeProcess {
  return startNodeFile(writeModule(source), ...args);
}

/** Writes a module to a new temporary directory and returns its path. */
export function writeModule(source: string, name = "node.ts"): string {
  const file = join(tempDirectory(), name);
  writeFileSync(file, source);
  return file;
}

export function startNodeFile(file: string, ...args: string[]): NodeProcess {
  const child = spawn(process.execPath, [SHIM, "node", file, ...args]);
  let stdout = "";
  let stderr = "";
  child.stdout.setEncoding("utf8").on("data", (text: string) => (stdout += text));
  child.stderr.setEncoding("utf8").on("data", (text: string) => (stderr += text));
  // Ignore EPIPE: the child may exit before reading all input.
  child.stdin.on("error", () => {});
  const closed = new Promise<number | string | null>((resolve) => {
    child.once("close", (code, signal) => resolve(code ?? signal));
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  return {
    child,
    stdout: () => stdout,
    stderr: () => stderr,
    closed,
    send: (body) => void child.stdin.write(`${JSON.stringify({ src: "c1", dest: "n1", body })}\n`),
    bodies: () =>
      stdout
        .split("\n")
        .slice(0, -1)
        .map((line) => (JSON.parse(line) as Message).body),
  };
}

export const INIT: Body = { type: "init", msg_id: 1, node_id: "n1", node_ids: ["n1"] };
