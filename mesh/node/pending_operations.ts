/**
 * Tracks the promises returned by waiting methods such as `joined()` and `flush()`, so that they
 * can be aborted and are rejected when the mesh closes.
 *
 * @module
 */
import type { Cancel } from "../../lib/environment.ts";
import { InvalidTypeError } from "../../lib/errors.ts";
import { MeshClosedError } from "../base/errors.ts";
import { checkOptionTypes, describeType, isAbortSignal } from "../base/values.ts";

/** Options for the waiting methods of `Mesh`, such as `joined()` and `flush()`. */
export interface WaitOptions {
  /**
   * Stops waiting and rejects with the signal's reason. Only `replicated()` resolves instead, with a
   * partial result. Replication continues, and writes are not undone. Use `AbortSignal.timeout(ms)`
   * for a timeout.
   *
   * @default none (wait indefinitely)
   */
  readonly signal?: AbortSignal | undefined;
}

/** Starts an operation. It may return a function that is called once the promise has settled. */
type Start<T> = (resolve: (result: T) => void, reject: (reason: unknown) => void) => Cancel | void;

export class PendingOperations {
  readonly #onClose = new Set<() => void>();

  /** Runs an operation. `name` appears in the error if the mesh closes first. */
  async run<T = void>(name: string, options: WaitOptions, start: Start<T>): Promise<T> {
    const signal = signalOf(options);
    signal?.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const onAbort = (): void => reject(signal!.reason);
    const onClose = (): void => reject(new MeshClosedError(name));
    const cleanUp = start(resolve, reject);
    signal?.addEventListener("abort", onAbort);
    this.#onClose.add(onClose);
    try {
      return await promise;
    } finally {
      signal?.removeEventListener("abort", onAbort);
      this.#onClose.delete(onClose);
      cleanUp?.();
    }
  }

  /**
   * Runs an operation that has a result even if it is aborted. `start` returns a function that ends
   * the operation early and resolves it.
   */
  async runUntilAborted<T>(
    name: string,
    options: WaitOptions,
    start: (resolve: (result: T) => void) => Cancel,
  ): Promise<T> {
    const signal = signalOf(options);
    return this.run<T>(name, {}, (resolve) => {
      const end = start(resolve);
      if (signal?.aborted) end();
      signal?.addEventListener("abort", end);
      return () => {
        signal?.removeEventListener("abort", end);
        end();
      };
    });
  }

  /** Rejects all pending operations with a {@linkcode MeshClosedError}. */
  rejectAll(): void {
    for (const onClose of this.#onClose) onClose();
  }
}

function signalOf(options: WaitOptions): AbortSignal | undefined {
  checkOptionTypes(options, { signal: "any" });
  const { signal } = options;
  if (signal === undefined || isAbortSignal(signal)) return signal;
  throw new InvalidTypeError(`signal must be an AbortSignal, got ${describeType(signal)}`);
}
