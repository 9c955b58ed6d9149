/**
 * Tracks which simulated process the running code belongs to, and routes built-in functions to it.
 *
 * @module
 */
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { EventEmitter } from "node:events";
import { constants } from "node:os";
import type { Readable } from "node:stream";
import { inspect } from "node:util";
import type { Cancel } from "../../../lib/environment.ts";
import { type Random, seededRandom } from "../../../lib/random.ts";
import type { SimulatedCluster } from "../../cluster/simulated_cluster.ts";
import type { SimulatedHost } from "../../cluster/simulated_host.ts";
import type { SimulatedProcess } from "../../cluster/simulated_process.ts";
import { NO_ESCAPE, NO_EXCEPTION, NOT_SIMULATED } from "../../../lib/simulation/exceptions.ts";
import type { EvidenceRecorder } from "../evidence.ts";
import {
  describeCall,
  describeUncaught,
  errorWithStack,
  type PendingRefusal,
  refusalBehind,
} from "./refusals.ts";

/** The state that all processes of one run share. */
export interface ProgramContext {
  readonly cluster: SimulatedCluster;
  /** The process whose callback, or the microtasks after it, the event loop is running. */
  active: ProgramProcess | undefined;
  isOver: boolean;
  readonly evidence: EvidenceRecorder;
  /** The exit code of the real process. */
  exitCode: typeof process.exitCode;
  /** Asked before, after and between the steps of writes. Returns a function if a fault is to strike. */
  faultAtWrite?: (host: SimulatedHost, medium: WriteMedium) => (() => void) | undefined;
  /** Called before each turn of a process. */
  beforeTurn?: (process: ProgramProcess) => void;
  /** The refusals that take effect if the run fails with the error message that is their key. */
  readonly refusals: Map<string, PendingRefusal>;
  /** Adds a line to the trace but not to its hash, because output may contain real paths. */
  print(host: string, text: string): void;
  /** Adds a line to the trace. The text is hashed, so it must not contain real paths or times. */
  note(host: string, text: string): void;
  /** Ends the run with a failure that the simulated code cannot catch. */
  fail(checker: string, error: unknown, host: string): void;
}

export type WriteMedium = "disk" | "network";

export interface ProgramProcessOptions {
  /** Whether the process runs a function of the test, which may share the test's variables. */
  readonly isTestCode: boolean;
  /** The process that spawned this one, unless this is the main process of its host. */
  readonly parent?: ProgramProcess;
  /** Whether the process leads a process group of its own. */
  readonly isDetached?: boolean;
  readonly execArgv?: readonly string[];
  readonly argv: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Absolute path of the directory that is on the simulated disk. It is the working directory. */
  readonly dataDirectory: string;
  /** Absolute paths of the real files and directories that the process may read. */
  readonly readOnly: readonly string[];
  /** Receives each line of stdout and stderr, unless that stream is redirected. */
  readonly onOutput: (line: string) => void;
  /**
   * Called with an uncaught error for which the program has no listener. If it returns true, the
   * process exits, as in Node.js. Otherwise the error fails the run.
   */
  readonly toleratesCrash?: (error: unknown) => boolean;
  /** Called once, after the process has ended. */
  readonly onExit: (cause: ProgramExitCause) => void;
}

/** An exit code, the signal that ended the process, or the loss of the whole machine. */
export type ProgramExitCause = number | NodeJS.Signals | "power-cut";

/** A timer, socket or other handle that a process owns. */
export interface ProcessResource {
  /** Returns whether the resource keeps the process alive, like `hasRef` of a libuv handle. */
  hasRef(): boolean;
  /** Frees the resource after its process has ended. It must not call into the process. */
  release(cause: ProgramExitCause): void;
  /** The name under which `process.getActiveResourcesInfo` lists the resource. */
  readonly type?: string;
}

/** The file or pipe to which a child's stdout or stderr goes. */
export interface Redirection {
  /** Returns false if the destination is a pipe without readers. */
  write(bytes: Uint8Array): boolean;
  /** Opens the same destination in another process. */
  shareWith(process: ProgramProcess): Redirection;
}

