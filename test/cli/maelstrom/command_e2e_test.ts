/** Tests the output, saved results, replay and exit codes of `hearsay test`. */
import { existsSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { describe, expect, it } from "vitest";

import { runsPage } from "../../../workbench/maelstrom/page/store_pages.ts";
import { listRuns } from "../../../workbench/maelstrom/store.ts";
import { wrapLine } from "../../../ui/terminal/wrap.ts";
import { eventually } from "../../support/eventually.ts";
import { type Finished, tempDirectory, hearsay, startHearsay } from "../../support/hearsay.ts";
import { hearsayInProcess } from "../in_process.ts";
import { LONG } from "../../support/runs.ts";
import { isAlive } from "../../support/processes.ts";

const ROOT = join(import.meta.dirname, "../../..");
const NODES = join(ROOT, "test/workbench/maelstrom");

const ECHO = ["-w", "echo", "--node-count", "1", "--time-limit", "2"];
const LOSSY_BROADCAST = [
  "--module",
  join(NODES, "broken/broadcast_no_retry.ts"),
  ..."-w broadcast --node-count 5 --time-limit 10 --loss 0.2".split(" "),
];

/** Runs `hearsay test` in a new temporary directory. */
async function runTest(...args: string[]): Promise<Finished & { readonly cwd: string }> {
  const cwd = tempDirectory();
  return { ...(await hearsayInProcess(["test", ...args], { cwd })), cwd };
}

const correctNode = (name: string): string => join(NODES, "correct", `${name}.ts`);

it.each([
  ["--log-net-send", ["send"]],
  ["--log-net-recv", ["lost (loss)", "recv"]],
])("%s logs only %j", async (flag, events) => {
  const flags = "-w broadcast --node-count 2 --time-limit 2 --loss 0.5 --seed 1".split(" ");
  const { stderr } = await runTest("--module", correctNode("broadcast"), ...flags, flag);
  const lines = stderr.matchAll(/^\d+\.\d{6} (.+?) \d+ \w+ -> \w+ \{.*\}$/gm);
  expect(new Set(lines.map(([, event]) => event))).toEqual(new Set(events));
});

it("--log-stderr prints the lines of each node without control characters", async () => {
  const file = join(tempDirectory(), "node.mjs");
  writeFileSync(
    file,
    `export default (node) => node.on("echo", ({ body }) => {
    node.log("hello\\x07");
    return { echo: body.echo };
  });`,
  );
  const { stderr } = await runTest("--module", file, ...ECHO, "--log-stderr");
  expect(stderr).toMatch(/^n0: .*hello/m);
  expect(stderr).not.toContain("\x07");
});

describe("with --compat, a violation that only strict mode rejects", () => {
  const args = [
    "--compat",
    "--module",
    join(NODES, "broken/g_set_invents.ts"),
    "-w",
    "g-set",
    "--time-limit",
    "5",
    "--seed",
    "1",
  ];
  const warning = /strict mode finds violations \(\w+/;

  it("appears in the headline, results.json and the index of the store", async () => {
    const { code, stdout, cwd } = await runTest(...args);
    expect(code).toBe(0);
    expect(stdout.split("\n")[0]).toMatch(/^VALID WITH WARNINGS {2}g-set .* strict mode finds/);
    const results = JSON.parse(readFileSync(join(cwd, "store/latest/results.json"), "utf8"));
    expect(results).toMatchObject({ "valid?": true, warning: expect.stringMatching(warning) });
    expect(results["strict-violations"]).not.toEqual([]);
    const filter = { workload: undefined, verdict: "valid with warnings" };
    expect(runsPage(await listRuns(join(cwd, "store")), filter)).toMatch(warning);
  });

  it("appears in the first line and the JSON of a sweep", async () => {
    const text = await runTest(...args, "--seeds", "2");
    expect(text.stdout).toMatch(/^2 of 2 seeds passed, 2 of them with warnings: strict mode finds/);
    const json = await runTest(...args, "--seeds", "2", "--json");
    expect(JSON.parse(json.stdout).warnings).toHaveLength(2);
  });
});

describe("hearsay test --module", () => {
  it("prints VALID, saves all results and exits with code 0 for a correct node", async () => {
    const cwd = tempDirectory();
    const { code, stdout, stderr } = await hearsay(
      ["test", ...ECHO, "--module", correctNode("echo")],
      { cwd },
    );
    expect(stderr).toBe("");
    expect(code).toBe(0);
    expect(stdout).toMatch(/^VALID {2}echo on 1 node/);
    expect(readdirSync(join(cwd, "store/latest")).toSorted()).toEqual([
      "history.jsonl",
      "messages.jsonl",
      "node-logs",
      "plan.json",
      "results.html",
      "results.json",
    ]);
    const lines = readFileSync(join(cwd, "store/latest/history.jsonl"), "utf8").trim().split("\n");
    expect(JSON.parse(lines[0]!)).toMatchObject({
      index: 0,
      process: 0,
      type: "invoke",
      f: "echo",
    });
  });

  it("names the options that it ignores and what compat mode does not check", async () => {
    const flags = "-w kafka --node-count 1 --time-limit 2 --seed 1 --key-count 2 --compat".split(
      " ",
    );
    const unused = "--consistency-models serializable --nemesis-interval 1".split(" ");
    const { stdout, stderr } = await runTest(...flags, ...unused, "--module", correctNode("kafka"));
    expect(stderr.match(/(?<=ignoring )[\w-]+/g)).toEqual([
      "--consistency-models",
      "--nemesis-interval",
    ]);
    expect(stdout).toMatch(/not checked +committed offsets/);
  });

  it("warns about a consistency model that forbids almost nothing", async () => {
    const flags = "-w txn-list-append --time-limit 2 --consistency-models linearizable".split(" ");
    const { code, stdout, stderr } = await runTest(
      ...flags,
      "--compat",
      "--seed",
      "1",
      "--module",
      correctNode("txn_list_append"),
    );
    expect(stderr).toContain("linearizable checks almost nothing");
    expect(stdout).toMatch(/^VALID WITH WARNINGS[^]*no complete check/);
    expect(code).toBe(0);
    const strict = await runTest(...flags, "--module", correctNode("txn_list_append"));
    expect(strict.stderr).toContain("cannot check the consistency model");
    expect(strict.code).toBe(2);
  });

  it("reports data loss and produces a minimal test case", async () => {
    const { code, stdout, cwd } = await runTest(...LOSSY_BROADCAST, "--seed", "1");
    expect(code).toBe(1);
    expect(stdout).toMatch(/^INVALID {2}broadcast on 5 nodes, seed 1/);
    expect(stdout).toMatch(/never received it|it was never sent to/);
    expect(stdout).toContain("Smallest failing test");
    expect(stdout.match(/INVALID|lost:/g)).toEqual(["INVALID", "lost:"]);
    expect(stdout).toMatch(/^ {2}[\w -]*hearsay[ -]* test --replay \S+case\.json$/m);
    const rows = stdout.split("\n").flatMap((line) => wrapLine(line, 80).split("\n"));
    expect(rows.length).toBeLessThan(24);
    const again = await hearsay(["test", "--replay", "store/latest/case.json"], { cwd });
    expect(again.code).toBe(1);
    expect(again.stderr).toMatch(/^hearsay: this replay runs the code in \S+\n$/);
    expect(again.stdout).toMatch(/^INVALID {2}broadcast/);
  });

  it("replays store/latest/case.json again after a replay that fails or passes", async () => {
    const cwd = tempDirectory();
    const save = (echo: string): void =>
      writeFileSync(
        join(cwd, "node.ts"),
        `export default (node) => node.on("echo", ({ body }) => ({ type: "echo_ok", echo: ${echo} }));`,
      );
    const replay = () => hearsay(["test", "--replay", "store/latest/case.json"], { cwd });
    save("0");
    await hearsay(["test", ...ECHO, "--module", "node.ts"], { cwd });
    save("body.echo");
    const fixed = await replay();
    const notice = expect.stringMatching(/^hearsay: this replay runs the code in .*node\.ts\n$/);
    expect(fixed).toMatchObject({ code: 0, stderr: notice });
    expect(fixed.stdout).toMatch(/^VALID [^]*\nThe saved failure \(.+\) no longer occurs\.\n$/);
    save("1");
    const changed = await replay();
    expect(changed.code).toBe(1);
    expect(changed.stdout).toMatch(/\nThe changed code does not pass the saved test either\.\n$/);
    save("0");
    expect(await replay()).toMatchObject({ code: 1, stderr: notice });
    const newest = relative(realpathSync(cwd), realpathSync(join(cwd, "store/latest/case.json")));
    await hearsay(["test", ...ECHO, "--module", correctNode("echo")], { cwd });
    expect((await replay()).stderr).toContain(`the most recent one is ${newest}\n`);
  });

  it("explains that a run without a failure has nothing to replay", async () => {
    const { cwd } = await runTest(...ECHO, "--module", correctNode("echo"));
    const { code, stderr } = await hearsay(["test", "--replay", "store/latest/case.json"], { cwd });
    expect(code).toBe(2);
    expect(stderr).toContain("the run in store/latest saved no failure");
  });

  it("shrinks a failing fault plan to the rules that cause the failure", async () => {
    const deaf = { kind: "deaf", robots: ["n1"], afterMs: 500 };
    const faults = JSON.stringify({ rules: [{ kind: "slow", delayMs: 3 }, deaf] });
    const { stdout, cwd } = await runTest(...LOSSY_BROADCAST.slice(0, -2), "--faults", faults);
    expect(stdout).toContain("drop all messages to n1, after 500 ms");
    const { plan } = JSON.parse(readFileSync(join(cwd, "store/latest/case.json"), "utf8"));
    expect(plan.faults.rules).toMatchObject([{ kind: "deaf", robots: ["n1"] }]);
  });

  it("writes identical files for the same seed", async () => {
    const once = await runTest(...LOSSY_BROADCAST, "--seed", "7", "--no-shrink");
    const again = await runTest(...LOSSY_BROADCAST, "--seed", "7", "--no-shrink");
    for (const file of ["history.jsonl", "messages.jsonl", "results.json"]) {
      const [a, b] = [once, again].map(({ cwd }) =>
        readFileSync(join(cwd, "store/latest", file), "utf8"),
      );
      expect(a).toBe(b);
    }
  });

  it("--seeds repeats the test with different seeds", async () => {
    const { code, stdout, cwd } = await runTest(
      ...LOSSY_BROADCAST,
      ..."--loss 0.01 --seed 1 --seeds 8 --json --no-store".split(" "),
    );
    const result = JSON.parse(stdout) as { done: number; passed: number; failed: unknown[] };
    expect(result.done).toBe(8);
    expect(result.passed + result.failed.length).toBe(8);
    expect(code).toBe(result.failed.length > 0 ? 1 : 0);
    expect(existsSync(join(cwd, "store"))).toBe(false);
  });

  it("enforces --expect thresholds", async () => {
    const args = [...LOSSY_BROADCAST, "--loss", "0", "--rate", "20", "--expect"];
    const met = await runTest(...args, "servers.msgs-per-op<30,workload.lost-count=0");
    expect(met.code).toBe(0);
    const unmet = await runTest(...args, "servers.msgs-per-op<0.5", "--no-shrink");
    expect(unmet.code).toBe(1);
    expect(unmet.stdout).toMatch(/expected servers\.msgs-per-op < 0\.5, got \d/);
  });

  it("redirects console output to stderr and passes the node any arguments that follow '--'", async () => {
    const cwd = tempDirectory();
    writeFileSync(
      join(cwd, "node.ts"),
      `export default (node) => {
        console.log("chatter");
        node.on("echo", ({ body }) => ({ type: "echo_ok", echo: node.args[0] === "--wrong" ? 0 : body.echo }));
      };`,
    );
    const args = ["test", ...ECHO, "--module", "node.ts", "--json", "--no-shrink"];
    const fine = await hearsay(args, { cwd });
    expect(JSON.parse(fine.stdout)).toMatchObject({ "valid?": true });
    expect(fine.stderr).toContain("chatter");
    const wrong = await hearsay([...args, "--", "--wrong"], { cwd });
    expect(JSON.parse(wrong.stdout)).toMatchObject({ "valid?": false });
  });

  it("seeds Math.random() at import time, in a sweep, while shrinking and in a replay", async () => {
    const cwd = tempDirectory();
    writeFileSync(
      join(cwd, "node.mjs"),
      `const { random } = Math;
      const first = random();
      export default (node) => node.on("echo", () => ({ type: "echo_ok", echo: first + random() }));`,
    );
    const run = async (...args: string[]) =>
      JSON.parse((await hearsay(["test", "--json", ...args], { cwd })).stdout);
    const { failed } = await run(...ECHO, "--module", "node.mjs", "--seeds", "1..2");
    const { complaints } = await run(...ECHO, "--module", "node.mjs", "--seed", "2");
    expect(complaints[0]).toMatchObject({ anomaly: "wrong-echo", what: failed[1].what });
    const { trace } = JSON.parse(readFileSync(join(cwd, "store/latest/case.json"), "utf8"));
    expect(await run("--replay", "store/latest/case.json")).toMatchObject({ trace });
  });

  it("shows a logged error when processes fail without a timeout", async () => {
    const script = `console.error(new TypeError("no neighbors"));
      require("node:readline").createInterface(process.stdin).on("line", (line) => {
        const { src, dest, body: { type, msg_id } } = JSON.parse(line);
        const body = { type: type + "_ok", in_reply_to: msg_id, echo: "wrong" };
        console.log(JSON.stringify({ src: dest, dest: src, body }));
      });`;
    const flags = "-w echo --node-count 1 --time-limit 300ms --rate 50 --seeds".split(" ");
    for (const seeds of ["1", "2"]) {
      const { stdout } = await runTest(
        ...flags,
        seeds,
        "--bin",
        process.execPath,
        "--",
        "-e",
        script,
      );
      expect(stdout).toMatch(/n0 logged an error:\n +\| TypeError: no neighbors/);
    }
  });

  it("suggests node.now() when a node calls Date.now()", async () => {
    const cwd = tempDirectory();
    writeFileSync(
      join(cwd, "node.ts"),
      `export default (node) => node.on("echo", () => ({ type: "echo_ok", echo: Date.now() }));`,
    );
    const { code, stdout } = await hearsay(["test", ...ECHO, "--module", "node.ts"], { cwd });
    expect(code).toBe(1);
    expect(stdout).toContain("use node.now()");
  });
});

/** Runs the echo workload against a module with the given source. */
async function runTestOnSource(source: string): Promise<Finished> {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "node.ts"), source);
  return hearsay(["test", ...ECHO, "--module", "node.ts", "--no-shrink"], { cwd });
}

