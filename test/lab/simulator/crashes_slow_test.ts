/** Tests permanent crashes and churn in the simulator, and that its machinery does not affect results. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import type { RobotScenario } from "../../../lab/simulator/scenario.ts";
import { simulate } from "../../../lab/simulator/simulate.ts";
import type { SimulationStep } from "../../../lab/simulator/step.ts";
import { planSimulation } from "../../../lab/sweep/plan.ts";
import type { Rule } from "../../../lib/faults/plan.ts";
import { chooseProtocol } from "../../../robots/protocols/choice.ts";
import { SPREADING_PROTOCOL_NAMES } from "../../support/protocols.ts";
import { compileProtocol } from "../../../robots/protocols/compile.ts";
import type { SettingValues } from "../../../robots/settings.ts";
import type { Protocol } from "../../../robots/protocols/mod.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { stepsOf } from "./steps.ts";

const FROM_R1 = { words: 1, sources: "r1" };

function plan(...rules: Rule[]): string {
  return JSON.stringify({ rules });
}

function record(settings: SettingValues, overrides: Partial<RobotScenario> = {}, file?: Protocol) {
  const steps: SimulationStep[] = [];
  const scenario = { ...planSimulation(settings).series.base, ...overrides };
  const outcome = simulate(scenario, {
    recorder: (step) => steps.push(step),
    protocolModule: file && { name: "file", sha256: "", evaluate: () => file },
  });
  const crashed = stepsOf({ steps }, "crash-stopped").map(({ robot }) => robot);
  return { ...outcome, ...outcome.result!, steps, crashed };
}

describe("permanent crashes", () => {
  test.for([0, 150, 5000])(
    "at %i ms outlast restarts and healing, and a survivor wins",
    (crashAtMs) => {
      for (let seed = 1; seed <= 10; seed++) {
        const run = record({
          crash: 0.3,
          crashAtMs,
          killEveryMs: 50,
          faultMs: 1000,
          seed: `${seed}`,
        });
        expect(run).toMatchObject({
          ending: { kind: "won" },
          measurements: { survivors: 7, residue: 0, delivered: 1 },
          violations: [],
        });
        const own = run.steps.filter((step) => "robot" in step && run.crashed.includes(step.robot));
        expect(run.crashed).toHaveLength(3);
        expect(own.filter(({ kind, atMs }) => atMs > crashAtMs && kind !== "undelivered")).toEqual(
          [],
        );
        expect(own.some(({ kind }) => kind === "claimed")).toBe(false);
        expect(own.some(({ kind }) => kind === "sent")).toBe(crashAtMs > 0);
      }
    },
  );

  test("in a range happen at one moment for each seed, which the run waits for", () => {
    const timesMs = Array.from({ length: 20 }, (_, seed) => {
      const { steps, crashed } = record({ crash: 0.3, crashAtMs: "2s..4s", seed: `${seed}` });
      expect(crashed).toEqual(record({ crash: 0.3, seed: `${seed}` }).crashed);
      const own = new Set(stepsOf({ steps }, "crash-stopped").map(({ atMs }) => atMs));
      expect(own.size).toBe(1);
      return [...own][0]!;
    });
    expect(new Set(timesMs.map((timeMs) => Math.floor(timeMs / 1000)))).toEqual(new Set([2, 3]));
  });

  test("depend on the seed, grow with the fraction, and spare named sources", () => {
    const { crashed } = record({ crash: 0.3 });
    expect(record({ crash: 0.3, seed: "2" }).crashed).not.toEqual(crashed);
    expect(record({ crash: 0.5, loss: 0.1 }).crashed).toEqual(expect.arrayContaining(crashed));
    expect(record({ crash: 0.7, sources: "r1-r3" }).crashed).toEqual([3, 4, 5, 6, 7, 8, 9]);
  });

  test("of several rules hit different robots", () => {
    const faults = plan({ kind: "crash-stop", robots: ["r1-r4"], afterMs: 100 });
    expect(new Set(record({ crash: 0.5, faults }).crashed).size).toBe(9);
  });

  test("extend the deadline if few contacts reach a survivor", () => {
    expect(record({ robots: 1000, crash: 0.997, faultMs: 100, copies: 1 }).violations).toEqual([]);
  });
});

describe("a graph that crashes have split", () => {
  test.for(SPREADING_PROTOCOL_NAMES)(
    "gives %s its coverage and a winner, without a long wait",
    (name) => {
      // If r2 crashes, the source has no neighbor left to reply to it.
      for (const reached of [1, 4]) {
        const run = record({
          ...FROM_R1,
          protocol: name === "rumor" ? "rumor:k=10" : name,
          topology: "line",
          faults: plan({ kind: "crash-stop", robots: [`r${reached + 1}`] }),
        });
        expect(run).toMatchObject({
          ending: { kind: "won" },
          diedOut: { robotsComplete: reached, components: 2 },
          measurements: { delivered: reached / 9 },
          violations: [],
        });
        expect(run.virtualMs).toBeLessThan(5000);
      }
    },
  );

  test.for(SPREADING_PROTOCOL_NAMES)(
    "ends a run of %s although some robot is always down",
    (protocol) => {
      const run = record({
        protocol,
        robots: 100,
        words: 64,
        topology: "ring",
        crash: 0.3,
        killEveryMs: 20,
      });
      expect(run).toMatchObject({ ending: { kind: "died-out" }, violations: [] });
      expect(run.virtualMs).toBeLessThan(20_000);
    },
  );

  test("still delivers a delayed message from a crashed robot", () => {
    const faults = plan(
      { kind: "delay", from: ["r2"], delayMs: 3000 },
      { kind: "crash-stop", robots: ["r2"], afterMs: 1000 },
    );
    const protocol = { ...chooseProtocol("flood", {}), promisesConvergence: true };
    expect(record({ ...FROM_R1, topology: "line", faults }, { protocol })).toMatchObject({
      measurements: { residue: 0 },
      diedOut: null,
    });
  });

  test("excuses a broken promise only for the robots that are cut off", () => {
    const protocol = { ...chooseProtocol("flood", {}), promisesConvergence: true };
    const violations = (deaf: string): string[] => {
      const faults = plan({ kind: "crash-stop", robots: ["r5"] }, { kind: "deaf", robots: [deaf] });
      return record({ ...FROM_R1, topology: "line", faults }, { protocol }).violations.map(
        ({ what }) => what,
      );
    };
    expect(violations("r6")).toEqual([]);
    expect(violations("r4")).toEqual(["gossip died out: r4 lacks 1 of 1 word"]);
  });
});

test.for([{}, { loss: 0.3 }, { reorder: 0.3 }, { killEveryMs: 5 }, { crash: 0.3, crashAtMs: 10 }])(
  "a flood with %o depends on neither the interval nor the quiet period",
  (faults) => {
    const [first, ...others] = [{}, { gossipMs: 7 }, { gossipMs: 2000 }, { quietMs: 3000 }].map(
      (timing) => {
        const { measurements, messages, diedOut } = record({
          protocol: "flood",
          topology: "random-regular",
          robots: 50,
          words: 8,
          ...faults,
          ...timing,
        });
        const { p50, end, residue, delivered } = measurements!;
        return [p50?.timeMs, end.bytesPerRobot, residue, delivered, messages, diedOut];
      },
    );
    for (const other of others) expect(other).toEqual(first);
  },
);

describe("a protocol that asks until it has the word", () => {
  const settings = { ...FROM_R1, protocol: "flood", topology: "line" };
  const pull: Protocol = {
    promisesConvergence: false,
    start: (robot) => ({
      onTick() {
        if (!robot.has(0)) robot.send(robot.randomNeighbors(1)[0]!, "ask");
      },
      onMessage({ from, name }) {
        if (name === "ask" && robot.has(0)) robot.send(from, "reply", { words: [0] });
      },
      isIdle: () => robot.has(0),
    }),
  };

  test("has a total under churn that does not depend on the quiet period", () => {
    const faults = plan({ kind: "crash", everyMs: 300, downMs: 100, robots: ["r2-r10"] });
    const [short, long] = [10, 3000].map((quietMs) =>
      record({ ...settings, faults, quietMs }, {}, pull),
    );
    expect(long).toMatchObject({ hasStopped: true, messages: short!.messages });
  });

  test("ends on a split graph, without a total", () => {
    const run = record(
      { ...settings, faults: plan({ kind: "crash-stop", robots: ["r5"] }) },
      {},
      pull,
    );
    expect(run).toMatchObject({ hasStopped: false, diedOut: { robotsComplete: 4, components: 2 } });
    expect(run.virtualMs).toBeLessThan(10_000);
  });

  test("is charged for 30 ticks on a robot that has no neighbor left", () => {
    const faults = plan({ kind: "crash-stop", robots: ["r2-r9"] });
    expect(record({ ...settings, faults }, {}, pull).messagesByName).toEqual({ ask: 30 });
  });
});

test("churn does not make a rumor of many words perfect", () => {
  const { hasStopped, measurements } = record({ protocol: "rumor", robots: 200, killEveryMs: 20 });
  expect(hasStopped).toBe(true);
  expect(measurements!.delivered).toBeLessThan(0.99);
});

test("named sources do not tick together among 1,000 robots", () => {
  const ticks = stepsOf(
    record({ robots: 1000, words: 1, sources: "r1-r20", timeoutMs: 100 }),
    "ticked",
  );
  const timesMs = ticks.filter(({ robot }) => robot < 20).map(({ atMs }) => atMs);
  expect(timesMs.at(-1)! - timesMs[0]!).toBeGreaterThan(50);
});

test.for([1, 2, 5])("--sources %i starts that many robots with a single word", (count) => {
  const starts = stepsOf(record({ words: 1, sources: `${count}` }), "generation-started");
  expect(starts.filter(({ knows }) => knows!.length > 0)).toHaveLength(count);
});

test.for<[SettingValues, string]>([
  [{ crash: 0.96 }, "cannot use --crash 0.96: no robot would survive"],
  [{ crashAtMs: 5 }, "cannot use --crash-at without --crash"],
  ...(["2s..1s", "1s..", "1..2", "1s..2s..3s", "0...5s", "0..1.5ms", "1s..24h"] as const).map(
    (crashAtMs): [SettingValues, string] => [{ crash: 0.1, crashAtMs }, "or an ascending range"],
  ),
  [{ crash: 0.1, crashAtMs: "5s..11s", protocol: "cyclon" }, "the run ends at 10 s"],
  [{ crash: 0.8, sources: "r1-r3" }, "one of the sources r1-r3 would have to crash"],
  [{ crash: 0.8, sources: "3" }, "--sources must not exceed the number of survivors"],
  [{ crash: 0.8, copies: 3 }, "--copies must not exceed the number of survivors"],
  [{ sources: "r1", copies: 2 }, "--copies must not exceed the number of sources"],
  [{ sources: "3", words: 1, copies: 1 }, "omit --copies, or raise it to 3"],
  [{ faults: plan({ kind: "crash-stop", rate: 0.1, untilMs: 5 }) }, "untilMs must be absent"],
  ...["0", "", "1.5", "r11", "r1+r1", "r1,", "hub"].map((sources): [SettingValues, string] => [
    { sources },
    "--sources must be a positive count",
  ]),
])("refuses %o", ([settings, message]) => {
  expect(() => planSimulation(settings)).toThrow(message);
});

/** Sends in each of its first 40 ticks, which is longer than an isolated robot is allowed to. */
const RETRY = `export default { promisesConvergence: false, start(robot) {
  let ticks = 0; return {
  onTick() { if (ticks++ < 40) robot.send(robot.neighbors[0], "retry"); },
  isIdle: () => ticks >= 40 }; } };`;

test.for(["rumor", "retry"])(
  "shared and per-robot state agree on the idle, isolated and restarted robots of %s",
  (name) => {
    const retry = join(tempDirectory(), "retry.js");
    writeFileSync(retry, RETRY);
    const protocol = name === "retry" ? retry : name;
    for (const seed of ["1", "2", "3"]) {
      const { series, protocolSource } = planSimulation({
        protocol,
        seed,
        robots: 30,
        topology: "ring",
        crash: 0.4,
        killEveryMs: 100,
      });
      const protocolModule = protocolSource && compileProtocol(protocolSource);
      const [own, one] = [false, true].map((sharedState) =>
        simulate(series.base, { checked: false, sharedState, protocolModule }),
      );
      expect(one, `seed ${seed}`).toEqual(own);
    }
  },
);
