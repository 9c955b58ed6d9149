/** Compares the functions of `hearsay/lab` with the commands, and tests their errors and signals. */
import { getEventListeners } from "node:events";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Worker } from "node:worker_threads";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import {
  checkProtocol,
  type ExperimentRun,
  ProtocolCheckError,
  type ProtocolCheckOptions,
  runExperiment,
  type RunExperimentOptions,
} from "../../../lab/mod.ts";
import { listSettings } from "../../../robots/settings.ts";
import { experiment, PUSH_PROTOCOL } from "../../cli/experiment/support.ts";
import { hearsayInProcess } from "../../cli/in_process.ts";
import { tempDirectory } from "../../support/hearsay.ts";
import { blocksOf } from "../../support/markdown.ts";
import { LONG } from "../../support/runs.ts";

const FLOOD = blocksOf(readGuide("lab/protocol_tutorial.md"), ["ts"])[0]!;

const DROP_PLAN = { rules: [{ kind: "loss", rate: 0.1 }] } as const;

/** The CSV's columns that are the same in every simulated run, and so are not part of a row. */
const CONSTANT_COLUMNS = new Set(["mode", "target_coverage", "missing_reports"]);

function readGuide(page: string): string {
  return readFileSync(join(import.meta.dirname, "../../../docs", page), "utf8");
}

function save(code: string): string {
  const path = join(tempDirectory(), "mine.ts");
  writeFileSync(path, code);
  return path;
}

/** Saves a protocol that never converges. If `condition` holds, it logs a line and loops forever. */
function saveHanging(condition: string): string {
  return save(`export default { promisesConvergence: true, start(robot) {
    if (${condition}) { console.log(""); for (;;); }
    return { onMessage() {} };
  } };`);
}

function cellsOf({
  settings,
  values,
  uploads,
  notes,
  verdict,
  costPeriod,
  valuesCutOff,
  ...rest
}: ExperimentRun) {
  const cells = [
    ...Object.entries({
      ...settings,
      ...values,
      ...rest,
      run_verdict: verdict.status,
      cost_period: costPeriod,
      cut_off: valuesCutOff?.join(" "),
      note: notes.join("; "),
    }),
    ...Object.entries(uploads ?? {}).map(([name, count]) => [`uploads_${name}`, count] as const),
  ];
  return withoutEmptyCells(
    cells.map(([name, cell = ""]) => [name, cell === Infinity ? "Inf" : String(cell)]),
  );
}

function withoutEmptyCells(cells: [string, string][]): Record<string, string> {
  return Object.fromEntries(
    cells.filter(([name, cell]) => cell !== "" && !CONSTANT_COLUMNS.has(name)),
  );
}

async function errorOf(options: ProtocolCheckOptions): Promise<ProtocolCheckError> {
  const error = await checkProtocol(options).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(ProtocolCheckError);
  return error as ProtocolCheckError;
}

/** Collects the threads that start during the test. */
function watchWorkers(onStart?: (worker: Worker) => void): Worker[] {
  const workers: Worker[] = [];
  const listener = (worker: Worker): void => {
    workers.push(worker);
    onStart?.(worker);
  };
  process.on("worker", listener);
  onTestFinished(() => void process.off("worker", listener));
  return workers;
}

describe("runExperiment", () => {
  test.for<[string, RunExperimentOptions]>([
    [
      `--kill-every none,50ms --faults none,${JSON.stringify(DROP_PLAN)} --coverage 0.9`,
      {
        robots: undefined,
        killEveryMs: [undefined, 50],
        faults: [undefined, DROP_PLAN],
        coverage: 0.9,
      },
    ],
    [
      "--protocol push-sum:rounds=5,200 --seed 7 --seeds 2",
      { protocol: ["push-sum:rounds=5", "push-sum:rounds=200"], seed: 7, seeds: 2 },
    ],
    [
      "--protocol flood --publish-every 50ms --loss 0,0.9 --bandwidth 1Mbit,none --seeds 2",
      {
        protocol: "flood",
        publishEveryMs: 50,
        loss: [0, 0.9],
        mbitPerSec: [1, undefined],
        seeds: 2,
      },
    ],
  ])("returns the rows of the CSV file for %s", async ([flags, options]) => {
    const { rows } = await experiment(`${flags} --jobs 1`);
    expect((await runExperiment(options)).map(cellsOf)).toEqual(
      rows.map((row) => withoutEmptyCells(Object.entries(row))),
    );
  });

  test("returns a run whose protocol throws as a failed row", async () => {
    const protocol = new URL("./mine.ts:fails=true", pathToFileURL(save(PUSH_PROTOCOL)));
    expect(await runExperiment({ protocol, seeds: 1 })).toMatchObject([
      { status: "failed", notes: [expect.stringContaining("simple failure")] },
    ]);
  });
});