describe("Maelstrom-compatible flags", () => {
  const MODULE = ["--module", correctNode("echo")];

  it("merges --node, --nodes and --nodes-file and warns about ignored flags", async () => {
    const hosts = join(tempDirectory(), "hosts");
    writeFileSync(hosts, "first\n\n  second\n");
    const named = [
      "-n",
      "last",
      "--nodes-file",
      hosts,
      "--nodes",
      "third, fourth",
      "--node",
      "end",
    ];
    const ignored = ["--username", "root", "--no-ssh", "--leave-db-running", "--logging-json"];
    const { code, stderr, cwd } = await runTest(
      ...ECHO.slice(0, 2),
      ...MODULE,
      ...named,
      ...ignored,
    );
    expect(code).toBe(0);
    expect(stderr.trim().split("\n")).toEqual([
      "hearsay: ignoring --no-ssh: nodes run locally without SSH",
      "hearsay: ignoring --username: nodes run locally without SSH",
      "hearsay: ignoring --leave-db-running: nodes always stop after the test; their logs and messages are saved",
      "hearsay: ignoring --logging-json: use --json to print results as JSON",
    ]);
    const plan = JSON.parse(readFileSync(join(cwd, "store/latest/plan.json"), "utf8"));
    expect(plan.nodes).toEqual(["first", "second", "third", "fourth", "last", "end"]);
  });

  it("supports --test-count and lets --node-count override --nodes", async () => {
    const { code, stdout } = await runTest(
      ...ECHO,
      ...MODULE,
      "--nodes",
      "x,y",
      "--test-count",
      "2",
    );
    expect(code).toBe(0);
    expect(stdout).toMatch(/^2 of 2 seeds passed/);
  });
});

