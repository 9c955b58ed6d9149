/**
 * Generates register and database histories, with and without anomalies, for the checker benchmarks,
 * and reads recorded ones.
 *
 * @module
 */
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { type HistoryFile, parseHistory } from "../workbench/maelstrom/history/history_file.ts";
import type { CompletionType, HistoryEvent, Json } from "../workbench/checkers/history.ts";
import { type Random, randomBelow, seededRandom } from "../lib/random.ts";

const CLIENT_COUNT = 10;

/** Number of distinct values in histories that allow repeated writes of a value. */
const DISTINCT_VALUE_COUNT = 5;

/** Number of keys in use at any one time (Maelstrom's default). */
const ACTIVE_KEYS = 10;
/** Number of writes per key before the key is retired (Maelstrom's default). */
const WRITES_PER_KEY = 16;
/** Maximum number of reads and writes in a transaction (Maelstrom's default). */
const TRANSACTION_LENGTH_MAX = 4;

/** Injected anomalies: none, one stale read near the end, or 10% stale reads. */
export type Fault = "valid" | "one bad read" | "many bad reads";

export interface RegisterShape {
  readonly operations: number;
  readonly unique: boolean;
  /** Fraction of operations whose outcome is reported as unknown (type `info`). */
  readonly infoRate: number;
  readonly fault: Fault;
}

/** Generates a CAS register history: 50% reads, 25% writes and 25% CAS operations. */
export function registerHistory(shape: RegisterShape, seed: string): HistoryEvent[] {
  const { operations, unique, infoRate, fault } = shape;
  const random = seededRandom(seed);
  const history: HistoryEvent[] = [];
  const writtenValues: Json[] = [];
  const clients = Array.from({ length: CLIENT_COUNT }, (_, process) => ({
    process,
    f: "",
    argument: null as Json,
    /**
     * The result is undefined until the operation takes effect, and stays undefined if it fails.
     */
    result: undefined as Json | undefined,
    step: 0,
  }));
  let state: Json = null;
  let invoked = 0;
  let written = 0;
  let processes = CLIENT_COUNT;
  const fresh = (): number => (unique ? ++written : randomBelow(random, DISTINCT_VALUE_COUNT));
  /** The first read after this many operations returns a stale value. */
  let badReadAfter = fault === "one bad read" ? Math.floor(operations * 0.9) : Infinity;
  while (invoked < operations || clients.some(({ step }) => step > 0)) {
    const client = clients[randomBelow(random, CLIENT_COUNT)]!;
    const { process } = client;
    if (client.step === 0) {
      if (invoked >= operations) continue;
      invoked += 1;
      const drawn = random();
      client.f = drawn < 0.5 ? "read" : drawn < 0.75 ? "write" : "cas";
      client.argument =
        client.f === "read" ? null : client.f === "write" ? fresh() : [state, fresh()];
      client.step = 1;
      history.push({ process, type: "invoke", f: client.f, value: client.argument });
      continue;
    }
    if (client.step === 1) {
      client.step = 2;
      client.result = effectOf(client.f, client.argument, state);
      if (client.f !== "read" && client.result !== undefined) {
        state = client.f === "cas" ? (client.argument as Json[])[1]! : client.argument;
        writtenValues.push(state);
      }
      continue;
    }
    client.step = 0;
    let { result } = client;
    const isUnknown = random() < infoRate;
    if (client.f === "read" && writtenValues.length > 2 * CLIENT_COUNT && !isUnknown) {
      const isBad = invoked > badReadAfter || (fault === "many bad reads" && random() < 0.1);
      // Pick an old value, so that the stale read cannot be explained by a concurrent write.
      if (isBad)
        result = writtenValues[randomBelow(random, writtenValues.length - 2 * CLIENT_COUNT)]!;
      if (invoked > badReadAfter) badReadAfter = Infinity;
    }
    const type: CompletionType = isUnknown ? "info" : result === undefined ? "fail" : "ok";
    history.push({ process, type, f: client.f, value: type === "ok" ? result! : client.argument });
    if (isUnknown) client.process = processes++;
  }
  return history;
}

function effectOf(f: string, argument: Json, state: Json): Json | undefined {
  if (f === "read") return state;
  return f === "cas" && (argument as Json[])[0] !== state ? undefined : argument;
}

export interface DatabaseShape {
  readonly transactions: number;
  readonly write: "append" | "w";
  readonly fault: DatabaseFault;
}

