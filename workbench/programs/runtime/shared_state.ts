/**
 * Keeps simulated processes from sharing state through the objects of the thread. Each process has
 * its own view of the global object, `process`, `console`, `Reflect` and the built-in modules. A
 * change to anything else, such as a prototype, is undone after the run, which is then refused.
 *
 * @module
 */
import { EventEmitter } from "node:events";
import fs from "node:fs";
import { isBuiltin } from "node:module";
import stream from "node:stream";
import { inspect } from "node:util";
import {
  currentProcess,
  type ProgramProcess,
  outside,
  Patches,
  type ProgramContext,
} from "./context.ts";
import { lockOnlySqlite } from "./files.ts";
import { packageDefining } from "./module_files.ts";

/** Property descriptors by key, where `undefined` means that the property does not exist. */
type Properties = Map<PropertyKey, PropertyDescriptor | undefined>;

const GLOBAL = globalThis;
const PROCESS = process;
const CONSOLE = console;
const REFLECT = Reflect;

/** Objects whose setters only store the value, so a view can store it instead. */
const STORING_SETTERS = new Set<object>([GLOBAL, CONSOLE]);

/** Accessors that keep a setting of the whole thread. */
const SETTINGS = [
  [EventEmitter, "defaultMaxListeners", "events"],
  [EventEmitter, "captureRejections", "events"],
] as const;

/**
 * Loading the first two changes every EventEmitter of the thread for good. The others act on the
 * real process without creating a resource that would give them away.
 */
const REFUSED_MODULES = /^(domain|repl|inspector|test|trace_events|wasi)\b/;

/** Programs often change these. They affect only diagnostics, so they are restored without failing. */
const DIAGNOSTICS = /^(Error\.(stackTraceLimit|prepareStackTrace)|events\.defaultMaxListeners)$/;

const NATIVE = /\[native code\]/;

/** Bluebird keeps its error classes here for good. They hold no state, and all its copies share them. */
const SHARED_ON_PURPOSE = "Error.__BluebirdErrorTypes__";

const WATCHERS = new WeakMap<ProgramContext, Watcher>();

export function patchSharedState(patches: Patches): void {
  // This loads the lazy globals, some of which define other globals.
  Object.getOwnPropertyDescriptors(GLOBAL);
  const objects = { globalThis: GLOBAL, global: GLOBAL, process: PROCESS, console: CONSOLE };
  for (const [name, real] of Object.entries(objects)) {
    let value: unknown = real;
    patches.define(GLOBAL, name, {
      get: () => currentProcess()?.local(createViews).of(real, name) ?? value,
      set: (next) => {
        const process = currentProcess();
        if (process !== undefined) throw process.escape(`replacing ${name} is not simulated`);
        value = next;
      },
    });
  }
  patches.localize(GLOBAL, "Reflect", copyReflect);
  patches.refuse(stream, "stream", ["setDefaultHighWaterMark"], "all hosts share the setting");
  patches.route(PROCESS, "getBuiltinModule", (process, [name]: [string]) =>
    isBuiltin(name) ? builtinOf(process, name) : undefined,
  );
}

/** Copies `Reflect`, to which reflect-metadata adds functions and a registry. */
function copyReflect({ options }: ProgramProcess): object {
  const copy = Object.defineProperty({}, Symbol.toStringTag, { value: "Reflect" });
  for (const key of REFLECT.ownKeys(REFLECT)) {
    const descriptor = Object.getOwnPropertyDescriptor(REFLECT, key)!;
    // A host must not see what the test's own imports have added.
    const isStandard = typeof descriptor.value === "function" && NATIVE.test(descriptor.value);
    if (isStandard || options.isTestCode) REFLECT.defineProperty(copy, key, descriptor);
  }
  return copy;
}

/** Returns the exports of a built-in module as `process` sees them. */
export function builtinOf(process: ProgramProcess, specifier: string): unknown {
  const name = specifier.replace(/^node:/, "");
  if (name === "sqlite") return process.local(lockOnlySqlite);
  if (REFUSED_MODULES.test(name)) throw process.escape(`node:${name} is not simulated`);
  const real = outside(() => PROCESS.getBuiltinModule(specifier));
  if (real === undefined) {
    const error = new Error(`No such built-in module: ${specifier}`);
    throw Object.assign(error, { code: "ERR_UNKNOWN_BUILTIN_MODULE" });
  }
  WATCHERS.get(process.run)?.watch(real, name);
  // A view of a class, such as the exports of node:events, would not be identical to the class.
  return typeof real === "function" ? real : process.local(createViews).of(real, name);
}

