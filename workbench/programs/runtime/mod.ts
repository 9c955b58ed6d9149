/**
 * Makes the built-ins of Node.js act on the simulated process that calls them. This directory is
 * the only one that uses private Node.js APIs. {@linkcode PRIVATE_APIS} lists them.
 *
 * `AsyncLocalStorage` identifies the calling process (`context.ts`), and any real I/O refuses the run
 * (`refusals.ts`). TypeScript passes through the user's own module hooks (`module_files.ts`), and the
 * runtime applies source maps itself (`source_maps.ts`).
 *
 * @module
 */
import asyncHooks, { AsyncLocalStorage } from "node:async_hooks";
import { ChildProcess } from "node:child_process";
import dgram from "node:dgram";
import { once } from "node:events";
import http from "node:http";
import net from "node:net";
import { text } from "node:stream/consumers";
import fs from "node:fs";
import Module, { createRequire, syncBuiltinESMExports } from "node:module";
import timers from "node:timers/promises";
import { promisify } from "node:util";
import zlib from "node:zlib";
import { UserError } from "../../../lib/platform/user_error.ts";
import { SimulatedCluster } from "../../cluster/simulated_cluster.ts";
import { EvidenceRecorder } from "../evidence.ts";
import { patchAddresses } from "./addresses.ts";
import { errorWithStack } from "./refusals.ts";
import { type ChildInternals, patchChildProcesses } from "./child_processes.ts";
import { patchComputation } from "./computation.ts";
import {
  currentProcess,
  ProgramProcess,
  outside,
  Patches,
  type ProgramContext,
} from "./context.ts";
import { patchFetch } from "./fetch.ts";
import { patchHttp } from "./http.ts";
import { patchModules } from "./modules.ts";
import { patchProcess } from "./process_object.ts";
import { patchSockets, privateBinding } from "./sockets.ts";
import { patchFiles } from "./files.ts";
import { patchSharedState } from "./shared_state.ts";
import { patchStatistics } from "./statistics.ts";
import { adoptImmediate, adoptTimeout, patchTime } from "./time.ts";
import type { RealImmediate, RealTimeout } from "./time.ts";
import { patchUdp } from "./udp.ts";

interface PrivateApi {
  readonly api: string;
  readonly reason: string;
  /** Runs in a simulated process, and returns whether the API behaves as expected. */
  readonly probe: (process: ProgramProcess) => boolean | Promise<boolean>;
}

