/**
 * Seeded randomness, and the work that Node.js does on other threads or during garbage collection.
 *
 * @module
 */
import { AsyncResource } from "node:async_hooks";
import crypto from "node:crypto";
import { getEventListeners } from "node:events";
import zlib from "node:zlib";
import { type ProgramProcess, outside, type Patches } from "./context.ts";

type Callback = (error: unknown, ...results: unknown[]) => void;

/** The private handle of a zlib stream. */
interface ZlibHandle {
  init(...args: unknown[]): unknown;
  writeSync(...args: unknown[]): void;
}

/** TypeScript declares this namespace only together with the DOM. */
declare const WebAssembly: {
  readonly Module: new (bytes: unknown) => object;
  readonly Instance: new (module: object, imports: unknown) => object;
};

const UNSEEDED = "OpenSSL's randomness cannot be seeded, so pass in a fixed key";

export function patchComputation(patches: Patches): void {
  patchRandomness(patches);
  patchCryptoJobs(patches);
  patchZlib(patches);
  patches.route(WebAssembly, "compile", async (_process, [bytes]) => new WebAssembly.Module(bytes));
  patches.route(WebAssembly, "instantiate", async (_process, [source, imports]) => {
    const module = source instanceof WebAssembly.Module ? source : new WebAssembly.Module(source);
    const instance = new WebAssembly.Instance(module, imports);
    return module === source ? instance : { module, instance };
  });

  // No seed controls when garbage is collected, so a process never observes it.
  patches.route(FinalizationRegistry.prototype, "register", () => {});
  patches.routeNew(globalThis, "WeakRef", (process, [target], real) => {
    process.local(newWeakRefTargets).push(target);
    return real(target);
  });
  // Node.js keeps these signals or their timers reachable until they fire. One that never fires
  // would keep its whole run in memory.
  patches.route(AbortSignal, "timeout", (_process, [delayMs]: [number], real) => {
    // Node.js throws its own error for anything but an unsigned 32-bit integer.
    if (delayMs !== delayMs >>> 0) return real(delayMs);
    const controller = new AbortController();
    const message = "The operation was aborted due to timeout";
    setTimeout(() => controller.abort(new DOMException(message, "TimeoutError")), delayMs).unref();
    return controller.signal;
  });
  patches.route(AbortSignal, "any", (process, args, real) => {
    const signal = real(...args) as AbortSignal;
    process.local(newSignalList).push(signal);
    return signal;
  });
}

/** Creates a list of signals that lose their listeners when the process ends. */
function newSignalList(process: ProgramProcess): AbortSignal[] {
  const signals: AbortSignal[] = [];
  const release = (): void => {
    for (const signal of signals) {
      for (const listener of getEventListeners(signal, "abort"))
        signal.removeEventListener("abort", listener as () => void);
    }
  };
  process.resources.add({ hasRef: () => false, release });
  return signals;
}

/** Creates a list that keeps objects from being collected for as long as their process exists. */
function newWeakRefTargets(): unknown[] {
  return [];
}

/** Each real function runs first, so that it validates the arguments and allocates the result. */
function patchRandomness(patches: Patches): void {
  patches.route(Math, "random", (process) => process.system.platform.random());
  for (const owner of [crypto, globalThis.crypto]) patches.route(owner, "randomUUID", randomUuid);
  patches.route(globalThis.crypto, "getRandomValues", (process, [view], real) =>
    fill(process, outside(() => real(view)) as Uint8Array),
  );
  patches.route(crypto, "randomFillSync", (process, args: [Uint8Array, number?, number?], real) => {
    outside(() => real(...args));
    return fill(process, ...args);
  });
  patches.route(crypto, "randomFill", (process, args) =>
    withCallback(process, args, (...rest) => crypto.randomFillSync(...(rest as [Uint8Array]))),
  );
  patches.route(crypto, "randomBytes", (process, args, real) =>
    withCallback(process, args, (size) => fill(process, outside(() => real(size)) as Buffer)),
  );
  patches.route(crypto, "randomInt", (process, args, real) =>
    withCallback(process, args, (...bounds) => {
      outside(() => real(...bounds));
      const [min, max] = (bounds[1] === undefined ? [0, bounds[0]] : bounds) as [number, number];
      return min + Math.floor(process.entropy() * (max - min));
    }),
  );
  const generators = ["generateKey", "generateKeyPair", "generatePrime"];
  const names = [...generators.flatMap((name) => [name, `${name}Sync`]), "encapsulate"];
  patches.refuse(crypto, "crypto", [...names, "publicEncrypt", "randomUUIDv7"], UNSEEDED);
  for (const { prototype, name } of [crypto.ECDH, crypto.DiffieHellman, crypto.DiffieHellmanGroup])
    patches.refuse(prototype, name, ["generateKeys"], UNSEEDED);
}

