/** Finds each caveat in every output that can show its run, together with the status. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseHTML } from "linkedom";
import { describe, expect, test, vi } from "vitest";

import { RunFollower } from "../../coordinator/page/run_follower.ts";
import { RunReport } from "../../coordinator/results/report.ts";
import { planExperiment } from "../../lab/experiment/plan.ts";
import { rowOf } from "../../lab/experiment/rows.ts";
import { checkProtocol, type LabSettings, runExperiment } from "../../lab/mod.ts";
import type { RunVerdict } from "../../lib/gossip/result.ts";
import { CAVEATS } from "../../results/caveats.ts";
import type { RealFacts, RealRunFacts } from "../../results/facts.ts";
import type { RunResult } from "../../results/run_result.ts";
import { printOutcome } from "../../results/run_summary.ts";
import { verdictOf } from "../../results/verdict.ts";
import { EventReader } from "../../robots/redis/event_stream.ts";
import { settingArguments, type SettingValues } from "../../robots/settings.ts";
import { LiveFeed } from "../../ui/web/live_feed.ts";
import { hearsayInProcess } from "../cli/in_process.ts";
import { eventually } from "../support/eventually.ts";
import { hearsay, onSharedRedis, tempDirectory } from "../support/hearsay.ts";
import { makeRun } from "../cli/fixture.ts";
import { freshRun, redisUrl } from "../support/redis.ts";
import { finishedFacts, RUN_CONFIG, withResult } from "../support/run_config.ts";
import { byTier } from "../support/runs.ts";
import { pathToFileURL } from "node:url";
import { openWatched, startChromium } from "../../tools/chromium.ts";
import { buildPlayground } from "../../tools/docs/playground.ts";
import { FLAGS } from "../../robots/settings.ts";

type Status = RunVerdict["status"];

/** A run that has the caveat, its status, and a part of the caveat's fact. */
interface Example {
  readonly status: Status;
  readonly text: string;
  /** The settings of a simulation, and the properties of its protocol file. */
  readonly settings?: LabSettings;
  readonly protocol?: string;
  /** Limits the outputs to a sweep, a swarm or a test, or adds a real run. */
  readonly mode?: "sweep" | "swarm" | "test" | "also real" | "crash";
  /** The facts of a real run, for what no simulation has. */
  readonly real?: Partial<RealFacts>;
  readonly result?: Partial<RunResult>;
  readonly isJob?: true;
}

const STREAM = { publishEveryMs: 100, warmUpMs: 100, coolDownMs: 500, words: 3, robots: 3 };
const MUTE = "promisesConvergence: false, start: () => ({})";
const observing = (result: string, handlers = ""): string =>
  `parameters: { rounds: 5 }, start: (robot, _, drawn = robot.random()) => ({ report: () => drawn, ${handlers} }), observe: () => (reports) => (${result})`;
const damaged = (kind: RealFacts["damage"][number]["kind"]): Example => ({
  status: "inconclusive",
  text: `an unplanned ${kind}`,
  real: { damage: [{ kind, what: `an unplanned ${kind}` }] },
});
const TIMED_OUT = { ending: { kind: "timed-out", reason: "no winner within 1 s" } } as const;
const PROMISING = "promisesConvergence: true, start: () => ({ onTick() {} })";
const LOSSY = { ...STREAM, faults: JSON.stringify({ rules: [{ kind: "tick-loss", rate: 0.5 }] }) };
const ROUND = { round: 1, timeMs: 100, robotsUp: 1, missingReports: 1, values: {} };

