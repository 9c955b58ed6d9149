/**
 * Versioned CRDT fixtures for strategy tests.
 *
 * @module
 */
import { EventLog } from "../../crdt/types/event_log.ts";
import { KvMap } from "../../crdt/types/kv_map.ts";
import { Reconcilable } from "../../crdt/reconcile/reconcilable.ts";

export const CONTENT = new Uint8Array(24);

/** Names of eight writer nodes, each four characters long. */
export const ORIGINS = Array.from({ length: 8 }, (_, i) => `r${String(i).padStart(3, "0")}`);

/** Creates one event log of the given length per origin. */
export function writers(events: number, origins: readonly string[] = ORIGINS): EventLog[] {
  return origins.map((origin) => {
    const log = new EventLog(origin);
    for (let i = 0; i < events; i++) log.append(CONTENT);
    return log;
  });
}

/** Creates a log that has received the first `counts[i]` events of each writer. */
export function partialLog(
  node: string,
  logs: readonly EventLog[],
  counts: readonly number[],
): Reconcilable {
  const log = new EventLog(node);
  for (const [i, writer] of logs.entries()) {
    for (const key of [...writer.keys()].slice(0, counts[i])) log.join(writer.entry(key)!, 0);
  }
  return new Reconcilable(log);
}

/**
 * Creates a map with the given number of keys.
 *
 * @param times Number of times that `node` writes each key.
 */
export function mapOf(node: string, keys: number, times = 2): KvMap {
  const map = new KvMap(node);
  for (let time = 0; time < times; time++) {
    for (let i = 0; i < keys; i++) map.set(`${node} ${i}`, CONTENT, 1000);
  }
  return map;
}

/** Creates a map in which overwrites have left gaps in the version numbers. */
export function mapWithGaps(node: string, keys: number): KvMap {
  const map = new KvMap(node);
  for (let i = 0; i < keys; i++) {
    map.set("overwritten key", CONTENT, 1000);
    map.set(`${i}`, CONTENT, 1000);
  }
  return map;
}
