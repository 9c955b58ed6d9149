/**
 * Tests that platform clocks, randomness and timers throw inside a deterministic run and work
 * everywhere else.
 */
import { randomInt } from "node:crypto";
import { setTimeout as wait } from "node:timers/promises";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";

import {
  allowNondeterminism,
  runDeterministicallyAsync,
} from "../../../workbench/clock/forbid_nondeterminism.ts";

/** Forbidden calls, with the API name expected in the error. */
const FORBIDDEN: readonly (readonly [name: string, use: () => unknown])[] = [
  ["Math.random", () => Math.random()],
  ["Date.now", () => Date.now()],
  ["new Date", () => new Date()],
  ["new Date", () => new (new Date(0).constructor as DateConstructor)()],
  ["performance.now", () => performance.now()],
  ["process.hrtime", () => process.hrtime()],
  ["process.hrtime", () => process.hrtime.bigint()],
  ["process.uptime", () => process.uptime()],
  ["AbortSignal.timeout", () => AbortSignal.timeout(1)],
  ["setTimeout", () => new Promise((resolve) => void setTimeout(resolve, 1))],
  ["setTimeout", () => promisify(setTimeout)(1)],
  ["setTimeout", () => wait(1)],
  ["setImmediate", () => new Promise((resolve) => void setImmediate(resolve))],
  ["setInterval", () => clearInterval(setInterval(() => {}, 1))],
  ["crypto.randomUUID", () => crypto.randomUUID()],
  ["crypto.getRandomValues", () => crypto.getRandomValues(new Uint8Array(1))],
  ["randomInt", () => randomInt(5)],
];

/** Calls `use` and returns the error message if it throws. */
async function errorOf(use: () => unknown): Promise<string | undefined> {
  try {
    await use();
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Calls every forbidden API in the current context and returns the error messages. */
async function collectErrors(): Promise<string[]> {
  const all = await Promise.all(FORBIDDEN.map(([, use]) => errorOf(use)));
  return all.filter((each) => each !== undefined);
}

describe("inside a deterministic run", () => {
  it.each(FORBIDDEN)(
    "%s throws an error that suggests a deterministic alternative",
    async (name, use) => {
      expect(await runDeterministicallyAsync(() => errorOf(use))).toMatch(
        new RegExp(`^${name.replace(".", "\\.")} must not be used .*use node\\.`),
      );
    },
  );

  it("Math.random() throws with the replacement that the run suggests", async () => {
    await expect(
      runDeterministicallyAsync(async () => Math.random(), "the seeded generator"),
    ).rejects.toThrow(/^Math\.random .*: use the seeded generator$/);
    expect(Math.random()).toBeLessThan(1);
  });

  it("new Date(timestamp) is allowed during a deterministic run", async () => {
    const made = await runDeterministicallyAsync(
      async () => new Date(Date.parse("2020-01-01") + 1),
    );
    expect(made).toBeInstanceOf(Date);
    expect(made.constructor).toBe(Date);
    expect(made.toISOString()).toBe("2020-01-01T00:00:00.001Z");
  });

  it("allowNondeterminism gives access to the real clock", async () => {
    let realMs = 0;
    await runDeterministicallyAsync(async () => {
      allowNondeterminism(() => {
        realMs = Date.now();
      });
    });
    expect(realMs).toBeGreaterThan(0);
  });
});

describe("outside a deterministic run", () => {
  it("other code can use nondeterministic APIs while a deterministic run is pending", async () => {
    void runDeterministicallyAsync(() => new Promise(() => {}));
    expect(await collectErrors()).toEqual([]);
  });

  it("other code can use nondeterministic APIs when deterministic runs overlap", async () => {
    const first = Promise.withResolvers<void>();
    const second = Promise.withResolvers<void>();
    const runs = [
      runDeterministicallyAsync(() => first.promise),
      runDeterministicallyAsync(() => second.promise),
    ];
    first.resolve();
    await runs[0];
    expect(await collectErrors()).toEqual([]);
    second.resolve();
    await runs[1];
    expect(await collectErrors()).toEqual([]);
  });

  it("allows nondeterministic APIs in callbacks after the simulation ends", async () => {
    const over = Promise.withResolvers<void>();
    const { late } = await runDeterministicallyAsync(async () => ({
      late: over.promise.then(collectErrors),
    }));
    over.resolve();
    expect(await late).toEqual([]);
  });
});
