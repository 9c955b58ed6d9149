/**
 * Manages the child processes used by benchmarks and kills them when the parent exits.
 *
 * @module
 */
import { type ChildProcess, spawn } from "node:child_process";
import { join } from "node:path";
import { withDeadline } from "../lib/platform/deadline.ts";

/** Default request timeout, long enough for a busy machine. */
const REQUEST_TIMEOUT_MS = 60_000;

/** Running child processes, to be killed on exit. */
const children = new Set<ChildProcess>();

process.on("exit", killChildren);

/** Registers `child` with {@linkcode killChildren} and returns it. */
export function track<Child extends ChildProcess>(child: Child): Child {
  children.add(child);
  child.once("exit", () => children.delete(child));
  return child;
}

/** Kills all tracked processes, such as those that a failed benchmark left behind. */
export function killChildren(): void {
  for (const child of children) child.kill("SIGKILL");
}

/** The parent's handle to a child process. */
export class Peer {
  readonly pid: number;
  readonly #process: ChildProcess;
  readonly #exited: Promise<void>;

  /**
   * @param file A script in this directory that calls {@linkcode serve}.
   * @param settings Passed to the script as a single JSON argument.
   * @param launcher Prefix for the command line, such as `nsenter` and its options.
   */
  constructor(
    file: string,
    settings: object,
    env: NodeJS.ProcessEnv = {},
    launcher: readonly string[] = [],
  ) {
    const script = [join(import.meta.dirname, file), JSON.stringify(settings)];
    const [command, ...args] = [...launcher, process.execPath, ...process.execArgv, ...script];
    this.#process = spawn(command!, args, {
      env: { ...process.env, ...env },
      stdio: ["inherit", "inherit", "inherit", "ipc"],
    });
    this.pid = this.#process.pid ?? 0;
    track(this.#process).setMaxListeners(0);
    this.#exited = new Promise((resolve) => this.#process.once("exit", () => resolve()));
  }

  /** Sends a request and waits for the reply. Only one request may be pending at a time. */
  request<Reply>(request: object, timeoutMs: number = REQUEST_TIMEOUT_MS): Promise<Reply> {
    const { promise, resolve, reject } = Promise.withResolvers<Reply>();
    this.#process.once("message", (reply) => resolve(reply as Reply));
    void this.#exited.then(() => reject(new Error(`benchmark process ${this.pid} exited`)));
    this.send(request);
    return withDeadline(promise, timeoutMs, `requesting ${JSON.stringify(request)}`);
  }

  /** Sends a message without waiting for a reply. */
  send(message: object, done?: () => void): void {
    if (this.#process.connected) this.#process.send(message, () => done?.());
  }

  async end(): Promise<void> {
    this.#process.kill("SIGKILL");
    await this.#exited;
  }
}

/** Returns the settings that the parent passed to this child process. */
export function peerSettings(): unknown {
  return JSON.parse(process.argv[2] ?? "{}");
}

/** Handles requests in a child process until the parent disconnects. */
export function serve(handler: (request: never) => object | Promise<object>): void {
  process.on("disconnect", () => process.exit(0));
  process.on("message", (request) => {
    void Promise.resolve(handler(request as never)).then((reply) => process.send!(reply));
  });
}
