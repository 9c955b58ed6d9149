/** Tests that every input is refused if it is too large or not UTF-8, and read as people save it. */
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, truncateSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import type { Command } from "commander";
import { describe, expect, test } from "vitest";

import { createProgram } from "../../cli/main.ts";
import { readPlan } from "../../coordinator/settings/faults.ts";
import { tempDirectory } from "../support/hearsay.ts";
import { REQUIRES_POSIX } from "../support/requirements.ts";
import { hearsayInProcess } from "./in_process.ts";

const BIN = join(import.meta.dirname, "../../bin/hearsay.mjs");

const TEST = "test -w echo --no-store";
const SCORES = "scores --bind 127.0.0.1:0";

/** The commands that read `in.mjs` as text, and their limits in MiB. */
const TEXTS: [line: string, mibMax: number][] = [
  ["sim --topology in.mjs", 128],
  ["sim --latency in.mjs", 1],
  ["sim --protocol in.mjs", 32],
  ["sim --protocol imports.mjs", 32],
  ["sim --faults in.mjs", 4],
  ["sim --replay in.mjs", 256],
  ["test --replay in.mjs", 256],
  [`${TEST} --module node.mjs --nodes-file in.mjs`, 1],
  ["mesh --bind 127.0.0.1:0 --key-file in.mjs", 1],
  [`${SCORES} --token-file in.mjs`, 1],
  [`${SCORES} --tls-cert in.mjs --tls-key node.mjs`, 1],
  [`${SCORES} --tls-cert node.mjs --tls-key in.mjs`, 1],
];

/** The commands that take `in.mjs` as bytes, or let Node load it. */
const OTHERS: typeof TEXTS = [
  ["sim --secret-file in.mjs", 64],
  ["sim in.mjs", 64],
  ["node ./in.mjs", 64],
  [`${TEST} --module in.mjs`, 64],
  ["check node.mjs --model ./in.mjs", 64],
];

/**
 * The other options that name a file: outputs, a program that is executed, an ignored option, and
 * the word list, which needs a terminal and is covered by test/apps/chat/word_list_test.ts.
 */
const EXEMPT = "--out --report --curve --save-failure --bin --ssh-private-key --blocklist";

function directoryWith(content: string | Buffer, name = "in.mjs", size?: number): string {
  const cwd = tempDirectory();
  writeFileSync(join(cwd, "node.mjs"), "export default () => {};");
  writeFileSync(join(cwd, "imports.mjs"), 'import "./in.mjs"; export default {};');
  mkdirSync(dirname(join(cwd, name)), { recursive: true });
  writeFileSync(join(cwd, name), content);
  // The added zeros take no room on disk.
  if (size !== undefined) truncateSync(join(cwd, name), size);
  return cwd;
}

/** Runs `script` in a shell, in which `hearsay` records its peak memory, and expects a refusal. */
function expectCheapRefusal(script: string, cwd: string, problem: string): void {
  const probe = `process.on("exit", () =>
    require("node:fs").writeFileSync("peak", String(process.resourceUsage().maxRSS)));`;
  writeFileSync(join(cwd, "peak.cjs"), probe);
  // The caps only protect the machine if an endless input is not refused.
  const define =
    'ulimit -t 20; ulimit -d 3000000 2> /dev/null; hearsay() { "$NODE" --require ./peak.cjs "$BIN" "$@"; }';
  const { status, stderr } = spawnSync("sh", ["-c", `${define}; ${script}`], {
    cwd,
    encoding: "utf8",
    env: { ...process.env, NODE: process.execPath, BIN, FORCE_COLOR: undefined },
  });
  expect(stderr.trimEnd().split("\n")).toEqual([expect.stringContaining(problem)]);
  expect(status).toBe(2);
  const peakKib = Number(readFileSync(join(cwd, "peak"), "utf8"));
  expect(peakKib).toBeLessThan(550_000);
}

async function expectRefusal(line: string, cwd: string, problem: string): Promise<void> {
  const { code, stderr } = await hearsayInProcess(line.split(" "), { cwd });
  expect(stderr.trimEnd().split("\n")).toEqual([expect.stringContaining(problem)]);
  expect(code).toBe(2);
}

test("every option that names a file is covered here", async () => {
  const known = `${[...TEXTS, ...OTHERS].map(([line]) => line).join(" ")} ${EXEMPT}`.split(" ");
  const unknownOf = (command: Command): string[] => [
    ...command.options
      .filter(({ flags, long }) => /<[^>]*file/.test(flags) && !known.includes(long!))
      .map(({ flags }) => flags),
    ...command.commands.flatMap(unknownOf),
  ];
  expect(unknownOf(await createProgram())).toEqual([]);
});