describe("checkProtocol", () => {
  test("passes with the trace hash and the faults of the command", async () => {
    const { stdout } = await hearsayInProcess(
      "sim --swarm --seeds 3..8 --jobs 1 --json".split(" "),
    );
    const { traceHash, faultsFired, status, answer, caveats } = JSON.parse(stdout) as Record<
      string,
      unknown
    >;
    expect(
      await checkProtocol({ protocol: "anti-entropy", swarm: true, seed: 3, seeds: 6 }),
    ).toEqual({ runs: 6, traceHash, faultsFired, runsDiedOut: 0, status, answer, caveats });
  });

  test("runs 100 seeds with random faults by default", async () => {
    const { message } = await errorOf({
      protocol: save(FLOOD),
      robots: 3,
      words: 1,
      shrink: false,
    });
    expect(message).toMatch(/^\d+ of 100 seeds failed.* --swarm$/s);
  });

  test.for<[Partial<ProtocolCheckOptions>, string[]]>([
    [{ swarm: false }, []],
    [{ loss: 0.1 }, ["loss"]],
    [{ faults: DROP_PLAN }, ["loss"]],
  ])("adds no random faults to %o", async ([options, kinds]) => {
    const { faultsFired } = await checkProtocol({ protocol: "flood", seeds: 1, ...options });
    expect(Object.keys(faultsFired)).toEqual(kinds);
  });

  test("has several words without a swarm too, and its command repeats them", async () => {
    const { message } = await errorOf({
      protocol: save(FLOOD),
      loss: 0.9,
      seeds: 1,
      shrink: false,
    });
    expect(message).toMatch(/not shrunk: 10 robots, 64 words.*repeat: .* --words 64 /s);
  });

  test("reports the missing words of a protocol that promises no convergence", async () => {
    const options = { protocol: "flood", loss: 1, seeds: 1 };
    expect(await checkProtocol(options)).toMatchObject({ runsDiedOut: 1 });
    const stream = await checkProtocol({ ...options, publishEveryMs: 100 });
    expect([stream.delivered, stream.runsDiedOut]).toEqual([0, undefined]);
  });

  test("rejects a stream that missed deliveries despite a promise of convergence", async () => {
    const options = {
      protocol: save(FLOOD),
      publishEveryMs: 100,
      seeds: 1,
      swarm: false,
      shrink: false,
    };
    expect((await errorOf({ ...options, loss: 0.9 })).message).toMatch(/^inconclusive.*faultMs/);
    expect((await errorOf({ ...options, mbitPerSec: 0.001 })).message).toMatch(
      /^inconclusive.*mbitPerSec$/,
    );
    expect((await errorOf({ ...options, loss: 0.9, faultMs: 8000 })).code).toBe(
      "ERR_PROTOCOL_VIOLATION",
    );
    expect(await checkProtocol({ ...options, loss: 0.01 })).toMatchObject({ delivered: 1 });
  });

  test("saves the same replay file as the command that it suggests", async () => {
    const cwd = tempDirectory();
    const out = join(cwd, "function.json");
    const options = {
      protocol: pathToFileURL(save(FLOOD)).href,
      topology: "line",
      swarm: true,
      loss: 0.2,
      seed: 2,
      seeds: 1,
    };
    const [saved, unshrunk] = await Promise.all([
      errorOf({ ...options, out: pathToFileURL(out) }),
      errorOf({ ...options, shrink: false }),
    ]);
    expect(saved).toMatchObject({
      code: "ERR_PROTOCOL_VIOLATION",
      failure: { seed: 2, robots: 2, words: 1, replay: out },
    });
    expect(unshrunk.failure).toMatchObject({ robots: 10, replay: undefined });
    expect(unshrunk.message).toContain("not shrunk: 10 robots");
    const args = /^repeat: .* (sim .*)/m.exec(unshrunk.message)![1]!.split(" ");
    await hearsayInProcess([...args, "--save-failure", "command.json"], { cwd });
    expect(readFileSync(out, "utf8")).toBe(readFileSync(join(cwd, "command.json"), "utf8"));
  });

  test("keeps the failure if the first smaller case hangs", LONG, async () => {
    const error = await errorOf({
      protocol: saveHanging("robot.robotCount < 10"),
      words: 1,
      copies: 1,
      seeds: 1,
      swarm: false,
    });
    expect(error.failure).toMatchObject({ robots: 10 });
    expect(error.message).toContain("cut short");
  });

  test("rejects with the line and a command if the protocol throws", async () => {
    expect(await errorOf({ protocol: `${save(PUSH_PROTOCOL)}:fails=true` })).toMatchObject({
      code: "ERR_PROTOCOL_CRASHED",
      message: expect.stringMatching(/mine\.ts:6.* sim --protocol .* --seed 1 --swarm$/),
    });
  });

  test("rejects a check that is inconclusive", async () => {
    expect(await errorOf({ protocol: "anti-entropy", loss: 1, timeoutMs: 500 })).toMatchObject({
      code: "ERR_PROTOCOL_INCONCLUSIVE",
      message: expect.stringContaining("end them with faultMs, and otherwise increase timeoutMs"),
    });
  });

  test("rejects a check whose worker ends after some seeds have passed", async () => {
    watchWorkers((worker) => worker.once("message", () => void worker.terminate()));
    const error = await errorOf({ protocol: "anti-entropy", words: 1, seeds: 100_000, jobs: 1 });
    expect(error.code).toBe("ERR_PROTOCOL_INCONCLUSIVE");
  });
});

