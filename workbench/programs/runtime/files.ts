/**
 * Derives the synchronous, callback and promise forms of node:fs from {@linkcode FileOperations},
 * and refuses its other functions. File streams work unchanged, because they call these forms.
 *
 * @module
 */
import { EventEmitter } from "node:events";
import fs from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { createInterface } from "node:readline";
import { callbackify, types } from "node:util";
import { outside, type Patches, type ProgramProcess, type Redirection } from "./context.ts";
import { FileOperations } from "./file_operations.ts";
import { errorWithStack, withCallSite } from "./refusals.ts";

type Operation = Exclude<keyof FileOperations, "call" | "site" | "detach" | "writerOf">;

const OPERATIONS = Object.getOwnPropertyNames(FileOperations.prototype).filter(
  (name) => !["constructor", "detach", "writerOf"].includes(name),
) as Operation[];

/** The only SQL that lib/platform/directory_lock.ts runs. */
const LOCK_SQL = "PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE";

export function patchFiles(patches: Patches): void {
  const simulated = new Set(["createReadStream", "createWriteStream"]);
  for (const name of OPERATIONS) simulated.add(name).add(`${name}Sync`);
  for (const [label, owner] of Object.entries({ fs, "fs.promises": fs.promises })) {
    const isRefused = (key: string): boolean =>
      /^[a-z]/.test(key) && !simulated.has(key) && typeof Reflect.get(owner, key) === "function";
    patches.refuse(owner, label, Object.keys(owner).filter(isRefused));
  }
  const routeSync = (name: Operation, owner: object, key: string): void =>
    patches.route(owner, key, (process, args) => {
      const steps = stepsOf(process, `fs.${name}Sync`, name, args);
      for (let step: IteratorResult<undefined, unknown> | undefined; ; step = steps.next()) {
        const isExposed = isWrite(name, args) && !process.hasExited;
        const strike = isExposed ? process.run.faultAtWrite?.(process.host, "disk") : undefined;
        if (strike !== undefined) {
          process.local(createOperations).detach();
          outside(strike);
        }
        if (step?.done === true) return step.value;
      }
    });
  const routeCallback = (name: Operation, owner: object, key: string): void =>
    patches.route(owner, key, (process, args, real) => {
      const callback = typeof args.at(-1) === "function" ? (args.pop() as Function) : undefined;
      // Node.js throws its own error for a missing callback, before it does anything.
      if (callback === undefined && name !== "close") return real(...args);
      if (name === "read") withBuffer(args, 1);
      return runSteps(process, `fs.${name}`, name, args, (error, value) => {
        if (name === "exists") callback!(value);
        else if (error && callback === undefined) throw error;
        else if (error) callback!(error);
        else if (/^(read|write)v?$/.test(name)) callback!(null, value, args[1]);
        else callback?.(null, ...(value === undefined ? [] : [value]));
      });
    });
  routeSync("realpath", fs.realpathSync, "native");
  routeCallback("realpath", fs.realpath, "native");
  for (const name of OPERATIONS) {
    routeSync(name, fs, `${name}Sync`);
    routeCallback(name, fs, name);
    if (!(name in fs.promises)) continue;
    patches.route(fs.promises, name, (process, args) => {
      const result = promised(process, `fs.promises.${name}`, name, args);
      return name === "open" ? result.then((fd) => fileHandle(process, fd as number)) : result;
    });
  }
  for (const name of ["createReadStream", "createWriteStream"] as const)
    patches.route(fs, name, (_process, [path, options]: [unknown, { fd?: unknown }?], real) => {
      const handle = options?.fd as Partial<Record<typeof name, Function>> | undefined;
      return handle?.[name] ? handle[name](options) : withCallSite(() => real(path, options));
    });
}

/** Returns a destination for a child's output: the file that `process` has open as `fd`. */
export function redirectionTo(process: ProgramProcess, fd: number): Redirection {
  const origin = { call: "inheritance", site: undefined };
  const write = Object.assign(process.local(createOperations), origin).writerOf(fd);
  const redirection: Redirection = {
    write: (bytes) => (write(bytes), true),
    shareWith: () => redirection,
  };
  return redirection;
}

/**
 * Returns a replacement for node:sqlite that can only lock a file. Node.js has no other way to lock
 * one, so the journal of the mesh uses it.
 */
