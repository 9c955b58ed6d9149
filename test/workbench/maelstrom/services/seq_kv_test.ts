import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import type { Json } from "../../../../workbench/checkers/history.ts";
import {
  CLIENTS_MAX,
  SeqKv,
  STATES_KEPT,
} from "../../../../workbench/maelstrom/services/seq_kv.ts";
import { type Random, seededRandom } from "../../../../lib/random.ts";
import type { Fields } from "../../../../workbench/node/message.ts";
import { request } from "../../../support/store_requests.ts";

const OLDEST: Random = () => 0;
const NEWEST: Random = () => 1 - Number.EPSILON;

class Clients {
  readonly #store = new SeqKv();

  read(src: string, key: string, random: Random): Json | undefined {
    const response = this.#store.handle(request(src, { type: "read", key }), random);
    return response["value"] as Json | undefined;
  }

  write(src: string, key: string, value: Json, random: Random): string {
    return this.#store.handle(request(src, { type: "write", key, value }), random).type;
  }

  cas(src: string, key: string, from: Json, to: Json, random: Random): Fields {
    return this.#store.handle(request(src, { type: "cas", key, from, to }), random);
  }
}

/** Creates a store in which `n0` has written x = 1, 2, …, `last`. */
function storeWithWrites(last: number): Clients {
  const clients = new Clients();
  for (let value = 1; value <= last; value++) clients.write("n0", "x", value, OLDEST);
  return clients;
}

describe("stale reads by a new client", () => {
  test("a read may return any of the last 32 values, but never an older one", () => {
    const last = 100;
    const random = seededRandom("1");
    const seen = new Set<Json | undefined>();
    const clients = storeWithWrites(last);
    // Use a new client for each read.
    for (let n = 0; n < 900; n++) seen.add(clients.read(`n${n + 1}`, "x", random));
    const kept = Array.from({ length: STATES_KEPT }, (_, ago) => last - ago);
    expect([...seen].toSorted((a, b) => Number(b) - Number(a))).toEqual(kept);
  });

  test("a stale read may report an existing key as missing", () => {
    expect(storeWithWrites(1).read("n1", "x", OLDEST)).toBeUndefined();
    expect(storeWithWrites(1).read("n1", "x", NEWEST)).toBe(1);
  });

  test("stale reads of different keys come from a consistent snapshot", () => {
    const clients = new Clients();
    for (let value = 1; value <= 20; value++) {
      clients.write("n0", "x", value, OLDEST);
      clients.write("n0", "y", value, OLDEST);
    }
    // Of the 40 states, the oldest readable one is state 9, which was created by the fifth write to
    // x.
    expect(clients.read("n1", "x", OLDEST)).toBe(5);
    expect(clients.read("n1", "y", OLDEST)).toBe(4);
  });
});

describe("per-client ordering", () => {
  test("never returns a state older than one the client has already seen", () => {
    const clients = storeWithWrites(10);
    expect(clients.read("n1", "x", () => 0.5)).toBe(5);
    expect(clients.read("n1", "x", OLDEST)).toBe(5);
    clients.write("n0", "x", 11, OLDEST);
    expect(clients.read("n1", "x", OLDEST)).toBe(5);
  });

  test("a client reads its own write and all earlier writes", () => {
    const clients = storeWithWrites(10);
    clients.write("n1", "y", 1, OLDEST);
    expect(clients.read("n1", "y", OLDEST)).toBe(1);
    expect(clients.read("n1", "x", OLDEST)).toBe(10);
  });

  test("eventually returns the newest value to a client that keeps reading", () => {
    const clients = storeWithWrites(10);
    const random = seededRandom("1");
    const reads = Array.from({ length: 200 }, () => clients.read("n1", "x", random));
    expect(reads.at(-1)).toBe(10);
  });

  test("fast-forwards a client that is more than 32 changes behind", () => {
    const clients = storeWithWrites(10);
    expect(clients.read("n1", "x", OLDEST)).toBeUndefined();
    for (let value = 11; value <= 100; value++) clients.write("n0", "x", value, OLDEST);
    const random = seededRandom("2");
    let before = 0;
    for (let n = 0; n < 100; n++) {
      const read = Number(clients.read("n1", "x", random));
      expect(read).toBeGreaterThanOrEqual(Math.max(before, 100 - STATES_KEPT + 1));
      before = read;
    }
  });
});