/** Starts watching the shared objects. The result undoes and lists the changes to them. */
export function watchSharedState(run: ProgramContext): () => string[] {
  const watcher = new Watcher();
  WATCHERS.set(run, watcher);
  const TypedArray: unknown = Object.getPrototypeOf(Uint8Array);
  watcher.watch(GLOBAL, "globalThis");
  watcher.watch({ Buffer, crypto, navigator, performance, TypedArray }, "globalThis");
  watcher.watch({ versions: PROCESS.versions, release: PROCESS.release }, "process");
  watcher.watch({ defaultOptions: inspect.defaultOptions }, "util.inspect");
  // An assignment to an undeclared variable bypasses the views. No other process can see the new
  // global before its own turn, so that is when it moves to the view of the one that created it.
  let previous: ProgramProcess | undefined;
  const adoptGlobals = (next?: ProgramProcess): void => {
    if (previous !== undefined && previous !== next)
      for (const key of watcher.newGlobals()) {
        const view = previous.local(createViews).of(GLOBAL, "globalThis");
        Reflect.defineProperty(view, key, Object.getOwnPropertyDescriptor(GLOBAL, key)!);
      }
    previous = next;
  };
  run.beforeTurn = adoptGlobals;
  return () => {
    adoptGlobals();
    return watcher.finish();
  };
}

class Watcher {
  /** The original descriptors of the properties that some process has overridden. */
  readonly originals = new Map<object, Properties>();
  readonly accessors = new Patches();
  readonly #snapshots = new Map<object, { label: string; properties: Properties }>();
  readonly #globals = new Set(Object.keys(GLOBAL));
  readonly #roots = new Set<object>([PROCESS]);
  readonly #settings = SETTINGS.map(([owner, key]) => Reflect.get(owner, key) as unknown);