describe("misbehaving modules", () => {
  it("terminates the test and reports which node is stuck in an infinite loop", LONG, async () => {
    const { code, stderr } = await runTestOnSource(
      `export default (node) => node.on("echo", () => { for (;;); });`,
    );
    expect(code).not.toBe(0);
    expect(stderr).toContain("n0 has blocked the event loop");
  });

  it("reports a livelock when virtual time cannot advance", async () => {
    const { code, stdout } = await runTestOnSource(
      `export default (node) => {
        const again = () => node.after(0, again);
        node.on("echo", ({ body }) => { again(); return { type: "echo_ok", echo: body.echo }; });
      };`,
    );
    expect(code).toBe(1);
    expect(stdout).toContain("livelock");
  });

  it("fails the test when a node calls process.exit()", async () => {
    const { code, stdout } = await runTestOnSource(
      `export default (node) => node.on("echo", () => process.exit(3));`,
    );
    expect(code).toBe(1);
    expect(stdout).toContain("process.exit must not be used");
  });

  it("rejects a module that calls Date.now() at import time", async () => {
    const { code, stderr } = await runTestOnSource(
      `const r = Date.now(); export default (node) => node.on("echo", () => r);`,
    );
    expect(code).toBe(2);
    expect(stderr).toContain("use node.now()");
  });

  it("accepts a correct node if a preloaded library reads the clock when a file is closed", async () => {
    // The graceful-fs package patches `closeSync` in this way.
    const preload = join(tempDirectory(), "preload.cjs");
    writeFileSync(
      preload,
      `const fs = require("node:fs");
      const { closeSync } = fs;
      fs.closeSync = (fd) => void (closeSync(fd), Date.now());`,
    );
    const { code, stderr } = await hearsay(["test", ...ECHO, "--module", correctNode("echo")], {
      cwd: tempDirectory(),
      env: { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` },
    });
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  });

  it("warns if the node program declares module-level state", async () => {
    const { code, stderr } = await runTestOnSource(
      `let requests = 0;
      export default (node) => node.on("echo", ({ body }) => ({ type: "echo_ok", echo: body.echo, ...(requests++, {}) }));`,
    );
    expect(code).toBe(0);
    expect(stderr).toMatch(/^hearsay: node\.ts declares "requests" at module level/);
  });
});

describe("hearsay test --bin", () => {
  it("runs an executable in real time and saves its stderr", async () => {
    const cwd = tempDirectory();
    writeFileSync(join(cwd, "node.sh"), NODE_SH, { mode: 0o755 });
    const { code, stdout } = await hearsay(
      ["test", ...ECHO, "--rate", "20", "--bin", "./node.sh", "--", correctNode("echo")],
      { cwd },
    );
    expect(stdout).toMatch(/^VALID {2}echo on 1 node/);
    expect(code).toBe(0);
    expect(readFileSync(join(cwd, "store/latest/node-logs/n0.log"), "utf8")).toContain("hello");
  });

  it("reports the exit code and last stderr lines of a crashed node", async () => {
    const cwd = tempDirectory();
    const script = "#!/bin/sh\necho 'no such table' >&2\nexit 3\n";
    writeFileSync(join(cwd, "node.sh"), script, { mode: 0o755 });
    const { code, stdout } = await hearsay(["test", ...ECHO, "--bin", "./node.sh"], { cwd });
    expect(code).toBe(1);
    expect(stdout).toMatch(/exit code 3/);
    expect(stdout).toContain("no such table");
  });

  it("Ctrl-C kills all child processes and prints a report", async () => {
    const cwd = tempDirectory();
    const script = "#!/bin/sh\necho $$ > pid\nsleep 1000 &\necho $! > child\nexec sleep 1000\n";
    writeFileSync(join(cwd, "node.sh"), script.replaceAll("> ", `> ${cwd}/`), { mode: 0o755 });
    const running = startHearsay(["test", ...ECHO, "--bin", "./node.sh"], { cwd });
    const pidFile = join(cwd, "child");
    await eventually(() => existsSync(pidFile) && readFileSync(pidFile, "utf8").endsWith("\n"));
    const pids = ["pid", "child"].map((name) => Number(readFileSync(join(cwd, name), "utf8")));
    running.process.kill("SIGINT");
    const { code, stdout } = await running.finished;
    expect(code).toBe(130);
    expect(stdout).toContain("interrupted");
    for (const pid of pids) await eventually(() => !isAlive(pid));
  });
});

/** Script that logs "hello" and then runs a node. */
const NODE_SH = `#!/bin/sh
echo hello >&2
exec "${process.execPath}" "${join(ROOT, "bin/hearsay.mjs")}" node "$@"
`;

describe("usage", () => {
  it.each([
    [[], /either --bin FILE .* or --module FILE .* is required/],
    [["--bin", "./nothing"], /cannot run \.\/nothing: no such file/],
    [["--module", "./nothing.ts"], /cannot test \.\/nothing\.ts: no such file/],
    [["--bin", "x", "--module", "y"], /cannot be used with/],
    [["-w", "ech", "--bin", "x"], /Allowed choices are broadcast, echo/],
    [
      ["--nemesis", "rain", "--bin", "x"],
      /Expected a comma-separated list of faults\. Valid faults are: partition, one-way, kill, pause/,
    ],
    [["--concurrency", "n", "--bin", "x"], /such as 4n, got "n"/],
    [
      ["--availability", "most", "--bin", "x"],
      /must be "total" or a number from 0 to 1, got "most"/,
    ],
    [
      ["--consistency-models", "strong", "--bin", "x"],
      /unknown consistency model "strong".*serializable/,
    ],
    ...[
      "\u2013-nemesis",
      "\u2014nemesis",
      "\u2212\u2212nemesis",
      "-nemesis",
      "nemesis",
      "nemsis",
    ].map((flag): [string[], RegExp] => [
      ["--bin", "x", flag, "partition"],
      /did you mean --nemesis\?/,
    ]),
    [["--bin", "x", "-nemesis=partition"], /did you mean --nemesis\?/],
    [["--bin", "x", "--nemesis partition"], /--nemesis/],
    [["--bin", "x", "compat"], /did you mean --compat\?/],
    [["--bin", "x", "partition"], /unexpected argument "partition"/],
    [["--nemesis", "partition", "kill", "--bin", "x"], /unexpected argument "kill"/],
    [["--module", "x", "fast"], /"fast": arguments for the nodes go after --/],
    [["--bin", "x", "--seed", "--compat"], /--seed needs a value, got the flag "--compat"/],
    [["--replay", "case.json", "--compat"], /cannot use --compat with --replay/],
    [["--expect", "p50!400", "--bin", "x"], /each entry must be a metric/],
    [["--nodes", "a,c7", "--bin", "x"], /must be unique.*got "c7"/],
    [["--nodes-file", "nothing.txt", "--bin", "x"], /node list nothing\.txt: no such file/],
    [["--rate", "many", "--bin", "x"], /Expected a number from 0/],
    [["--replay", "nothing.json"], /cannot read the replay file nothing\.json: no such/],
    [["--faults", "nothing.json", "--bin", "x"], /cannot read the fault plan nothing\.json: /],
    [
      ["--faults", `{"rules":[{"kind":"mute","robots":["r1"]}]}`, "--bin", "x"],
      /unknown node r1 \(nodes: n1, n2, n3, n4, n5\)$/m,
    ],
    [
      ["--faults", `{"rules":[{"kind":"clock-skew","skewMs":5}]}`, "--bin", "x"],
      /rules\[0\] \(clock-skew\) is not supported for nodes: processes use the system clock/,
    ],
  ])(
    "prints a one-line error and exits with code 2 for the arguments %j",
    async (args, expected) => {
      const { code, stdout, stderr } = await runTest(...args);
      expect(stderr).toMatch(expected);
      expect(stderr.trim().split("\n")).toHaveLength(1);
      expect(stdout).toBe("");
      expect(code).toBe(2);
    },
  );

  it("passes the words after --bin FILE to the nodes, as Maelstrom does", async () => {
    const { stderr } = await runTest("--bin", "./nothing", "main.py", "broadcast", "--", "--rate");
    expect(stderr).toMatch(/passing "main\.py" to the nodes\n.*"broadcast".*\n.*no such file/);
  });

  it("adds up the faults of a repeated --nemesis", async () => {
    const faults = ["--nemesis", "kill", "--nemesis", "pause", "--seed", "713722993"];
    const { stdout } = await runTest(...ECHO, "--module", correctNode("echo"), ...faults);
    expect(stdout).toMatch(/faults +kill: fired once.*\n +pause: fired twice/);
  });

  it("includes examples in --help", async () => {
    const { code, stdout } = await runTest("--help");
    expect(code).toBe(0);
    expect(stdout).toContain("Examples:\n  hearsay test -w echo");
  });
});