describe("operations that change nothing", () => {
  test("may ignore a write whose value matches a stale state, as Maelstrom does", () => {
    const clients = new Clients();
    clients.write("n1", "x", 1, NEWEST);
    expect(clients.cas("n2", "x", 1, 2, NEWEST)).toEqual({ type: "cas_ok" });
    expect(clients.write("n1", "x", 1, OLDEST)).toBe("write_ok");
    expect(clients.read("n2", "x", NEWEST)).toBe(2);
  });

  test("may evaluate a no-op compare-and-set against a stale state", () => {
    const clients = storeWithWrites(10);
    expect(clients.cas("n1", "x", 5, 5, () => 0.5)).toEqual({ type: "cas_ok" });
    expect(clients.read("n0", "x", NEWEST)).toBe(10);
  });

  test("a compare-and-set can fail because the store evaluates it against stale data", () => {
    const clients = storeWithWrites(10);
    expect(clients.cas("n1", "x", 10, 11, OLDEST)).toMatchObject({ code: 20 });
    expect(clients.cas("n1", "x", 10, 11, () => 0.5)).toMatchObject({ code: 22 });
    expect(clients.read("n0", "x", NEWEST)).toBe(10);
  });
});

describe("operations that change the state", () => {
  test("rejects a compare-and-set with a stale expected value", () => {
    const clients = storeWithWrites(10);
    expect(clients.cas("n1", "x", 5, 50, () => 0.5)).toMatchObject({ code: 22 });
    // The failed compare-and-set advanced the client to the newest state.
    expect(clients.read("n1", "x", OLDEST)).toBe(10);
  });

  test("an up-to-date read sees the latest write even if the key held the same value before", () => {
    const clients = storeWithWrites(10);
    clients.write("n1", "x", 5, NEWEST);
    expect(clients.read("n0", "x", NEWEST)).toBe(5);
  });
});

/** A generated operation. Written values are assigned later so that they are unique. */
interface PlannedOperation {
  readonly client: string;
  readonly key: string;
  readonly f: "read" | "write" | "cas";
  /** A compare-and-set expects the value from this many operations ago. */
  readonly ago: number;
}

const anyOperation: fc.Arbitrary<PlannedOperation> = fc.record({
  client: fc.constantFrom("n0", "n1", "n2"),
  key: fc.constantFrom("x", "y"),
  f: fc.constantFrom("read", "write", "cas"),
  ago: fc.nat({ max: 3 }),
});

test("produces sequentially consistent histories for random operations", async () => {
  await fc.assert(
    fc.property(fc.array(anyOperation, { maxLength: 120 }), fc.string(), (operations, seed) => {
      const clients = new Clients();
      const random = seededRandom(seed);
      const states: ReadonlyMap<string, Json>[] = [new Map()];
      const seen = new Map<string, number>();
      // Values are unique, so every successful `write` or `cas` creates a new state. Any other
      // operation only observes the value of one key.
      for (const [n, { client, key, f, ago }] of operations.entries()) {
        const newest = states.length - 1;
        let matches: (value: Json | undefined) => boolean;
        if (f === "read") {
          const read = clients.read(client, key, random);
          matches = (value) => value === read;
        } else {
          const from = n - ago;
          const response =
            f === "write"
              ? { type: clients.write(client, key, n, random) }
              : clients.cas(client, key, from, n, random);
          if (response.type !== "error") {
            if (f === "cas") expect(states[newest]!.get(key)).toBe(from);
            states.push(new Map(states[newest]).set(key, n));
            seen.set(client, states.length - 1);
            continue;
          }
          const isMissing = "code" in response && response.code === 20;
          matches = (value) =>
            isMissing ? value === undefined : value !== undefined && value !== from;
        }
        const oldest = Math.max(seen.get(client) ?? 0, newest - STATES_KEPT + 1);
        const at = states.findIndex((state, number) => number >= oldest && matches(state.get(key)));
        expect(at).not.toBe(-1);
        seen.set(client, at);
      }
    }),
    { numRuns: 300 },
  );
});

test("keeps reads monotonic when the client tracking limit is exceeded", () => {
  const clients = storeWithWrites(10);
  expect(clients.read("n1", "x", NEWEST)).toBe(10);
  for (let n = 0; n <= CLIENTS_MAX; n++) clients.read(`made-up-${n}`, "x", OLDEST);
  expect(clients.read("n1", "x", OLDEST)).toBe(10);
});