describe("input above the limit", REQUIRES_POSIX, () => {
  test.for([...TEXTS, ...OTHERS])("%s refuses a file of 600 MB unread", ([line, mibMax]) => {
    const cwd = directoryWith("text", "in.mjs", 600e6);
    expectCheapRefusal(`hearsay ${line}`, cwd, `it is larger than ${mibMax} MiB`);
  });

  test.for([
    ["yes | hearsay sim --faults /dev/stdin", "it is larger than 4 MiB"],
    ["hearsay sim --secret-file /dev/zero", "it is larger than 64 MiB"],
    ["yes | hearsay check - --model register", "within the first 32 MiB"],
    ["yes '' | hearsay check - --model register", "within the first 32 MiB"],
    ["tr '\\0' x < /dev/zero | hearsay check - --model register", "within the first 32 MiB"],
    ["hearsay mesh --bind 127.0.0.1:0 < /dev/zero", "line 1 of standard input must have at most"],
    ["printf 'set k \\351\\n' | hearsay mesh --bind 127.0.0.1:0", "input must be UTF-8"],
  ])("%s stops reading", ([script, problem]) => {
    expectCheapRefusal(script!, tempDirectory(), problem!);
  });

  test("a file of exactly the limit is read", async () => {
    const cwd = directoryWith("a".repeat(2 ** 20));
    await expectRefusal(`${SCORES} --token-file in.mjs --tls-cert x --tls-key x`, cwd, "no such");
  });

  test("a compressed edge list is limited by its content", async () => {
    const cwd = directoryWith(gzipSync(Buffer.alloc(2 ** 27 + 1, "1 2\n"), { level: 1 }));
    await expectRefusal("sim --topology in.mjs", cwd, "it is larger than 128 MiB");
  });

  test("an endless line in a journal is refused", () => {
    const cwd = directoryWith('{"format":"hearsay-experiment"}\n', "a.jsonl", 600e6);
    expectCheapRefusal("hearsay experiment --out a.csv", cwd, "a line is longer than 128 MiB");
  });

  test("a huge run.json is ignored", () => {
    const cwd = directoryWith("{", "runs/a/run.json", 600e6);
    expectCheapRefusal("hearsay watch runs --bind 127.0.0.1:0", cwd, "no results found");
  });

  test("a deeply nested plan or replay is refused", async () => {
    const cwd = directoryWith(`{"rules":${"[".repeat(100_000)}${"]".repeat(100_000)}}`);
    await expectRefusal("sim --faults in.mjs", cwd, "rules[0] must be an object");
    await expectRefusal("test --replay in.mjs", cwd, "values are nested too deeply");
  });
});

describe.for<[string, Buffer]>([
  ["Windows-1252", Buffer.from("Zürich Genève", "latin1")],
  ["UTF-16", Buffer.from("\uFEFFalpha beta", "utf16le")],
  ["UTF-16LE without a byte order mark", Buffer.from("alpha beta", "utf16le")],
  ["UTF-16BE without a byte order mark", Buffer.from("alpha beta", "utf16le").swap16()],
])("text in %s", ([, bytes]) => {
  test.for([...TEXTS.map(([line]) => line), "check in.mjs --model register"])(
    "is refused by %s",
    (line) => expectRefusal(line, directoryWith(bytes), "in.mjs: it is not UTF-8 text; save it as"),
  );
});

describe("a node list", () => {
  const line = `${TEST} --module init.mjs --time-limit 1 --nodes-file in.mjs`;

  test.for([
    "a\rb\r",
    "\uFEFF a \r\n\r\n\tb\t\r\n",
    "# nodes, in order\na # primary\nb",
    '"Node name"\n"a"\n""\n"b"\n',
    "Our two nodes,\n,\nHost,Rack\na,1\nb,2\n",
    "a;;\n;;\nb;;\n",
    'sep=,\nremarks,Host\n"old, slow",a\n,b\n',
  ])("%j has the nodes a and b", async (text) => {
    // The error for too many names counts them, and the one for a repeated name quotes it.
    const others = Array.from({ length: 999 }, (_, i) => `n${i}`).join();
    for (const [nodes, expected] of [
      [others, "got 1001\n"],
      ["a", 'got "a"\n'],
      ["b", 'got "b"\n'],
    ]) {
      const args = [...line.split(" "), "--nodes", nodes!];
      const { stderr } = await hearsayInProcess(args, { cwd: directoryWith(text) });
      expect(stderr).toContain(expected);
    }
  });

  test.for(["a\nb c", "a\nb,c", "a\n```", "\nid,name\n1,a"])("%j is refused", (text) =>
    expectRefusal(line, directoryWith(text), "node list in.mjs: line 2 must have one name"),
  );

  test("says that it skips a header, and refuses a cell beyond it", async () => {
    const { stderr } = await hearsayInProcess(line.split(" "), { cwd: directoryWith("node\nb,c") });
    expect(stderr).toMatch(/skipping line 1 of in.mjs as a header\n.*line 2 must have one name/);
  });
});

test("a fault plan may have comments and trailing commas, which a string keeps", () => {
  const text = `// why\r\n{"seed": "/* \\" */ //#,]", /* a/b\n*/ "rules": [ // one
    {"kind": "loss", "rate": 0.5,}, // half\n],}`;
  expect(readPlan(join(directoryWith(text), "in.mjs"))).toEqual({
    seed: '/* " */ //#,]',
    rules: [{ kind: "loss", rate: 0.5 }],
  });
  expect(() => readPlan('{"rules": []} /* open')).toThrow("invalid JSON");
});
