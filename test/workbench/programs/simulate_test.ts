/** Tests how `simulate` runs seeds, and how it reports, shrinks and replays a failure. */
import assert from "node:assert/strict";
import crypto from "node:crypto";
import dgram from "node:dgram";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import v8 from "node:v8";
import { describe, expect, test, vi } from "vitest";
import { SCENARIO_REPLAY } from "../../../cli/sim/replay_format.ts";
import { DEFAULT_SCENARIO } from "../../../lab/simulator/scenario.ts";
import { replayText } from "../../../lib/simulation/replay_file.ts";
import {
  InvalidTypeError,
  InvalidValueError,
  simulate,
  type Simulation,
  SimulationError,
  type SimulationOptions,
  type SimulationTest,
} from "../../../workbench/programs/mod.ts";
import { checkHistory, HistoryRecorder } from "../../../workbench/testing/mod.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import leaseTest, { holdLease } from "./fixtures/lease_sim.ts";

async function failureOf(
  options: SimulationOptions,
  body: SimulationTest,
): Promise<SimulationError> {
  const settings = options.replay === undefined ? { out: false as const, ...options } : options;
  const error: unknown = await simulate(settings, body).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(SimulationError);
  return error as SimulationError;
}

function countAndDraw(sim: Simulation): number {
  sim.count("runs");
  return Math.random();
}

test("returns each seed's hash and result, which do not depend on the other seeds", async () => {
  const { runs, counters } = await simulate({ seed: 7, seeds: 3 }, countAndDraw);
  expect(runs.map(({ seed }) => seed)).toEqual(["7", "8", "9"]);
  expect(new Set(runs.map(({ result }) => result)).size).toBe(3);
  expect(counters).toEqual({ runs: 3 });
  expect((await simulate({ seed: "9" }, countAndDraw)).runs).toEqual([runs[2]]);
});

test.each<[unknown, unknown, string]>([
  [{ seeds: 0 }, InvalidValueError, "seeds must be a positive integer, got 0"],
  [{ seeds: Number.NaN }, InvalidValueError, "got NaN"],
  [{ seeds: "5" }, InvalidTypeError, 'got "5"'],
  [{ seds: 5 }, InvalidValueError, 'got "seds"'],
  [{ seed: -1 }, InvalidValueError, "seed must be"],
  [{ seed: "a", seeds: 2 }, InvalidValueError, "seed must be"],
  [{ timeLimitMs: Infinity }, InvalidValueError, "timeLimitMs must be"],
  [{ signal: {} }, InvalidValueError, "an AbortSignal"],
  [{ replay: "a.json", seeds: 2 }, InvalidValueError, "cannot use seeds with replay"],
  [{ replay: "missing.json" }, InvalidValueError, "cannot read the replay file missing.json"],
  [null, InvalidTypeError, "options must be an object"],
])("rejects the options %j", async (options, type, message) => {
  const running = simulate(options as SimulationOptions, () => {});
  await expect(running).rejects.toBeInstanceOf(type);
  await expect(running).rejects.toThrow(message);
});

test("rejects the replay file of simulated robots", async () => {
  const replay = join(tempDirectory(), "robots.json");
  const violation = { checker: "convergence", atMs: 1, robot: 0, what: "too slow" };
  const recording = { scenario: DEFAULT_SCENARIO, violation, trace: "0123456789abcdef" };
  writeFileSync(replay, replayText(SCENARIO_REPLAY, recording));
  await expect(simulate({ replay }, () => {})).rejects.toThrow(
    new InvalidValueError(
      `cannot use the replay file ${replay}: scenario.system must be "program" to replay a test, got "secret"`,
    ),
  );
});

test.each([undefined, "./test.ts", function* () {}, async function* () {}])(
  "rejects %s as a test, because it would check nothing",
  async (body) => {
    await expect(simulate({}, body as SimulationTest)).rejects.toThrow(/^test must be a/);
  },
);

