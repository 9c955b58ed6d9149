/** Follows every row of the table of settings to each place that must know its value. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { runCommand } from "../../cli/run/run.ts";
import { readReplay } from "../../cli/shared/read_replay.ts";
import { SCENARIO_REPLAY } from "../../cli/sim/replay_format.ts";
import { variableOf } from "../../cli/variables.ts";
import { conflictingSettings } from "../../coordinator/lifecycle/attach.ts";
import { createRunConfig } from "../../coordinator/lifecycle/shares.ts";
import { planRun } from "../../coordinator/settings/plan.ts";
import { resolveSettings } from "../../coordinator/settings/resolve.ts";
import { planExperiment } from "../../lab/experiment/plan.ts";
import { realSettings } from "../../lab/experiment/combination.ts";
import { planSimulation } from "../../lab/sweep/plan.ts";
import { PACKAGE_ROOT } from "../../lib/platform/paths.ts";
import { RunStore } from "../../robots/redis/run_store.ts";
import {
  formatSetting,
  listSettings,
  type NamedSetting,
  pickSettings,
  type RunMode,
  settingArguments,
  type SettingName,
  SETTINGS,
  type SettingValues,
  plainSettings,
} from "../../robots/settings.ts";
import { PUSH_PROTOCOL } from "../cli/experiment/support.ts";
import { enterTempDirectory, fake, sim } from "../cli/sim/fixture.ts";
import { script } from "../lab/sweep/fake_simulator.ts";
import { hearsay, onSharedRedis } from "../support/hearsay.ts";
import { freshRun, openRedis } from "../support/redis.ts";
import { splitSecret } from "../../robots/secret/split.ts";

type Value = SettingValues[SettingName];

/** The value to follow and another one, where {@linkcode samplesOf} cannot derive useful ones. */
const SAMPLES: Partial<Record<SettingName, [Value, Value]>> = {
  robots: [4, 5],
  protocol: ["push.ts", "rumor"],
  topology: ["ring", "line"],
  secret: ["a secret", "a much longer secret"],
  secretFile: ["plan.json", "push.ts"],
  faults: ["plan.json", undefined],
  sources: ["r1-r4", "4"],
  latency: ["regions.csv", "2ms..4ms"],
  mbitPerSec: [20, 0.5],
  warmUpMs: [200, 300],
  coolDownMs: [500, 600],
  quietMs: [50, 60],
  killEveryMs: [500_000, 600_000],
  timeoutMs: [200_000, 300_000],
  deadlineMs: [20_000, 30_000],
};

const NOT_IN_A_STREAM: SettingName[] = [
  "secret",
  "secretFile",
  "quietMs",
  "waitForAll",
  "timeoutMs",
  "deadlineMs",
  "copies",
];

/** Settings whose samples exclude each other, in addition to the table's `conflicts`. */
const CONFLICTS: Partial<Record<SettingName, SettingName[]>> = {
  exchange: ["protocol"],
  publishEveryMs: NOT_IN_A_STREAM,
  warmUpMs: NOT_IN_A_STREAM,
  coolDownMs: NOT_IN_A_STREAM,
  robotsPerProcess: ["protocol", "topology"],
};

/** A simulation always waits for all robots, and so does an experiment. */
const ALWAYS_ON_IN_THE_LAB = "waitForAll";

function samplesOf(setting: NamedSetting): readonly Value[] {
  const { name, type, default: fallback } = setting;
  if (SAMPLES[name]) return SAMPLES[name];
  if (type === "switch") return [true, undefined];
  if (type === "fraction") return [0.01, 0.02];
  if (type === "text") return ["7", "8"];
  if ("names" in setting) return [setting.names.findLast((each) => each !== fallback), undefined];
  if (!("range" in setting)) throw new Error(`add ${name} to SAMPLES`);
  const start = Number(fallback ?? setting.range[0]);
  return start + 2 <= setting.range[1] ? [start + 1, start + 2] : [start - 1, start - 2];
}

function excludes({ name, conflicts = [] }: NamedSetting, other: NamedSetting): boolean {
  return conflicts.concat(CONFLICTS[name] ?? []).includes(other.name);
}

