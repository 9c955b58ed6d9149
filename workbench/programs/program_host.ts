/**
 * A simulated host and the supervisor of its process, which starts, stops and restarts it.
 *
 * @module
 */
import { fileURLToPath } from "node:url";
import { diskPath } from "../cluster/simulated_directories.ts";
import type { SimulatedHost } from "../cluster/simulated_host.ts";
import { eraseDisk, type FaultableHost } from "./faults.ts";
import { type ProgramContext, type ProgramExitCause, ProgramProcess } from "./runtime/context.ts";
import { initialImage } from "./runtime/file_paths.ts";
import { importModule } from "./runtime/modules.ts";

/** How a program is started. Relative paths are resolved against the file that calls `host`. */
export interface ProgramHostOptions {
  /** Command-line arguments, which follow the program's path in `process.argv`. @default [] */
  readonly args?: readonly string[];
  /** The whole environment. Nothing is inherited from the real process. @default {} */
  readonly env?: Readonly<Record<string, string>>;
  /** Absolute path of the directory on the simulated disk, and the working directory. @default "/data" */
  readonly dataDirectory?: string;
  /**
   * Files that are on the disk before the first start, such as `{ ".env": "PORT=80" }`. A relative
   * path starts at `dataDirectory`. A restart does not write them again.
   *
   * @default {}
   */
  readonly files?: Readonly<Record<string, string | Uint8Array>>;
  /** Real files and directories that the program may read, besides `node_modules`. @default [] */
  readonly readOnly?: readonly (string | URL)[];
  /** Receives each line of stdout and stderr, which also appear in the trace. */
  readonly onOutput?: (line: string) => void;
  /**
   * Restarts the program this long after it exits by itself or dies of an uncaught error, as a
   * supervisor would. Without it, such an error or a nonzero exit code fails the run. An uncaught
   * `AssertionError` always does.
   */
  readonly restartDelayMs?: number;
}

/** The program of a host. */
export interface HostProgram {
  readonly url: URL;
  /** Runs in each new process. @default an import of `url` */
  readonly main?: (process: ProgramProcess) => Promise<unknown>;
  /** Replaces the primary of a Redis host, in a turn of its process. */
  readonly failOver?: (process: ProgramProcess, lagMs?: number) => void;
}

/** Time for which the programs keep running after the test has returned, because they may still fail. */
export const SETTLE_MS = 5000;

/** Time for which a program may keep failing after the test, because it may be waiting for another to start. */
export const RECOVERY_MS = 30_000;

/** Time after which a program counts as started, because a top-level `await` may never end. */
const STARTUP_MS_MAX = 5000;

/** Age at which Linux writes unsynced data to the disk (`vm.dirty_expire_centisecs`). */
export const WRITE_BACK_MS = 30_000;

/**
 * After the test has returned, the restart delay starts from this value and doubles with each
 * failure, as in Docker. A crash loop would otherwise load the program thousands of times.
 */
const BACKOFF_MS = 100;

/** A host and the process that it runs. */
export class ProgramHost implements FaultableHost {
  readonly machine: SimulatedHost;
  /** The program's file, or `undefined` for a client. */
  readonly url: URL | undefined;
  process!: ProgramProcess;
  changeCount = 0;
  /** Whether the test has returned, so that failures count toward a crash loop. */
  isSettling = false;
  /** The times of the failures since then after which the supervisor restarted the program. */
  readonly failuresMs: number[] = [];
  /** The time until which the program must stay up to have recovered from its last failure. */
  recoveredMs = -Infinity;
  lastError: unknown;
  readonly #run: ProgramContext;
  readonly #main: HostProgram["main"];
  readonly #failOver: HostProgram["failOver"];
  readonly #options: ProgramHostOptions;
  /** Called when the current process ends. */
  #exitListeners: (() => void)[] = [];
  #isStopping = false;
  /** Whether an earlier process listened on a port. */
  #isServer = false;
  /** The error of which the current process is dying. */
  #uncaught: { readonly error: unknown } | undefined;

  constructor(
    run: ProgramContext,
    name: string,
    program?: HostProgram,
    options: ProgramHostOptions = {},
  ) {
    const url = program?.url;
    this.#main = program?.main;
    this.#failOver = program?.failOver;
    this.machine = run.cluster.host(name);
    this.url = url;
    this.#run = run;
    this.#options = options;
    if (options.files !== undefined)
      this.machine.disk.restore(initialImage(options.files, options.dataDirectory ?? "/data"));
    run.cluster.dns.set(name, [this.machine.ip]);
    if (url === undefined) this.#spawn([process.execPath], process.env as Record<string, string>);
  }

