/**
 * Starts node_program.ts in a child process and sends it requests and signals.
 *
 * @module
 */
import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";

import type { MeshOptions } from "../../../mesh/mod.ts";
import type { Commands } from "./node_program.ts";

const PROGRAM = join(import.meta.dirname, "node_program.ts");

export class NodeProcess {
  readonly #child: ChildProcess;
  readonly #exited: Promise<undefined>;
  readonly #pending = new Map<number, (result: never) => void>();
  #nextRequestId = 0;

  constructor(options: MeshOptions) {
    this.#child = fork(PROGRAM, [JSON.stringify(options)], {
      execArgv: [],
      // Most of the test's CPU time is process startup.
      env: {
        NODE_COMPILE_CACHE: join(import.meta.dirname, "../../../.cache/compile"),
        ...process.env,
      },
    });
    this.#exited = new Promise((resolve) => this.#child.on("exit", () => resolve(undefined)));
    this.#child.on("message", ([id, result]: [number, never]) => {
      this.#pending.get(id)!(result);
      this.#pending.delete(id);
    });
  }

  /** Whether the process exited without being killed. */
  get hasCrashed(): boolean {
    return this.#child.exitCode !== null;
  }

  /** Returns the result of a command, or `undefined` if the process exits first. */
  request<K extends keyof Commands>(
    command: K,
    ...args: Parameters<Commands[K]>
  ): Promise<Awaited<ReturnType<Commands[K]>> | undefined> {
    const id = this.#nextRequestId++;
    const response = new Promise<never>((resolve) => this.#pending.set(id, resolve));
    // Sending fails only if the process has exited.
    this.#child.send([id, command, ...args], () => {});
    return Promise.race([response, this.#exited]);
  }

  signal(signal: "SIGSTOP" | "SIGCONT"): void {
    this.#child.kill(signal);
  }

  async kill(): Promise<void> {
    this.#child.kill("SIGKILL");
    await this.#exited;
  }
}