/** Returns a few sets of compatible settings, which together contain all those of a mode. */
function coveringSets(mode: RunMode): NamedSetting[][] {
  const all = listSettings(mode);
  const sets: NamedSetting[][] = [];
  for (;;) {
    const missing = all.filter((setting) => !sets.flat().includes(setting));
    if (missing.length === 0) return sets;
    const set: NamedSetting[] = [];
    for (const setting of new Set([...missing, ...all]))
      if (!set.some((other) => excludes(setting, other) || excludes(other, setting)))
        set.push(setting);
    sets.push(set);
  }
}

/** Gives each setting its first sample, and `changed` its second one. */
function valuesOf(set: readonly NamedSetting[], changed?: NamedSetting): SettingValues {
  return Object.fromEntries(
    set.map((each) => [each.name, samplesOf(each)[Number(each === changed)]]),
  );
}

/** Enters a directory with the samples' files. Their fault plan makes the fake simulator fail. */
function enterSampleDirectory(): string {
  const directory = enterTempDirectory();
  const rules = [{ kind: "loss", rate: 0.03, to: ["r2"] }];
  writeFileSync("plan.json", JSON.stringify({ seed: script({ failing: [7] }), rules }));
  writeFileSync("push.ts", PUSH_PROTOCOL);
  writeFileSync("regions.csv", "from,a,b\na,1,2\nb,3,1\n");
  return directory;
}

/** Returns the scenario in the replay file that `hearsay sim ARGS` writes. */
async function savedScenario(args: readonly string[]): Promise<object> {
  const { code, stderr } = await sim(
    [...args, "--no-shrink", "--save-failure", "replay.json"],
    fake,
  );
  expect(code, stderr).toBe(1);
  return readReplay("replay.json", SCENARIO_REPLAY).scenario;
}

/** Returns the arguments that a shell passes for a printed command. */
function argumentsOf(command: string): string[] {
  const line = command.replace(/^.*? (run|sim) /, "printf '%s\\n' ");
  return execFileSync("sh", ["-c", line], { encoding: "utf8" }).trimEnd().split("\n");
}