  /** Lists the variables that were assigned without a declaration, and are in no view yet. */
  newGlobals(): string[] {
    return Object.keys(GLOBAL).filter((key) => !this.#globals.has(key));
  }

  /** Records `root`, the objects and functions that it holds, and their prototypes. */
  watch(root: object, label: string): void {
    if (this.#roots.has(root)) return;
    this.#roots.add(root);
    const prefix = label === "globalThis" ? "" : `${label}.`;
    outside(() => {
      this.#record(root, label);
      for (const [key, descriptor] of this.#snapshots.get(root)!.properties) {
        // Symbols and private names hold the changing state of Node.js or of a test runner.
        if (typeof key !== "string" || key.startsWith("_")) continue;
        const value: unknown = descriptor!.value;
        this.#record(value, prefix + key);
        if (typeof value === "function" && /^[A-Z]/.test(key))
          this.#record(value.prototype, `${prefix}${key}.prototype`);
      }
    });
  }

  finish(): string[] {
    this.accessors.restore();
    const changes: string[] = [];
    for (const [index, [owner, key, label]] of SETTINGS.entries()) {
      if (Reflect.get(owner, key) !== this.#settings[index]) changes.push(`${label}.${key}`);
      Reflect.set(owner, key, this.#settings[index]);
    }
    for (const [owner, { label, properties }] of this.#snapshots) {
      for (const key of Reflect.ownKeys(owner))
        if (!properties.has(key)) properties.set(key, undefined);
      for (const [key, before] of properties) {
        const now = Object.getOwnPropertyDescriptor(owner, key);
        if (Object.is(before?.value, now?.value) && before?.get === now?.get) continue;
        // Node.js replaces the getter of a lazily loaded property by its value.
        if (before?.get && now && !now.get && before.get.call(owner) === now.value) continue;
        const name = `${label}.${String(key)}`;
        const author = DIAGNOSTICS.test(name) ? undefined : packageDefining(now?.value);
        changes.push(author === undefined ? name : `${name} (from the package ${author})`);
        if (before === undefined) Reflect.deleteProperty(owner, key);
        else Reflect.defineProperty(owner, key, before);
      }
    }
    return changes.filter((name) => !DIAGNOSTICS.test(name) && name !== SHARED_ON_PURPOSE);
  }

  #record(owner: unknown, label: string): void {
    if (owner !== Object(owner) || this.#snapshots.has(owner as object)) return;
    const properties: Properties = new Map();
    for (const key of Reflect.ownKeys(owner as object))
      properties.set(key, Object.getOwnPropertyDescriptor(owner, key));
    this.#snapshots.set(owner as object, { label, properties });
  }
}

function createViews(process: ProgramProcess): Views {
  return new Views(process);
}

/** The views of one process, and the changes that it has made through them. */
class Views {
  readonly changes = new Map<object, Properties>();
  readonly #process: ProgramProcess;
  readonly #views = new Map<object, object>();

  constructor(process: ProgramProcess) {
    this.#process = process;
  }

  of(real: object, label: string): object {
    return this.#views.getOrInsertComputed(real, () => this.#create(real, label));
  }

  #create(real: object, label: string): object {
    const changes: Properties = new Map();
    this.changes.set(real, changes);
    const describe = (key: PropertyKey): PropertyDescriptor | undefined => {
      if (changes.has(key)) return changes.get(key);
      const originals = WATCHERS.get(this.#process.run)?.originals.get(real);
      const found = originals?.has(key)
        ? originals.get(key)
        : Object.getOwnPropertyDescriptor(real, key);
      return found && { ...found, configurable: true };
    };
    const change = (key: PropertyKey, descriptor: PropertyDescriptor | undefined): true => {
      changes.set(key, descriptor);
      this.#routeProperty(real, key);
      return true;
    };
    // The target holds copies of changed properties, because a proxy must agree with its target.
    const view: object = new Proxy(Object.create(null) as object, {
      get: (_target, key) => {
        const value: unknown = changes.has(key)
          ? read(changes.get(key), view)
          : Reflect.get(real, key);
        return real === fs && value === fs.promises ? this.of(fs.promises, "fs.promises") : value;
      },
      set: (target, key, value, receiver: object) => {
        const found = describe(key);
        if (found?.set && changes.has(key)) return Reflect.set(target, key, value, receiver);
        // These properties already have a value per process.
        // oxlint-disable-next-line typescript/unbound-method
        if (found?.set && (Patches.setters.has(found.set) || key === "exitCode"))
          return Reflect.set(real, key, value);
        if (found && !found.set && !found.writable) return false;
        if (found?.set && !STORING_SETTERS.has(real))
          throw this.#process.escape(`assigning ${label}.${String(key)} is not simulated`);
        const rest = found && receiver === view ? {} : { enumerable: true, configurable: true };
        return Reflect.defineProperty(receiver, key, { value, writable: true, ...rest });
      },
      defineProperty(target, key, descriptor) {
        const found = describe(key);
        if (found !== undefined) Object.defineProperty(target, key, found);
        if (!Reflect.defineProperty(target, key, descriptor)) return false;
        return change(key, Object.getOwnPropertyDescriptor(target, key));
      },
      deleteProperty: (target, key) =>
        Reflect.deleteProperty(target, key) && change(key, undefined),
      getOwnPropertyDescriptor: (_target, key) => describe(key),
      has: (_target, key) =>
        describe(key) !== undefined || key in Object(Object.getPrototypeOf(real)),
      ownKeys: () =>
        [...new Set([...Reflect.ownKeys(real), ...changes.keys()])].filter(describe) as string[],
      getPrototypeOf: () => Object.getPrototypeOf(real) as object,
      setPrototypeOf: () => false,
      preventExtensions: () => false,
    });
    return view;
  }

  /** Makes a change visible to bare names and to Node.js itself, but only in this process. */
  #routeProperty(real: object, key: PropertyKey): void {
    const watcher = WATCHERS.get(this.#process.run)!;
    const { originals, accessors } = watcher;
    const known: Properties = originals.get(real) ?? new Map();
    if (real === GLOBAL && watcher.newGlobals().includes(key as string)) {
      Reflect.deleteProperty(GLOBAL, key);
      known.delete(key);
    }
    const original = Object.getOwnPropertyDescriptor(real, key);
    if (known.has(key) || original?.configurable === false || this.#process.run.isOver) return;
    originals.set(real, known.set(key, original));
    accessors.define(real, key, {
      get() {
        const changes = currentProcess()?.local(createViews).changes.get(real);
        return read((changes?.has(key) ? changes : known).get(key), real);
      },
      set(value) {
        const view = currentProcess()?.local(createViews).of(real, "");
        if (view !== undefined) Reflect.set(view, key, value);
        else known.set(key, { value, writable: true, enumerable: true });
      },
    });
  }
}

function read(descriptor: PropertyDescriptor | undefined, self: object): unknown {
  return descriptor?.get ? descriptor.get.call(self) : descriptor?.value;
}