/** The pipe from which a child's stdin comes. */
export interface InputSource {
  toStream(): Readable;
  /** Takes up to `lengthMax` bytes. Returns `undefined` while a writer has the pipe open. */
  readSync(lengthMax: number): Buffer | undefined;
  /** Opens the same source in another process. */
  shareWith(process: ProgramProcess): InputSource;
}

/** The exit code of Node.js when nothing is left that could settle a top-level `await`. */
const UNSETTLED_TOP_LEVEL_AWAIT = 13;

/** The exit code of Node.js when an `uncaughtException` listener throws. */
const LISTENER_FAILURE = 7;

/** Signals that have no effect on Node.js without a listener. SIGUSR1 would start the inspector. */
const IGNORED_SIGNALS = /^SIG(CHLD|CONT|PIPE|URG|USR1|WINCH|XFSZ)$/;

/** Signals that stop a process that has no listener for them. */
const STOP_SIGNALS = /^SIG(STOP|TSTP|TTIN|TTOU)$/;

const PROCESSES = new AsyncLocalStorage<ProgramProcess | undefined>();

/** A Node.js process on a simulated host. */
export class ProgramProcess {
  readonly run: ProgramContext;
  readonly host: SimulatedHost;
  readonly options: ProgramProcessOptions;
  /** The process that the host started. As in a container, all the others end when it does. */
  readonly main: ProgramProcess;
  /** The main process and its descendants, in the order of their starts. They share this set. */
  readonly processTable: Set<ProgramProcess>;
  /** The destinations of file descriptors 1 and 2, where they are not the host's output. */
  readonly redirections: (Redirection | undefined)[] = [];
  /** The source of stdin, unless it is empty. */
  input: InputSource | undefined;
  /** The event loop, clocks and `Math.random` stream of the process. */
  readonly system: SimulatedProcess;
  /** Source for `node:crypto`. It is separate, so that refilling a pool shifts no other draws. */
  readonly entropy: Random;
  /** The reading of the monotonic clock when the process started. */
  readonly startMs: number;
  /** The process exits once no operation is pending and none of these has a reference. */
  readonly resources = new Set<ProcessResource>();
  /** The listeners that the program added with `process.on`. */
  readonly events = new EventEmitter();
  /** The value of `process.exitCode` between turns. */
  exitCode: typeof process.exitCode;
  /** Whether the entry module is still being evaluated. */
  isLoading = false;
  /** Whether the process has listened on a TCP port, or on a UDP port of its choice. */
  hasListened = false;
  /** Number of times that the current turn has read a clock. */
  clockReadCount = 0;
  /** Whether the current turn runs the callback of `setImmediate`. */
  isInImmediate = false;
  /** The latest write to stdout or stderr. */
  lastOutput: { readonly text: string; readonly atMs: number } | undefined;
  readonly #probes = new Set<string>();
  readonly #locals = new Map<unknown, unknown>();
  #pendingCount = 0;
  #pid: number | undefined;
  /** Number of descendants that this main process has had. */
  #descendantCount = 0;
  /** Whether a signal has stopped the process. */
  #isStopped = false;
  #isHostPaused = false;

  constructor(run: ProgramContext, host: SimulatedHost, options: ProgramProcessOptions) {
    this.run = run;
    this.host = host;
    this.options = options;
    const { parent } = options;
    this.main = parent?.main ?? this;
    this.processTable = (parent?.processTable ?? new Set<ProgramProcess>()).add(this);
    if (parent !== undefined) this.#pid = this.main.pid + ++this.main.#descendantCount;
    this.system = parent === undefined ? host.spawn() : host.spawnChild();
    this.startMs = this.system.platform.nowMs();
    this.entropy = seededRandom(String(this.system.platform.random()));
  }

