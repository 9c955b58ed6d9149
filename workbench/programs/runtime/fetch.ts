/**
 * Gives each simulated process its own copy of undici, the library behind `fetch` and `WebSocket`.
 * Its connection pools, its timer wheel and its pool of random masks are module state.
 *
 * The global `fetch` stays in place and sends its requests through the copy, so that `Request` and
 * `Response` are the same classes everywhere.
 *
 * @module
 */
import http from "node:http";
import { compileFunction } from "node:vm";
import { currentProcess, outside, type Patches } from "./context.ts";
import { privateBinding } from "./sockets.ts";

type UndiciExports = Record<string, { prototype: object } | undefined>;

/** The part of the `WebAssembly` namespace that undici uses. */
interface WasmApi {
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (module: object, imports: object) => object;
}

/** The global properties that hold the dispatcher, one for each version of its interface. */
const DISPATCHER_KEYS = [1, 2].map((version) => Symbol.for(`undici.globalDispatcher.${version}`));

/** Compiled once per thread, because neither holds any state. */
const compiled: { undici?: (...args: unknown[]) => void; parser?: object } = {};

export function patchFetch(patches: Patches): void {
  // Reading the global loads the real undici, which installs its dispatcher.
  void WebSocket;
  // The first release of a reader creates a vm context, which a process is not allowed to do.
  new ReadableStream().getReader().releaseLock();
  for (const owner of [globalThis, http])
    patches.localize(
      owner,
      "WebSocket",
      (process) => process.local(loadUndici).exports["WebSocket"],
    );
  patches.route(globalThis, "fetch", (_process, args: [unknown, RequestInit?], real) => {
    const [input, init] = args;
    if (!(init?.body instanceof FormData)) return real(...args);
    return real(input, { ...init, body: encodeForm(init.body) });
  });
  for (const key of DISPATCHER_KEYS) {
    const real = Reflect.get(globalThis, key) as object | undefined;
    if (real === undefined) continue;
    const router = new Proxy(real, {
      get(_, name) {
        const process = currentProcess();
        // A full buffer of timings would schedule a callback in whichever process happens to fill it.
        if (process !== undefined) outside(() => performance.clearResourceTimings());
        const dispatcher = process?.local(loadUndici).dispatchers[key] ?? real;
        const value: unknown = Reflect.get(dispatcher, name);
        return typeof value === "function" && name !== "constructor"
          ? value.bind(dispatcher)
          : value;
      },
    });
    // The property cannot become an accessor. A process that sets it changes only its own globals.
    Reflect.set(globalThis, key, router);
    patches.onRestore(
      () => Reflect.get(globalThis, key) === router && Reflect.set(globalThis, key, real),
    );
  }
}

/**
 * Encodes a form as `fetch` does (RFC 7578), but with a seeded boundary. The real undici draws the
 * boundary with a function that it saved before the simulation.
 */
function encodeForm(form: FormData): Blob {
  const boundary = `----formdata-${crypto.randomUUID()}`;
  const parts = [...form].flatMap(([name, value]) => {
    const head = `--${boundary}\r\nContent-Disposition: form-data; name=${quote(withCrlf(name))}`;
    if (typeof value === "string") return [`${head}\r\n\r\n${withCrlf(value)}\r\n`];
    const type = value.type || "application/octet-stream";
    return [
      `${head}; filename=${quote(value.name)}\r\nContent-Type: ${type}\r\n\r\n`,
      value,
      "\r\n",
    ];
  });
  const type = `multipart/form-data; boundary=${boundary}`;
  return new Blob([...parts, `--${boundary}--\r\n`], { type });
}

function quote(name: string): string {
  return `"${name.replaceAll(/["\r\n]/g, encodeURIComponent)}"`;
}

function withCrlf(text: string): string {
  return text.replaceAll(/\r?\n|\r/g, "\r\n");
}

function loadUndici(): {
  exports: UndiciExports;
  dispatchers: Record<symbol, object>;
} {
  const module = { exports: {} as UndiciExports };
  const dispatchers = {};
  let isLoaded = false;
  // While it loads, the copy must find no dispatcher, so that it creates one.
  const scope = new Proxy(dispatchers, {
    get: (own, key): unknown =>
      Reflect.get(isLoaded || typeof key === "string" ? globalThis : own, key),
  });
  compiled.undici ??= outside(() => {
    const sources = privateBinding("natives") as Record<string, string>;
    const parameters = ["module", "exports", "require", "globalThis", "WebAssembly"];
    const options = { filename: "node:internal/deps/undici/undici" };
    return compileFunction(
      sources["internal/deps/undici/undici"]!,
      parameters,
      options,
    ) as () => void;
  });
  compiled.undici(module, module.exports, requireBuiltin, scope, synchronousWasm());
  isLoaded = true;
  // Keep `event instanceof MessageEvent` true for the events of the copy's WebSocket.
  for (const name of ["MessageEvent", "CloseEvent", "ErrorEvent"]) {
    const real = outside(() => Reflect.get(globalThis, name) as UndiciExports[string]);
    if (real) Object.setPrototypeOf(module.exports[name]!.prototype, real.prototype);
  }
  return { exports: module.exports, dispatchers };
}

function requireBuiltin(name: string): unknown {
  return outside(() => process.getBuiltinModule(name));
}

/** The real `compile` and `instantiate` take real time. */
function synchronousWasm(): object {
  const { Module, Instance } = outside(() => Reflect.get(globalThis, "WebAssembly") as WasmApi);
  function compile(bytes: Uint8Array): object {
    return (compiled.parser ??= new Module(bytes));
  }
  const instantiate = (module: object, imports: object): object => new Instance(module, imports);
  return { Module: compile, Instance, compile, instantiate };
}
