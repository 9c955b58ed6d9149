/** Tests `hearsay sim` with `--protocol` and `--topology`, on real files and worker threads. */
import { readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";

import { eventually } from "../../support/eventually.ts";
import { startHearsay, tempDirectory } from "../../support/hearsay.ts";
import { REQUIRES_LINUX } from "../../support/requirements.ts";
import { LONG } from "../../support/runs.ts";
import { HANGING_OBSERVER } from "../experiment/support.ts";
import type { CommandResult } from "../in_process.ts";
import { enterTempDirectory, sim } from "./fixture.ts";

/** Flooding, which also repeats all words on each tick if the parameter `repeats` is set. */
const FLOOD = `
  const forward = (words) => words.length > 0 && robot.neighbors.forEach((peer) => robot.send(peer, "flood", { words }));
  forward(robot.known);
  return { onMessage: ({ learned }) => forward(learned), onTick: () => repeats && forward(robot.known), isIdle: () => !repeats };`;

/** Writes mine.js into a new working directory. `body` starts on line 2. */
function writeProtocol(body: string, promisesConvergence = true): void {
  enterTempDirectory();
  writeFileSync(
    "mine.js",
    `export default { promisesConvergence: ${promisesConvergence}, parameters: { repeats: false }, start(robot, { repeats }) {\n${body} } };`,
  );
}

function editProtocol(text: string, replacement: string): void {
  writeFileSync("mine.js", readFileSync("mine.js", "utf8").replace(text, replacement));
}

function run(line: string): Promise<CommandResult> {
  return sim(line.split(" "));
}

async function swarm(options: string): Promise<{ traceHash: string; protocol: string }> {
  return JSON.parse((await run(`--swarm --seeds 10 --jobs 1 --json ${options}`)).stdout);
}

test("reports a die-out as a result, with counts that agree with the trace", async () => {
  const line =
    "--protocol rumor:k=1 --topology ring --robots 20 --words 1 --copies 1 --loss 0.3 --seed 2";
  const { code, stdout } = await run(`${line} --json`);
  const trace = (await run(`${line} --trace`)).stdout;
  const count = (pattern: RegExp): number => trace.match(pattern)!.length;
  const rumors = count(/sends r\d+ "rumor", words 0/g);
  const robotsComplete = count(/knows every word/g);
  expect(code).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({
    protocol: "rumor:k=1:fanout=1",
    topology: "ring",
    edges: 20,
    runsDiedOut: 1,
    diedOut: { robotsComplete, knownFraction: robotsComplete / 20 },
    messagesByName: { rumor: rumors, useful: count(/sends r\d+ "useful", indexes 0/g) },
    traffic: rumors / 20,
  });
  expect(trace).toContain(`Gossip died out when ${robotsComplete} of 20 robots had the secret`);
});

test("tells runs that converged before a crash from those that never did", LONG, async () => {
  const line =
    "--protocol flood --topology ring --robots 20 --words 1 --copies 1 --kill-every 200ms --fault-duration 2s";
  const { measurements, unconverged } = JSON.parse((await run(`${line} --json`)).stdout);
  expect([measurements.all.runs, unconverged]).toEqual([1, 1]);
  expect((await run(`${line} --seeds 30`)).stdout).toMatch(
    /converged .* in 22 runs on average\n +in 22 of these runs, a robot later lost the secret in a crash\n +gossip died out in 30 of 30 runs/,
  );
});

test("replays an observer's violation in a run that has the file's default number of rounds", async () => {
  enterTempDirectory();
  writeFileSync(
    "mine.js",
    `export default { parameters: { rounds: 3 }, start: () => ({ report: () => 0 }),
    observe: () => (_, round) => ({ violation: round === 3 && "too late" }) };`,
  );
  await run("--protocol mine.js --save-failure a.json");
  const { code, stdout } = await run("--replay a.json");
  expect([code, stdout]).toEqual([1, expect.stringMatching(/too late[^]*trace matches/)]);
});

describe("anti-entropy", () => {
  test.each([
    ["exchange", "push-pull"],
    ["fanout", "1"],
  ])("keeps its %s under --swarm, in either spelling", async (name, value) => {
    const varied = await swarm("--protocol anti-entropy");
    const { traceHash, protocol } = await swarm(`--${name} ${value}`);
    expect(traceHash).not.toBe(varied.traceHash);
    expect([varied.protocol, protocol]).toEqual(["anti-entropy", `anti-entropy:${name}=${value}`]);
    expect(await swarm(`--protocol ${protocol}`)).toMatchObject({ traceHash });
  });

  test("is refused in one line if a replay file has an invalid parameter", async () => {
    enterTempDirectory();
    await run("--fanout 2 --deadline 1ms --no-shrink --save-failure a.json");
    const replay = JSON.parse(readFileSync("a.json", "utf8"));
    replay.scenario.protocol.parameters.fanout = 0;
    writeFileSync("a.json", JSON.stringify(replay));
    expect(await run("--replay a.json")).toMatchObject({
      code: 2,
      stderr:
        "cannot replay a.json with the protocol anti-entropy: fanout must be an integer from 1 to 100, got 0\n",
    });
  });

  test.each([
    ["anti-entropy.ts", /"flood"[^]*trace matches/],
    ["anti-entropy", /not a visible JavaScript/],
  ])("does not replace a file called %s", async (name, expected) => {
    writeProtocol(FLOOD);
    renameSync("mine.js", name);
    await run(`--protocol ./${name} --robots 2 --loss 1 --no-shrink --save-failure a.json`);
    const { stdout, stderr } = await run("--replay a.json");
    expect(stdout + stderr).toMatch(expected);
  });
});

describe("a broken promise of convergence", () => {
  test("shrinks although its fault starts after a smaller graph has converged", LONG, async () => {
    writeProtocol(FLOOD);
    const faults = JSON.stringify({ rules: [{ kind: "loss", rate: 1, afterMs: 300 }] });
    const { stdout } = await run(
      `--protocol mine.js --topology line --robots 100 --words 1 --copies 1 --faults ${faults}`,
    );
    expect(stdout).toMatch(/smallest +2 robots, 1 word, 1 fault rule/);
  });

  test("has a replay that notices a change to an imported file", async () => {
    writeProtocol(FLOOD);
    writeFileSync(
      "main.js",
      'import { flood } from "hearsay/protocol"; export { default } from "./mine.js";',
    );
    await run("--protocol main.js --topology ring --loss 0.2 --seeds 10 --jobs 1");
    expect((await run("--replay runs/sim-1.json")).stderr).not.toContain("has changed");
    editProtocol("repeats: false", "repeats: true");
    expect(await run("--replay runs/sim-1.json")).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("main.js and its imports, of which at least one has changed"),
    });
  });

  test("is shrunk to one lost message, and its replay passes once the file is repaired", async () => {
    writeProtocol(FLOOD);
    const found = await run("--protocol mine.js --topology ring --loss 0.2 --seeds 10 --jobs 1");
    expect(found.code).toBe(1);
    expect(found.stdout).toMatch(/smallest +2 robots, 1 word, 1 fault rule: .*gossip died out/);
    expect(readFileSync("runs/sim-1.json", "utf8")).not.toContain("forward");

    process.chdir("runs");
    const replay = await run("--replay sim-1.json");
    expect(replay).toMatchObject({
      code: 1,
      stderr: "hearsay: this replay runs the code in ../mine.js\n",
    });
    expect(replay.stdout).toMatch(/"flood" r\d-1-1 from r\d to r\d is dropped[^]*trace matches/);
    expect(replay.stdout.split("\n").length).toBeLessThan(16);

    process.chdir("..");
    editProtocol("repeats: false", "repeats: true");
    const repaired = await run("--replay runs/sim-1.json");
    expect(repaired.code).toBe(0);
    expect(repaired.stdout).toMatch(/is dropped[^]*writes the file/);
    expect(repaired.stderr).toContain("mine.js, which has changed since the recording");

    rmSync("mine.js");
    expect(await run("--replay runs/sim-1.json")).toMatchObject({
      code: 2,
      stderr: "cannot read the protocol file mine.js: no such file\n",
    });
  });

  test("in a stream is shrunk on the same network, and replays", async () => {
    writeProtocol(FLOOD);
    const stream = "--publish-every 50ms --words 8 --latency 20ms..30ms --bandwidth 1Mbit";
    const found = await run(
      `--protocol mine.js ${stream} --swarm --seeds 5 --jobs 1 --save-failure a.json`,
    );
    expect(found.code).toBe(1);
    expect(found.stdout).toMatch(/smallest +2 robots, 1 word, 1 fault rule: .*gossip died out/);
    expect(JSON.parse(readFileSync("a.json", "utf8")).scenario).toMatchObject({
      stream: { everyMs: 50, coolDownMs: 1 },
      network: { latency: { minMs: 20, maxMs: 30 }, mbitPerSec: 1 },
    });
    const replay = await run("--replay a.json");
    expect(replay).toMatchObject({
      code: 1,
      stderr: "hearsay: this replay runs the code in mine.js\n",
    });
    expect(replay.stdout).toMatch(/publishes word 0[^]*trace matches/);
    editProtocol("repeats: false", "repeats: true");
    expect((await run("--replay a.json")).code).toBe(0);
  });

  test.for([
    ["edges.txt", 2],
    ["random-regular:degree=3", 4],
  ] as const)("is shrunk to the smallest valid form of %s", LONG, async ([topology, robots]) => {
    writeProtocol(FLOOD);
    // Removing the last node would disconnect all others.
    writeFileSync("edges.txt", "0 4\n1 4\n2 4\n3 4\n");
    await run(`--protocol mine.js --topology ${topology} --loss 0.6`);
    rmSync("edges.txt");
    const { stdout } = await run("--replay runs/sim-1.json");
    expect(stdout).toContain(`: ${robots} robots, 1 word`);
    expect(stdout).toContain("violation reproduced");
  });

  test("has a replay whose header and report describe the shrunk edge list", async () => {
    writeProtocol(FLOOD);
    writeFileSync("edges.txt", "a b 5\nb c 20\nc d 70\n");
    const line = "--protocol mine.js --topology edges.txt --latency edges --loss 1";
    await run(`${line} --no-shrink --save-failure whole.json`);
    expect((await run("--replay whole.json")).stdout).toContain(
      " on edges.txt (3 edges); latency 5 to 70 ms from",
    );
    await run(`${line} --save-failure new.json`);
    expect((await run("--replay new.json --report a.html")).stdout).toMatch(
      /renumbered part of edges.txt \(1 edge\); latency 5 ms from[^]*trace matches[^]*^report +a.html$/m,
    );
    for (const text of ["renumbered part of edges.txt", "latency 5 ms from"])
      expect(readFileSync("a.html", "utf8")).toContain(text);
  });

  test.for([
    ["polls on each tick", "return { onTick: poll };"],
    ["retries on a timer", "(function retry() { poll(); robot.after(70, retry); })(); return {};"],
  ])("has a replay that folds the steps of a protocol that %s", async ([, body]) => {
    writeProtocol(`let n = 0; const poll = () => robot.send(robot.neighbors[0], "poll", { data: n++ });
      ${body}`);
    await run("--protocol mine.js --robots 2 --no-shrink --save-failure a.json");
    const all = (await run("--replay a.json --trace")).stdout.split("\n");
    const folded = (await run("--replay a.json")).stdout.split("\n");
    expect(all.length).toBeGreaterThan(200);
    expect(folded.length).toBeLessThan(80);
    const at = folded.findIndex((line) => line.includes("omitted; add --trace"));
    const count = Number(/[\d,]+/.exec(folded[at]!)![0].replaceAll(",", ""));
    expect(folded.toSpliced(at, 1)).toEqual(all.toSpliced(at, count));
    for (const line of all.slice(at, at + count)) expect(line).toMatch(/ticks|timer|"poll"/);
    const { stdout } = await run("--replay a.json --json");
    expect(stdout.match(/"kind":"sent"/g)).toHaveLength(all.join().match(/ sends /g)!.length);
  });

  test("names --deadline if gossip is still active, which lets a slow protocol pass", async () => {
    writeProtocol(
      `let ticks = 0; return { onTick() { if (++ticks > 200) robot.send(robot.randomNeighbors(1)[0], "all", { words: robot.known }); } };`,
    );
    const late = await run("--protocol mine.js --no-shrink");
    expect(late.code).toBe(1);
    expect(late.stdout).toMatch(/still active at the deadline: .*\n.*increase --deadline/);
    expect((await run("--protocol mine.js --swarm --deadline 1m")).code).toBe(0);
  });
});

