/** Tests edge lists, latency matrices and CSV files through the commands that read and write them. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { checkProtocol } from "../../lab/mod.ts";
import { hearsay, onSharedRedis, tempDirectory } from "../support/hearsay.ts";
import { hearsayInProcess } from "./in_process.ts";
import { freshRun } from "../support/redis.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";

const BIN = join(import.meta.dirname, "../../bin/hearsay.mjs");

async function run(line: string, files: Record<string, string>) {
  const cwd = tempDirectory();
  for (const [name, content] of Object.entries(files)) writeFileSync(join(cwd, name), content);
  const result = await hearsayInProcess(line.split(" "), { cwd });
  return { ...result, read: (name: string) => readFileSync(join(cwd, name), "utf8") };
}

test.each([
  ["time,i,j\n20,1,2\n20,2,3\n40,2,4\n40,3,4\n60,1,4\n60,3,5\n", 5, 6],
  ["Id,Source,Target,Weight\n0,1,2,1\n1,2,3,1\n2,3,4,1\n3,4,1,1\n4,1,3,1\n", 4, 5],
  ["\uFEFFSource;Target\r\nnorth;east\r\neast;south\r\nsouth;west\r\nwest;north\r\n", 4, 4],
  ["1;2;0,5\n2;3;0,5\n3;4;0,5\n4;1;0,5\n1;3;1,5\n", 4, 5],
  ['"Host 1" 10\n"Host 2" 10\n"Host 2" 20\n"Host 3" 20\n', 5, 4],
  ["1,2.0\n2,3.0\n3,1.0\n1,3.0\n2,1.0\n", 3, 3],
])("sim reads the robots and edges of %j", async (text, robots, edges) => {
  const { stdout } = await run("sim --topology e.csv --json", { "e.csv": text });
  expect(JSON.parse(stdout)).toMatchObject({ robots, edges });
});

const ISLANDS = { "e.csv": "x,y,z\n0,8,9\n0,1,2\n0,2,3\n" };
const LARGEST = "e.csv:source=y:target=z:largest=true";

test("sim names the parameters that an edge list needs, and repeats them in its next command", async () => {
  const unclear = await run("sim --topology e.csv", ISLANDS);
  expect(unclear.stderr).toContain('"x", "y", "z"; choose the columns by name or number');
  const split = await run("sim --topology e.csv:source=y:target=z", ISLANDS);
  expect(split.stderr).toContain("have 3, 2 nodes; keep the largest with FILE:largest=true");
  const { stdout } = await run(`sim --topology ${LARGEST}`, ISLANDS);
  expect(stdout).toMatch(/3 robots[^]*\(2 edges\)/);
  expect(stdout).toContain(`sim --topology ${LARGEST} --report`);
});

test("an edge list with parameters is still an input that no output replaces", async () => {
  const { stderr } = await run("sim --topology e.txt:largest=true --save-failure e.txt", {
    "e.txt": "1 2",
  });
  expect(stderr).toContain("cannot write e.txt: it is an input");
});

const OFFICES = { "e.csv": "from,to\nOslo,Kyiv\nKyiv,a\u001b[2J\u009b\n" };
const LABELS = ["Oslo", "Kyiv", "a\u001b[2J\u009b"];
const CONTROL = /(?!\n)\p{Cc}/u;

test("sim prints the labels safely, and takes them as sources", async () => {
  const named = await run("sim --topology e.csv --sources r1+r3", OFFICES);
  expect(named.stdout).toMatch(/^labels +r1 "Oslo", r2 "Kyiv", r3 "a/m);
  expect(named.stdout).not.toMatch(CONTROL);
  const labeled = await run(`sim --topology e.csv --sources Oslo,${LABELS[2]}`, OFFICES);
  expect(labeled.stdout).toBe(named.stdout);
  const { stdout } = await run("sim --topology e.csv --sources 2 --json", OFFICES);
  expect(JSON.parse(stdout)).toMatchObject({ labels: LABELS });
  expect(stdout).not.toMatch(CONTROL);
  const { code, stderr } = await run("sim --topology e.csv --sources Oslo,Lima", OFFICES);
  expect(code).toBe(2);
  expect(stderr).toContain('no robot of e.csv has the name or label "Lima"; it has r1 "Oslo"');
  expect(stderr).not.toMatch(CONTROL);
});

test("a simulation's report lists the labels as text", async () => {
  const files = { "e.csv": "from,to\nOslo,Kyiv\nKyiv,<i>\n" };
  const { read } = await run("sim --topology e.csv --report r.html", files);
  expect(read("r.html").match(/<li><b>r\d.*?<\/li>/g)).toEqual([
    "<li><b>r1</b> <bdi>Oslo</bdi></li>",
    "<li><b>r2</b> <bdi>Kyiv</bdi></li>",
    expect.stringMatching(/^<li><b>r3<\/b> <bdi>&(lt|#60);i&(gt|#62);<\/bdi>/),
  ]);
});

test("an experiment shows its source's label, and takes one with a comma in quotes", async () => {
  const files = { "e.csv": 'from,to\nOslo,Kyiv\nKyiv,"Rome,IT"\n' };
  const line = "experiment --topology e.csv --seeds 1 --jobs 1 --out o.csv --sources";
  expect((await run(`${line} Kyiv`, files)).stdout).toContain("sources Kyiv");
  expect((await run(`${line} Rome,IT`, files)).stderr).toContain('did you mean r3 "Rome,IT"?');
  const { read } = await run(`${line} "Rome,IT",Oslo,Kyiv+"Rome,IT"`, files);
  expect(read("o.csv").match(/(?<=--sources )\S+/g)).toEqual(["r3", "r1", "r2+r3"]);
});

const journalOf = async (sources: string) => {
  const line = `experiment --topology e.csv --sources ${sources} --seeds 1 --jobs 1 --out o.csv`;
  const { id, questions } = JSON.parse(
    (await run(line, OFFICES)).read("o.jsonl").split("\n")[1]!,
  ) as Record<string, unknown>;
  return { id, questions };
};

test("an experiment stores the same runs for a label as for its robot", async () => {
  expect(await journalOf("Kyiv")).toEqual(await journalOf("r2"));
});

test("a check takes a label as its source, and saves a replay without labels", async () => {
  const directory = tempDirectory();
  const topology = join(directory, "e.csv");
  const protocol = join(directory, "mute.mjs");
  const out = join(directory, "f.json");
  writeFileSync(topology, OFFICES["e.csv"]);
  writeFileSync(protocol, "export default { promisesConvergence: true, start: () => ({}) };");
  const options = {
    topology,
    protocol,
    out,
    sources: "Kyiv",
    seeds: 1,
    swarm: false,
    shrink: false,
  };
  await expect(checkProtocol(options)).rejects.toThrow("--replay");
  const replay = readFileSync(out, "utf8");
  expect(replay).toMatch(/"sources": ?"r2"/);
  expect(replay).not.toContain("Kyiv");
});

test("a real run prints the labels, takes one as its source, and stores none", async () => {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "e.csv"), OFFICES["e.csv"]);
  const name = freshRun();
  const options = "--topology e.csv --sources Kyiv --words 1 --json".split(" ");
  const { stdout, stderr } = await hearsay(["run", ...onSharedRedis(name, cwd), ...options], {
    cwd,
  });
  expect(JSON.parse(stdout)).toMatchObject({ status: "passed", labels: LABELS });
  expect(stderr).toContain('labels: r1 "Oslo", r2 "Kyiv", r3 "a');
  expect(stdout + stderr).not.toMatch(CONTROL);
  const stored = readFileSync(join(cwd, name, "run.json"), "utf8");
  expect(stored).toContain('"sources": "r2"');
  expect(stored).not.toContain("Kyiv");
});

const traceOf = async (text: string) => {
  const { stdout } = await run("sim --latency m.csv --robots 4", { "m.csv": text });
  return /trace \w+/.exec(stdout)![0];
};

test("a matrix from a spreadsheet gives the same run as the plain one", async () => {
  const plain = await traceOf("from,north,east\nnorth,0,40.5\neast,90,0\n");
  expect(await traceOf("Latency;;\r\n;North;East\r\nnorth;;40,5 ms\r\neast;90ms;\r\n")).toBe(plain);
  expect(await traceOf("from,north,east\nnorth,0,90\neast,40.5,0\n")).not.toBe(plain);
});

test("experiment says what it has read, and writes no text as a formula", async () => {
  const files = {
    "=2+2": "1 2\n2 3\n",
    "noted.mjs": `export default {
      parameters: { rounds: 2 },
      start: () => ({ report: () => 1 }),
      observe: () => () => ({ value: -1.5, note: "=1+1" }),
    };`,
  };
  const options = "--protocol noted.mjs --topology =2+2 --seeds 1 --jobs 1 --out o.csv";
  const { stdout, read } = await run(`experiment ${options}`, files);
  expect(stdout).toContain("=2+2 has 3 nodes and 2 edges");
  expect(read("o.csv")).toMatch(/,"'=2\+2",.*,-1\.5,.*"'=1\+1"/);
  expect(read("o.curves.csv")).toMatch(/,"'=2\+2",.*,-1\.5\n/);
});

test("the summary of a real run says how many robots and edges were read", async () => {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "e.csv"), ISLANDS["e.csv"]);
  const { stdout } = await hearsay(
    ["run", ...onSharedRedis(freshRun(), cwd), "--topology", LARGEST],
    {
      cwd,
    },
  );
  expect(stdout.replaceAll(/[\s·]+/g, " ")).toContain(`3 robots ${LARGEST} 2 edges`);
});

test("an experiment with several combinations reads a pipe", REQUIRES_POSIX, () => {
  const line = "experiment --topology /dev/stdin --fanout 1,2 --seeds 1 --jobs 1 --out o.csv";
  const stdout = execFileSync("sh", ["-c", `echo 1 2 | "$0" "$1" ${line}`, process.execPath, BIN], {
    cwd: tempDirectory(),
    encoding: "utf8",
  });
  expect(stdout).toContain("has 2 nodes and 1 edge");
});