/** Fills a buffer with seeded bytes. `offset` and `size` count elements, as in `randomFillSync`. */
function fill<T extends Uint8Array>(
  process: ProgramProcess,
  target: T,
  offset = 0,
  size?: number,
): T {
  const isView = ArrayBuffer.isView(target);
  const bytes = isView
    ? new Uint8Array(target.buffer, target.byteOffset, target.byteLength)
    : new Uint8Array(target);
  const elementBytes = (target as { BYTES_PER_ELEMENT?: number }).BYTES_PER_ELEMENT ?? 1;
  const end = size === undefined ? bytes.length : (offset + size) * elementBytes;
  for (let i = offset * elementBytes; i < end; i++) bytes[i] = process.entropy() * 256;
  return target;
}

function randomUuid(process: ProgramProcess): string {
  const bytes = fill(process, Buffer.alloc(16));
  // These bits mark a version 4 UUID (RFC 9562).
  bytes[6] = (bytes[6]! & 0x0f) | 0x40;
  bytes[8] = (bytes[8]! & 0x3f) | 0x80;
  return bytes.toString("hex").replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

/** Computes a result now. If the last argument is a callback, it receives the result later. */
function withCallback(
  process: ProgramProcess,
  args: unknown[],
  compute: (...args: unknown[]) => unknown,
): unknown {
  const callback = args.at(-1);
  if (typeof callback !== "function") return compute(...args);
  const result = compute(...args.slice(0, -1));
  process.complete(() => (callback as Callback)(null, result));
  return undefined;
}

function patchCryptoJobs(patches: Patches): void {
  for (const name of ["pbkdf2", "scrypt", "hkdf"] as const) {
    const computeSync = crypto[`${name}Sync`] as (...args: unknown[]) => unknown;
    patches.route(crypto, name, (process, args, real) =>
      typeof args.at(-1) === "function" ? withCallback(process, args, computeSync) : real(...args),
    );
  }
  for (const name of ["sign", "verify"])
    patches.route(crypto, name, (process, args, real) => withCallback(process, args, real));
  const subtle = Object.getPrototypeOf(crypto.subtle) as object;
  for (const name of Object.getOwnPropertyNames(subtle).filter((each) => each !== "constructor"))
    patches.route(subtle, name, (process, args, real) => holdClock(process, () => real(...args)));
  const randomized = ["generateKey", "encapsulateKey", "encapsulateBits"];
  patches.refuse(subtle, "crypto.subtle", randomized, UNSEEDED);
}

/** Stops the virtual clock until real work without a synchronous form has finished. */
function holdClock(process: ProgramProcess, work: () => unknown): Promise<unknown> {
  const result = outside(() => Promise.resolve(work()));
  let isSettled = false;
  const markSettled = (): boolean => (isSettled = true);
  outside(() => void result.then(markSettled, markSettled));
  const spin = (): void => void (isSettled || process.run.cluster.after(0, spin));
  spin();
  return new Promise((resolve) => process.complete(() => resolve(result)));
}

/** Makes zlib streams compute synchronously and report completion in virtual time. */
function patchZlib(patches: Patches): void {
  const completions = new WeakMap<ZlibHandle, () => void>();
  const { createGzip, createBrotliCompress, createBrotliDecompress } = zlib;
  const { createZstdCompress, createZstdDecompress } = zlib;
  const brotli = [createBrotliCompress, createBrotliDecompress];
  for (const create of [createGzip, ...brotli, createZstdCompress, createZstdDecompress]) {
    const stream = create();
    const prototype = Object.getPrototypeOf(Reflect.get(stream, "_handle")) as ZlibHandle;
    stream.close();
    patches.route(prototype, "init", (_process, args, real, handle) => {
      const onWritten = args.find((each) => typeof each === "function") as () => void;
      completions.set(handle, AsyncResource.bind(onWritten.bind(handle)));
      return real(...args);
    });
    patches.route(prototype, "write", (process, args, _real, handle) => {
      const onWritten = completions.get(handle);
      if (onWritten === undefined)
        throw process.escape("a zlib stream was created outside the simulation");
      handle.writeSync(...args);
      process.complete(onWritten);
    });
  }
}