  get state(): FaultableHost["state"] {
    if (this.process.hasExited || this.#isStopping) return "down";
    return this.process.system.isPaused ? "paused" : "running";
  }

  /** Whether the program is paused, or was ended by something other than itself. */
  get isFaulted(): boolean {
    return this.#isStopping || this.state === "paused";
  }

  /** Starts the program, and calls `onStarted` once its entry module has run or it has ended. */
  start(onStarted: () => void = () => {}, shouldEraseDisk = false): void {
    const url = this.url!;
    const { args = [], env = {} } = this.#options;
    if ((this.process as ProgramProcess | undefined) !== undefined) this.crash();
    if (shouldEraseDisk) eraseDisk(this.#run, this.machine);
    const started = this.#spawn([process.execPath, fileURLToPath(url), ...args], env);
    started.note("starts");
    let isStarting = true;
    const finish = (): void => {
      if (isStarting) onStarted();
      isStarting = false;
    };
    this.#exitListeners.push(finish);
    this.#run.cluster.after(STARTUP_MS_MAX, finish);
    started.isLoading = true;
    started.after(started.entropy(), () => {
      void (this.#main?.(started) ?? importModule(started, url.href, url.href, true))
        .catch((error: unknown) => started.onUncaught(error))
        .then(() => (started.isLoading = false))
        .then(finish);
    });
  }

  /** @param kind The name of the fault in the report, unless a start follows at once. */
  crash(kind?: string): void {
    if (kind !== undefined && !this.process.hasExited) this.#startOutage(kind);
    this.changeCount += 1;
    this.#isStopping = true;
    this.process.note("crashes");
    this.process.end("SIGKILL");
  }

  powerCut(kind: string): void {
    if (!this.process.hasExited) this.#startOutage(kind);
    this.changeCount += 1;
    this.#isStopping = true;
    this.#run.note(this.machine.name, "loses power");
    this.process.end("power-cut");
    this.machine.powerCut(WRITE_BACK_MS);
  }

  stop(onExit: () => void): void {
    this.changeCount += 1;
    this.#isStopping = true;
    if (this.process.hasExited) return onExit();
    this.#exitListeners.push(() => this.#startOutage("sim.stop"), onExit);
    this.process.note("receives SIGTERM");
    this.process.signal("SIGTERM");
  }

  pause(kind: string): void {
    if (this.process.system.isRunning) this.#startOutage(kind);
    this.changeCount += 1;
    if (this.process.system.isRunning) this.process.note("is paused");
    this.process.setHostPaused(true);
  }

  resume(): void {
    const wasPaused = this.process.system.isPaused;
    this.process.setHostPaused(false);
    if (!wasPaused || !this.process.system.isRunning) return;
    this.process.note("resumes");
    this.#run.evidence.endOutage(this.machine.name);
  }

  #startOutage(kind: string): void {
    this.#run.evidence.startOutage(this.machine.name, kind);
  }

  get canFailOver(): boolean {
    return this.#failOver !== undefined;
  }

  /** Fails a Redis host over if it is serving, and returns whether it was. */
  failOver(lagMs?: number): boolean {
    const { process } = this;
    if (this.state !== "running" || process.isLoading) return false;
    process.after(0, () => this.#failOver!(process, lagMs));
    return true;
  }

  #spawn(argv: string[], env: Readonly<Record<string, string>>): ProgramProcess {
    const { dataDirectory = "/data", readOnly = [], onOutput, restartDelayMs } = this.#options;
    const { cluster, evidence } = this.#run;
    const startMs = cluster.nowMs();
    evidence.endOutage(this.machine.name);
    this.changeCount += 1;
    this.#isStopping = false;
    this.#uncaught = undefined;
    return (this.process = new ProgramProcess(this.#run, this.machine, {
      isTestCode: this.url === undefined,
      argv,
      env: { ...env },
      dataDirectory: diskPath(dataDirectory),
      readOnly: readOnly.map((url) => diskPath(fileURLToPath(url))),
      onOutput: (line) => {
        this.#run.print(this.machine.name, `> ${line}`);
        onOutput?.(line);
      },
      toleratesCrash: (error) => {
        if (restartDelayMs === undefined || this.#isStopping) return false;
        this.#uncaught = { error };
        return true;
      },
      onExit: (cause) => this.#onExit(cause, cluster.nowMs() - startMs),
    }));
  }

  #onExit(cause: ProgramExitCause, uptimeMs: number): void {
    const run = this.#run;
    const { name } = this.machine;
    const exited = this.process;
    if (run.isOver) return;
    this.#isServer ||= exited.hasListened;
    for (const listener of this.#exitListeners.splice(0)) listener();
    if (cause === "power-cut" || (cause === "SIGKILL" && this.#isStopping)) return;
    const text = typeof cause === "number" ? `exits with code ${cause}` : `is ended by ${cause}`;
    run.note(name, text);
    const { restartDelayMs } = this.#options;
    if (restartDelayMs !== undefined && !this.#isStopping) {
      // A server that only logs the error of its start has nothing left to do, and exits with 0.
      const hasFailed = cause !== 0 || (this.#isServer && !exited.hasListened);
      const backoffMs = hasFailed && this.isSettling ? BACKOFF_MS * 2 ** this.failuresMs.length : 0;
      const delayMs = Math.max(restartDelayMs, backoffMs);
      run.cluster.after(delayMs, () => {
        if (this.process === exited && !this.#isStopping) this.start();
      });
      if (!hasFailed) return;
      const how = cause === 0 ? `${text} before it listens,` : text;
      const { error } = this.#uncaught ?? {
        error: new Error(`${name} ${how} after every restart`),
      };
      // An uncaught error has been counted already.
      if (this.#uncaught === undefined)
        run.evidence.recordError(
          name,
          typeof cause === "number" ? `exited with code ${cause}` : `was ended by ${cause}`,
        );
      this.lastError = error;
      if (this.isSettling) this.failuresMs.push(run.cluster.nowMs());
      // The next process may fail at the same age, for example at the first run of a periodic job.
      this.recoveredMs =
        run.cluster.nowMs() + delayMs + Math.min(uptimeMs, RECOVERY_MS) + SETTLE_MS;
    }
    // A program that is asked to stop may exit with 143, which is how shells report SIGTERM.
    else if (cause !== 0 && !(this.#isStopping && (cause === "SIGTERM" || cause === 143)))
      run.fail("exit_code", new Error(`${name} ${text}; set restartDelayMs to allow that`), name);
  }
}
