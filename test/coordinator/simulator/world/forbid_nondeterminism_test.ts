/**
 * Goal: a module that is run in virtual time cannot draw chance or time from elsewhere by accident, and
 * nobody else in the process notices that it is refused them.
 */
import { randomInt } from "node:crypto";
import { setTimeout as wait } from "node:timers/promises";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";

import {
  withChance,
  withoutChance,
  withoutChanceNow,
} from "../../../../coordinator/simulator/world/forbid_nondeterminism.ts";

/** What runs are refused, by the name that they are told. */
const REFUSED: readonly (readonly [name: string, use: () => unknown])[] = [
  ["Math.random", () => Math.random()],
  ["Date.now", () => Date.now()],
  ["new Date", () => new Date()],
  ["new Date", () => new (new Date(0).constructor as DateConstructor)()],
  ["performance.now", () => performance.now()],
  ["setTimeout", () => new Promise((resolve) => void setTimeout(resolve, 1))],
  ["setTimeout", () => promisify(setTimeout)(1)],
  ["setTimeout", () => wait(1)],
  ["setImmediate", () => new Promise((resolve) => void setImmediate(resolve))],
  ["setInterval", () => clearInterval(setInterval(() => {}, 1))],
  ["crypto.randomUUID", () => crypto.randomUUID()],
  ["crypto.getRandomValues", () => crypto.getRandomValues(new Uint8Array(1))],
  ["randomInt", () => randomInt(5)],
];

/** What a use throws, if it throws. */
async function said(use: () => unknown): Promise<string | undefined> {
  try {
    await use();
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

/** What all of them say when they are used here and now. */
async function refusals(): Promise<string[]> {
  const all = await Promise.all(REFUSED.map(([, use]) => said(use)));
  return all.filter((each) => each !== undefined);
}

describe("while chance is forbidden", () => {
  it.each(REFUSED)("%s says what to use instead", async (name, use) => {
    expect(await withoutChance(() => said(use))).toMatch(
      new RegExp(`^${name.replace(".", "\\.")} must not be used .*use node\\.`),
    );
  });

  it("work that ends when it returns is refused it, too, and told what it has", () => {
    expect(() => withoutChanceNow("the dice", () => Math.random())).toThrow(
      /^Math\.random .*: use the dice$/,
    );
    expect(Math.random()).toBeLessThan(1);
  });

  it("dates of a given time and everything else work", async () => {
    const made = await withoutChance(async () => new Date(Date.parse("2020-01-01") + 1));
    expect(made).toBeInstanceOf(Date);
    expect(made.constructor).toBe(Date);
    expect(made.toISOString()).toBe("2020-01-01T00:00:00.001Z");
  });

  it("whoever shows how far a run is has the real time", async () => {
    let shownMs = 0;
    await withoutChance(async () => {
      withChance(() => {
        shownMs = Date.now();
      });
    });
    expect(shownMs).toBeGreaterThan(0);
  });
});

describe("everybody else is refused nothing", () => {
  it("while a run goes on, though nobody ever ends it", async () => {
    void withoutChance(() => new Promise(() => {}));
    expect(await refusals()).toEqual([]);
  });

  it("when runs have overlapped", async () => {
    const first = Promise.withResolvers<void>();
    const second = Promise.withResolvers<void>();
    const runs = [withoutChance(() => first.promise), withoutChance(() => second.promise)];
    first.resolve();
    await runs[0];
    expect(await refusals()).toEqual([]);
    second.resolve();
    await runs[1];
    expect(await refusals()).toEqual([]);
  });

  it("as part of a run that is over", async () => {
    const over = Promise.withResolvers<void>();
    const { late } = await withoutChance(async () => ({ late: over.promise.then(refusals) }));
    over.resolve();
    expect(await late).toEqual([]);
  });
});