test.each<[keyof Simulation, unknown[], string]>([
  ["host", ["A", "a.js"], "name must be a host name in lowercase"],
  ["host", ["a"], "file must be a path or URL"],
  ["host", ["a", "a.js", { arg: [] }], 'got "arg"'],
  ["host", ["a", "a.js", { args: [1] }], "args must be an array of strings"],
  ["host", ["a", "a.js", { env: { PORT: 80 } }], "env must be an object whose values are strings"],
  ["host", ["a", "a.js", { env: null }], "env must be"],
  ["host", ["a", "a.js", { dataDirectory: "data" }], "dataDirectory must be an absolute path"],
  ["client", ["a"], "main must be a function"],
  ["partition", ["a", "b"], "groups must be"],
  ["sleep", [Number.NaN], "delayMs must be a non-negative number, got NaN"],
])("fails the run if sim.%s is given %j, even if the error is caught", async (name, args, text) => {
  const { cause } = await failureOf({}, (sim) => {
    assert.throws(() => Reflect.apply(sim[name] as () => void, sim, args));
  });
  expect(cause).toMatchObject({ message: expect.stringContaining(text) });
});

test("stops between seeds when its signal is aborted", async () => {
  const controller = new AbortController();
  const running = simulate({ seeds: 1e9, signal: controller.signal }, () => {});
  setTimeout(() => controller.abort(new Error("enough")), 10);
  await expect(running).rejects.toThrow("enough");
});

test("reports, shrinks and replays a failure, and passes the replay once it is fixed", async () => {
  const out = join(tempDirectory(), "bug.json");
  const error = await failureOf({ seeds: 50, out }, leaseTest);
  expect(error).toMatchObject({
    code: "ERR_SIMULATION_FAILED",
    faults: [expect.stringMatching(/^pause holder/)],
    replay: out,
    cause: { code: "ERR_ASSERTION", message: "the lease has expired" },
  });
  expect(error.message).toMatch(
    new RegExp(`^seed ${error.seed} failed .*lease_sim\\.ts:\\d+[^]*holder +is paused[^]*replay: `),
  );
  expect(
    error.message.split("\n").filter((line) => line.length > 80 && !line.includes("bug.")),
  ).toEqual([]);
  expect(readFileSync(out.replace(".json", ".log"), "utf8")).toBe(`${error.trace()}\n`);

  const again = await failureOf({ replay: out }, leaseTest);
  expect(again.traceHash).toBe(error.traceHash);
  expect(again.message).toContain("trace matches the recording");

  writeFileSync(out, readFileSync(out, "utf8").replace(process.version, "v1.0.0"));
  const warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {});
  await simulate({ replay: out }, (sim) => holdLease(sim, Infinity));
  expect(warn.mock.calls[0]![0]).toMatch(/no longer fails; trace differs .* Node\.js v1\.0\.0/);
});

test("does not shrink a failure into that of another assertion", async () => {
  const { seed } = await failureOf({ seeds: 50, shrink: false }, leaseTest);
  const { cause, faults } = await failureOf({ seed }, async (sim) => {
    await leaseTest(sim);
    assert.fail("another assertion");
  });
  expect(cause).toMatchObject({ message: "the lease has expired" });
  expect(faults).toHaveLength(1);
});

test("reports a failure even if it cannot be saved", async () => {
  const out = join(tempDirectory(), "a/b/c.json");
  const { message, replay } = await failureOf({ out }, () => assert.fail("broken"));
  expect(message).toMatch(/broken[^]*cannot write the replay file/);
  expect(replay).toBeUndefined();
});

describe("a refusal", () => {
  const refusal = { code: "ERR_SIMULATION_REFUSED", replay: undefined };

  test("has its own code, and is not saved", async () => {
    const out = join(tempDirectory(), "replay.json");
    expect(await failureOf({ out }, () => new MessageChannel())).toMatchObject(refusal);
  });

  test("replaces a failure that shared state may have caused", async () => {
    const error = await failureOf({}, () => {
      Object.assign(JSON, { shared: true });
      assert.fail("broken");
    });
    expect(error).toMatchObject({ ...refusal, message: expect.stringContaining("JSON.shared") });
  });
});