  /** The pid of a main process is drawn on first use, and its descendants count up from it. */
  get pid(): number {
    return (this.#pid ??= 100 + Math.floor(this.entropy() * 30_000));
  }

  /** The parent's pid, or that of init for a main process or an orphan. */
  get ppid(): number {
    const { parent } = this.options;
    return parent === undefined || parent.hasExited ? 1 : parent.pid;
  }

  get hasExited(): boolean {
    return this.system.hasExited;
  }

  /** Whether nothing keeps the event loop alive. */
  get isIdle(): boolean {
    if (this.#pendingCount > 0) return false;
    for (const resource of this.resources) if (resource.hasRef()) return false;
    return true;
  }

  /** Returns this process's instance of some state, which `create` builds on first use. */
  local<T>(create: (process: ProgramProcess) => T): T {
    return this.#locals.getOrInsertComputed(create, () => create(this)) as T;
  }

  /**
   * Runs `action` as a turn of this process's event loop: later if the process is paused, and never
   * if it has ended. The process stays alive until then. To keep the program's own
   * `AsyncLocalStorage` values, pass a function that is bound with `AsyncResource.bind`.
   */
  after(delayMs: number, action: () => void): void {
    this.#pendingCount += 1;
    this.afterUnref(delayMs, () => {
      this.#pendingCount -= 1;
      action();
    });
  }

  /** Like {@linkcode after}, but it can be canceled and does not keep the process alive. */
  afterUnref(delayMs: number, action: () => void): Cancel {
    return this.system.afterIo(delayMs, () => this.#turn(action));
  }

  /** Runs `action` at once as code of this client, during a turn of the test or another client. */
  enter<T>(action: () => T): T {
    return this.hasExited ? action() : PROCESSES.run(this, action);
  }

  /** Lets a seeded fault strike just before or after a write, which takes too little time to be hit. */
  exposeWrite(medium: WriteMedium): void {
    const strike = this.hasExited ? undefined : this.run.faultAtWrite?.(this.host, medium);
    if (strike !== undefined) outside(strike);
  }

  /** Completes an operation of the thread pool after up to 1 ms, in the caller's async context. */
  complete(action: () => void): void {
    this.after(this.entropy(), AsyncResource.bind(action));
  }

  /** Adds a line to the trace; see {@linkcode ProgramContext.note}. */
  note(text: string): void {
    if (!this.hasExited) this.run.note(this.host.name, text);
  }

  /**
   * Refuses the run because the program left the simulation, and returns an error to throw.
   *
   * @param message Names the call, and says what to do instead if there is a way.
   * @param site An error whose stack shows the call, if that was made in an earlier turn.
   */
  escape(message: string, site = errorWithStack()): Error {
    // Reading a stack calls the program's `Error.prepareStackTrace`, which may read source maps.
    const error = outside(() => describeCall(message, site));
    if (!this.hasExited) this.run.fail(NO_ESCAPE, error, this.host.name);
    return error;
  }

  /** Says once in the trace that the program looked for something that the simulation hides. */
  noteProbe(text: string): void {
    if (this.hasExited || this.#probes.has(text)) return;
    this.#probes.add(text);
    this.run.print(this.host.name, NOT_SIMULATED + text);
  }

  /**
   * Returns `error`, which the program may catch in order to fall back. If the error fails the run
   * instead, the program needs what it was denied, and the run is refused with `message`.
   */
  deny(error: Error, message: string, site = errorWithStack()): Error {
    this.run.refusals.set(error.message, { message, site });
    return error;
  }

  /** Writes a message of Node.js itself to stderr. */
  printError(text: string): void {
    if (this.redirections[2] !== undefined) this.writeRedirected(2, Buffer.from(`${text}\n`));
    else for (const line of text.split("\n")) this.options.onOutput(line);
  }

  /** Writes to a descriptor that is redirected. Returns false if that is a pipe without readers. */
  writeRedirected(fd: 1 | 2, bytes: Uint8Array): boolean {
    this.lastOutput = { text: Buffer.from(bytes).toString(), atMs: this.run.cluster.nowMs() };
    return this.hasExited || this.redirections[fd]!.write(bytes);
  }

  /** Delivers a signal to the program's listeners, or else takes its default action. */
  signal(name: NodeJS.Signals): void {
    if (this.hasExited) return;
    if (name === "SIGKILL") return this.end(name);
    if (name === "SIGCONT" && this.#isStopped) {
      this.#setStopped(false);
      // A process that stopped itself may have nothing left to do, which only a turn finds out.
      this.after(0, () => {});
    }
    if (name !== "SIGSTOP" && this.events.listenerCount(name) > 0)
      this.after(0, () => this.events.emit(name, name, constants.signals[name]));
    else if (STOP_SIGNALS.test(name)) this.#setStopped(true);
    else if (IGNORED_SIGNALS.test(name)) return;
    else if (this.#isStopped) this.after(0, () => this.end(name));
    else this.end(name);
  }

  /** Pauses or resumes all processes of the host. One that a signal has stopped stays stopped. */
  setHostPaused(isPaused: boolean): void {
    this.main.#isHostPaused = isPaused;
    for (const each of this.processTable) each.#setStopped(each.#isStopped);
  }

  #setStopped(isStopped: boolean): void {
    this.#isStopped = isStopped;
    if (isStopped || this.main.#isHostPaused) this.system.pause();
    else this.system.resume();
  }

  /** Calls the program's `exit` listeners and ends the process. Call it during a turn. */
  exit(): void {
    const listeners = this.events.listeners("exit");
    this.events.removeAllListeners("exit");
    for (const listener of listeners) listener.call(process, process.exitCode ?? 0);
    const code = Number(process.exitCode ?? 0);
    // Many programs print the error that they cannot handle, and exit instead of throwing it.
    const last = this.lastOutput;
    if (code !== 0 && last?.atMs === this.run.cluster.nowMs()) {
      const refusal = outside(() => refusalBehind(this.run.refusals, new Error(last.text)));
      if (refusal !== undefined) this.run.fail(NO_ESCAPE, refusal, this.host.name);
    }
    this.end(code);
  }

  /** Ends the process at once. Its pending callbacks never run. */
  end(cause: ProgramExitCause): void {
    if (this.hasExited) return;
    this.system.kill();
    outside(() => {
      for (const resource of this.resources) resource.release(cause);
      this.resources.clear();
      if (this === this.main)
        for (const each of this.processTable) each.end(cause === "power-cut" ? cause : "SIGKILL");
      this.options.onExit(cause);
    });
  }

  #turn(action: () => void, isFinal = false): void {
    const { run } = this;
    run.beforeTurn?.(this);
    activate(run, this);
    this.isInImmediate = false;
    this.clockReadCount = 0;
    // The microtasks of this turn run before the next timer of the cluster.
    run.cluster.after(0, () => this.#endTurn(isFinal));
    try {
      PROCESSES.run(this, action);
    } catch (error) {
      this.onUncaught(error);
    }
  }

  #endTurn(isFinal: boolean): void {
    activate(this.run, undefined);
    if (this.options.isTestCode || !this.system.isRunning || !this.isIdle) return;
    if (!isFinal) return this.#turn(() => this.events.emit("beforeExit", this.exitCode ?? 0), true);
    if (this.isLoading) this.exitCode ??= UNSETTLED_TOP_LEVEL_AWAIT;
    this.#turn(() => this.exit());
  }

  /** Passes an uncaught error to the program's listeners, or else ends the process or the run. */
  onUncaught(error: unknown, origin: NodeJS.UncaughtExceptionOrigin = "uncaughtException"): void {
    // `process.exit` stops its caller by throwing.
    if (this.hasExited || this.#endRunIfFatal(error)) return;
    PROCESSES.run(this, () => {
      try {
        this.events.emit("uncaughtExceptionMonitor", error, origin);
        if (!this.events.emit("uncaughtException", error, origin)) this.#crash(error, 1);
        else this.#recordHandled(error);
      } catch (thrown) {
        this.#crash(thrown, LISTENER_FAILURE);
      }
    });
  }

  /** Passes an unhandled rejection to the program's listeners, or else treats it as uncaught. */
  onUnhandledRejection(reason: unknown, promise: unknown): void {
    if (this.hasExited || this.#endRunIfFatal(reason)) return;
    if (this.events.listenerCount("unhandledRejection") === 0)
      return this.onUncaught(toRejectionError(reason), "unhandledRejection");
    this.#recordHandled(reason);
    try {
      this.events.emit("unhandledRejection", reason, promise);
    } catch (error) {
      this.onUncaught(error);
    }
  }

  /** Ends the run for a refusal or a failed check, which no listener or restart may hide. */
  #endRunIfFatal(error: unknown): boolean {
    const refusal = outside(() => refusalBehind(this.run.refusals, error));
    const isCheck = this.options.isTestCode || (Object(error) as Error).name === "AssertionError";
    if (refusal !== undefined) this.run.fail(NO_ESCAPE, refusal, this.host.name);
    else if (isCheck) this.run.fail(NO_EXCEPTION, error, this.host.name);
    return refusal !== undefined || isCheck;
  }

  #recordHandled(error: unknown): void {
    this.run.evidence.recordError(this.host.name, `handled an uncaught ${nameOfError(error)}`);
  }

  #crash(error: unknown, exitCode: number): void {
    if (this.hasExited || this.#endRunIfFatal(error)) return;
    if (this.options.toleratesCrash?.(error) !== true)
      return this.run.fail(NO_EXCEPTION, error, this.host.name);
    this.run.evidence.recordError(this.host.name, `died of an uncaught ${nameOfError(error)}`);
    if (this !== this.main) this.printError(outside(() => describeUncaught(error)));
    else
      this.options.onOutput(`uncaught ${error instanceof Error ? String(error) : inspect(error)}`);
    process.exitCode = exitCode;
    try {
      if (exitCode !== LISTENER_FAILURE) this.exit();
    } catch {
      // Node.js ignores the errors of exit listeners while it is dying of another error.
    }
    this.end(exitCode);
  }
}

/** Wraps the reason of an unhandled rejection as Node.js does, unless it is an error. */
function toRejectionError(reason: unknown): unknown {
  if (Object.hasOwn(Object(reason) as object, "stack")) return reason;
  const text = typeof reason === "string" ? reason : inspect(reason);
  const error = new Error(`a promise was rejected with the reason "${text}"`, { cause: reason });
  return Object.assign(error, {
    name: "UnhandledPromiseRejection",
    code: "ERR_UNHANDLED_REJECTION",
  });
}

/** Returns the class and code of an error. Its message would make every occurrence distinct. */
function nameOfError(error: unknown): string {
  const { name = "value", code } = Object(error) as Partial<NodeJS.ErrnoException>;
  return typeof code === "string" ? `${name} ${code}` : name;
}

/** `process.exitCode` cannot be redefined, so its value is swapped along with the active process. */
export function activate(run: ProgramContext, next: ProgramProcess | undefined): void {
  (run.active ?? run).exitCode = process.exitCode;
  run.active = next;
  const { exitCode } = next ?? run;
  if (process.exitCode !== exitCode) process.exitCode = exitCode;
}

/** Returns the process that the running code belongs to, or `undefined` outside a simulation. */
export function currentProcess(): ProgramProcess | undefined {
  const process = PROCESSES.getStore();
  if (process !== undefined && process.run.active !== process) reportForeignTurn(process);
  return process;
}

/** Fails the run if code of `process` was resumed by something other than its own event loop. */
function reportForeignTurn(process: ProgramProcess): void {
  const { active, isOver } = process.run;
  if (isOver || (process.options.isTestCode && active?.options.isTestCode === true)) return;
  outside(() =>
    process.escape(
      active === undefined
        ? "the code awaited real work, such as import() or a promise from outside the simulation"
        : `state is shared between hosts: ${active.host.name} resumed code of ${process.host.name}`,
    ),
  );
}

/** Runs `action` with the real built-ins. */
export function outside<T>(action: () => T): T {
  return PROCESSES.run(undefined, action);
}

/** A replacement for a built-in function. `real` is bound to `self`. */
export type SimulatedCall<Self, Args> = (
  process: ProgramProcess,
  args: Args,
  real: (...args: unknown[]) => unknown,
  self: Self,
) => unknown;

/** Changes built-ins for as long as simulations run. Outside a process, they behave as before. */
export class Patches {
  /** The setters of all patched properties. They keep the values of the processes apart. */
  static readonly setters = new WeakSet<object>();
  readonly #undo: (() => void)[] = [];

  /** Sends the calls of `owner[name]` that simulated processes make to `simulated`. */
  // oxlint-disable-next-line typescript/no-unnecessary-type-parameters
  route<Self extends object, Args extends unknown[] = unknown[]>(
    owner: Self,
    name: PropertyKey,
    simulated: SimulatedCall<Self, Args>,
  ): void {
    const original = Reflect.get(owner, name) as (...args: unknown[]) => unknown;
    const value = new Proxy(original, {
      apply(target, self: Self, args: Args) {
        const process = currentProcess();
        if (process === undefined) return Reflect.apply(target, self, args);
        return simulated(process, args, (...given) => Reflect.apply(target, self, given), self);
      },
    });
    this.define(owner, name, { value, writable: true });
  }

  /** Like {@linkcode route}, for `new owner[name]()`. */
  routeNew(owner: object, name: PropertyKey, simulated: SimulatedCall<undefined, unknown[]>): void {
    const value = new Proxy(Reflect.get(owner, name) as new (...args: unknown[]) => object, {
      construct(target, args, newTarget) {
        const real = (...given: unknown[]): object => Reflect.construct(target, given, newTarget);
        const process = currentProcess();
        return process ? (simulated(process, args, real, undefined) as object) : real(...args);
      },
    });
    this.define(owner, name, { value, writable: true });
  }

  /** Gives each process its own value of `owner[name]`, which `create` builds on first use. */
  localize(owner: object, name: PropertyKey, create: (process: ProgramProcess) => unknown): void {
    const before = Object.getOwnPropertyDescriptor(owner, name);
    const shared = { value: before?.value as unknown };
    const createSlot = (process: ProgramProcess) => ({ value: create(process) });
    const slot = () => currentProcess()?.local(createSlot) ?? shared;
    this.define(owner, name, {
      get: () => (slot() === shared && before?.get ? before.get.call(owner) : slot().value),
      set: (value: unknown) => (slot().value = value),
    });
  }

  /** Makes every call of the listed functions fail the run. `label` is the name of `owner`. */
  refuse(owner: object, label: string, names: readonly string[], advice = ""): void {
    for (const name of names.filter((each) => each in owner)) {
      const fail = (process: ProgramProcess): never => {
        throw process.escape(`${label}.${name} is not simulated${advice && `; ${advice}`}`);
      };
      this.route(owner, name, fail);
      if (/^[A-Z]/.test(name)) this.routeNew(owner, name, fail);
    }
  }

  /** Defines a property until {@linkcode restore} is called. */
  define(owner: object, name: PropertyKey, descriptor: PropertyDescriptor): void {
    const before = Object.getOwnPropertyDescriptor(owner, name);
    const enumerable = before?.enumerable ?? false;
    // oxlint-disable-next-line typescript/unbound-method
    if (descriptor.set !== undefined) Patches.setters.add(descriptor.set);
    Object.defineProperty(owner, name, { configurable: true, enumerable, ...descriptor });
    this.onRestore(() => {
      if (before === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, before);
    });
  }

  onRestore(undo: () => void): void {
    this.#undo.push(undo);
  }

  restore(): void {
    for (const undo of this.#undo.splice(0).reverse()) undo();
  }
}
