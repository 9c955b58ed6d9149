/** Tests that no output of any command replaces an input, or a file of another kind. */
import {
  linkSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import type { Command } from "commander";
import { describe, expect, test } from "vitest";

import { createProgram } from "../../cli/main.ts";
import { checkProtocol } from "../../lab/mod.ts";
import { hearsay, tempDirectory } from "../support/hearsay.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";
import { readCsv } from "./experiment/support.ts";
import { hearsayInProcess } from "./in_process.ts";
import { copySamples } from "../stored/support.ts";

const STUCK = "export default { promisesConvergence: true, start: () => ({ onTick() {} }) };\n";

const FILES = {
  "stuck.mjs": STUCK,
  "main.mjs": 'import "./part.mjs";\nexport { default } from "./stuck.mjs";\n',
  "part.mjs": "export const part = 1;\n",
  "graph.csv": "1,2\n2,3\n",
  "regions.csv": "from,east,west\neast,5,40\nwest,40,5\n",
  "plan.json": '{ "rules": [] }\n',
  "history.edn": "{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read}\n",
  "picture.svg": "<svg></svg>\n",
  "site.html": "<!doctype html><html><head><title>My site</title></head></html>\n",
  "notes.txt": "my notes\n",
};

/** For each option that names an output, a command line that writes it, and a name for the file. */
const OUTPUTS: Record<string, readonly [line: string, file: string]> = {
  "run --out": ["run --robots 2 --loss 0 --quiet-period 0", "out.txt"],
  "sim --report": ["sim --robots 3", "out.html"],
  "sim --curve": ["sim --robots 3 --protocol push-sum", "out.csv"],
  "sim --save-failure": ["sim --robots 3 --protocol stuck.mjs --no-shrink", "out.json"],
  "experiment --out": ["experiment --robots 3 --seeds 1 --jobs 1 --again", "out.csv"],
  "check --report": ["check history.edn --model cas-register", "out.html"],
};

/** The options whose files are only read. */
const INPUTS =
  `--bin --blocklist --faults --key-file --latency --model --module --nodes-file --protocol
  --replay --secret-file --ssh-private-key --tls-cert --tls-key --token-file --topology`.split(
    /\s+/,
  );

/** The options that name a directory, in which a command creates new files or opens its own. */
const DIRECTORIES = ["--data-dir", "--runs-dir", "--store"];

function project(): string {
  const cwd = tempDirectory();
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
  return cwd;
}

function run(line: string, cwd: string) {
  return hearsayInProcess(line.split(" "), { cwd });
}

function experiment(options: string): string {
  return `experiment ${options} --jobs 1 --out a.csv`;
}

function read(cwd: string, name: string): string {
  return readFileSync(join(cwd, name), "utf8");
}

async function expectRefusal(line: string, cwd: string, file: string, reason: RegExp) {
  const before = read(cwd, file);
  const { code, stdout, stderr } = await run(line, cwd);
  expect({ code, stdout }, stderr).toEqual({ code: 2, stdout: "" });
  expect(stderr).toMatch(reason);
  expect(stderr).not.toContain("    at ");
  expect(read(cwd, file)).toBe(before);
}

test("every option that takes a path is known as an input, an output or a directory", async () => {
  const listOptions = (command: Command, path: string): string[] => [
    ...command.options
      .filter(({ flags }) => /<[^>]*(file|directory|path)/.test(flags))
      .filter(({ long }) => ![...INPUTS, ...DIRECTORIES].includes(long!))
      .map(({ long }) => `${path} ${long}`.trim()),
    ...command.commands.flatMap((child) => listOptions(child, `${path} ${child.name()}`)),
  ];
  expect(listOptions(await createProgram(), "").sort()).toEqual(Object.keys(OUTPUTS).sort());
});

describe.for(Object.entries(OUTPUTS))("%s", ([option, [start, file]]) => {
  const line = `${start} ${option.split(" ")[1]}`;

  test.for(Object.keys(FILES))("does not replace a file with the text of %s", async (name) => {
    const cwd = project();
    writeFileSync(join(cwd, file), read(cwd, name));
    await expectRefusal(`${line} ${file}`, cwd, file, /it exists and is not/);
  });

  test("replaces an empty file, and then its own output", async () => {
    const cwd = project();
    writeFileSync(join(cwd, file), "");
    const texts = [];
    // A real run needs a process of its own. Each command has an option that changes its output.
    const change = { run: "--secret", check: "--initial-value" }[start.split(" ")[0]!] ?? "--seed";
    for (const value of ["1", "2"]) {
      const args = [...line.split(" "), file, change, value];
      const perform = option === "run --out" ? hearsay : hearsayInProcess;
      const { code, stderr } = await perform(args, { cwd });
      expect(code, stderr).toBeLessThan(2);
      texts.push(read(cwd, file));
    }
    expect(new Set(["", ...texts]).size).toBe(3);
    if (option !== "run --out") return;
    // An original is not an earlier output, even if a run has a copy of it.
    writeFileSync(join(cwd, "original.txt"), texts[0]!);
    await expectRefusal(`${line} original.txt`, cwd, "original.txt", /it exists and is not/);
  });

  test.for([
    ["a directory", file, /is a directory/],
    ["a file in a file", `notes.txt/${file}`, /not a directory|already exists/],
  ] as const)("refuses %s", async ([, path, reason]) => {
    const cwd = project();
    mkdirSync(join(cwd, file));
    await expectRefusal(`${line} ${path}`, cwd, "notes.txt", reason);
  });
});

test.for([
  ["sim --protocol main.mjs --report", "main.mjs"],
  ["sim --protocol main.mjs --save-failure", "part.mjs"],
  ["sim --protocol push-sum --latency regions.csv --curve", "regions.csv"],
  ["sim --faults plan.json --save-failure", "plan.json"],
  ["run --topology graph.csv --out", "graph.csv"],
  ["run --secret-file notes.txt --out", "notes.txt"],
  ["experiment --topology complete,graph.csv --again --out", "graph.csv"],
  ["check history.edn --model cas-register --report", "history.edn"],
] as const)("%s refuses its input %s under every name", REQUIRES_POSIX, async ([line, input]) => {
  const cwd = project();
  symlinkSync(".", join(cwd, "here"));
  symlinkSync(input, join(cwd, `soft-${input}`));
  linkSync(join(cwd, input), join(cwd, `hard-${input}`));
  for (const name of [input, join(cwd, input), `here/${input}`, `soft-${input}`, `hard-${input}`])
    await expectRefusal(`${line} ${name}`, cwd, input, /it is (an|the) input/);
});

test("an input is kept even if it is of the output's kind", async () => {
  const cwd = project();
  await run("sim --report page.html", cwd);
  await expectRefusal("sim --secret-file page.html --report page.html", cwd, "page.html", /input/);
});

test("a replay's report replaces neither the replay file nor a source file", async () => {
  const cwd = project();
  await run("sim --robots 3 --protocol stuck.mjs --no-shrink --save-failure saved", cwd);
  for (const file of ["saved", "stuck.mjs", "notes.txt"])
    await expectRefusal(`sim --replay saved --report ${file}`, cwd, file, /input|not a page/);
});

test("two outputs cannot share a file that does not exist yet", REQUIRES_POSIX, async () => {
  const cwd = project();
  symlinkSync(".", join(cwd, "here"));
  const line = "sim --protocol push-sum --report both --curve here/both";
  await expectRefusal(line, cwd, "notes.txt", /also another output/);
});

test("a broken link is refused before the run", REQUIRES_POSIX, async () => {
  const cwd = project();
  symlinkSync("missing/page.html", join(cwd, "link"));
  await expectRefusal("sim --report link", cwd, "notes.txt", /broken link/);
});

test("a page of release 0.1.0 is replaced", async () => {
  const cwd = copySamples("0.1.0/runs/won");
  expect((await run("sim --report report.html", cwd)).code).toBe(0);
});

test("the default name of a replay file is guarded too", async () => {
  const cwd = project();
  mkdirSync(join(cwd, "runs"));
  writeFileSync(join(cwd, "runs/sim-1.json"), FILES["plan.json"]);
  const { stderr } = await run("sim --robots 3 --protocol stuck.mjs --no-shrink", cwd);
  expect(stderr).toContain("it exists and is not a replay file");
  expect(read(cwd, "runs/sim-1.json")).toBe(FILES["plan.json"]);
});

test("checkProtocol() does not save a failure over the protocol", async () => {
  const protocol = join(project(), "stuck.mjs");
  await expect(checkProtocol({ protocol, out: protocol })).rejects.toThrow("it is an input");
  expect(readFileSync(protocol, "utf8")).toBe(STUCK);
});

test("--out refuses a device, which --report accepts", REQUIRES_POSIX, async () => {
  const cwd = project();
  await expectRefusal("run --out /dev/null", cwd, "notes.txt", /not a regular file/);
  expect((await run("sim --report /dev/null", cwd)).code).toBe(0);
});

describe("an experiment under the --out of another", () => {
  const FIRST = "--protocol rumor --loss 0,0.2 --seeds 2";

  test.for([
    ["no run in common", "--protocol flood --robots 5,6 --seeds 2"],
    ["some runs in common", "--protocol rumor --loss 0.2,0.4 --seeds 2"],
    ["other seeds", `${FIRST} --seed 2`],
    ["another setting", `${FIRST} --robots 11`],
    ["another coverage", `${FIRST} --coverage 0.5`],
  ])("is refused with %s, and changes no file", async ([, options]) => {
    const cwd = project();
    await run(experiment(FIRST), cwd);
    const readAll = () => readdirSync(cwd).map((name) => [name, read(cwd, name)]);
    const before = readAll();
    await expectRefusal(experiment(options!), cwd, "a.csv", /has [24] runs with other settings/);
    expect(readAll()).toEqual(before);
    expect((await run(`${experiment(options!)} --again`, cwd)).code).toBe(0);
  });

  test.for([
    ["seeds", "--loss 0,0.2 --seeds 1", "--loss 0,0.2 --seeds 3", 6],
    ["a fault to a baseline", "--seeds 1", "--loss 0,0.2 --seeds 1", 2],
    ["a factor that includes the default", "--seeds 1", "--robots 5,10 --fanout 1,2 --seeds 1", 4],
    ["a single word", "--words 4 --seeds 1", "--words 1,4 --seeds 1", 2],
    ["a protocol", "--protocol rumor --seeds 1", "--protocol flood,rumor --seeds 1", 2],
  ] as const)("may add %s", async ([, first, second, rows]) => {
    const cwd = project();
    await run(experiment(first), cwd);
    const { code, stderr } = await run(experiment(second), cwd);
    expect(code, stderr).toBe(0);
    expect(readCsv(cwd, "a.csv").rows).toHaveLength(rows);
  });

  test("is repeated after an edit of its protocol or edge list", async () => {
    const cwd = project();
    const line = experiment("--protocol mine.mjs --topology graph.csv --seeds 1");
    for (const [size, edges] of ["1,2\n", "1,2\n2,3\n"].entries()) {
      const protocol = `export default { promisesConvergence: false, parameters: { size: ${size} }, start: () => ({ isIdle: () => true }) };`;
      writeFileSync(join(cwd, "mine.mjs"), protocol);
      writeFileSync(join(cwd, "graph.csv"), edges);
      const { code, stderr } = await run(line, cwd);
      expect(code, stderr).toBe(0);
      expect(readCsv(cwd, "a.csv").rows).toMatchObject([{ robots: String(size + 2) }]);
    }
  });

  test("does not replace a file beside the CSV file, even with --again", async () => {
    for (const name of ["a.html", "a.jsonl", "a.curves.csv"]) {
      const cwd = project();
      writeFileSync(join(cwd, name), FILES["notes.txt"]);
      await expectRefusal(
        experiment("--protocol push-sum --again"),
        cwd,
        name,
        /exists and is not/,
      );
    }
  });
});