const EXAMPLES: Record<keyof typeof CAVEATS, Example> = {
  error: {
    status: "failed",
    text: "oops",
    protocol: "promisesConvergence: false, start() { throw new Error('oops'); }",
    mode: "crash",
  },
  "no-secret": { status: "failed", text: "no winner within 1 s", result: TIMED_OUT, isJob: true },
  violation: {
    status: "failed",
    text: "two leaders",
    protocol: observing("{ violation: 'two leaders' }"),
    mode: "also real",
  },
  "broken-promise": {
    status: "failed",
    text: "lack",
    protocol: `promisesConvergence: true, ${observing("{ up: 1 }", "onTick() {}")}`,
    mode: "also real",
  },
  "result-error": {
    status: "failed",
    text: "the copy is wrong",
    real: { errors: ["the copy is wrong"] },
    isJob: true,
  },
  "absent-robots": {
    status: "inconclusive",
    text: "gossip started without r2",
    real: { absent: ["r2"] },
  },
  outage: damaged("outage"),
  death: damaged("death"),
  stall: damaged("stall"),
  interference: damaged("interference"),
  "not-measured": {
    status: "inconclusive",
    text: "events were dropped",
    result: { measurements: null },
  },
  unfinished: {
    status: "inconclusive",
    text: "was not done after 5 rounds",
    protocol: observing("{ done: false }"),
    mode: "also real",
  },
  "never-fired": {
    status: "inconclusive",
    text: "never fired: drop 50%",
    protocol: observing("{ up: 1 }"),
    settings: { loss: 0.5 },
    mode: "also real",
  },
  untested: { status: "inconclusive", text: "no seed finished", settings: {}, mode: "sweep" },
  "promise-untested": {
    status: "inconclusive",
    text: "convergence cannot be checked",
    protocol: PROMISING,
    settings: LOSSY,
    mode: "test",
  },
  "unused-weights": {
    status: "passed",
    text: "the edge list's weight column is unused",
    settings: { topology: join(import.meta.dirname, "../../docs/examples/links.csv"), robots: 5 },
    mode: "also real",
  },
  "promise-unchecked": {
    status: "passed",
    text: "convergence cannot be checked",
    protocol: PROMISING,
    settings: LOSSY,
  },
  infeasible: {
    status: "failed",
    text: "no robot can win",
    real: { infeasibility: "no robot can win" },
    result: TIMED_OUT,
    isJob: true,
  },
  warning: {
    status: "passed",
    text: "r1: the disk is slow",
    real: { warnings: ["r1: the disk is slow"] },
  },
  congestion: {
    status: "passed",
    text: "the bandwidth was exceeded",
    settings: { ...STREAM, protocol: "flood", chunkBytes: 20_000, mbitPerSec: 0.1 },
  },
  "short-warm-up": {
    status: "passed",
    text: "before gossipsub has its mesh",
    settings: { ...STREAM, protocol: "gossipsub" },
  },
  overlap: {
    status: "passed",
    text: "exchanges overlap",
    settings: { protocol: "rumor", gossipMs: 5 },
  },
  "unmeasured-words": {
    status: "passed",
    text: "the protocol sent words",
    protocol: observing(
      "{ up: 1 }",
      "onTick: () => robot.send(robot.neighbors[0], 'push', { words: robot.known })",
    ),
  },
  "partial-totals": { status: "passed", text: "the totals may be partial", real: {}, isJob: true },
  means: {
    status: "failed",
    text: "the means leave out",
    protocol: observing("{ violation: reports.get(1) < 0.2 && 'bad' }"),
    mode: "sweep",
  },
  "observer-note": {
    status: "passed",
    text: "a remark",
    protocol: observing("{ note: 'a remark', advice: 'a remedy' }"),
  },
  "missing-reports": {
    status: "passed",
    text: "reports were missing in 1 of 1",
    result: {
      observation: {
        names: [],
        values: {},
        curve: [ROUND],
        notes: [],
        survivors: 2,
        totals: finishedFacts().real.result.measurements!.end,
      },
    },
  },
  "cut-off": {
    status: "passed",
    text: "still under way at the end",
    settings: { ...STREAM, protocol: "flood", coolDownMs: 1 },
  },
  "no-word-sent": {
    status: "passed",
    text: "no word was ever sent",
    protocol: MUTE,
    settings: STREAM,
    mode: "also real",
  },
  "undelivered-words": {
    status: "passed",
    text: "had no delivery",
    settings: { ...STREAM, protocol: "flood", loss: 1 },
  },
  inexact: {
    status: "passed",
    text: "the figures lack",
    result: { deliveriesNote: "the figures lack some" },
  },
  overload: {
    status: "passed",
    text: "could not keep up",
    result: { overload: "it could not keep up" },
  },
  churn: {
    status: "inconclusive",
    text: "too few with it at once",
    settings: { protocol: "rumor:k=9", robots: 30, killEveryMs: 30 },
  },
  "slow-restart": {
    status: "passed",
    text: "stays down longer",
    real: { hasProcessFaults: true },
    result: { restarts: 1 },
  },
  "lost-attempt": {
    status: "passed",
    text: "attempt 1 ended at 2 s",
    result: { attempts: 2, lostAttempts: [{ cause: "data-lost", endedAtMs: 2000 }] },
  },
  "idle-faults": {
    status: "passed",
    text: "these faults never fired",
    settings: {},
    mode: "swarm",
  },
};

const EXIT_CODES = { passed: 0, failed: 1, inconclusive: 3 };
const ROWS = Object.entries(EXAMPLES).map(([code, example]) => ({ code, ...example }));
type Row = (typeof ROWS)[number];