test("concurrent calls print nothing, and leave no file, thread or listener", async () => {
  const before = process.cwd();
  const spies = [vi.spyOn(process.stdout, "write"), vi.spyOn(process.stderr, "write")];
  process.chdir(tempDirectory());
  onTestFinished(() => {
    process.chdir(before);
    for (const spy of spies) spy.mockRestore();
  });
  const workers = watchWorkers();
  const { signal } = new AbortController();
  const options = { protocol: save(FLOOD), topology: "ring", loss: 0.2, seeds: 2, jobs: 1, signal };
  const [first, second] = await Promise.all([
    runExperiment(options),
    runExperiment(options),
    errorOf(options),
  ]);
  expect(first).toEqual(second);
  expect(spies.flatMap(({ mock }) => mock.calls.map(([text]) => String(text))).join("")).toBe("");
  expect(readdirSync(".")).toEqual([]);
  expect(workers.map(({ threadId }) => threadId)).toEqual([-1, -1, -1, -1]);
  expect(getEventListeners(signal, "abort")).toEqual([]);
});

describe("a signal", () => {
  const reason = new Error("planned");

  test.for([runExperiment, checkProtocol])(
    "that is already aborted starts no thread in %o",
    async (run) => {
      const workers = watchWorkers();
      await expect(run({ protocol: "flood", signal: AbortSignal.abort(reason) })).rejects.toBe(
        reason,
      );
      expect(workers).toEqual([]);
    },
  );

  test.for([
    ["an experiment", runExperiment, "true"],
    ["a check", checkProtocol, "true"],
    ["shrinking", checkProtocol, "robot.robotCount < 10"],
  ] as const)("ends an endless loop in %s", async ([, run, condition]) => {
    // With its interval frozen, the detection of endless loops cannot end the thread instead.
    vi.useFakeTimers({ toFake: ["setInterval", "clearInterval"] });
    onTestFinished(() => void vi.useRealTimers());
    const controller = new AbortController();
    const workers = watchWorkers(({ stderr }) =>
      stderr.once("data", () => controller.abort(reason)),
    );
    const out = join(tempDirectory(), "failure.json");
    const options = { protocol: saveHanging(condition), seeds: 1, signal: controller.signal };
    await expect(run({ ...options, ...(run === checkProtocol && { out }) })).rejects.toBe(reason);
    expect(workers.filter(({ threadId }) => threadId !== -1)).toEqual([]);
    expect(vi.getTimerCount()).toBe(0);
    expect(existsSync(out)).toBe(false);
  });
});

type Refusal = [options: object, kind: "TYPE" | "VALUE", message: string];

