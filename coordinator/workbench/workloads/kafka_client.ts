/**
 * A client of a Kafka-like log: it knows where it is in each key that it follows.
 *
 * @module
 */
import { greater, type JsonNumber, successor } from "../../../robots/engine/json.ts";
import type { Body } from "../../../robots/node/message.ts";
import type { Content } from "../../../robots/node/node.ts";
import type { Json, Judgement } from "../checkers/history.ts";
import { isList } from "../checkers/json_values.ts";
import type { Invocation, Client, ClientProtocol } from "../workload.ts";
import { anything, checkAnswer, list, pair, record, whole } from "./answer.ts";
import { raise } from "./kafka_offsets.ts";
import { quote } from "../../../robots/engine/format.ts";

/** The hint of an `assign` that starts at the beginning of every key. */
export const FROM_THE_BEGINNING = "from the beginning";

/**
 * Compat does what Maelstrom's client does: `assign` asks for the committed offsets and then overlooks
 * them, a poll commits what it has seen. Strict has commits and listings as operations of their own, so
 * that the history holds all of them, and `assign` goes on behind what was listed last.
 */
export class LogClient implements Client {
  readonly #strict: boolean;
  readonly #known: Map<string, JsonNumber>;
  /** Of the keys that it follows: what to read next. */
  #next = new Map<string, JsonNumber>();
  /** As last listed. */
  #committed: ReadonlyMap<string, JsonNumber> = new Map();

  /** @param known The greatest offset of each key that any client was told of: it is kept up to date. */
  constructor(judgement: Judgement, known: Map<string, JsonNumber>) {
    this.#known = known;
    this.#strict = judgement === "strict";
  }

  *perform(ask: Invocation): ClientProtocol {
    const { f, value } = ask;
    switch (f) {
      case "crash":
        return { type: "info", value };
      case "assign":
        return yield* this.#assign(keysOf(value), ask.hint === FROM_THE_BEGINNING);
      case "poll":
        return yield* this.#poll();
      case "send":
        return yield* this.#send(value);
      case "commit_offsets":
        checkAnswer(yield { type: f, offsets: value }, "commit_offsets_ok", {});
        return { type: "ok", value };
      case "list_committed_offsets": {
        const offsets = yield* committedOf(keysOf(value));
        this.#committed = new Map(Object.entries(offsets));
        return { type: "ok", value: offsets };
      }
      default:
        throw new RangeError(`cannot perform ${f} because logs have no such operation`);
    }
  }

  *#assign(keys: readonly string[], fromTheBeginning: boolean): ClientProtocol {
    if (!fromTheBeginning && !this.#strict) yield* committedOf(keys);
    const start = (key: string): JsonNumber => {
      if (fromTheBeginning) return 0;
      const committed = this.#strict ? (this.#committed.get(key) ?? -1) : -1;
      return this.#next.get(key) ?? greater(0, successor(committed));
    };
    this.#next = new Map(keys.map((key) => [key, start(key)]));
    return { type: "ok", value: keys };
  }

  *#poll(): ClientProtocol {
    const answer = yield { type: "poll", offsets: Object.fromEntries(this.#next) };
    const { msgs } = checkAnswer(answer, "poll_ok", { msgs: record(list(pair(whole, anything))) });
    const heard = Object.entries(msgs).map(([key, messages]) => [key, messages ?? []] as const);
    const seen: Record<string, JsonNumber> = {};
    for (const [key, messages] of heard) {
      const last = messages.reduce<JsonNumber>(
        (greatest, [offset]) => greater(greatest, offset),
        -1,
      );
      // Keys that nobody asked for, too, as Maelstrom has it: the node is asked to go on from there.
      this.#next.set(key, greater(this.#next.get(key) ?? 0, successor(last)));
      if (messages.length === 0) continue;
      raise(this.#known, key, last);
      seen[key] = greater(0, last);
    }
    if (!this.#strict && Object.keys(seen).length > 0)
      checkAnswer(yield { type: "commit_offsets", offsets: seen }, "commit_offsets_ok", {});
    return { type: "ok", value: [["poll", Object.fromEntries(heard)]] };
  }

  *#send(value: Json): ClientProtocol {
    const [step] = isList(value) ? value : [];
    const [f, key, message] = isList(step) ? step : [];
    if (f !== "send" || typeof key !== "string" || message === undefined)
      throw new RangeError(
        `cannot perform send because its value must be [["send", key, message]]: got ${quote(value)}`,
      );
    const { offset } = checkAnswer(yield { type: f, key, msg: message }, "send_ok", {
      offset: whole,
    });
    raise(this.#known, key, offset);
    return { type: "ok", value: [[f, key, [offset, message]]] };
  }
}

function* committedOf(
  keys: readonly string[],
): Generator<Content, { readonly [key: string]: JsonNumber }, Body> {
  const answer = yield { type: "list_committed_offsets", keys };
  const { offsets } = checkAnswer(answer, "list_committed_offsets_ok", { offsets: record(whole) });
  return offsets;
}

function keysOf(value: Json): string[] {
  const keys = isList(value) ? value.filter((key) => typeof key === "string") : [];
  if (isList(value) && keys.length === value.length) return keys;
  throw new RangeError(`cannot follow keys because they must be strings: got ${quote(value)}`);
}