test("starts a swarm that passes by saying so, although crashes have split the graph", async () => {
  const line = "--topology line --words 1 --swarm --crash 0.3 --jobs 1";
  const { code, stdout } = await run(`${line} --seeds 5`);
  const { answer } = JSON.parse((await run(`${line} --seeds 5 --json`)).stdout);
  expect(answer).toMatch(/^Passed with no violation\. .*; crashes split the graph in \d runs?$/);
  expect([code, stdout.split("\n")[0]]).toEqual([0, answer]);
  expect((await run(line)).stdout).toMatch(/^Passed with no violation\. /);
  writeProtocol("return {};");
  expect((await run(`${line} --protocol mine.js --no-shrink`)).stdout).toMatch(/^The run failed/);
});

test("names the report of a trace, except in JSON", async () => {
  enterTempDirectory();
  const line = "--robots 2 --trace --report a.html";
  expect((await run(line)).stdout).toMatch(/\nreport +a.html\n$/);
  expect((await run(`${line} --json`)).stdout).toMatch(/\}\n$/);
});

test("is inconclusive if a protocol without a promise never stops", async () => {
  writeProtocol(FLOOD, false);
  const { code, stdout } = await run("--protocol mine.js:repeats=true --robots 3");
  expect(code).toBe(3);
  expect(stdout).toContain("gossip was still active at the time limit of");
});

