/** Follows the tutorials in docs/, and compares the output with what they show. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, onTestFinished, test } from "vitest";

import { cliOf, environmentOf } from "../../redis/server/binary.ts";
import { openWatched, startChromium } from "../../tools/chromium.ts";
import { wrapLine } from "../../ui/terminal/wrap.ts";
import { freePorts } from "../support/free_ports.ts";
import {
  hearsay,
  onSharedRedis,
  resultOf,
  type Running,
  startHearsay,
  tempDirectory,
} from "../support/hearsay.ts";
import { blocksOf, patternOf } from "../support/markdown.ts";
import { waitFor } from "../support/mesh_command.ts";
import { freshRun, redisBinary, redisUrl } from "../support/redis.ts";
import { LONG } from "../support/runs.ts";
import { winnerOf } from "../support/winner.ts";

const ROOT = join(import.meta.dirname, "../..");

/** The code blocks of a tutorial, which a test consumes in order, and a directory to work in. */
class Tutorial {
  readonly cwd: string;
  readonly #blocks: string[];

  /** @param ports Maps the port numbers in the tutorial to the ones used by the test. */
  constructor(path: string, ports: Readonly<Record<string, number>> = {}) {
    const page = readFileSync(join(ROOT, "docs", `${path}.md`), "utf8");
    const withPorts = page.replaceAll(/\b\d{4}\b/g, (port) => String(ports[port] ?? port));
    this.#blocks = blocksOf(withPorts, ["sh", "text", "js", "ts", "py"]);
    // Work inside this package, so that importing "hearsay" resolves.
    mkdirSync(join(ROOT, ".cache"), { recursive: true });
    this.cwd = mkdtempSync(join(ROOT, ".cache/tutorial-"));
    symlinkSync(join(ROOT, "docs"), join(this.cwd, "docs"));
    onTestFinished(() => rmSync(this.cwd, { recursive: true, force: true, maxRetries: 5 }));
  }

  get isFinished(): boolean {
    return this.#blocks.length === 0;
  }

  next(): string {
    return this.#blocks.shift()!.trimEnd();
  }

