/**
 * Generates random updates. Each run enables its own subset of them, because some bugs appear only
 * when other operations are absent (Groce et al. 2012, "Swarm Testing").
 *
 * @module
 */
import { type Random, randomBelow } from "../../../lib/random.ts";
import { HOT_KEYS, type MeshClient } from "./client.ts";
import { ONLY_KEY } from "./collections.ts";
import type { CollectionName } from "./history.ts";

type Update = (client: MeshClient, random: Random) => void;

interface Batch {
  readonly keys: number;
  readonly paddingBytes: number;
}

/** Needs more than one 32 KiB page. */
const MULTI_PAGE_BATCH: Batch = { keys: 40, paddingBytes: 1000 };

/** Exceeds 1 MiB, so peers have to pull it. */
const OVERSIZED_BATCH: Batch = { keys: 13, paddingBytes: 90_000 };

/** Takes several turns to merge. At most one per run, so that each turn changes the map's size. */
const MULTI_TURN_BATCH: Batch = { keys: 4500, paddingBytes: 0 };

/** Larger clusters skip the largest values and batches, which would take seconds to simulate. */
export const SMALL_CLUSTER_NODES_MAX = 6;

/** Returns a random element of a non-empty array. */
export function pick<T>(items: readonly T[], random: Random): T {
  return items[randomBelow(random, items.length)]!;
}

export class UpdateGenerator {
  readonly #enabled: Update[];
  /** The batches that have yet to be written. */
  readonly #batches: Batch[] = [];
  /** The mesh time of each durable write to a hot key, by value. */
  readonly #writtenAtMs = new Map<number, number>();
  /** Hot values that a listener will overwrite, and a filter for the clients that may do so. */
  readonly #triggers = new Map<unknown, (client: MeshClient) => boolean>();
  readonly #largeValueRate: number;
  #lastValue = 0;

  constructor(random: Random, nodeCount: number) {
    const isSmall = nodeCount <= SMALL_CLUSTER_NODES_MAX;
    this.#largeValueRate = isSmall ? pick([0, 0, 0.05, 0.3], random) : 0;
    if (isSmall && random() < 0.08)
      this.#batches.push(pick([OVERSIZED_BATCH, MULTI_TURN_BATCH], random));
    if (random() < 0.3) this.#batches.push(MULTI_PAGE_BATCH, MULTI_PAGE_BATCH);
    const optional = this.#optionalUpdates().filter(() => random() < 0.7);
    this.#enabled = [(client) => this.insert(client), ...optional];
  }

  /** Applies a random update. */
  apply(client: MeshClient, random: Random): void {
    if (client.isMerging()) this.insert(client);
    else pick(this.#enabled, random)(client, random);
  }

  /** Writes a key that no other operation writes. */
  insert(client: MeshClient): void {
    const value = ++this.#lastValue;
    client.write("unique", `k${value}`, value);
  }

  /** Returns the mesh time at which a durable value was written to a hot key. */
  writtenAtMs(value: number): number {
    return this.#writtenAtMs.get(value)!;
  }

  /** Writes from inside a listener. Each value triggers at most one write, on one node. */
  onHotChange(client: MeshClient, key: string, value: unknown): void {
    if (client.isClosing || !this.#triggers.get(value)?.(client)) return;
    this.#triggers.delete(value);
    if (client.isMerging()) this.insert(client);
    else this.#overwrite(client, key, ++this.#lastValue);
  }

  #optionalUpdates(): Update[] {
    return [
      deleteUniqueKey,
      (client, random) => this.#updateHotKey(client, random),
      (client, random) =>
        client.setEphemeral(pick(HOT_KEYS, random), `ephemeral ${++this.#lastValue}`),
      (client, random) => client.write("counter", ONLY_KEY, 1 + randomBelow(random, 100)),
      addOrDelete("sum", (random) => 1 + randomBelow(random, 100)),
      addOrDelete("max", (random) => 1 + randomBelow(random, 100)),
      addOrDelete("flags", (random) => 1 << randomBelow(random, 6)),
      addOrDelete("set", () => 1),
      (client) => this.#append(client),
      (client, random) => this.#updateInBulk(client, random),
      shrink,
    ];
  }

  #updateHotKey(client: MeshClient, random: Random): void {
    const key = pick(HOT_KEYS, random);
    if (random() < 0.25) return client.delete("hot", key);
    const value = ++this.#lastValue;
    const isLocal = random() < 0.5;
    if (random() < 0.4) this.#triggers.set(value, (other) => isLocal || other !== client);
    // Overwriting large values makes the journal compact itself.
    this.#overwrite(client, key, value, random() < this.#largeValueRate ? 70_000 : 0);
  }

  #overwrite(client: MeshClient, key: string, value: number, paddingBytes = 0): void {
    this.#writtenAtMs.set(value, client.mesh.nowMs());
    client.write("hot", key, value, paddingBytes);
  }

  #append(client: MeshClient): void {
    const value = ++this.#lastValue;
    client.write("log", ONLY_KEY, value);
    if (client.collections.log.read(ONLY_KEY).at(-1) !== value)
      client.fail("log_order", `appended ${value}, but it is not the last entry`);
  }

  #updateInBulk(client: MeshClient, random: Random): void {
    if (random() < 0.2) return deleteInBulk(client, random);
    const batch = this.#batches.shift();
    if (batch === undefined) return this.insert(client);
    client.transact("write", () => {
      client.note(`writes ${batch.keys} bulk keys of ${batch.paddingBytes} bytes`);
      for (let count = 0; count < batch.keys; count++) {
        const value = ++this.#lastValue;
        client.write("bulk", `k${value}`, value, batch.paddingBytes);
      }
    });
  }
}

function addOrDelete(name: CollectionName, drawValue: (random: Random) => number): Update {
  return (client, random) => {
    // Two keys make concurrent adds and deletes likely.
    const key = pick(HOT_KEYS.slice(1), random);
    if (random() < 0.3) client.delete(name, key);
    else client.write(name, key, drawValue(random));
  };
}

/** Trims the log or clears a collection, rarely enough that the collections still grow. */
function shrink(client: MeshClient, random: Random): void {
  if (random() < 0.4) client.trimLog(randomBelow(random, 4));
  else if (random() < 0.3) client.clear(pick(["unique", "sum", "max", "flags", "set"], random));
}

function deleteUniqueKey(client: MeshClient, random: Random): void {
  const entries = [...client.mesh.entries()];
  if (entries.length > 0) client.delete("unique", pick(entries, random)[0]);
}

function deleteInBulk(client: MeshClient, random: Random): void {
  const share = pick([0.5, 1], random);
  const entries = [...client.collections.bulk.entries()].filter(() => random() < share);
  client.transact("delete", () => {
    client.note(`deletes ${entries.length} bulk keys`);
    for (const [key] of entries) client.delete("bulk", key);
  });
}