/** Every private Node.js API in use. The self-test runs each probe before the first simulation. */
const PRIVATE_APIS: readonly PrivateApi[] = [
  {
    api: "Timeout: _idleTimeout, _onTimeout, _timerArgs, _repeat, _destroyed",
    reason: "Node.js creates timers internally, without calling the global setTimeout.",
    async probe() {
      const calls: number[] = [];
      const onTimeout = (step: number): number => calls.push(Math.round(performance.now()) + step);
      const timeout = setTimeout(onTimeout, 1000, 1);
      const interval = setInterval(onTimeout, 2000, 2);
      await timers.setTimeout(1500);
      timeout.refresh();
      await timers.setTimeout(3000);
      clearInterval(interval);
      await timers.setTimeout(3000);
      return calls.join() === "1001,2002,2501,4002";
    },
  },
  {
    api: "Immediate: _onImmediate, _argv",
    reason: "Node.js creates immediates internally, without calling the global setImmediate.",
    probe: async () => (await timers.setImmediate(true)) && performance.now() > 0,
  },
  {
    api: "zlib stream: _handle with init, write and writeSync",
    reason: "Compression must complete in virtual time instead of on the thread pool.",
    probe: async () => zlib.gunzipSync(await promisify(zlib.gzip)("text")).toString() === "text",
  },
  {
    api:
      "net: _handle and its methods, kReinitializeHandle, _writeGeneric, _listen2, _reset, " +
      "_unrefTimer, _peername, _pendingData, _isStdio, process.binding('stream_wrap'); " +
      "tls.TLSSocket: _wrapHandle",
    reason: "Libraries need real sockets, so only the libuv handle below them is replaced.",
    async probe() {
      net.createServer((socket) => socket.pipe(socket)).listen(80);
      net.createServer((socket) => socket.resetAndDestroy()).listen(81);
      const reset = await text(net.connect(81)).catch(String);
      return reset.includes("ECONNRESET") && (await text(net.connect(80).end("echo"))) === "echo";
    },
  },
  {
    api: "dgram.Socket: the handle in its state symbol, and that handle's owner_symbol",
    reason: "Libraries need real sockets, so only the libuv handle below them is replaced.",
    async probe() {
      const socket = dgram.createSocket("udp4").bind(53, () => socket.send("echo", 53));
      return String((await once(socket, "message"))[0]) === "echo";
    },
  },
  {
    api: "_http_common: parsers and their callbacks; http.Server: its connections symbol",
    reason: "Parsers must not outlive their process, and time out requests in virtual time.",
    async probe() {
      http.createServer().listen(80);
      const socket = net.connect(80);
      socket.write("GET");
      return (await text(socket)).startsWith("HTTP/1.1 408") && performance.now() > 60_000;
    },
  },
  {
    api:
      "_http_agent: globalAgent; http.Agent: addRequest, totalSocketCount; " +
      "http.ServerResponse: _storeHeader, _header",
    reason: "Each process needs its own connection pools, and its own clock in the Date header.",
    async probe() {
      http.createServer((_, response) => response.end()).listen(80);
      const request = http.get("http://localhost");
      const [{ headers }] = (await once(request, "response")) as [http.IncomingMessage];
      const isOwnPool = Object.keys(http.globalAgent.sockets).join() === "localhost:80:";
      return isOwnPool && headers.date === new Date().toUTCString();
    },
  },
  {
    api: "process.binding('natives'), for the source of undici; its global dispatcher symbols",
    reason:
      "fetch and WebSocket keep pools and timers in module state, so each process needs a copy.",
    async probe() {
      http.createServer((request, response) => request.pipe(response)).listen(80);
      const response = await fetch("http://localhost", { method: "PUT", body: "echo" });
      return (await response.text()) === "echo" && WebSocket !== outside(() => WebSocket);
    },
  },
  {
    api: "process.emit, as the way in which Node.js reports an unhandled rejection",
    reason: "The rejection must fail the run without reaching the test runner.",
    async probe(process) {
      let reported: unknown;
      process.onUnhandledRejection = (error) => void (reported = error);
      const error = new Error("the self-test of hearsay/simulation rejected this promise");
      void Promise.reject(error);
      await timers.setTimeout(1);
      return reported === error;
    },
  },
  {
    api: "async_hooks: the type names of resources, and ondone of a crypto job",
    reason: "Any real resource that a process creates must fail the run.",
    async probe(process) {
      let isDetected = false;
      process.escape = (message) => ((isDetected = true), new Error(message));
      new RealMessageChannel().port1.close();
      return isDetected;
    },
  },
  {
    api: "process.binding('fs') and process.binding('spawn_sync')",
    reason: "A synchronous function that was saved before the simulation must fail the run too.",
    probe(process) {
      process.escape = (message) => new Error(message);
      try {
        return realStatSync("/") as never;
      } catch (error) {
        return String(error).includes("statSync used the real operating system");
      }
    },
  },
  {
    api: "the _handle of a child's stdin: fd and setBlocking",
    reason: "A real Redis must answer synchronously, before virtual time advances.",
    probe() {
      const { Pipe } = outside(() => privateBinding("pipe_wrap")) as {
        Pipe: { prototype: object };
      };
      return "fd" in Pipe.prototype && "setBlocking" in Pipe.prototype;
    },
  },
  {
    api:
      "ChildProcess: spawn, _handle with onexit, kill and asyncReset, _closesNeeded, _closesGot; " +
      "process.binding('process_wrap')",
    reason: "Options such as timeout and maxBuffer are implemented above the handle.",
    async probe() {
      const child = new ChildProcess() as ChildInternals;
      const { onexit } = child._handle;
      child._handle = { close: ignore, kill: (signal) => (onexit!(signal, ""), 0) };
      const closed = once(child, "close");
      child.kill("SIGKILL");
      return (await closed)[0] === 9 && child._closesGot === child._closesNeeded;
    },
  },
  {
    api: "process._kill",
    reason: "process.kill checks its arguments and creates its errors above this function.",
    probe(simulated) {
      // The real process does not exist on a simulated host, unless the pids happen to be equal.
      const realPid = outside(() => process.pid);
      try {
        return process.kill(realPid, 0) && realPid === simulated.pid;
      } catch (error) {
        return (error as NodeJS.ErrnoException).code === "ESRCH";
      }
    },
  },
  {
    api: "console: _stdout and _stderr",
    reason: "Loggers such as winston write to them, and their output belongs to their host.",
    probe: () => Reflect.get(console, "_stdout") === process.stdout,
  },
  {
    api: "Module: _load, _cache, _nodeModulePaths, prototype.load, prototype._compile",
    reason: "Hosts must not share the real module cache, but do need the user's TypeScript loader.",
    probe(process) {
      process.escape = (message) => new Error(message);
      try {
        return new Module("probe").require("./probe") as never;
      } catch (error) {
        const isRefused = String(error).includes("real module loader");
        return isRefused && createRequire("/a/probe.js").cache === Reflect.get(Module, "_cache");
      }
    },
  },
  {
    api: "fs.Stats.prototype and new fs.Dirent(name, type, parentPath)",
    reason: "Simulated files must be described by the real classes.",
    probe() {
      fs.writeFileSync("probe", "");
      const [entry] = fs.readdirSync("/data", { withFileTypes: true });
      const { mtime } = fs.statSync("probe");
      return entry!.isFile() && entry!.parentPath === "/data" && mtime.getTime() === Date.now();
    },
  },
];

