/**
 * Client for the `kafka` workload. It tracks its read position in the log of each assigned key.
 *
 * @module
 */
import { greater, type JsonNumber, successor } from "../../../lib/json.ts";
import type { Body } from "../../node/message.ts";
import type { Content } from "../../node/node.ts";
import type { Json, CheckMode } from "../../checkers/history.ts";
import { isList } from "../../checkers/json_values.ts";
import type { Invocation, Client, ClientProtocol } from "../workload.ts";
import { anything, validateResponse, list, pair, record, integer } from "./response_schema.ts";
import { raise } from "./kafka_offsets.ts";
import { quote } from "../../../lib/format.ts";

/** Hint that makes `assign` seek to the start of each key's log. */
export const FROM_THE_BEGINNING = "from the beginning";

/**
 * Sends and polls messages for one client process. In compat mode, it behaves like Maelstrom's
 * client: `assign` fetches the committed offsets but ignores them, and each poll commits what it
 * read. In strict mode, committing and listing offsets are separate operations that appear in the
 * history, and `assign` resumes from the committed offsets that were last fetched. It
 * completes with those offsets, so that the checker knows where polling started.
 */
export class LogClient implements Client {
  readonly #strict: boolean;
  readonly #known: Map<string, JsonNumber>;
  /** Next offset to read for each assigned key. */
  #next = new Map<string, JsonNumber>();
  /** Result of the last `list_committed_offsets`. */
  #committed: ReadonlyMap<string, JsonNumber> = new Map();

  /** @param known Each key's highest observed offset, shared by all clients. Updated in place. */
  constructor(checkMode: CheckMode, known: Map<string, JsonNumber>) {
    this.#known = known;
    this.#strict = checkMode === "strict";
  }

  *perform(invocation: Invocation): ClientProtocol {
    const { f, value } = invocation;
    switch (f) {
      case "crash":
        return { type: "info", value };
      case "assign":
        return yield* this.#assign(keysOf(value), invocation.hint === FROM_THE_BEGINNING);
      case "poll":
        return yield* this.#poll();
      case "send":
        return yield* this.#send(value);
      case "commit_offsets":
        validateResponse(yield { type: f, offsets: value }, "commit_offsets_ok", {});
        return { type: "ok", value };
      case "list_committed_offsets": {
        const offsets = yield* fetchCommitted(keysOf(value));
        this.#committed = new Map(Object.entries(offsets));
        return { type: "ok", value: offsets };
      }
      default:
        throw new RangeError(`unknown kafka operation: ${f}`);
    }
  }

  *#assign(keys: readonly string[], fromTheBeginning: boolean): ClientProtocol {
    if (!fromTheBeginning && !this.#strict) yield* fetchCommitted(keys);
    const start = (key: string): JsonNumber => {
      if (fromTheBeginning) return 0;
      const committed = this.#strict ? (this.#committed.get(key) ?? -1) : -1;
      return this.#next.get(key) ?? greater(0, successor(committed));
    };
    this.#next = new Map(keys.map((key) => [key, start(key)]));
    return { type: "ok", value: this.#strict ? Object.fromEntries(this.#next) : keys };
  }

  *#poll(): ClientProtocol {
    const response = yield { type: "poll", offsets: Object.fromEntries(this.#next) };
    const { msgs } = validateResponse(response, "poll_ok", {
      msgs: record(list(pair(integer, anything))),
    });
    const received = Object.entries(msgs).map(([key, messages]) => [key, messages ?? []] as const);
    const seen: Record<string, JsonNumber> = {};
    for (const [key, messages] of received) {
      const last = messages.reduce<JsonNumber>(
        (greatest, [offset]) => greater(greatest, offset),
        -1,
      );
      // As in Maelstrom, if the node returns a key that was not requested, include that key in
      // future polls.
      this.#next.set(key, greater(this.#next.get(key) ?? 0, successor(last)));
      if (messages.length === 0) continue;
      raise(this.#known, key, last);
      seen[key] = greater(0, last);
    }
    if (!this.#strict && Object.keys(seen).length > 0)
      validateResponse(yield { type: "commit_offsets", offsets: seen }, "commit_offsets_ok", {});
    return { type: "ok", value: [["poll", Object.fromEntries(received)]] };
  }

  *#send(value: Json): ClientProtocol {
    const [step] = isList(value) ? value : [];
    const [f, key, message] = isList(step) ? step : [];
    if (f !== "send" || typeof key !== "string" || message === undefined)
      throw new RangeError(
        `the value of a send operation must be [["send", key, message]], got ${quote(value)}`,
      );
    const { offset } = validateResponse(yield { type: f, key, msg: message }, "send_ok", {
      offset: integer,
    });
    raise(this.#known, key, offset);
    return { type: "ok", value: [[f, key, [offset, message]]] };
  }
}

function* fetchCommitted(
  keys: readonly string[],
): Generator<Content, { readonly [key: string]: JsonNumber }, Body> {
  const response = yield { type: "list_committed_offsets", keys };
  const { offsets } = validateResponse(response, "list_committed_offsets_ok", {
    offsets: record(integer),
  });
  return offsets;
}

function keysOf(value: Json): string[] {
  const keys = isList(value) ? value.filter((key) => typeof key === "string") : [];
  if (isList(value) && keys.length === value.length) return keys;
  throw new RangeError(`keys must be an array of strings, got ${quote(value)}`);
}