  /** Saves the next block under the name in its first comment. */
  saveFile(): void {
    const code = this.next();
    writeFileSync(join(this.cwd, /^(?:\/\/|#) (\S+)$/m.exec(code)![1]!), code, { mode: 0o755 });
  }

  /** Returns the arguments of the hearsay command in the next block. */
  nextArgs(): string[] {
    const code = this.next()
      .replace(/^npm start( --)?/, "npx hearsay run")
      .replaceAll("\\\n", "");
    const words = /^npx hearsay (.*)/m.exec(code)![1]!.matchAll(/'([^']*)'|\S+/g);
    return Array.from(words, ([word, quoted]) => quoted ?? word);
  }

  start(): Running {
    return startHearsay(this.nextArgs(), { cwd: this.cwd, hasInput: true });
  }
}

/** Runs the next command to its end, and compares its output with the block after it. */
async function expectRun(tutorial: Tutorial, exitCode = 0): Promise<void> {
  const { code, stdout, stderr } = await hearsay(tutorial.nextArgs(), { cwd: tutorial.cwd });
  expect(stdout + stderr).toMatch(patternOf(tutorial.next()));
  expect(code).toBe(exitCode);
}

/** Like `expectRun`, but the text must still be visible in a terminal of 80 columns and 24 rows. */
async function expectOnScreen(tutorial: Tutorial, exitCode: number): Promise<void> {
  const options = { cwd: tutorial.cwd, env: { npm_lifecycle_event: "npx" } };
  const [args, count = Infinity] = tutorial.nextArgs().join(" ").split(" | head -");
  const { code, stdout, stderr } = await hearsay(args!.split(" "), options);
  const lines = (stdout + stderr).split("\n").slice(0, Number(count));
  const rows = lines.flatMap((line) => wrapLine(line, 80).split("\n"));
  expect(rows.slice(-24).join("\n")).toMatch(patternOf(tutorial.next()));
  expect(code).toBe(exitCode);
}

/** Waits until `output` returns the text in the next block. */
async function waitForOutput(tutorial: Tutorial, output: () => string): Promise<void> {
  const pattern = patternOf(tutorial.next());
  await waitFor(async () => expect(output()).toMatch(pattern));
}

// The gate runs these commands in the smoke test and in control_test.ts, with fewer robots.
test("the robots survive the tutorial's partition and crash", LONG, async (context) => {
  if (cliOf(redisBinary()) === undefined) context.skip("requires redis-cli");
  const tutorial = new Tutorial("robots/tutorial");
  await expectRun(tutorial);

  const run = tutorial.start();
  const output = (): string => run.stdout() + run.stderr();
  await waitForOutput(tutorial, output);
  expect((await tutorial.start().finished).code).toBe(0);
  const browser = await startChromium();
  onTestFinished(() => browser.close());
  const { page } = await openWatched(browser);
  await page.goto(/live at (\S+)/.exec(output())![1]!);
  await page.getByRole("button", { name: "Start", exact: true }).click();
  await waitFor(async () => expect(output()).toContain("no progress:"));
  await expectRun(tutorial);

  const status = await tutorial.start().finished;
  await waitForOutput(tutorial, () => status.stdout);
  const redisCli = /inspect Redis with: (.*)/.exec(status.stdout)![1]!;
  const read = spawn("sh", ["-c", tutorial.next().replace("redis-cli", redisCli)]);
  expect((await read.stdout.toArray()).join("")).toMatch(/has \d+ of 79 words/);

  expect((await tutorial.start().finished).code).toBe(0);
  // Without a terminal, the command exits by itself once a robot has won.
  expect((await run.finished).code).toBe(0);
  expect(output()).toMatch(/reconstructed the secret[^]*report\.html/);
  expect((await tutorial.start().finished).stdout).toContain("old bridge");
  expect(tutorial.isFinished).toBe(true);
});

test("the README's redis-cli commands show who learned what, who won and a message", async (context) => {
  const cli = cliOf(redisBinary()) ?? context.skip("requires redis-cli");
  const run = freshRun();
  const args = [
    "run",
    "--robots",
    "5",
    "--wait-for-all",
    "--json",
    ...onSharedRedis(run, tempDirectory()),
  ];
  const winner = winnerOf(resultOf(await hearsay(args)));
  const redisCli = (command: string): string => {
    // With --no-raw, the output is the same as on a terminal.
    const script = `"$0" -u "$1" --no-raw ${command.replace("demo", run)}`;
    return execFileSync("sh", ["-c", script, cli, redisUrl()], {
      env: environmentOf(redisBinary()),
      encoding: "utf8",
    });
  };
  const readme = readFileSync(join(ROOT, "README.md"), "utf8");
  const outputs = readme.match(/(?<=^docker compose exec redis redis-cli ).*/gm)!.map(redisCli);
  expect(outputs).toEqual([
    expect.stringMatching(/"r\d learned \d+ words? from r\d .*: \d/),
    expect.stringMatching(/"text"\n.*has \d+ of 79 words/),
  ]);

  const log = outputs[0]!;
  expect(log.trimEnd().split("\n").slice(-5).join()).toContain(`"${winner} won`);
  expect(log).not.toMatch(/\) " |\\x|message|round|measure/);
  const lists = log.match(new RegExp(`(?<="${winner} (started|learned).*: ?)[\\d,-]+`, "g"))!;
  const indexes = lists
    .join()
    .split(",")
    .flatMap((range) => {
      const [first = 0, last = first] = range.split("-").map(Number);
      return Array.from({ length: last - first + 1 }, (_, i) => first + i);
    });
  expect(indexes.sort((a, b) => a - b)).toEqual(Array.from({ length: 79 }, (_, i) => i));
});

test("the README's experiment runs the protocol that it shows, and agrees with theory", async () => {
  const [readme, results, protocol] = [
    "README.md",
    "docs/results/gallery.md",
    "docs/examples/forward.mjs",
  ].map((path) => readFileSync(join(ROOT, path), "utf8"));
  expect(readme).toContain(protocol);
  const [command] = /(?<=^npx hearsay )experiment [^`]*\.csv/m.exec(readme!)!;
  expect(results).toContain(command);
  const { cwd } = new Tutorial("results/gallery");
  const { stdout, stderr } = await hearsay(command.split(/[\s\\]+/), { cwd });
  const rows = [...stdout.matchAll(/^ *([\d.]+) +(\d) +\d+\/\d+ +([\d.]+) ± ([\d.]+)/gm)];
  expect(rows).toHaveLength(15);
  expect(stderr).not.toContain("warning");
  for (const row of rows) {
    if (row[1] === "0" && row[2] === "3") expect(results).toContain(`**${row[3]} ± ${row[4]}**`);
    const [, loss, fanout, residue, margin] = row.map(Number);
    let predicted = 0;
    for (let step = 0; step < 1000; step++)
      predicted = 0.99 * Math.exp(-fanout! * (1 - loss!) * (1 - predicted));
    // One of 15 means is likely to lie outside its 95% interval, but none outside twice that.
    expect(Math.abs(residue! - predicted)).toBeLessThan(2 * margin!);
  }
});

test("the introduction to gossip shows the table of its experiment", async () => {
  const page = new Tutorial("gossip");
  await expectRun(page);
  expect(page.isFinished).toBe(true);
});

test("the simulator prints what its tutorial shows", async () => {
  const tutorial = new Tutorial("lab/tutorial");
  while (!tutorial.isFinished) await expectOnScreen(tutorial, 0);
});

test("the guide to streams shows the figures of its commands", LONG, async () => {
  const guide = new Tutorial("lab/streams");
  await expectRun(guide);
  await expectRun(guide);
  expect(guide.isFinished).toBe(true);
});

test("the tutorial's flooding fails under loss, and once repaired wins on real robots", async () => {
  const tutorial = new Tutorial("lab/protocol_tutorial");
  tutorial.saveFile();
  for (const exitCode of [0, 1, 1]) await expectOnScreen(tutorial, exitCode);
  tutorial.saveFile();
  await expectRun(tutorial);
  await expectOnScreen(tutorial, 0);
  await expectRun(tutorial);
  expect(tutorial.isFinished).toBe(true);
});

test(
  "the tutorial's retries fail after a crash, and once repaired have its p99",
  LONG,
  async () => {
    const tutorial = new Tutorial("lab/timer_tutorial");
    tutorial.saveFile();
    tutorial.saveFile();
    const swarm = tutorial.nextArgs();
    const options = { cwd: tutorial.cwd, env: { npm_lifecycle_event: "npx" } };
    expect(await hearsay(swarm, options)).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(patternOf(tutorial.next())),
    });
    await expectOnScreen(tutorial, 1);
    const file = join(tutorial.cwd, "retry.mjs");
    writeFileSync(file, readFileSync(file, "utf8").replace(/if \(acked\.has.*/, tutorial.next()));
    expect((await hearsay(swarm, options)).code).toBe(0);
    await expectRun(tutorial);
    expect(tutorial.isFinished).toBe(true);
    const browser = await startChromium();
    onTestFinished(() => browser.close());
    const { page } = await openWatched(browser);
    await page.goto(pathToFileURL(join(tutorial.cwd, "retry.html")).href);
    await page.getByLabel("Statistic").selectOption("p99");
    expect(await page.textContent("#measurement .figure")).toMatch(
      /p99 of time_ms 405[^]* 715[^]* 1,315/,
    );
  },
);

/** Follows the averaging tutorial up to its real run. */
async function expectAverageRepaired(): Promise<Tutorial> {
  const tutorial = new Tutorial("lab/averaging_tutorial");
  for (let version = 1; version <= 2; version++) {
    tutorial.saveFile();
    await expectOnScreen(tutorial, 0);
    await expectOnScreen(tutorial, 0);
  }
  return tutorial;
}

test("the tutorial's average is wrong under loss until it is repaired", async () => {
  expect((await expectAverageRepaired()).nextArgs()[0]).toBe("run");
});

test("the tutorial's repaired average is right on real robots", LONG, async () => {
  const tutorial = await expectAverageRepaired();
  await expectRun(tutorial);
  expect(tutorial.isFinished).toBe(true);
});

test("the example of each built-in protocol works", async () => {
  const guide = new Tutorial("lab/protocols");
  const outputs = [
    /never got the secret/,
    /^delivered +100%/m,
    /^delivered +100%/m,
    /^error +\S+e-7 /m,
    /^dead_links +0 .* 0 to 2,\d+/m,
    /^All 31 survivors declared r30 dead within/,
    /^155 +1000\/1000 +1,[67]\d\d ±[^]*^300 +1000\/1000 +19\d/m,
  ];
  for (const output of outputs)
    expect(await guide.start().finished).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(output),
    });
  expect(await guide.start().finished).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^smallest +3 robots.*have both won term 1$/m),
  });
  expect(guide.isFinished).toBe(true);
});

test("the examples in the guide to writing a protocol work", async () => {
  const guide = new Tutorial("lab/writing_protocols");
  for (const output of [
    /died out in 20 of 20[^]*hops\.ts:ttl=5:fanout=3/,
    /^ +0 +10\/10 +4 /m,
    /probability/,
  ]) {
    guide.saveFile();
    expect(await guide.start().finished).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(output),
    });
  }
  expect(guide.isFinished).toBe(true);
});

test("the examples of topologies work", async () => {
  const guide = new Tutorial("lab/network");
  expect((await guide.start().finished).code).toBe(0);
  guide.saveFile();
  expect(await guide.start().finished).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/6 robots[^]*barbell\.txt \(7 edges\)/),
  });
});

test("the simulator's guide shows the end of its trace, which fits the screen", async () => {
  const guide = readFileSync(join(ROOT, "docs/lab/simulate.md"), "utf8");
  const [, args, count] = /npx hearsay (.*) \| head -(\d+)/.exec(guide)!;
  const lines = (await hearsay(args!.split(" "))).stdout.split("\n").slice(0, Number(count));
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
  expect(lines.join("\n")).toMatch(patternOf(blocksOf(guide, ["text"])[0]!.trimEnd()));
});

/** Follows the workbench tutorial up to its slow steps. */
async function expectBugFoundAndFixed(): Promise<Tutorial> {
  const tutorial = new Tutorial("workbench/tutorial");
  tutorial.saveFile();
  await expectRun(tutorial);
  await expectRun(tutorial, 1);
  tutorial.saveFile();
  await expectRun(tutorial);
  return tutorial;
}

test("the workbench finds the tutorial's bug and accepts the fix", async () => {
  await expectBugFoundAndFixed();
});

test("the workbench tutorial's ten seeds and Python node pass", LONG, async () => {
  const tutorial = await expectBugFoundAndFixed();
  await expectRun(tutorial);
  tutorial.saveFile();
  await expectRun(tutorial);
  expect(tutorial.isFinished).toBe(true);
});

test("the mesh tutorial's value survives a restart of each process", async () => {
  const [first, second] = await freePorts(2);
  const tutorial = new Tutorial("mesh/tutorial", { 5001: first!, 5002: second! });
  /** Types the next block into the shell. A `set` is read back, to know that it has been applied. */
  const type = async (shell: Running): Promise<void> => {
    const [line, shown] = tutorial.next().replace("a> ", "").split("\n");
    const [, key, value = shown] = line!.split(" ");
    shell.process.stdin!.write(`${line}\n`);
    await waitFor(async () => {
      shell.process.stdin!.write(`get ${key}\n`);
      expect(shell.stdout()).toContain(value);
    });
  };
  const startProgram = () => {
    const file = tutorial.next().replace("npx node ", "");
    const child = spawn(process.execPath, [file], { cwd: tutorial.cwd });
    onTestFinished(() => void child.kill("SIGKILL"));
    let output = "";
    for (const stream of [child.stdout, child.stderr])
      stream.on("data", (data: Buffer) => (output += data.toString()));
    return { child, output: () => output };
  };

  const shell = tutorial.start();
  await type(shell);
  tutorial.saveFile();
  const program = startProgram();
  await waitForOutput(tutorial, program.output);
  await type(shell);
  await waitForOutput(tutorial, program.output);

  program.child.kill("SIGINT");
  expect(await once(program.child, "close")).toEqual([0, null]);
  await waitFor(async () => expect(shell.stdout() + shell.stderr()).toContain("b has left"));
  await type(shell);
  await waitForOutput(tutorial, startProgram().output);

  shell.process.kill("SIGINT");
  await shell.finished;
  await type(tutorial.start());
  expect(tutorial.isFinished).toBe(true);
});

// test/docker/three_servers.sh runs the tutorial's commands, which need a Docker engine.
test("the three-server tutorial's program shares a session and shuts down cleanly", async () => {
  const page = readFileSync(join(ROOT, "docs/mesh/three_servers.md"), "utf8");
  const code = blocksOf(page, ["js"])[0]!
    .replace('"hearsay-mesh"', '"hearsay"')
    .replaceAll('"hearsay-mesh/', '"hearsay/')
    .replace("listen(PORT)", 'listen(PORT, "127.0.0.1")');
  // A mesh listens for TCP too, so it cannot share a port number with the web server.
  const ports = [...(await freePorts(4))];
  const meshAddresses = ports.splice(2).map((port) => `127.0.0.1:${port}`);
  const MESH_PEERS = meshAddresses.join();
  const exits = ports.map((port, index) => {
    const secrets = { MESH_KEY: "a key for the tutorial's servers", SESSION_SECRET: "secret" };
    const settings = { PORT: String(port), MESH_BIND: meshAddresses[index]!, MESH_PEERS };
    const child = spawn(process.execPath, ["--input-type=module", "--eval", code], {
      cwd: ROOT,
      env: { ...process.env, ...secrets, ...settings },
      stdio: "inherit",
    });
    onTestFinished(() => void child.kill("SIGKILL"));
    const exited = once(child, "exit");
    return () => (child.kill(index === 0 ? "SIGINT" : "SIGTERM"), exited);
  });
  const [first, second] = ports.map((port) => `http://127.0.0.1:${port}`);
  for (const url of [first, second]) await waitFor(async () => void (await fetch(`${url}/health`)));
  const login = await fetch(`${first}/login/ann`, { method: "POST" });
  const headers = { cookie: login.headers.getSetCookie()[0]!.split(";")[0]! };
  await waitFor(async () =>
    expect(await (await fetch(second!, { headers })).text()).toBe("ann is logged in\n"),
  );
  for (const exit of exits) expect(await exit()).toEqual([0, null]);
});