/** Saved before it is patched, so that a probe can create a real resource. */
const RealMessageChannel = MessageChannel;
const realStatSync = fs.statSync;

/** Real resources that only compute, and neither wait nor reach outside the process. */
const HARMLESS_RESOURCES = new Set([
  "HTTPINCOMINGMESSAGE",
  "HTTPCLIENTREQUEST",
  "ZLIB",
  "BLOBREADER",
  "PROCESSWRAP",
]);

/** The parts of Node.js that read source files, for example to quote a failed assertion. */
const READS_SOURCES = /node:(internal\/)?(assert|errors|modules|source_map)/;

/** Crypto jobs that draw from OpenSSL's random number generator. */
const RANDOM_JOBS = /^(RANDOM|KEYGEN|KEYPAIRGEN)/;

/** Set within {@linkcode withRuntime}, so that nested calls do not wait for their own caller. */
const INSTALLATION = new AsyncLocalStorage<{ isActive: boolean }>();

/** Uncaught errors are reported per thread, so the simulations of a thread take turns. */
let queue: Promise<unknown> = Promise.resolve();

/** The result of the self-test, which runs once per thread. */
let selfTest: Promise<void> | undefined;

/**
 * Patches the built-ins until `work` settles. Concurrent calls run one after another.
 *
 * @throws UserError if this version of Node.js fails the self-test, or if timers are faked.
 */
export async function withRuntime<T>(work: () => Promise<T>): Promise<T> {
  const caller = currentProcess();
  if (caller?.run.isOver === false) throw caller.escape("simulations cannot be nested");
  if (INSTALLATION.getStore()?.isActive === true) return work();
  const result = queue.then(async () => {
    const installation = { isActive: true };
    const patches = new Patches();
    try {
      install(patches);
      await (selfTest ??= runSelfTest());
      return await INSTALLATION.run(installation, work);
    } finally {
      installation.isActive = false;
      patches.restore();
      syncBuiltinESMExports();
    }
  });
  queue = result.then(ignore, ignore);
  return result;
}

function ignore(): void {}

function install(patches: Patches): void {
  if ("Deno" in globalThis || "Bun" in globalThis)
    throw new UserError("hearsay/simulation runs only on Node.js");
  const sample: unknown = setTimeout(ignore, 0);
  clearTimeout(sample as NodeJS.Timeout);
  if ("clock" in setTimeout || !Object.hasOwn(Object(sample) as object, "_idleTimeout"))
    throw new UserError("cannot simulate while fake timers are installed");
  try {
    // Promises are not resources of interest, and tracking them is slow where it can be avoided.
    const callbacks = { init: onResource, trackPromises: false };
    const hook = asyncHooks.createHook(callbacks).enable();
    patches.onRestore(() => hook.disable());
    patchTime(patches);
    patchAddresses(patches);
    patchSockets(patches);
    patchUdp(patches);
    patchHttp(patches);
    patchFetch(patches);
    patchComputation(patches);
    patchProcess(patches);
    patchChildProcesses(patches);
    patchStatistics(patches);
    patchModules(patches);
    patchFiles(patches);
    guardBindings(patches);
    patchSharedState(patches);
    syncBuiltinESMExports();
  } catch (error) {
    // Jest gives tests a module system of its own, and says so when the real one is asked for.
    if (/\bJest\b/.test(String(error)))
      throw new UserError(
        "hearsay/simulation cannot run in Jest; use node:test, vitest or hearsay sim",
      );
    throw unsupported(`its built-ins cannot be patched (${String(error)})`);
  }
}

