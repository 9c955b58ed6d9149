/**
 * Runs Node.js child processes on their parent's host, and delivers signals between processes. Only
 * `ChildProcess.prototype.spawn` and its handle are replaced, so `fork`, `spawn` and `execFile` still
 * check their own arguments and implement options such as `timeout` and `maxBuffer`.
 *
 * @module
 */
import { AsyncResource } from "node:async_hooks";
import childProcess from "node:child_process";
import cluster from "node:cluster";
import fs from "node:fs";
import { constants } from "node:os";
import { basename, isAbsolute } from "node:path";
import type { Readable, Writable } from "node:stream";
import { pathToFileURL } from "node:url";
import { diskPath, systemPath } from "../../cluster/simulated_directories.ts";
import { errnoOf } from "./addresses.ts";
import {
  outside,
  type Patches,
  type ProcessResource,
  type ProgramExitCause,
  ProgramProcess,
  type Redirection,
} from "./context.ts";
import { realTwinOf } from "./file_paths.ts";
import { redirectionTo } from "./files.ts";
import { resolveRequire } from "./module_files.ts";
import { importModule } from "./modules.ts";
import { type ChannelEnd, openChannel, Pipe, PipeReader, PipeWriter } from "./pipes.ts";
import { privateBinding } from "./sockets.ts";

/** The private members of `ChildProcess` that are used here. */
export interface ChildInternals extends childProcess.ChildProcess {
  _handle: {
    onexit?: OnExit;
    asyncReset?(resource: object): void;
    close(): void;
    kill(signal: number): number;
  };
  /** The `close` event is emitted once the exit and the ends of all pipes have been counted. */
  _closesNeeded: number;
  _closesGot: number;
}

type OnExit = (code: number, signal: string) => void;

/** The options that `spawn` passes on after it has checked them. */
interface SpawnRequest extends childProcess.SpawnOptions {
  readonly file: string;
  /** The command line, including the name of the program. */
  readonly args: string[];
  readonly envPairs: string[];
}

/** What a child runs. */
interface Command {
  readonly execArgv: string[];
  /** The absolute path of the script as it was given, and the script's arguments. */
  readonly args: string[];
  readonly env: Record<string, string>;
  /** The real file of the script, or `undefined` if it is missing. */
  readonly file: string | undefined;
}

/** Flags that only tune memory or diagnostics, so a program behaves the same without them. */
const HARMLESS_FLAGS = [
  /^--((max|min|initial)-(old-space|semi-space|heap)-size|heap-growing-percent|stack-size)=\d+$/,
  /^--(optimize-for-size|(no-)?enable-source-maps|(experimental-)?strip-types)$/,
  /^--((no|trace)-(warnings|deprecation)|trace-uncaught|disable-warning=.+)$/,
];

/** Node.js takes between this time and twice as long to start. */
const STARTUP_MS_MIN = 20;

/** Time until a parent learns of an exit. It reads the child's last messages first, as on Linux. */
const REAP_MS = 0.1;

/** The async context in which this module was loaded, which belongs to no run. */
const OUTER_CONTEXT = new AsyncResource("SimulatorModule");

/** The events whose listeners make the IPC channel keep a child alive. */
const CHANNEL_EVENTS = new Set<unknown>(["message", "disconnect"]);

const DISCARD: Redirection = { write: () => true, shareWith: () => DISCARD };

export function patchChildProcesses(patches: Patches): void {
  const prototype = childProcess.ChildProcess.prototype as ChildInternals;
  patches.route(prototype, "spawn", (parent, [request]: [SpawnRequest], _real, self) =>
    spawn(parent, request, self),
  );
  patches.route(process, "_kill", (sender, [pid, signal]: [number | string, number]) =>
    kill(sender, Number(pid), signal),
  );
  const synchronous = ["spawnSync", "execSync", "execFileSync"];
  const advice = "start a Node.js script with fork, spawn or execFile";
  patches.refuse(childProcess, "child_process", ["exec", ...synchronous], advice);
  patches.refuse(cluster, "cluster", ["fork"], advice);
  // Every `ChildProcess` creates a native handle, which is harmless unless it is started.
  const { Process } = privateBinding("process_wrap") as { Process: { prototype: object } };
  patches.refuse(Process.prototype, "the native Process", ["spawn"]);
}