/**
 * Behavior of the simulated database. `valid`: transactions are atomic. `rarely stale`: one
 * transaction in 10,000 reads old state. `interleaved`: operations run without isolation.
 * `overwrites`: transactions read a snapshot and overwrite concurrent writes. `stale`: every read
 * returns a random version of its key.
 */
type DatabaseFault = "valid" | "rarely stale" | "interleaved" | "overwrites" | "stale";

const RARE_STALE_RATE = 1e-4;

type Micro = readonly [f: string, key: number, value: Json];

interface Session {
  readonly micros: readonly Micro[];
  readonly done: Micro[];
  readonly view: Map<number, Json>;
}

/**
 * Generates a transaction history. As in Maelstrom, each transaction has one to four read or write
 * operations.
 */
export function databaseHistory(
  { transactions, write, fault }: DatabaseShape,
  seed: string,
): HistoryEvent[] {
  const random = seededRandom(seed);
  const history: HistoryEvent[] = [];
  const sessions: (Session | undefined)[] = Array.from({ length: CLIENT_COUNT });
  const states = new Map<number, Json[]>();
  const keys = Array.from({ length: ACTIVE_KEYS }, (_, key) => ({ key, writes: 0 }));
  let fresh = ACTIVE_KEYS;
  let invoked = 0;
  let value = 0;
  const draw = (): Micro => {
    const at = keys[randomBelow(random, ACTIVE_KEYS)]!;
    if (random() < 0.5) return ["r", at.key, null];
    const { key } = at;
    if (++at.writes === WRITES_PER_KEY) {
      states.delete(key - CLIENT_COUNT * ACTIVE_KEYS);
      Object.assign(at, { key: fresh++, writes: 0 });
    }
    return [write, key, write === "w" ? ++value : at.writes || WRITES_PER_KEY];
  };
  const last = (key: number): Json => states.get(key)?.at(-1) ?? null;
  const after = (before: Json, argument: Json): Json =>
    write === "w" ? argument : [...((before ?? []) as Json[]), argument];
  const set = (key: number, state: Json): void => {
    const old = states.get(key) ?? [];
    states.set(key, [...old, state]);
  };
  const step = (session: Session, micro: Micro, stale: boolean): void => {
    const [f, key, argument] = micro;
    const { view, done } = session;
    const now = (): Json => (fault === "overwrites" ? (view.get(key) ?? null) : last(key));
    if (f !== "r") {
      const state = after(now(), argument);
      view.set(key, state);
      if (fault !== "overwrites") set(key, state);
      done.push(micro);
      return;
    }
    done.push([f, key, stale ? oldState(states.get(key), random) : now()]);
  };
  while (invoked < transactions || sessions.some((session) => session !== undefined)) {
    const process = randomBelow(random, CLIENT_COUNT);
    const session = sessions[process];
    if (session === undefined) {
      if (invoked++ >= transactions) continue;
      const micros = Array.from({ length: 1 + randomBelow(random, TRANSACTION_LENGTH_MAX) }, draw);
      history.push({ process, type: "invoke", f: "txn", value: micros });
      const view = new Map<number, Json>();
      if (fault === "overwrites") for (const [, key] of micros) view.set(key, last(key));
      sessions[process] = { micros, done: [], view };
      continue;
    }
    const { micros, done, view } = session;
    const stale = fault === "stale" || (fault === "rarely stale" && random() < RARE_STALE_RATE);
    if (fault === "interleaved" && done.length < micros.length) {
      step(session, micros[done.length]!, stale);
      continue;
    }
    for (const micro of micros.slice(done.length)) step(session, micro, stale);
    if (fault === "overwrites") {
      const written = new Set(micros.filter(([f]) => f !== "r").map(([, key]) => key));
      for (const key of written) set(key, view.get(key)!);
    }
    history.push({ process, type: "ok", f: "txn", value: done });
    sessions[process] = undefined;
  }
  return history;
}

function oldState(states: readonly Json[] = [], random: Random): Json {
  // Index -1 selects the initial, empty state.
  return states[randomBelow(random, states.length + 1) - 1] ?? null;
}

/** Reads a history file, which may be compressed. */
export function readHistory(file: string): Promise<HistoryFile> {
  const bytes = readFileSync(file);
  return parseHistory([(file.endsWith(".gz") ? gunzipSync(bytes) : bytes).toString()]);
}
