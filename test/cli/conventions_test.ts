/** Checks every command against the section "Command line" of STYLE.md. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Command, Option } from "commander";
import { describe, expect, test } from "vitest";

import { PROGRAMS } from "../../apps/glomers/programs.ts";
import { createProgram } from "../../cli/main.ts";
import { shellHazardsOf } from "../support/shell_hazards.ts";
import { hearsayInProcess } from "./in_process.ts";

const COLUMNS = 80;

const STYLE = readFileSync(join(import.meta.dirname, "../../STYLE.md"), "utf8");

/** Maelstrom's durations, with the milliseconds that a bare 2 stands for. */
const BARE_DURATIONS: Readonly<Record<string, number>> = {
  "--time-limit": 2000,
  "--nemesis-interval": 2000,
  "--latency": 2,
};

/** Values that tell the kinds of option apart. All of them are within every option's limits. */
const SAMPLES = ["2", "0.5", "2s", "2..3", "word", "localhost:2"];

const program = await createProgram();
const commands = withDescendants(program).map((command) => [pathOf(command), command] as const);
const options = commands.flatMap(([path, { options: own }]) =>
  own.filter(({ hidden }) => !hidden).map((option) => ({ path, option, flag: option.long! })),
);

function withDescendants(command: Command): Command[] {
  return [command, ...command.commands.flatMap(withDescendants)];
}

function pathOf(command: Command): string {
  return command.parent === null ? "hearsay" : `${pathOf(command.parent)} ${command.name()}`;
}