const COMMON_REFUSALS: Refusal[] = [
  [{ los: 0.3 }, "VALUE", 'got "los"'],
  [{ los: undefined }, "VALUE", 'got "los"'],
  [{ loss: -1 }, "VALUE", "loss must be a number from 0 to 1, got -1"],
  [{ loss: NaN }, "VALUE", "got NaN"],
  [{ loss: "0.3" }, "TYPE", 'got "0.3"'],
  [{ robots: null }, "TYPE", "robots must be an integer"],
  [{ robots: 10n }, "TYPE", "robots must be an integer"],
  [{ seeds: 0 }, "VALUE", "seeds must be an integer from 1"],
  [{ seed: Number.MAX_SAFE_INTEGER, seeds: 2 }, "VALUE", "seed must be an integer"],
  [{ jobs: 0 }, "VALUE", "jobs must be"],
  [{ signal: {} }, "VALUE", "signal must be an AbortSignal"],
  [{ ticks: "timer" }, "VALUE", "ticks: it affects only real robots"],
  [{ waitForAll: false }, "VALUE", "waitForAll: it affects only real robots"],
  [{ protocol: { start() {} } }, "TYPE", "instead of importing it"],
  [{ protocol: new URL("https://example.com/a.ts") }, "VALUE", "URL of a local file"],
  [{ protocol: "missing.ts" }, "VALUE", "no such file"],
  [{ faults: { rules: [{ kind: "loss", rate: NaN }] } }, "VALUE", "rules[0].rate"],
  [{ words: 3, secret: "a b" }, "VALUE", "words cannot be used with secret"],
  [{ warmUpMs: 5 }, "VALUE", "cannot use warmUpMs without publishEveryMs"],
  [{ protocol: "missing --loss.ts" }, "VALUE", "the protocol missing --loss.ts: no such file"],
  [{ protocol: "flood", fanout: 2 }, "VALUE", "the protocol flood with fanout 2"],
  [{ robots: 3, copies: 4 }, "VALUE", "copies must not exceed"],
];

const EXPERIMENT_REFUSALS: Refusal[] = [
  [{ loss: [] }, "VALUE", "loss needs a list"],
  [{ loss: [0, undefined] }, "TYPE", "got undefined"],
  [{ gossipMs: [5, 5] }, "VALUE", "gossipMs lists 5ms twice"],
  [{ crashAtMs: [1, 2] }, "VALUE", "with crashAtMs 1ms: cannot use crashAtMs without crash"],
  [{ coverage: 0.7 }, "VALUE", "coverage must be"],
  [{ coverage: 1, publishEveryMs: 5 }, "VALUE", "cannot use coverage with publishEveryMs"],
  [{ coverage: 0.9, protocol: "swim" }, "VALUE", "cannot use coverage with the protocol swim"],
  [{ swarm: true }, "VALUE", 'got "swarm"'],
];

const CHECK_REFUSALS: Refusal[] = [
  [{ protocol: undefined }, "TYPE", "protocol must be"],
  [{ loss: [0.1] }, "TYPE", "loss must be a number"],
  [{ swarm: true, timeoutMs: 5 }, "VALUE", "cannot use swarm with timeoutMs"],
  [{ timeoutMs: 5 }, "VALUE", "cannot use timeoutMs with the default random faults"],
  [{ out: import.meta.dirname }, "VALUE", "is a directory"],
];

for (const [run, refusals] of [
  [runExperiment, EXPERIMENT_REFUSALS],
  [checkProtocol, CHECK_REFUSALS],
] as const)
  test.for([...COMMON_REFUSALS, ...refusals])(
    `${run.name} refuses %o`,
    async ([options, kind, message]) => {
      await expect(run({ protocol: "flood", ...options })).rejects.toMatchObject({
        code: `ERR_INVALID_${kind}`,
        message: expect.stringContaining(message),
      });
    },
  );

test("the guide lists every option whose name does not follow from its flag", () => {
  const irregular = listSettings("simulated").filter(({ flag, name, type }) => {
    const camelCase = flag
      .slice(2)
      .replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase());
    return name !== camelCase + (type === "duration" ? "Ms" : "");
  });
  expect(new Set(readGuide("lab/testing.md").match(/^\| `--.*/gm))).toEqual(
    new Set(irregular.map(({ flag, name }) => `| \`${flag}\` | \`${name}\` |`)),
  );
});