describe("a mistake in a protocol", () => {
  test("gets the same line in a sweep and in the trace of the seed that it names", async () => {
    writeProtocol(`if (robot.random() < 0.005) throw new Error("unlucky"); return {};`);
    const { code, stdout, stderr } = await run("--protocol mine.js --seeds 2..500 --jobs 2");
    expect({ code, stdout }).toEqual({ code: 2, stdout: "" });
    const [, line] =
      /^the protocol mine.js failed on r\d+: unlucky \(mine.js:2\); repeat with: .*sim (.*)\n$/.exec(
        stderr,
      )!;
    expect(await run(`${line} --trace`)).toMatchObject({
      code,
      stderr,
      stdout: expect.stringMatching(/r10 starts generation 1 .*\n$/),
    });
  });

  test("is not a storm if one token takes a long random walk", async () => {
    writeProtocol(`const pass = (data) => robot.send(robot.randomNeighbors(1)[0], "token", { words: robot.known, data });
      if (robot.id === 1) pass(3000);
      return { onMessage({ data }) { if (data > 1) pass(data - 1); } };`);
    const result = await run("--protocol mine.js --deadline 1m");
    expect(result).toMatchObject({ code: 0, stdout: expect.stringContaining("3,000 token") });
  });

  test.for([
    [1, /storm: onMessage has sent 4,000 messages in a row/],
    [2, /storm: 100,011 messages are in flight/],
  ] as const)("is a storm if each message gets %i replies", async ([replies, problem]) => {
    writeProtocol(`robot.send(robot.neighbors[0], "ping");
      return { onMessage({ from }) { for (let i = 0; i < ${replies}; i++) robot.send(from, "ping"); } };`);
    const { code, stderr } = await run("--protocol mine.js");
    expect(code).toBe(2);
    expect(stderr).toMatch(problem);
    expect(stderr).toContain("(mine.js:3)");
  });

  test.for(["--seed 7", "--seed 7 --trace"])(
    "is reported if it loops forever with %s",
    LONG,
    async (options) => {
      writeProtocol("for (;;);");
      const { code, stderr } = await run(`--protocol mine.js ${options}`);
      expect(code).toBe(2);
      expect(stderr).toMatch(/one call has not returned for 10 s .* --seed 7\n$/);
    },
  );

  test("is reported if its show loops forever in a report", LONG, async () => {
    writeProtocol("return { show() { for (;;); } };", false);
    const { code, stderr } = await run("--protocol mine.js --report run.html");
    expect(code).toBe(2);
    expect(stderr).toMatch(/in show, one call has not returned for 10 s .* --report run.html/);
  });

  test("gets a hint if the robots' copies of its top level fill the memory", async () => {
    writeProtocol("return { isIdle: () => index.length > 0 };");
    editProtocol("export default", "const index = Array(100_000).fill(0); export default");
    const { code, stderr } = await startHearsay("sim --protocol mine.js --robots 1000".split(" "), {
      env: { NODE_OPTIONS: "--max-old-space-size=128" },
    }).finished;
    expect(code).toBe(2);
    expect(stderr).toMatch(/it ran out of memory; .*every robot runs the top level of each file/);
  });

  test("does not keep Ctrl-C from working", { ...LONG, ...REQUIRES_LINUX }, async () => {
    writeProtocol(`console.log("looping"); for (;;);`);
    const running = startHearsay(["sim", "--protocol", "mine.js"]);
    await eventually(() => running.stderr().includes("looping"));
    running.process.kill("SIGINT");
    expect((await running.finished).code).toBe(130);
  });
});