describe("nondeterminism", () => {
  const code = "ERR_SIMULATION_NONDETERMINISTIC";

  test("names the first line that differs between two runs of the first seed", async () => {
    let count = 0;
    const error = await failureOf({}, (sim) => (sim.note("same"), sim.note(`run ${++count}`)));
    expect(error.code).toBe(code);
    expect(error.message).toMatch(/line 2 .*\n.* run 1\n.* run 2\nlikely causes/);
  });

  test("is found in a later seed of the sample", async () => {
    let count = 0;
    const error = await failureOf({ seeds: 20 }, (sim) => Number(sim.seed) > 3 && ++count);
    expect(error).toMatchObject({ code, seed: "11" });
  });

  test("is reported instead of a failure that only earlier seeds cause", async () => {
    let count = 0;
    expect(await failureOf({ seeds: 9 }, () => assert.ok(++count < 5))).toMatchObject({ code });
  });

  test("is reported if the first run leaves state that would fail without faults", async () => {
    const { seed } = await failureOf({ seeds: 50, shrink: false }, leaseTest);
    let hasExpired = false;
    const error = await failureOf({ seed }, async (sim) => {
      await holdLease(sim, 2000, () => (hasExpired = true));
      assert.ok(!hasExpired);
    });
    expect(error.code).toBe(code);
  });
});

async function call(host: string, path = ""): Promise<number> {
  return Number(await (await fetch(`http://${host}/${path}`)).text());
}

/** Runs clients that write to a primary and read from the host `reader`. */
async function checkRegister(sim: Simulation, reader: string): Promise<number> {
  await sim.host("replica", "./fixtures/register.ts");
  await sim.host("primary", "./fixtures/register.ts", { args: ["replica"] });
  const recorder = new HistoryRecorder();
  const writer = sim.client("writer", async () => {
    for (const value of [1, 2, 3])
      await recorder.record("write", value, () => call("primary", `${value}`));
  });
  await sim.sleep(20);
  await sim.client("reader", async () => {
    for (let i = 0; i < 5; i++) await recorder.record("read", null, () => call(reader));
  });
  await writer;
  const { history } = recorder;
  const timesNs = history.map(({ timeNs }) => timeNs!);
  assert.deepEqual(
    timesNs,
    timesNs.toSorted((a, b) => a - b),
  );
  const { valid, explanation } = checkHistory(history, {
    model: "cas-register",
    initialValue: 0,
  });
  assert.equal(valid, true, explanation);
  return timesNs.at(-1)!;
}

describe("history checkers", () => {
  test("find stale reads from a replica by seed", async () => {
    const { message, code } = await failureOf({ seeds: 20 }, (sim) =>
      checkRegister(sim, "replica"),
    );
    expect({ code, message }).toEqual({
      code: "ERR_SIMULATION_FAILED",
      message: expect.stringMatching(/linearizable/),
    });
  });

  test("accept reads from the primary, and record virtual time", async () => {
    const { runs } = await simulate({ seeds: 2, latencyMs: 1000 }, (sim) =>
      checkRegister(sim, "primary"),
    );
    expect(runs[0]!.result).toBeGreaterThan(10e9);
  });

  test("fail the run if they are given a limit in real time", async () => {
    const history = [{ process: 0, type: "invoke", f: "read", value: null }] as const;
    const { message } = await failureOf({}, () =>
      checkHistory(history, { model: "cas-register", timeoutMs: 1000 }),
    );
    expect(message).toContain("timeoutMs");
  });
});

test("the seed determines randomFill(), which stays in its range, and heap statistics", async () => {
  const first = await simulate({ seed: 1 }, sampleMachine);
  const second = await simulate({ seed: 1 }, sampleMachine);
  expect(first.runs[0]!.result.words.map(Boolean)).toEqual([false, true, true, false]);
  expect(second.runs[0]!.result).toEqual(first.runs[0]!.result);
});

async function sampleMachine() {
  const words = new Uint32Array(4);
  await new Promise((resolve) => crypto.randomFill(words, 1, 2, resolve));
  return { words: [...words], heap: v8.getHeapStatistics() };
}

test("setLatency() delays one direction until heal()", async () => {
  const { runs } = await simulate({ seed: 1 }, async (sim) => {
    const delaysS: number[] = [];
    const bind = () =>
      dgram
        .createSocket("udp4", (sentMs) =>
          delaysS.push(Math.round((Date.now() - Number(sentMs)) / 1000)),
        )
        .bind(80);
    const send = async (from: string, to: string) => {
      await sim.client(from, () => dgram.createSocket("udp4").send(`${Date.now()}`, 80, to));
      await sim.sleep(5000);
    };
    for (const name of ["a", "b"]) await sim.client(name, bind);
    sim.setLatency(3000, "a", "b");
    await send("a", "b");
    await send("b", "a");
    sim.heal();
    await send("a", "b");
    return delaysS;
  });
  expect(runs[0]!.result).toEqual([3, 0, 0]);
});