/** Expects a verdict in JSON, a text that a person reads, or an exit code. */
function expectIn(
  { code, status, text }: Row,
  outputs: Record<string, string | number | object | null>,
): void {
  for (const [name, output] of Object.entries(outputs)) {
    if (typeof output === "number") expect(output, name).toBe(EXIT_CODES[status]);
    else if (typeof output === "string") {
      expect(output.replaceAll(/\s+/g, " "), name).toContain(text);
      if (status !== "passed") expect(output, name).not.toContain("✓");
    } else {
      const caveat = {
        code,
        fact: expect.stringContaining(text),
        advice: expect.toBeOneOf([null, expect.any(String)]),
      };
      expect(output, name).toMatchObject({ status, caveats: expect.arrayContaining([caveat]) });
    }
  }
}

const textOf = (page: string): string =>
  parseHTML(page).document.querySelector("main")!.textContent;
const read = (...path: string[]): string => readFileSync(join(...path), "utf8");

function settingsOf({ settings, protocol }: Row) {
  const cwd = tempDirectory();
  const file = join(cwd, "mine.mjs");
  writeFileSync(file, `export default { ${protocol} };`);
  const all = { robots: 3, ...settings, ...(protocol && { protocol: file }) };
  const args = settingArguments(all as SettingValues);
  const command = async (name: string, ...more: string[]) => {
    const { code, stdout, stderr } = await hearsayInProcess([name, ...args, ...more], { cwd });
    const json = (): object => JSON.parse(stdout.trim().split("\n").at(-1)!) as object;
    return { code, json, text: stdout + stderr };
  };
  return { cwd, all, args, command };
}

/** Returns the messages that a live page gets about a run that has ended. */
async function livePage(
  store: ConstructorParameters<typeof RunFollower>[0]["store"],
): Promise<string> {
  const feed = new LiveFeed();
  const { calls } = vi.spyOn(feed, "publish").mock;
  const reader = new EventReader(store.redis, store.keys);
  const follower = new RunFollower({
    store,
    feed,
    reader,
    directory: undefined,
    redisUrl: redisUrl(),
  });
  await eventually(() => calls.some(([name]) => name === "over"));
  await follower.close();
  return calls
    .slice(-2)
    .map(([, value]) => String(value))
    .join("\n");
}

async function statusOutputs(run: string) {
  const args = ["status", run, "--redis", redisUrl()];
  const { stdout, stderr } = await hearsayInProcess(args);
  const json = JSON.parse((await hearsayInProcess([...args, "--json"])).stdout) as object;
  return { status: stdout + stderr, "status --json": json };
}

const check = (settings: LabSettings): Promise<object> =>
  checkProtocol({
    ...(!String(settings.protocol).endsWith(".mjs") && { words: 1 }),
    ...settings,
    protocol: settings.protocol ?? "anti-entropy",
    seeds: 1,
    swarm: false,
    shrink: false,
  }).catch((error: { verdict: object }) => error.verdict);

const isInGate = ({ code }: Row): boolean => code === "never-fired" || code === "broken-promise";

function factsOf({ code, real, result }: Row, purpose: RealRunFacts["purpose"]): RealRunFacts {
  const protocol = { ...RUN_CONFIG.protocol, promisesConvergence: code !== "partial-totals" };
  const facts = withResult(finishedFacts({ protocol }), {
    ending: { kind: "won", winner: "r1" },
    ...result,
  });
  return { ...facts, purpose, real: { ...facts.real, ...real } };
}

test("docs/verdicts.md lists every code", () => {
  const page = read(import.meta.dirname, "../../docs/verdicts.md");
  expect(ROWS.filter(({ code }) => !page.includes(`\`${code}\``))).toEqual([]);
});

