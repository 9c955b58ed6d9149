/**
 * Gives each simulated process its own `process` object, console and view of the machine, and
 * refuses the calls that would reach the real ones.
 *
 * @module
 */
import asyncHooks from "node:async_hooks";
import { Console } from "node:console";
import diagnosticsChannel from "node:diagnostics_channel";
import { EventEmitter } from "node:events";
import fs from "node:fs";
import os from "node:os";
import { Readable, Writable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { parseEnv } from "node:util";
import v8 from "node:v8";
import vm from "node:vm";
import workerThreads from "node:worker_threads";
import { SIMULATED_PROJECT } from "../../../lib/platform/project.ts";
import { systemPath } from "../../cluster/simulated_directories.ts";
import { currentProcess, type ProgramProcess, outside, type Patches } from "./context.ts";
import { brokenPipe } from "./pipes.ts";

/** Converts assigned values to strings, as the real `process.env` does. */
const STRINGS_ONLY: ProxyHandler<object> = {
  set: (env, name, value) => Reflect.set(env, name, String(value)),
};

export function patchProcess(patches: Patches): void {
  patchIdentity(patches);
  patchEvents(patches);
  patchExit(patches);
  patchOutput(patches);
  refuseEscapes(patches);
}

function patchIdentity(patches: Patches): void {
  patches.localize(process, "env", ({ options }) => new Proxy({ ...options.env }, STRINGS_ONLY));
  patches.localize(process, "argv", ({ options }) => [...options.argv]);
  patches.localize(process, "execArgv", ({ options }) => [...(options.execArgv ?? [])]);
  patches.localize(process, "pid", ({ pid }) => pid);
  const { ppid } = process;
  patches.define(process, "ppid", { get: () => currentProcess()?.ppid ?? ppid });
  // A mesh without keys would search the real disk, and its messages would depend on the path.
  patches.define(process, SIMULATED_PROJECT, { get: () => currentProcess() && "/project" });
  patches.route(os, "tmpdir", () => process.env["TMPDIR"] ?? "/tmp");
  patches.route(os, "homedir", () => process.env["HOME"] ?? "/root");
  // The simulated disk has no permissions, so the mask has no effect.
  patches.route(process, "umask", () => 0o022);
  patches.route(process, "cwd", ({ options }) => systemPath(options.dataDirectory));
  // The real process may be a test runner's child or worker, which the program must not talk to.
  // The runner itself does, even when a test calls it, for example through `import()` in vitest.
  for (const name of ["send", "disconnect", "connected", "channel"].filter((key) => key in process))
    patches.localize(process, name, ({ options }) =>
      options.isTestCode ? outside((): unknown => Reflect.get(process, name)) : undefined,
    );
  patches.localize(workerThreads, "isMainThread", () => true);
  for (const name of ["parentPort", "workerData"])
    patches.localize(workerThreads, name, () => null);
  patches.route(os, "hostname", ({ host }) => host.name);
  // The owner of simulated files is root. Windows has none of these functions.
  for (const name of ["getuid", "geteuid", "getgid", "getegid"].filter((key) => key in process))
    patches.route(process, name, () => 0);
  const user = { uid: 0, gid: 0, username: "root", homedir: "/root", shell: "/bin/sh" };
  patches.route(os, "userInfo", () => ({ ...user }));
  patches.route(process, "loadEnvFile", (_process, [path = ".env"]: [fs.PathLike?]) => {
    for (const [name, value] of Object.entries(parseEnv(fs.readFileSync(path, "utf8"))))
      process.env[name] ??= value;
  });
}

function patchEvents(patches: Patches): void {
  for (const [name, method] of Object.entries(EventEmitter.prototype)) {
    if (typeof method !== "function" || name === "emit") continue;
    patches.route(process, name, ({ events }, args, _real, self) => {
      const result: unknown = Reflect.apply(method as () => unknown, events, args);
      return result === events ? self : result;
    });
  }
  // Node.js reports a rejection that is handled late outside the async context of its process.
  const rejecters = new WeakMap<object, ProgramProcess>();
  const onHandled = (promise: Promise<unknown>): void => {
    const owner = rejecters.get(promise);
    owner?.after(0, () => owner.events.emit("rejectionHandled", promise));
  };
  process.on("rejectionHandled", onHandled);
  patches.onRestore(() => process.off("rejectionHandled", onHandled));
  // Node.js reports uncaught errors through `emit`. They must not reach the test runner's listeners.
  patches.route(process, "emit", (process, [event, ...args]: [string | symbol, ...unknown[]]) => {
    if (event === "uncaughtException") {
      process.run.cluster.skipStep();
      process.onUncaught(args[0]);
    }
    if (event === "unhandledRejection") {
      rejecters.set(Object(args[1]) as object, process);
      process.onUnhandledRejection(args[0], args[1]);
    }
    // This includes `uncaughtExceptionMonitor`, which `onUncaught` emits.
    if (/^(uncaughtException|unhandledRejection)/.test(String(event))) return true;
    if (event === "warning") process.printError(String(args[0]));
    return process.events.emit(event, ...args);
  });
  // An error that leaves a microtask has lost its async context by the time Node.js reports it.
  patches.route(globalThis, "queueMicrotask", (process, [callback], real) => {
    if (typeof callback !== "function") return real(callback);
    return real(() => {
      try {
        (callback as () => void)();
      } catch (error) {
        process.onUncaught(error);
      }
    });
  });
}

function exit(simulated: ProgramProcess, code: number | undefined): void {
  // Throwing again would make a loop that catches the error spin forever.
  if (simulated.hasExited) return;
  if (simulated.options.isTestCode) throw simulated.escape("process.exit would end the test");
  if (code !== undefined) process.exitCode = code;
  simulated.exit();
  // The program may catch this error, but nothing that it does afterward has an effect.
  throw new Error("the process has exited");
}

function patchExit(patches: Patches): void {
  patches.route(process, "exit", (process, [code]: [number?]) => exit(process, code));
  patches.route(process, "abort", (process) => {
    if (process === process.main) return exit(process, 134);
    process.end("SIGABRT");
    throw new Error("the process has exited");
  });
}

function patchOutput(patches: Patches): void {
  // Node.js creates these streams on first use, which must not happen inside a simulated process.
  const streams = { stdout: process.stdout, stderr: process.stderr };
  for (const [name, stream] of Object.entries(streams)) {
    patches.localize(console, `_${name}`, () => Reflect.get(process, name));
    patches.localize(process, name, (simulated) => {
      const { options, resources, run, system } = simulated;
      const fd = name === "stdout" ? 1 : 2;
      const decoder = new StringDecoder();
      let partial = "";
      resources.add({ hasRef: () => false, release: () => partial && options.onOutput(partial) });
      const write = (chunk: Buffer, _encoding: string, done: (error?: Error) => void): void => {
        if (options.isTestCode) outside(() => stream.write(chunk));
        if (simulated.redirections[fd] !== undefined)
          return done(simulated.writeRedirected(fd, chunk) ? undefined : brokenPipe());
        const text = decoder.write(chunk);
        simulated.lastOutput = { text, atMs: run.cluster.nowMs() };
        const lines = (partial + text).split("\n");
        partial = lines.pop()!;
        if (!system.hasExited) for (const line of lines) options.onOutput(line);
        done();
      };
      return Object.assign(new Writable({ write, destroy: stayOpen }), { fd });
    });
  }
  patches.localize(process, "stdin", ({ input }) =>
    Object.assign(input?.toStream() ?? Readable.from([]), { fd: 0 }),
  );
  for (const name of Object.keys(Console.prototype) as "log"[])
    if (typeof console[name] === "function")
      patches.route(console, name, (process, args, real) =>
        // The test runner's console labels the test's own output.
        process.options.isTestCode && !name.startsWith("time")
          ? outside(() => real(...args))
          : process.local(newConsole)[name](...args),
      );
}

/** Keeps stdout or stderr usable after an error, as Node.js does, so that each write can fail. */
function stayOpen(this: Writable, error: Error | null, done: (error: Error | null) => void): void {
  done(error);
  (this as Writable & { _undestroy(): void })._undestroy();
}

function newConsole(): Console {
  return new Console({ stdout: process.stdout, stderr: process.stderr });
}

function refuseEscapes(patches: Patches): void {
  patches.refuse(workerThreads, "worker_threads", ["Worker", "MessageChannel", "BroadcastChannel"]);
  patches.refuse(workerThreads, "worker_threads", ["setEnvironmentData", "postMessageToThread"]);
  patches.refuse(globalThis, "globalThis", ["MessageChannel", "BroadcastChannel"]);
  const { locks = {} } = navigator as { locks?: object };
  patches.refuse(locks, "navigator.locks", ["request"], "all hosts share the locks");
  const { Storage } = globalThis as { Storage?: { prototype: object } };
  patches.refuse(Storage?.prototype ?? {}, "Storage", ["setItem"], "all hosts share the items");
  patches.refuse(Atomics, "Atomics", ["wait", "waitAsync"]);
  patches.refuse(
    vm,
    "vm",
    ["createContext", "runInNewContext"],
    "a context has a real clock, as does the timeoutMs of checkHistory",
  );
  patches.refuse(vm.Script.prototype, "vm.Script", ["runInNewContext"]);
  patches.refuse(asyncHooks, "async_hooks", ["createHook"], "a hook would observe every host");
  for (const owner of [diagnosticsChannel, diagnosticsChannel.Channel.prototype])
    patches.refuse(owner, "diagnostics_channel", ["subscribe"], "all hosts share the channels");
  patches.refuse(v8, "v8", ["writeHeapSnapshot", "setFlagsFromString"]);
  patches.refuse(os, "os", ["setPriority"]);
  patches.refuse(process.report, "process.report", ["writeReport"]);
  patches.refuse(process, "process", ["chdir", "execve", "reallyExit", "setuid", "setgid"]);
  patches.refuse(process, "process", ["binding", "setUncaughtExceptionCaptureCallback"]);
}