function placeholderOf({ flags }: Option): string {
  return /[<[].*/.exec(flags)?.[0] ?? "";
}

/** Returns the parsed value, or the message with which the option rejects the text. */
function parse(option: Option, text: string): unknown {
  try {
    return option.parseArg === undefined ? text : option.parseArg(text, []);
  } catch (error) {
    return `rejected: ${(error as Error).message}`;
  }
}

/** Parses a command line without running it, and returns the command that it selects. */
async function parseLine(line: string): Promise<Command> {
  const words = (line.match(/"[^"]*"|'[^']*'|\S+/g) ?? []).map((word) =>
    word.replace(/^(["'])(.*)\1$/, "$2"),
  );
  const parser = await createProgram(words);
  let selected: Command | undefined;
  for (const command of withDescendants(parser).slice(1))
    command.action(() => void (selected = command));
  await parser.parseAsync(words, { from: "user" });
  return selected!;
}

async function helpOf(words: readonly string[]): Promise<string> {
  const { code, stdout } = await hearsayInProcess(["help", ...words]);
  expect(code).toBe(0);
  expect(stdout).toBe((await hearsayInProcess([...words, "--help"])).stdout);
  expect(stdout.split("\n").filter((line) => line.length > COLUMNS)).toEqual([]);
  return stdout;
}

describe.each(commands)("%s", (path, command) => {
  test("has help that fits 80 columns, with examples that parse", async () => {
    const help = await helpOf(path.split(" ").slice(1));
    const examples = help.replaceAll("\\\n", "").match(/(?<=^ {2}(.*[|;(] ?)?hearsay )[^|>)\n]*/gm);
    expect(examples).not.toBeNull();
    for (const example of examples!) await parseLine(example);
    const lines = help.match(/^ {2}(.*[|;(] ?)?(hearsay|curl) (.*\\\n)*.*/gm)!;
    expect(lines.flatMap(shellHazardsOf)).toEqual([]);
  });

  test("lists each subcommand on one line, and groups a long list of options", () => {
    const help = command.helpInformation();
    for (const subcommand of command.createHelp().visibleCommands(command)) {
      expect(subcommand.summary(), subcommand.name()).toMatch(/^[A-Z].*[^.]$/);
      expect(help).toContain(`  ${subcommand.summary()}\n`);
    }
    const visible = command.options.filter(({ hidden }) => !hidden);
    const groups = Map.groupBy(visible, ({ helpGroupHeading }) => helpGroupHeading);
    expect(Math.max(0, ...groups.values().map(({ length }) => length))).toBeLessThanOrEqual(10);
    expect(visible.filter(({ description }) => description === "")).toEqual([]);
  });
});

test.each(["run", "sim", "experiment"])(
  "hearsay %s -h shows the common options and the first examples of --help",
  async (name) => {
    const flags = /(?<=^ {2})--[a-z-]+/gm;
    const full = await helpOf([name]);
    const section = (heading: string) => full.split("\n\n").find((p) => p.startsWith(heading))!;
    const { code, stdout } = await hearsayInProcess([name, "--robots", "5", "-h"]);
    expect(code).toBe(0);
    expect(stdout.match(flags)).toEqual(section("Common options:").match(flags));
    expect(stdout.split("\n\n").slice(-2)).toEqual([
      section("Examples:"),
      expect.stringContaining(`hearsay ${name} --help`),
    ]);
    expect(stdout).not.toMatch(/.{81}/);
    expect((await hearsayInProcess([name, "-h", "--help"])).stdout).toBe(full);
  },
);

test("hearsay --help groups the commands and says where to start", async () => {
  expect(program.commands.filter((command) => !command.helpGroup())).toEqual([]);
  expect(await helpOf([])).toMatch(/Start here\.[^]*--control[^]*playground/);
});

test("the lists of commands omit only the aliases robot and serve", async () => {
  const help = await helpOf([]);
  const names = program.commands.map((command) => command.name());
  expect(names.filter((name) => !help.includes(`\n  ${name}  `))).toEqual(["robot", "serve"]);
  expect((await hearsayInProcess(["help", "nonsense"])).stderr).not.toMatch(/robot|serve/);
});

test.each(["nonsense", "run nonsense", "chat nonsense", "node ./echo.ts"])(
  "hearsay help %s is a usage error",
  async (words) => {
    expect(await hearsayInProcess(["help", ...words.split(" ")])).toMatchObject({ code: 2 });
  },
);

test("a name has the same placeholder and accepts the same values in every command", () => {
  for (const [flag, uses] of Map.groupBy(options, (use) => use.flag)) {
    // In `test`, this option takes the names of Maelstrom's graphs, and no file.
    if (flag === "--topology") continue;
    // Maelstrom's latency is a mean, whose distribution has an option of its own.
    if (flag === "--latency") continue;
    const kinds = uses.map(({ option }) => {
      const accepted = SAMPLES.filter(
        (text) => !JSON.stringify(parse(option, text)).startsWith('"rejected'),
      );
      return `${placeholderOf(option)} ${accepted.join(" ")}`;
    });
    expect([...new Set(kinds)], flag).toHaveLength(1);
  }
});

test("names, placeholders and environment variables follow the conventions", () => {
  for (const { path, option, flag } of options) {
    const where = `${path} ${flag}`;
    expect(option.flags, where).toMatch(/^(-\w, )?--[a-z-]+( <[a-z|]+>)?$/);
    expect(flag, where).not.toMatch(/-(ms|s|seconds)$|^--(dir|addr|host|port|runs)$/);
    expect(!option.required || STYLE.includes(`\`${placeholderOf(option)}\``), where).toBe(true);
    const variable = flag.replace("--", "HEARSAY_").replaceAll("-", "_").toUpperCase();
    expect(option.envVar ?? variable, where).toBe(variable);
  }
});

test("a duration needs a unit, except in Maelstrom's options", () => {
  for (const { path, option, flag } of options) {
    const where = `${path} ${flag}`;
    const isDuration = ["<duration>", "<duration|range>"].includes(placeholderOf(option) ?? "");
    expect(
      /-(interval|period|every|at)$|warm-up|cool-down|(timeout|deadline|delay|wait|duration)$/.test(
        flag,
      ),
      where,
    ).toBe(isDuration && flag !== "--time-limit" && flag !== "--latency");
    if (!isDuration) continue;
    const parsed = ["500ms", "1.1s", "0.05m", "0.001h"].map((text) => parse(option, text));
    expect(parsed, where).toEqual([500, 1100, 3000, 3600]);
    expect(parse(option, "2"), where).toEqual(
      BARE_DURATIONS[flag] ?? expect.stringContaining("2ms or 2s"),
    );
    for (const text of ["", "s", "-1s", "1d", "1 s", "1m30s", "1e99h"])
      expect(parse(option, text), `${where} ${text}`).toMatch(/^rejected/);
  }
});

test("--bind takes HOST:PORT, HOST or PORT, and only a node reads HEARSAY_BIND", () => {
  for (const { path, option } of options.filter(({ flag }) => flag === "--bind")) {
    expect(["[::1]:7", "::1", "example.com", "7"].map((text) => parse(option, text))).toMatchObject(
      [
        { host: "::1", port: 7 },
        { host: "::1" },
        { host: "example.com" },
        { host: "127.0.0.1", port: 7 },
      ],
    );
    for (const text of ["", "65536", "-1", "a:b", "a:", "http://a:1", "a b"])
      expect(parse(option, text), text).toMatch(/^rejected/);
    expect(option.envVar === undefined, path).toBe(/(run|watch|serve)$/.test(path));
  }
});

test("STYLE.md lists every spelling that the help does not show", () => {
  const hidden = commands.flatMap(([, command]) => command.options.filter((each) => each.hidden));
  expect(hidden.map(({ long }) => long).filter((flag) => !STYLE.includes(`${flag}\``))).toEqual([]);
});

test.each(Object.keys(PROGRAMS))("the options of hearsay node %s have units", async (name) => {
  const { stdout } = await hearsayInProcess(["help", "node", name]);
  expect(stdout).toContain(`Usage: hearsay node ${name}`);
  expect(stdout).not.toMatch(/-ms |.{81}/);
});

describe.each([
  ["sim --jobs 1 --robots 2 --words 2", "seedsDone"],
  ["glomers --only 1 --virtual --no-store", "seeds"],
  ["test -w echo --module apps/glomers/echo.ts --time-limit 1s --no-store", "done"],
])("hearsay %s", (line, field) => {
  const run = (more: string): ReturnType<typeof hearsayInProcess> =>
    hearsayInProcess(`${line} --json ${more}`.split(" "));

  test.each(["--seeds 3", "--seeds 7..9"])("runs three seeds for %s", async (seeds) => {
    expect(JSON.parse((await run(seeds)).stdout)).toMatchObject({ [field]: 3 });
  });

  test.each(["--seeds 0", "--seeds 2..1", "--seed 1 --seeds 1..2", "--seed x --seeds 2"])(
    "rejects %s",
    async (seeds) => {
      expect(await run(seeds)).toMatchObject({ code: 2, stderr: expect.stringMatching(/--seed/) });
    },
  );
});

test("a count of seeds starts at --seed", async () => {
  const { stdout } = await hearsayInProcess("sim --seed 7 --seeds 2 --jobs 1 --json".split(" "));
  expect(JSON.parse(stdout)).toMatchObject({ seeds: "7..8" });
});

test.each([
  // Gossip Glomers and Maelstrom's documentation.
  [
    "test -w broadcast --bin ./node --node-count 25 --time-limit 20 --rate 100 --latency 100",
    { timeLimitMs: 20_000, latencyMs: 100, rate: 100 },
  ],
  [
    "test -w unique-ids --bin ./node --time-limit 30 --rate 1000 --node-count 3 --availability total --nemesis partition",
    { availability: "total", nemesis: ["partition"] },
  ],
  [
    "test -w txn-rw-register --bin ./node --node-count 2 --concurrency 2n --time-limit 20 --rate 1000 --consistency-models read-committed --key-count 2 --max-txn-length 4 --max-writes-per-key 16",
    { concurrency: "2n", consistencyModels: "read-committed" },
  ],
  [
    "test -w lin-kv --bin ./node --nodes n1,n2 -n n3 --nemesis-interval 0.5 --latency-dist uniform --topology tree4 --test-count 3 --log-stderr --log-net-send --log-net-recv --no-ssh",
    { nemesisIntervalMs: 500, node: ["n3"], testCount: 3 },
  ],
  ["serve", { store: "store", bind: { port: 8080 } }],
  ["serve -b 0.0.0.0 -p 9000", { host: "0.0.0.0", port: 9000 }],
  // Gossiper.
  [
    "scores --id=node1 --addr=localhost:8082 --peers=localhost:8081,localhost:8083",
    { bind: { host: "localhost", port: 8082 }, peers: ["localhost:8081", "localhost:8083"] },
  ],
  // Mesh Sync.
  ["mesh node2 5002 localhost 5001", { args: ["node2", "5002", "localhost", "5001"] }],
])("hearsay %s keeps its meaning", async (line, expected) => {
  const command = await parseLine(line);
  expect({ ...command.opts(), args: command.args }).toMatchObject(expected);
});
