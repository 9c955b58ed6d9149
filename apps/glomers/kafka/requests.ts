/**
 * Validates and dispatches `kafka` workload requests for any log implementation.
 *
 * @module
 */
import type { Content, Node } from "../../../workbench/node/node.ts";
import type { Polled } from "./logs.ts";

/** Maps keys to offsets. */
export type Offsets = ReadonlyMap<string, number>;

/** A log implementation. Errors that it throws are returned to the client. */
export interface LogService {
  /** Appends a message and returns its offset. */
  send(key: string, message: unknown): number | Promise<number>;
  poll(offsets: Offsets): Polled | Promise<Polled>;
  commit(offsets: Offsets): void | Promise<void>;
  committed(keys: readonly string[]): Committed | Promise<Committed>;
}

export type Committed = Readonly<Record<string, number>>;

export function serveLogs(node: Node, logs: LogService): void {
  const malformed = (reason: string): Error => node.error("malformed-request", reason);
  const offsetsOf = (value: unknown): Offsets => {
    if (typeof value !== "object" || value === null || Array.isArray(value))
      throw malformed("offsets must be an object");
    return new Map(
      Object.entries(value).map(([key, offset]: [string, unknown]) => {
        if (typeof offset !== "number" || !Number.isSafeInteger(offset) || offset < 0)
          throw malformed("offsets must be non-negative integers");
        return [key, offset];
      }),
    );
  };

  node.on("send", ({ body: { key, msg } }) => {
    if (typeof key !== "string" || msg === undefined)
      throw malformed('send request must have "key" and "msg" fields');
    return mapResult(logs.send(key, msg), (offset) => ({ type: "send_ok", offset }));
  });
  node.on("poll", ({ body: { offsets } }) =>
    mapResult(logs.poll(offsetsOf(offsets)), (msgs) => ({ type: "poll_ok", msgs })),
  );
  node.on("commit_offsets", ({ body: { offsets } }) =>
    mapResult(logs.commit(offsetsOf(offsets)), () => ({ type: "commit_offsets_ok" })),
  );
  node.on("list_committed_offsets", ({ body: { keys } }) => {
    if (!Array.isArray(keys) || !keys.every((key) => typeof key === "string"))
      throw malformed("keys must be an array of strings");
    return mapResult(logs.committed(keys), (offsets) => ({
      type: "list_committed_offsets_ok",
      offsets,
    }));
  });
}

/**
 * Maps a result to a response, synchronously when possible to avoid promise overhead on every poll.
 */
function mapResult<T>(result: T | Promise<T>, toResponse: (result: T) => Content) {
  return result instanceof Promise ? result.then(toResponse) : toResponse(result);
}

/**
 * Creates the error returned when a client commits an offset past the end of a log. Accepting such
 * a commit would make consumers skip future messages.
 */
export function commitPastEndError(node: Node): Error {
  return node.error("precondition-failed", "cannot commit: offset is past the end of the log");
}