describe("a simulated run", () => {
  const simulated = ROWS.filter(({ settings, protocol }) => settings ?? protocol);
  const having = (...modes: Example["mode"][]): Row[] =>
    simulated.filter(({ mode }) => modes.includes(mode));

  test.for(having(undefined, "also real"))(
    "shows $code in sim, experiment and hearsay/lab",
    async (row) => {
      const { cwd, all, command } = settingsOf(row);
      const sim = await command("sim", "--no-shrink", "--report", "run.html");
      const experiment = await command("experiment", "--seeds", "1", "--out", "e.csv");
      const [run] = await runExperiment({ ...all, seeds: 1 });
      expectIn(row, {
        sim: sim.text,
        "sim's exit code": sim.code,
        "sim's report": textOf(read(cwd, "run.html")),
        "sim --json": (await command("sim", "--no-shrink", "--json")).json(),
        "sim --trace": (await command("sim", "--trace")).text,
        "sim --trace --json": (await command("sim", "--trace", "--json")).json(),
        experiment: experiment.text,
        "experiment's exit code": experiment.code,
        "experiment --json": (
          await command("experiment", "--seeds", "1", "--out", "e.csv", "--json")
        ).json(),
        "experiment's rows": read(cwd, "e.csv"),
        "experiment's page": textOf(read(cwd, "e.html")).toLowerCase(),
        runExperiment: run!.verdict,
      });
      if (row.code !== "promise-unchecked") expectIn(row, { checkProtocol: await check(all) });
    },
  );

  test.for(having("test"))("shows $code in checkProtocol", async (row) => {
    expectIn(row, { checkProtocol: await check(settingsOf(row).all) });
  });

  test.for(having("crash"))("shows $code in an experiment's rows", async (row) => {
    const { all, command } = settingsOf(row);
    const experiment = await command("experiment", "--seeds", "1", "--json");
    const [run] = await runExperiment({ ...all, seeds: 1 });
    expectIn(row, {
      text: experiment.text,
      json: experiment.json(),
      code: experiment.code,
      run: run!.verdict,
    });
    expect(await command("sim")).toMatchObject({
      code: 2,
      text: expect.stringContaining(row.text),
    });
  });

  test.for(having("sweep", "swarm"))("shows $code in a sweep", async (row) => {
    const { command } = settingsOf(row);
    const flags = { untested: ["--duration", "1ms"], "idle-faults": ["--swarm"] }[row.code] ?? [];
    const args = ["--seeds", row.mode === "swarm" ? "2" : "10", "--no-shrink", ...flags];
    // Each reading of the clock takes a moment, so that no seed starts within the duration.
    if (row.code === "untested") {
      const now = performance.now.bind(performance);
      let calls = 0;
      vi.spyOn(performance, "now").mockImplementation(() => now() + 2 * calls++);
    }
    const sim = await command("sim", ...args);
    expectIn(row, {
      text: sim.text,
      code: sim.code,
      json: (await command("sim", ...args, "--json")).json(),
    });
  });

  const real = having("also real");
  for (const [rows, tier] of byTier(
    real.filter(isInGate),
    real.filter((row) => !isInGate(row)),
  ))
    test.for(rows)("has the same $code as a real one", tier, async (row) => {
      const { cwd, args } = settingsOf(row);
      const run = freshRun();
      const { code, stdout, stderr } = await hearsay([
        "run",
        ...args,
        "--json",
        ...onSharedRedis(run, cwd),
      ]);
      expectIn(row, {
        code,
        stderr,
        "--json": JSON.parse(stdout) as object,
        "run.json": JSON.parse(read(cwd, run, "run.json")) as object,
        report: textOf(read(cwd, run, "report.html")),
        ...(await statusOutputs(run)),
      });
    });
});

describe("the playground", () => {
  /** The settings that give a caveat there. An example's protocol file goes into the editor. */
  const LINKS: Partial<Record<keyof typeof CAVEATS, string>> = {
    error: "",
    violation: "",
    "broken-promise": "",
    unfinished: "",
    "never-fired": "loss=50",
    "promise-unchecked": "publishEveryMs=100&loss=50",
    "short-warm-up": "protocol=gossipsub&protocol.joinMs=9000",
    overlap: "protocol=rumor&delayMs=100",
    "unmeasured-words": "",
    "observer-note": "",
    "cut-off": "protocol=gossipsub&protocol.joinMs=9000",
    "no-word-sent": "publishEveryMs=100",
    "undelivered-words":
      "protocol=plumtree&protocol.graftAfterMs=9000&words=3&loss=30&topology=grid",
  };

  test("shows each caveat that its settings can cause", async () => {
    const file = join(tempDirectory(), "playground.html");
    writeFileSync(file, await buildPlayground());
    await using browser = await startChromium();
    const { page, errors } = await openWatched(browser);
    for (const { code, text, protocol } of ROWS.filter((row) => row.code in LINKS)) {
      const editor = protocol ? "robots=3&protocol=flood&isEditing=true&" : "";
      await page.goto(`${pathToFileURL(file).href}#${editor}${LINKS[code as keyof typeof LINKS]}`);
      if (protocol) {
        // The link runs the previous draft, whose error moves the cursor unless the text has changed.
        await page.press(".cm-content", "Space");
        await page.press(".cm-content", "ControlOrMeta+a");
        await page.keyboard.insertText(`export default { ${protocol} };`);
        await page.keyboard.press("ControlOrMeta+Enter");
      }
      await page
        .locator("#result, #notice, #problem, #curves")
        .filter({ hasText: text })
        .first()
        .waitFor();
    }
    expect(errors).toEqual([]);
  });
});