/** Delivers a signal from another process or from the test, and adds it to the trace. */
export function sendSignal(target: ProgramProcess, signal: NodeJS.Signals): void {
  target.note(`${target.options.parent ? `child ${target.pid} ` : ""}receives ${signal}`);
  target.signal(signal);
}

/** Implements kill(2), where a pid of 0 or less names a process group. Returns 0 or an errno. */
function kill(sender: ProgramProcess, pid: number, signal: number): number {
  if (pid === -1 || (signal !== 0 && (pid === 1 || sender.options.isTestCode)))
    throw sender.escape("process.kill is simulated only between the processes of one program");
  const group = pid > 0 ? undefined : -pid || groupOf(sender);
  const targets = [...sender.processTable].filter((each) =>
    group === undefined ? each.pid === pid : groupOf(each) === group,
  );
  return targets.length === 0 ? errnoOf("ESRCH") : signalAll(sender, targets, signal);
}

function signalAll(sender: ProgramProcess, targets: ProgramProcess[], signal: number): number {
  if (signal === 0 || sender.hasExited) return 0;
  const names = Object.keys(constants.signals) as NodeJS.Signals[];
  const name = names.find((each) => constants.signals[each] === signal);
  if (name === undefined) return errnoOf("EINVAL");
  for (const target of targets) {
    if (target === sender && target === sender.main) target.signal(name);
    else sendSignal(target, name);
  }
  return 0;
}

function groupOf({ options, pid }: ProgramProcess): number {
  return options.parent === undefined || options.isDetached ? pid : groupOf(options.parent);
}

function spawn(parent: ProgramProcess, request: SpawnRequest, subprocess: ChildInternals): number {
  // A process that has ended runs until the end of its turn, and must not leave a child behind.
  if (parent.hasExited) throw new Error("the process has exited");
  const command = parseCommand(parent, request);
  const { child } = new ChildHandle(parent, subprocess, command, request.detached === true);
  const channel = connectStdio(parent, child, request, subprocess);
  Object.assign(subprocess, { pid: child.pid, spawnfile: request.file, spawnargs: request.args });
  parent.note(`starts child ${child.pid} (${basename(command.args[0]!)})`);
  process.nextTick(() => subprocess.emit("spawn"));
  child.after(STARTUP_MS_MIN * (1 + child.entropy()), () => load(child, command, channel));
  return 0;
}

/** Runs the script, in the first turn of the child. */
function load(child: ProgramProcess, { file, args }: Command, channel?: ChannelEnd): void {
  if (file === undefined) {
    child.printError(`Error: Cannot find module '${args[0]}'`);
    return child.end(1);
  }
  if (channel !== undefined) {
    channel.reader.isReferenced = false;
    // Here `process` is the child's own view, so the other processes do not get these properties.
    openChannel(process, channel);
    const control = process.channel as unknown as Record<"refCounted" | "unrefCounted", () => void>;
    child.events.on("newListener", (event) => CHANNEL_EVENTS.has(event) && control.refCounted());
    child.events.on(
      "removeListener",
      (event) => CHANNEL_EVENTS.has(event) && control.unrefCounted(),
    );
  }
  const { href } = pathToFileURL(file);
  child.isLoading = true;
  void importModule(child, href, href, true)
    .catch((error: unknown) => child.onUncaught(error))
    .then(() => (child.isLoading = false));
}

/** Replaces the libuv handle through which a `ChildProcess` signals its child and learns of its exit. */
class ChildHandle implements ProcessResource {
  readonly type = "ProcessWrap";
  readonly child: ProgramProcess;
  readonly #parent: ProgramProcess;
  readonly #onExit: OnExit;
  #isReferenced = true;