function commandIn(page: string, name: string): string[] {
  const [, html] = new RegExp(`>([^<>]* ${name} --[^<]*)</pre>`).exec(page)!;
  return argumentsOf(
    html!
      .replaceAll("&quot;", '"')
      .replaceAll(/&#(\d+);/g, (_, code) => String.fromCodePoint(Number(code))),
  );
}

/** Plans an experiment with one combination. The journal stores the seed beside the key. */
function batchOf(values: SettingValues, mode: RunMode) {
  const lists = Object.entries(values).flatMap(([name, value]) =>
    name === "seed" || value === undefined ? [] : [[name, [value]] as const],
  );
  const options = {
    seeds: { first: 7, last: 7 },
    real: mode === "real" ? {} : undefined,
  };
  return planExperiment(Object.fromEntries(lists), options).batches.at(-1)!;
}

const LAUNCH = { dir: "runs", hostName: "here", logLevel: "error" } as const;

const isPlain = ({ partOf }: NamedSetting): boolean => partOf === undefined;

describe.for(coveringSets("real").map((set, index) => ({ set, index })))(
  "set $index of the real settings",
  ({ set, index }) => {
    const usesVariables = index % 2 === 1;

    test(`reaches the robots and the report from ${usesVariables ? "variables" : "flags"}`, async () => {
      const cwd = enterSampleDirectory();
      const values = valuesOf(set);
      const run = freshRun();
      const variables = set.map(
        ({ name, flag }) => [variableOf(flag), formatSetting(name, values[name])] as const,
      );
      const { code, stderr } = await hearsay(
        ["run", ...(usesVariables ? [] : settingArguments(values)), ...onSharedRedis(run, cwd)],
        // The test's own timeout would count as a setting in a set that has none.
        { cwd, env: { HEARSAY_TIMEOUT: "", ...(usesVariables && Object.fromEntries(variables)) } },
      );
      // The sample faults are too rare to fire, which voids a measurement but not a written secret.
      expect(code, stderr).toBe(values.publishEveryMs ? 3 : 0);
      expect(stderr).not.toContain("unknown variable");

      // Robots get their settings from these two keys, and from nowhere else.
      const store = new RunStore(await openRedis(), run);
      const stored = (await store.describe())!;
      const { config } = stored;
      const options = planRun(values, LAUNCH);
      expect((await store.faults.get()).plan).toEqual(options.faults);
      expect(config).toMatchObject(valuesOf(set.filter(isPlain)));
      expect(config).toEqual(
        createRunConfig({ ...options, outlivesCoordinator: false }, splitSecret(options).length),
      );
      const unnoticed = set.filter(
        (setting) =>
          conflictingSettings(planRun(valuesOf(set, setting), LAUNCH), stored).length === 0,
      );
      expect(
        unnoticed.map(({ name }) => name),
        "settings that do not reach Redis",
      ).toEqual([]);

      const page = readFileSync(join(run, "report.html"), "utf8");
      const repeat = runCommand();
      repeat.parseOptions(commandIn(page, "run"));
      const hidden = values.secret && { secret: undefined, secretFile: expect.any(String) };
      expect(pickSettings(repeat.opts(), "real")).toEqual({ ...values, ...hidden });
      const direct = await savedScenario(settingArguments(pickSettings(values, "simulated")));
      expect(await savedScenario(commandIn(page, "sim"))).toEqual({
        ...direct,
        fileBytes: undefined,
      });
    });

    test("reaches the real runs of an experiment", () => {
      enterSampleDirectory();
      const values = valuesOf(set);
      expect(realSettings(batchOf(values, "real").combination)).toEqual({
        ...values,
        seed: undefined,
      });
    });
  },
);

test.for(coveringSets("simulated"))(
  "set %# of the simulated settings reaches a replay file, also from an experiment's command",
  async (set) => {
    enterSampleDirectory();
    const values = valuesOf(set);
    const saved = await savedScenario(settingArguments(values));
    expect(saved).toMatchObject(valuesOf(set.filter(isPlain)));
    for (const setting of set.filter(({ name }) => name !== ALWAYS_ON_IN_THE_LAB))
      expect(
        planSimulation(valuesOf(set, setting)).series.base,
        `effect of ${setting.name} on the scenario`,
      ).not.toEqual(planSimulation(values).series.base);
    // A replay file omits the parameters of a protocol file that have their default.
    const { base } = planSimulation(values).series;
    const { fails: _, ...parameters } = base.protocol.parameters;
    expect(saved).toEqual({ ...base, protocol: { ...base.protocol, parameters } });
    const repeated = await savedScenario(
      argumentsOf(`${batchOf(values, "simulated").command} --seed 7`),
    );
    expect({ ...repeated, fileBytes: base.fileBytes }).toEqual(saved);
  },
);

test.for(["real", "simulated"] as const)("every setting changes the key of %s runs", (mode) => {
  enterSampleDirectory();
  for (const set of coveringSets(mode)) {
    const { key } = batchOf(valuesOf(set), mode);
    expect(batchOf(valuesOf(set.toReversed()), mode).key).toBe(key);
    for (const setting of set.filter(
      ({ name }) => name !== "seed" && name !== ALWAYS_ON_IN_THE_LAB,
    ))
      expect(batchOf(valuesOf(set, setting), mode).key, setting.name).not.toBe(key);
  }
});

test("the target coverage and the placement of real runs change the key", () => {
  const common = { seeds: { first: 1, last: 1 }, coverage: 1, real: {} };
  const placements = [{ hosted: 0 }, { run: freshRun() }, { redis: "redis://elsewhere" }];
  const changes = [{}, { coverage: 0.9 }, ...placements.map((real) => ({ real }))];
  const keys = changes.map(
    (change) => planExperiment({}, { ...common, ...change }).batches[1]!.key,
  );
  expect(new Set(keys).size).toBe(changes.length);
});

test("no sample is a default, and the name of every duration has its unit", () => {
  for (const setting of [...listSettings("real"), ...listSettings("simulated")]) {
    const { name, type, defaultText, conflicts = [] } = setting;
    expect([String(setting.default), defaultText], name).not.toContain(
      String(samplesOf(setting)[0]),
    );
    expect(name.endsWith("Ms"), name).toBe(type === "duration");
    expect(
      conflicts.filter((other) => !(other in SETTINGS)),
      name,
    ).toEqual([]);
  }
});

test("docker-compose.yml passes on the variable of every setting", () => {
  const compose = readFileSync(join(PACKAGE_ROOT, "docker-compose.yml"), "utf8");
  const variables = listSettings("real").map(({ flag }) => variableOf(flag));
  expect(variables.filter((variable) => !compose.includes(`\n    ${variable}:`))).toEqual([]);
});

test.for<[object, string]>([
  [{ loss: -1 }, "loss must be a number from 0 to 1, got -1"],
  [{ loss: NaN }, "got NaN"],
  [{ los: 0.3 }, 'has no setting "los"'],
  [{ constructor: 1 }, "has no setting"],
  [{ robots: "5" }, 'robots must be an integer from 1 to 10000000, got "5"'],
  [{ gossipMs: 10.5 }, "gossipMs must be an integer"],
  [{ exchange: "shove" }, "exchange must be one of"],
  [{ waitForAll: 1 }, "must be true or false"],
  [{ protocol: {} }, "protocol must be a string"],
  [{ copies: null }, "got null"],
  [{ words: 3, secret: "a" }, "words cannot be used with secret"],
])("every planner refuses %o without a command line", ([values, message]) => {
  expect(() => planRun(values, LAUNCH)).toThrow(message);
  expect(() => planSimulation(values)).toThrow(message);
  expect(() => batchOf(values, "simulated")).toThrow(message);
});

test("a planner refuses the other mode's settings, and takes undefined for the default", () => {
  expect(() => planRun({ synchronous: true }, LAUNCH)).toThrow("a real run has no setting");
  expect(() => planSimulation({ ticks: "timer" })).toThrow("a simulated run has no setting");
  expect(planSimulation({ robots: undefined }).series).toEqual(planSimulation({}).series);
});

test.for<[SettingValues, words: number, copies: number]>([
  [{}, 1, 1],
  [{ chunkBytes: 1000 }, 1, 1],
  [{ crash: 0.3, killEveryMs: 200 }, 1, 1],
  [{ protocol: "push-sum" }, 1, 1],
  [{ sources: "3" }, 1, 3],
  [{ copies: 4 }, 1, 4],
  [{ words: 8 }, 8, 2],
  [{ secret: "one" }, 1, 1],
  [{ publishEveryMs: 100 }, 64, 1],
])("both modes of an experiment with %o have %i words and %i copies", ([given, words, copies]) => {
  const { combination } = batchOf(given, "real");
  expect(combination.simulation.series.base).toMatchObject({ words, copies });
  const real = resolveSettings(realSettings(combination), "real");
  expect(real).toMatchObject({ wordCount: words, copies });
});

test("a swarm has several words, and a real run has its text", () => {
  expect(planSimulation({}, { swarm: true }).series.base).toMatchObject({ words: 64, copies: 2 });
  expect(resolveSettings({}, "real")).toMatchObject({ wordCount: 79, copies: 2 });
});

test("an experiment that compares one word with several does not vary their copies", () => {
  const { combinations } = planExperiment({ words: [1, 8] }, { seeds: { first: 1, last: 1 } });
  expect(combinations.map(({ simulation }) => simulation.series.base.copies)).toEqual([1, 1]);
});

test.for(["plumtree", "gossipsub"])("%s without a stream says what it needs", (protocol) => {
  expect(() => planSimulation({ protocol })).toThrow(`sim --protocol ${protocol} --publish-every`);
  expect(() => planRun({ protocol }, LAUNCH)).toThrow(`run --protocol ${protocol} --publish-every`);
});

test("an experiment gives real robots the defaults of simulated ones", () => {
  const { combination } = batchOf({}, "real");
  const real = planRun(realSettings(combination), LAUNCH);
  expect(splitSecret(real)).toHaveLength(combination.simulation.series.base.words);
  // Each run has its own seed, and the quiet period starts only after the measurements.
  const ignored = { seed: "", quietMs: 0 };
  expect({ ...combination.simulation.series.base, ...ignored }).toMatchObject(
    plainSettings({ ...real, ...ignored }, "simulated"),
  );
});

test.for<[object, object, string]>([
  [{ loss: 0.1 }, {}, "loss needs a list"],
  [{ loss: [] }, {}, "loss needs a list"],
  [{ loss: [undefined] }, {}, "missing value"],
  [{ seed: ["1"] }, {}, "range of seeds"],
  [{}, { coverage: 0.7 }, "coverage must be"],
  [{}, { seeds: { first: 5, last: 1 } }, "seeds must be a range"],
  [{}, { seeds: { first: 1.5, last: 3 } }, "seeds must be a range"],
])("an experiment refuses the lists %o with the options %o", ([lists, options, message]) => {
  expect(() =>
    planExperiment(lists, { seeds: { first: 1, last: 1 }, coverage: 1, ...options }),
  ).toThrow(message);
});