export function lockOnlySqlite(process: ProgramProcess): object {
  const owners = process.main.local(createLockOwners);
  const refuse = (name: string) => process.escape(`node:sqlite is not simulated (${name})`);
  class DatabaseSync {
    readonly #path: string;

    constructor(path: string) {
      if (!path.endsWith(".lock")) throw refuse("new DatabaseSync");
      fs.closeSync(fs.openSync(path, "a"));
      this.#path = fs.realpathSync(path);
    }

    exec(sql: string): void {
      if (sql !== LOCK_SQL) throw refuse("exec");
      if (owners.get(this.#path)?.process.hasExited === false)
        throw new Error("database is locked");
      owners.set(this.#path, { process, database: this });
    }

    prepare(): never {
      throw refuse("prepare");
    }

    close(): void {
      if (owners.get(this.#path)?.database === this) owners.delete(this.#path);
    }

    [Symbol.dispose](): void {
      this.close();
    }
  }
  return { DatabaseSync };
}

/** Creates the table of locked paths, which the processes of a host share. */
function createLockOwners(): Map<string, { process: ProgramProcess; database: object }> {
  return new Map();
}

/** Returns whether an operation changes the disk. Descriptors 1 and 2 are stdout and stderr. */
function isWrite(name: Operation, [target]: unknown[]): boolean {
  return (
    /^(write|append|copy|cp|rename|f?truncate|(un)?link|rm)/.test(name) &&
    target !== 1 &&
    target !== 2
  );
}

function createOperations(process: ProgramProcess): FileOperations {
  return new FileOperations(process);
}

/** Returns the steps of an operation. A crash can happen between any two of an asynchronous call. */
function stepsOf(process: ProgramProcess, call: string, name: Operation, args: unknown[]) {
  // The steps of an asynchronous call run in later turns, whose stacks do not show the caller.
  const site = call.endsWith("Sync") || typeof args[0] === "number" ? undefined : errorWithStack();
  return perform(process, { call, site }, name, args);
}

function* perform(process: ProgramProcess, origin: object, name: Operation, args: unknown[]) {
  const operations = Object.assign(process.local(createOperations), origin);
  // `process.exit` stops its caller by throwing, so `catch` and `finally` blocks may get here.
  if (process.hasExited) operations.detach();
  const result: unknown = (operations[name] as Function).apply(operations, args);
  return types.isGeneratorObject(result) ? yield* result as Generator<undefined, unknown> : result;
}

/** Runs each step after a delay, and reports the outcome after another. */
function runSteps(
  process: ProgramProcess,
  call: string,
  name: Operation,
  args: unknown[],
  finish: (error: unknown, value?: unknown) => void,
): void {
  const steps = stepsOf(process, call, name, args);
  const later = (action: () => void): void =>
    process.complete(() => {
      if (isWrite(name, args)) process.exposeWrite("disk");
      if (!process.hasExited) action();
    });
  const runStep = (): void => {
    try {
      const { done, value } = steps.next();
      later(done ? () => finish(undefined, value) : runStep);
    } catch (error) {
      later(() => finish(error));
    }
  };
  later(runStep);
}

/** Implements `writeFile` for a stream or another iterable. */
async function writeChunks(
  target: unknown,
  chunks: AsyncIterable<string>,
  options: { flag: string; mode?: fs.Mode; flush?: boolean },
) {
  const { flag, mode, flush, ...rest } = options;
  const isOpen = typeof target === "number" || "fd" in Object(target);
  const file = (
    isOpen ? target : await fs.promises.open(target as string, flag, mode)
  ) as FileHandle;
  try {
    for await (const chunk of chunks) await fs.promises.writeFile(file, chunk, rest);
    if (flush === true) await fs.promises.writeFile(file, "", { flush });
  } finally {
    if (!isOpen) await file.close();
  }
}

function promised(
  process: ProgramProcess,
  call: string,
  name: Operation,
  args: unknown[],
): Promise<unknown> {
  const data = Object(args[1]) as AsyncIterable<string>;
  if (
    /^(write|append)File$/.test(name) &&
    (Array.isArray(data) || "next" in data || Symbol.asyncIterator in data)
  ) {
    const options = typeof args[2] === "string" ? { encoding: args[2] } : (args[2] as object);
    return writeChunks(args[0], data, { flag: name === "appendFile" ? "a" : "w", ...options });
  }
  return new Promise((resolve, reject) =>
    runSteps(process, call, name, args, (error, value) => (error ? reject(error) : resolve(value))),
  );
}

/** Inserts the buffer of a `read` that has it among its options, or has none. */
function withBuffer(args: unknown[], index: number): void {
  if (ArrayBuffer.isView(args[index])) return;
  args.splice(
    index,
    0,
    (args[index] as { buffer?: unknown } | undefined)?.buffer ?? Buffer.alloc(16_384),
  );
}

function fileHandle(process: ProgramProcess, fd: number): object {
  const pending = new Set<Promise<unknown>>();
  const call = (name: Operation, args: unknown[]): Promise<unknown> => {
    const result = promised(process, `fs.promises.FileHandle.${name}`, name, [handle.fd, ...args]);
    pending.add(result);
    return result.finally(() => pending.delete(result));
  };
  const close = async (): Promise<void> => {
    if (handle.fd === -1) return;
    handle.fd = -1;
    handle.emit("close");
    await Promise.allSettled(pending);
    await promised(process, "fs.promises.FileHandle.close", "close", [fd]);
  };
  const forStream = (options?: object) => ({
    ...options,
    fd,
    fs: { ...fs, close: callbackify((_fd: number) => close()) },
  });
  const handle = Object.assign(new EventEmitter(), {
    fd,
    close,
    [Symbol.asyncDispose]: close,
    async read(...args: unknown[]) {
      withBuffer(args, 0);
      return { bytesRead: await call("read", args), buffer: args[0] };
    },
    write: async (...args: unknown[]) => ({
      bytesWritten: await call("write", args),
      buffer: args[0],
    }),
    readv: async (...args: unknown[]) => ({
      bytesRead: await call("readv", args),
      buffers: args[0],
    }),
    writev: async (...args: unknown[]) => ({
      bytesWritten: await call("writev", args),
      buffers: args[0],
    }),
    createReadStream: (options?: object) => fs.createReadStream("", forStream(options)),
    createWriteStream: (options?: object) => fs.createWriteStream("", forStream(options)),
    readLines: (options?: object) =>
      createInterface({ input: fs.createReadStream("", forStream(options)), crlfDelay: Infinity }),
  });
  for (const name of ["sync", "datasync", "stat", "truncate", "chmod", "chown", "utimes"] as const)
    Reflect.set(handle, name, (...args: unknown[]) => call(`f${name}`, args));
  for (const name of ["readFile", "writeFile", "appendFile"] as const)
    Reflect.set(handle, name, (...args: unknown[]) => call(name, args));
  for (const name of ["readableWebStream", "pull", "pullSync", "writer"])
    Reflect.set(handle, name, () => {
      throw process.escape(`FileHandle.${name} is not simulated`);
    });
  return handle;
}