  constructor(
    parent: ProgramProcess,
    subprocess: ChildInternals,
    { execArgv, args, env }: Command,
    isDetached: boolean,
  ) {
    this.#parent = parent;
    const native = subprocess._handle;
    this.#onExit = AsyncResource.bind(native.onexit!);
    // A native handle that was never started is never freed. Through its properties and its async
    // context, it would keep the whole run in memory.
    OUTER_CONTEXT.runInAsyncScope(() => native.asyncReset?.(native));
    for (const key of Reflect.ownKeys(native)) Reflect.deleteProperty(native, key);
    subprocess._handle = this;
    parent.resources.add(this);
    this.child = new ProgramProcess(parent.run, parent.host, {
      ...parent.options,
      parent,
      isDetached,
      execArgv,
      argv: [process.execPath, ...args],
      env,
      toleratesCrash: () => true,
      onExit: (cause) => this.#report(cause),
    });
  }

  kill(signal: number): number {
    return signalAll(this.#parent, [this.child], signal);
  }

  ref(): void {
    this.#isReferenced = true;
  }

  unref(): void {
    this.#isReferenced = false;
  }

  hasRef(): boolean {
    return this.#isReferenced;
  }

  close(): void {
    this.#parent.resources.delete(this);
    this.release();
  }

  /** Frees the pid of a child that has ended. Until then it is a zombie, which signals can reach. */
  release(): void {
    if (this.child.hasExited) this.child.processTable.delete(this.child);
  }

  #report(cause: ProgramExitCause): void {
    const parent = this.#parent;
    if (parent.hasExited) this.release();
    if (cause === "power-cut") return;
    const code = typeof cause === "number" ? cause & 0xff : 0;
    const signal = typeof cause === "number" ? "" : cause;
    const text = signal === "" ? `exits with code ${code}` : `is ended by ${signal}`;
    parent.run.note(parent.host.name, `child ${this.child.pid} ${text}`);
    parent.afterUnref(REAP_MS, () => this.#onExit(code, signal));
    parent.signal("SIGCHLD");
  }
}

/** Finds the script and its arguments, and refuses whatever else the request asks for. */
function parseCommand(parent: ProgramProcess, request: SpawnRequest): Command {
  const refuse = (what: string, advice?: string): Error =>
    parent.escape(`a child process ${what} is not simulated${advice ? `; ${advice}` : ""}`);
  const { dataDirectory, isTestCode } = parent.options;
  const [argv0, ...words] = request.args;
  if (request.shell) throw refuse("with a shell", "spawn process.execPath with a script");
  if (request.file !== process.execPath && request.file !== "node")
    throw refuse(`that runs ${request.file}`, "only Node.js scripts can be children");
  if (isTestCode) throw refuse("of the test or a client", "start the program with sim.host");
  if (argv0 !== request.file) throw refuse("with the argv0 option");
  if (request.uid || request.gid) throw refuse("with the uid or gid option");
  if (request.cwd && diskPath(String(request.cwd), dataDirectory) !== dataDirectory)
    throw refuse(`with a cwd other than ${systemPath(dataDirectory)}`);

  const env = Object.fromEntries(
    request.envPairs.map((pair) => pair.split(/=(.*)/s, 2) as [string, string]),
  );
  if ("TZ" in env && env["TZ"] !== outside(() => process.env["TZ"]))
    throw refuse("with its own time zone");
  const start = words.findIndex((word) => !word.startsWith("-"));
  const execArgv = start < 0 ? words : words.slice(0, start);
  for (const flag of [...execArgv, ...(env["NODE_OPTIONS"]?.match(/\S+/g) ?? [])])
    if (!HARMLESS_FLAGS.some((pattern) => pattern.test(flag.replaceAll("_", "-"))))
      throw refuse(`with the Node.js flag ${flag}`);
  if (start < 0) throw refuse("without a script");

  const script = words[start]!;
  const onDisk = diskPath(script, dataDirectory);
  const path = systemPath(onDisk);
  const command = { execArgv, args: [path, ...words.slice(start + 1)], env };
  if (parent.host.disk.directories.find(onDisk) !== undefined)
    throw refuse(`whose script ${path} is on the simulated disk`);
  try {
    return { ...command, file: resolveRequire(path, path) };
  } catch {
    if (isAbsolute(script) || realTwinOf(parent, script) === undefined)
      return { ...command, file: undefined };
    const advice = "the working directory is on the simulated disk, so give an absolute path";
    throw refuse(`with the relative script ${script}`, advice);
  }
}

/** Connects the standard streams and the IPC channel. Returns the child's end of the channel. */
function connectStdio(
  parent: ProgramProcess,
  child: ProgramProcess,
  { stdio: given, serialization = "json" }: SpawnRequest,
  subprocess: ChildInternals,
): ChannelEnd | undefined {
  const entries: unknown[] = typeof given === "string" ? [given, given, given] : (given ?? []);
  const expectClose = (): (() => void) => {
    subprocess._closesNeeded += 1;
    return () => {
      subprocess._closesGot += 1;
      if (subprocess._closesGot === subprocess._closesNeeded)
        subprocess.emit("close", subprocess.exitCode, subprocess.signalCode);
    };
  };
  let channel: ChannelEnd | undefined;
  const stdio = Array.from({ length: Math.max(3, entries.length) }, (_, fd) => {
    let entry = entries[fd] ?? (fd < 3 ? "pipe" : "ignore");
    if (entry === "ipc" && channel === undefined) {
      if (!["json", "advanced"].includes(serialization))
        throw parent.escape(`the serialization ${serialization} is not simulated`);
      const down = new Pipe();
      const up = new Pipe();
      const endOf = (owner: ProgramProcess, from: Pipe, to: Pipe): ChannelEnd => {
        const reader = new PipeReader(from, owner);
        return { owner, reader, writer: new PipeWriter(to, owner), serialization };
      };
      channel = endOf(child, down, up);
      openChannel(subprocess, endOf(parent, up, down), expectClose());
      entry = "ignore";
    }
    const stream = connectStream(parent, child, fd, entry);
    return fd > 0 && stream !== null ? stream.on("close", expectClose()) : stream;
  });
  Object.assign(subprocess, { stdio, stdin: stdio[0], stdout: stdio[1], stderr: stdio[2] });
  return channel;
}

/** Connects the child's descriptor `fd` as an entry of `stdio` says. Returns the parent's stream. */
function connectStream(
  parent: ProgramProcess,
  child: ProgramProcess,
  fd: number,
  entry: unknown,
): Readable | Writable | null {
  if (entry === "ignore") {
    if (fd === 1 || fd === 2) child.redirections[fd] = DISCARD;
    return null;
  }
  const pipe = new Pipe();
  if (fd < 3 && (entry === "pipe" || entry === "overlapped")) {
    if (fd === 0) child.input = new PipeReader(pipe, child);
    else child.redirections[fd] = new PipeWriter(pipe, child);
    if (fd === 0) return new PipeWriter(pipe, parent).toStream();
    const stream = new PipeReader(pipe, parent).toStream();
    // Node.js reads from the start, whether or not the stream has a consumer.
    stream.read(0);
    return stream;
  }
  const source = entry === "inherit" ? fd : ((entry as { fd?: unknown }).fd ?? entry);
  if (fd >= 3 || typeof source !== "number") {
    const what = typeof source === "object" ? "a stream" : JSON.stringify(entry);
    throw parent.escape(`a child process with ${what} as stdio[${fd}] is not simulated`);
  }
  if (fd > 0) {
    const isStandard = source === 1 || source === 2;
    const target = isStandard ? parent.redirections[source] : redirectionTo(parent, source);
    child.redirections[fd] = target?.shareWith(child);
  } else if (source === 0) child.input = parent.input?.shareWith(child);
  else {
    const content = fs.readFileSync(source);
    if (content.length > 0) pipe.chunks.push(content);
    child.input = new PipeReader(pipe, child);
  }
  return null;
}