/** Adopts the timers of a simulated process, and fails the run on any other real resource. */
function onResource(_id: number, type: string, _triggerId: number, resource: object): void {
  const isTimer = type === "Timeout" || type === "Immediate";
  const isNative = type !== "PROMISE" && type in asyncHooks.asyncWrapProviders;
  const simulated = isTimer || isNative ? currentProcess() : undefined;
  if (simulated === undefined || HARMLESS_RESOURCES.has(type)) return;
  if (type === "Timeout") return adoptTimeout(simulated, resource as RealTimeout);
  if (type === "Immediate") return adoptImmediate(simulated, resource as RealImmediate);
  const error = errorWithStack();
  const report = (): void => void escapeAt(simulated, error, type);
  // A synchronous crypto call also creates a job, but only an asynchronous one gets `ondone`.
  if (!type.endsWith("REQUEST") || RANDOM_JOBS.test(type)) outside(report);
  else process.nextTick(() => "ondone" in resource && outside(report));
}

/** Synchronous I/O creates no resource, so a function that was saved earlier is stopped here. */
function guardBindings(patches: Patches): void {
  for (const name of ["fs", "spawn_sync"]) {
    const binding = privateBinding(name) as Record<string, unknown>;
    for (const key of Object.keys(binding)) {
      if (!/^[a-z]/.test(key) || typeof binding[key] !== "function") continue;
      patches.route(binding, key, (simulated, args, real) => {
        const error = errorWithStack();
        const caller = framesOf(error).find((frame) => !/node:(fs|internal\/fs)/.test(frame));
        if (READS_SOURCES.test(caller ?? "")) return real(...args);
        throw outside(() => escapeAt(simulated, error, name));
      });
    }
  }
}

/** Returns the stack frames of `error`, from the innermost one inside Node.js on. */
function framesOf(error: Error): string[] {
  const frames = String(error.stack).split("\n").slice(1);
  return frames.slice(frames.findIndex((frame) => frame.includes("node:")));
}

/** Fails the run with `error`, and names the call that its stack shows. */
function escapeAt(simulated: ProgramProcess, error: Error, resource: string): Error {
  // The stack lists frames of Node.js first and then the program's. The frame just before the
  // program's is the function that it called.
  const frames = framesOf(error);
  const caller = frames.findIndex((frame) => !/node:(?!internal\/process)/.test(frame));
  const entry = frames.at(Math.max(caller, 0) - 1) ?? "";
  const call = /at (?:new |async |Object\.|Proxy\.)?(\S+) \(/.exec(entry)?.[1];
  const message =
    `${call ?? "a call"} used the real operating system (${resource}); ` +
    "if a library saved it before the simulation began, load that library with sim.import";
  return simulated.escape(message, error);
}

async function runSelfTest(): Promise<void> {
  for (const { api, probe } of PRIVATE_APIS) {
    const cluster = new SimulatedCluster({ timeLimitMs: 600_000 });
    const { promise, resolve, reject } = Promise.withResolvers<boolean>();
    const run: ProgramContext = {
      cluster,
      active: undefined,
      isOver: false,
      evidence: new EvidenceRecorder(cluster.nowMs),
      exitCode: process.exitCode,
      refusals: new Map(),
      note: ignore,
      print: ignore,
      fail: (_checker, error) => reject(error),
    };
    const probing = new ProgramProcess(run, cluster.host("probe"), {
      isTestCode: true,
      argv: [process.execPath],
      env: {},
      dataDirectory: "/data",
      readOnly: [],
      onOutput: ignore,
      onExit: ignore,
    });
    probing.after(0, () => resolve(probe(probing)));
    const result = await cluster.run(() => promise).catch(String);
    run.isOver = true;
    probing.end("power-cut");
    if (result !== true) throw unsupported(`${api} has changed${result ? ` (${result})` : ""}`);
  }
}

function unsupported(reason: string): Error {
  return new UserError(`hearsay/simulation does not support Node.js ${process.version}: ${reason}`);
}