describe("a real run", () => {
  const rows = ROWS.filter(({ real, result }) => real ?? result);

  test.for(rows)("shows $code in the terminal, the pages, status and a row", async (row) => {
    const facts = factsOf(row, row.isJob && "secret");
    const verdict = verdictOf(facts);
    const print = (json: boolean): string[] => {
      const spies = [process.stdout, process.stderr].map((stream) =>
        vi.spyOn(stream, "write").mockReturnValue(true),
      );
      printOutcome({ facts, verdict, directory: tempDirectory(), hasRemoteRobots: false }, json);
      const texts = spies.map(({ mock }) => mock.calls.map(([text]) => String(text)).join(""));
      for (const spy of spies) spy.mockRestore();
      return texts;
    };
    const report = new RunReport({
      config: RUN_CONFIG,
      names: ["r1", "r2"],
      faults: { rules: [] },
      killEveryMs: undefined,
    });
    report.start(0);
    const { store } = await makeRun({ robots: 2 });
    await store.end(facts.real.end);
    await store.redis.hset(store.keys.run, { reported: 1, verdict: JSON.stringify(verdict) });
    const [combination] = planExperiment({}, { seeds: { first: 1, last: 1 } }).combinations;
    const { verdict: ofRow, notes } = rowOf(facts, [], combination!, 1);
    expectIn(row, {
      terminal: print(false).join(""),
      "--json": JSON.parse(print(true)[0]!) as object,
      report: textOf(await report.page(facts, verdict)),
      "live page": await livePage(store),
      ...(await statusOutputs(store.run)),
      row: ofRow!,
      notes: notes.join(),
    });
    if (row.status === "inconclusive")
      expect(print(false)[0]!.trim()).toMatch(new RegExp(`^Inconclusive: .*${row.text}`));
  });

  test.for(rows.filter(({ status }) => status === "inconclusive"))(
    "passes despite $code if it was to write the secret",
    (row) => {
      expectIn({ ...row, status: "passed" }, { verdict: verdictOf(factsOf(row, "secret")) });
    },
  );
});

test.for([
  [10, "passed", "promise-unchecked", []],
  [20, "inconclusive", "promise-untested", []],
  [51, "failed", "broken-promise", []],
  [51, "passed", "promise-unchecked", [{ what: "drop all messages", fromMs: 50, toMs: null }]],
] as const)(
  "a real run that still misses promised words after %i rounds is %s",
  ([rounds, status, code, faultHistory]) => {
    const observed = finishedFacts({
      protocol: { ...RUN_CONFIG.protocol, isObserved: true, spreadsWords: true },
    });
    const { measurements } = observed.real.result;
    const facts = withResult(observed, {
      ending: { kind: "measured", reason: "observed" },
      measurements: { ...measurements!, end: { ...measurements!.end, rounds } },
      faultHistory,
      payloadMessages: 1,
    });
    expect(verdictOf({ ...facts, purpose: undefined })).toMatchObject({
      status,
      caveats: [{ code }],
    });
  },
);

test("a stream that ends with a robot down names it instead of advising a longer cool-down", () => {
  const deliveries = { isCutOff: true, delivered: 0.8, totals: {} } as RunResult["deliveries"] & {};
  const facts = withResult(finishedFacts(), { deliveries, down: ["r1"] });
  expect(CAVEATS["cut-off"].find(facts, FLAGS)).toEqual([
    "the run ended with r1 down, so delivered is a lower bound",
  ]);
});

test("ending a run with --control passes only if the run is not a measurement", () => {
  const facts = finishedFacts({ startsPaused: true, end: { cause: "stopped", reason: "stopped" } });
  expect(verdictOf(facts).status).toBe("passed");
  expect(verdictOf({ ...facts, purpose: undefined }).answer).toBe("Inconclusive: stopped");
});

test("a measured run in which half the robots never start is inconclusive", async () => {
  const args = "run --protocol push-sum:rounds=5 --robots 4 --hosted 2 --timeout 40s --no-live";
  const { code, stdout } = await hearsay([
    ...args.split(" "),
    ...onSharedRedis(freshRun(), tempDirectory()),
  ]);
  expect(stdout).toMatch(/\n Inconclusive: gossip started without r\d(,| and) r\d/);
  expect([code, stdout.includes("✓"), stdout.includes("true mean")]).toEqual([3, false, false]);
});