test("a report prints what show logs", async () => {
  writeProtocol(`return { show: () => (console.log("drawing", robot.id), {}) };`, false);
  const { stderr } = await startHearsay("sim --protocol mine.js --report a.html".split(" "))
    .finished;
  expect(stderr).toContain("drawing 7");
});

describe("an observed run", () => {
  test("keeps its rounds after Ctrl-C, even if it hangs", REQUIRES_LINUX, async () => {
    const cwd = tempDirectory();
    writeFileSync(join(cwd, "mine.js"), HANGING_OBSERVER);
    const running = startHearsay(
      "sim --protocol mine.js --seed 2 --curve a.csv --report a.html --json".split(" "),
      { cwd },
    );
    await eventually(() => running.stderr().includes("hanging"));
    running.process.kill("SIGINT");
    const { code, stdout } = await running.finished;
    expect(code).toBe(130);
    expect(JSON.parse(stdout)).toMatchObject({
      seedsDone: 0,
      observation: null,
      interrupted: { seed: "2", curve: [0, 2, 4].map((twice) => ({ values: { twice } })) },
    });
    expect(readFileSync(join(cwd, "a.csv"), "utf8")).toMatch(/,twice\n0,.*\n1,.*\n2,200,10,0,4\n$/);
  });

  test("has the same numbers in its summary, JSON, trace and curve, and no secret", async () => {
    enterTempDirectory();
    const [text, json, trace] = [
      await run("--protocol push-sum --curve a.csv"),
      await run("--protocol push-sum --json"),
      await run("--protocol push-sum --trace"),
    ].map(({ stdout }) => stdout);
    const { error, spread } = JSON.parse(json!).observation.values;
    expect(readFileSync("a.csv", "utf8")).toContain(`,10,0,${error},${spread}\n`);
    for (const output of [text, trace]) {
      expect(output).toContain(error.toExponential(3));
      expect(output).not.toMatch(/secret|winner|word|knows/);
    }
  });

  test.for([
    ["--protocol push-sum:rounds=3", 3, "not done after 3 rounds"],
    ["--curve a.csv", 2, "needs a protocol with an observer"],
    ["--protocol push-sum --curve a.csv --seeds 2", 2, "select a single run"],
  ] as const)("with %s exits with %i", async ([line, exitCode, message]) => {
    const { code, stdout, stderr } = await run(line);
    expect([code, stdout + stderr]).toEqual([exitCode, expect.stringContaining(message)]);
  });

  test("names an observer that hangs, and gives it longer with many robots", LONG, async () => {
    writeProtocol("return { report: () => 1 };");
    editProtocol("promisesConvergence: true", "observe: () => () => { for (;;); }");
    expect(await run("--protocol mine.js --robots 120000")).toMatchObject({
      code: 2,
      stderr: expect.stringContaining("its observer has not returned for 12 s"),
    });
  });
});
