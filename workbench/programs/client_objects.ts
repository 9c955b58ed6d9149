/**
 * Binds the result of `sim.client` to its client. Otherwise the methods of an API object would run
 * on the host that calls them, and their requests would bypass the client's faults.
 *
 * @module
 */
import { types } from "node:util";
import type { ProgramProcess } from "./runtime/context.ts";

/** The original of each proxy. Methods get originals, because proxies have no private fields. */
const ORIGINALS = new WeakMap<object, object>();

/** Returns `value` if it is only data, or else a proxy whose methods run on `client`. */
export function bindToClient<T>(client: ProgramProcess, value: T): T {
  if (types.isPromise(value) && Object.keys(value).length === 0) {
    const endCall = client.run.evidence.startCall(client.host.name);
    return value.finally(endCall).then((result) => bindToClient(client, result)) as T;
  }
  if (!hasMethods(value, new Set())) return value;
  const proxies = client.local(createProxies);
  return proxies.getOrInsertComputed(value, () => createProxy(client, value)) as T;
}

function createProxies(): WeakMap<object, object> {
  return new WeakMap();
}

function createProxy(client: ProgramProcess, original: object): object {
  const run = <T>(action: () => T): T => {
    const endCall = client.run.evidence.startCall(client.host.name);
    try {
      return bindToClient(client, client.enter(action));
    } finally {
      endCall();
    }
  };
  // A proxy must report the properties of a frozen target unchanged, so such a target is copied.
  const isCopied = typeof original === "object" && Object.isFrozen(original);
  const proxy = new Proxy(isCopied ? thaw(original) : original, {
    get(target, key) {
      const { configurable, writable } = Object.getOwnPropertyDescriptor(target, key) ?? {};
      const isFixed = key === "constructor" || (configurable === false && writable === false);
      const read = (): unknown => Reflect.get(original, key);
      return isFixed ? read() : run(read);
    },
    set: (_, key, value) => client.enter(() => Reflect.set(original, key, unbind(value))),
    apply: (_, self, args) =>
      run((): unknown => Reflect.apply(original as Function, unbind(self), args.map(unbind))),
    construct: (_, args, newTarget) =>
      run((): object =>
        Reflect.construct(original as Function, args.map(unbind), unbind(newTarget) as Function),
      ),
  });
  ORIGINALS.set(proxy, original);
  return proxy;
}

function unbind(value: unknown): unknown {
  return ORIGINALS.get(value as object) ?? value;
}

function thaw(frozen: object): object {
  const empty = Array.isArray(frozen)
    ? []
    : (Object.create(Object.getPrototypeOf(frozen)) as object);
  return Object.assign(empty, frozen);
}

/** Returns whether `value` is, or contains, a function or an instance with methods of its own class. */
function hasMethods(value: unknown, seen: Set<unknown>): value is object {
  if (Object(value) !== value || ORIGINALS.has(value as object) || seen.has(value)) return false;
  seen.add(value);
  // A proxy, such as an RPC client, may make up its methods on demand.
  if (types.isProxy(value)) return true;
  if (value instanceof Map || value instanceof Set)
    return [...value.values()].some((item) => hasMethods(item, seen));
  if (ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value)) return false;
  // The methods of these classes send no requests.
  const dataClasses = [Date, RegExp, Error, URL, URLSearchParams, Blob, Headers, Response];
  if (dataClasses.some((type) => value instanceof type)) return false;
  if (inheritsMethods(value as object)) return true;
  return Object.values(Object.getOwnPropertyDescriptors(value)).some(
    (property) => "get" in property || hasMethods(property.value, seen),
  );
}

function inheritsMethods(value: object): boolean {
  const prototype = Object.getPrototypeOf(value) as object | null;
  if (prototype === null || prototype === Object.prototype || prototype === Array.prototype)
    return false;
  return (
    Reflect.ownKeys(prototype).some((key) => key !== "constructor") || inheritsMethods(prototype)
  );
}
