/** Tests that every command follows the exit codes in docs/verdicts.md. */
import { mkdirSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";

import { tempDirectory } from "../support/hearsay.ts";
import { byTier } from "../support/runs.ts";
import { hearsayInProcess } from "./in_process.ts";
import { createProgram } from "../../cli/main.ts";

const COMMANDS =
  "run playground sim experiment worker test check mesh scores chat watch serve glomers node host robot status inspect faults kill stop export clean";

const history = (...events: (readonly [type: string, f: string, value: number | null])[]): string =>
  events.map(([type, f, value]) => JSON.stringify({ process: 0, type, f, value })).join("\n");

const echoNode = (echo: string): string =>
  `export default (node) => node.on("echo", ({ body }) => ({ type: "echo_ok", echo: ${echo} }));`;

const FILES = {
  "echo.mjs": echoNode("body.echo"),
  "wrong.mjs": echoNode("0"),
  "syntax.mjs": "export default (",
  "throws.mjs": `throw new Error("cannot load");`,
  "valid.jsonl": history(
    ["invoke", "write", 1],
    ["ok", "write", 1],
    ["invoke", "read", null],
    ["ok", "read", 1],
  ),
  "invalid.jsonl": history(
    ["invoke", "write", 1],
    ["ok", "write", 1],
    ["invoke", "read", null],
    ["ok", "read", 2],
  ),
  "unknown.jsonl": history(["invoke", "write", 1], ["info", "write", 1]),
  "late.json": JSON.stringify({
    rules: [{ kind: "pause", everyMs: 99, forMs: 9, afterMs: 60_000 }],
  }),
  "text.txt": "not what was expected",
};

const ECHO = "test -w echo --node-count 1 --time-limit 2 --no-shrink --seed 1";
const CHECK = "check --model cas-register";

/** An address from a range that is reserved for documentation, so no machine has it. */
const FOREIGN_IP = "192.0.2.1";

const ROWS: readonly (readonly [code: number, line: string])[] = [
  [0, `${ECHO} --module echo.mjs`],
  [0, `${ECHO} --module echo.mjs --nemesis partition`],
  [0, `${CHECK} valid.jsonl`],
  [0, "sim --trace --robots 2"],
  [0, "glomers --only 1 --virtual --seed 1"],
  [0, "mesh keygen"],
  [0, "experiment --loss 0,0.5 --seeds 1"],
  [1, `${ECHO} --module wrong.mjs`],
  [1, `${ECHO} --module wrong.mjs --seeds 2`],
  [1, `${CHECK} invalid.jsonl`],
  [1, "status demo --redis redis://127.0.0.1:1"],
  ...COMMANDS.split(" ")
    .filter((name) => name !== "node")
    .map((name) => [2, `${name} --no-such-flag`] as const),
  [2, "no-such-command"],
  [2, `${ECHO} --module syntax.mjs`],
  [2, `${ECHO} --module throws.mjs`],
  [2, `${ECHO} --bin ./text.txt`],
  [2, `${ECHO} --module echo.mjs --store text.txt/store`],
  [2, `${ECHO} --module echo.mjs --faults text.txt`],
  [2, "test --replay text.txt"],
  [2, "glomers --only 99"],
  [2, "glomers --only 1 --seed 1 --store text.txt/store"],
  [2, `${CHECK} text.txt`],
  [2, `${CHECK} empty`],
  [2, "sim ./throws.mjs"],
  [2, "sim --out result.csv"],
  [2, "sim --replay empty"],
  [2, "sim --report text.txt/page.html"],
  [2, "experiment --out text.txt/rows.csv"],
  [2, "node syntax.mjs"],
  [2, "node ./missing.mjs"],
  [2, "run --secret-file missing"],
  [2, "run --out text.txt/secret"],
  [2, "mesh --key-file empty"],
  [2, "mesh --bind 127.0.0.1:0 --data-dir text.txt"],
  [2, "scores --bind 127.0.0.1:0 --data-dir text.txt"],
  [2, "scores --bind 127.0.0.1:0 --tls-cert text.txt --tls-key text.txt"],
  [2, "chat log empty"],
  [2, "chat say --blocklist missing hello"],
  [2, "serve --store missing"],
  [2, "serve --store empty"],
  [2, `serve --store results --port 0 --host ${FOREIGN_IP}`],
  [2, "watch ./missing/"],
  [3, `${ECHO} --module echo.mjs --faults late.json`],
  [3, `${ECHO} --module echo.mjs --faults late.json --seeds 2`],
  [3, `${CHECK} unknown.jsonl`],
  [3, "sim --trace --robots 1 --loss 0.5"],
  [3, "experiment --loss 0,1 --timeout 2s --seeds 1"],
];

/** These read half a gigabyte each. */
const HUGE_ROWS = [
  [2, "sim --faults huge"],
  [2, "test --replay huge"],
  [2, "mesh --key-file huge"],
] as const;

for (const [rows, tier] of byTier(ROWS, HUGE_ROWS))
  test.each(rows)("exit code %i: hearsay %s", tier, async (expected, line) => {
    const cwd = tempDirectory();
    for (const [name, content] of Object.entries({ ...FILES, huge: "" }))
      writeFileSync(join(cwd, name), content);
    if (line.includes("huge")) truncateSync(join(cwd, "huge"), 520 * 2 ** 20);
    mkdirSync(join(cwd, "empty"));
    mkdirSync(join(cwd, "results/echo/19700101T000000.000Z-1"), { recursive: true });
    const { code, stdout, stderr } = await hearsayInProcess(line.split(" "), { cwd });
    expect(stderr).not.toContain("unexpected error");
    expect(code, stdout + stderr).toBe(expected);
  });

test("the table covers every command", async () => {
  const names = (await createProgram()).commands.map((command) => command.name());
  expect(names.toSorted()).toEqual([...COMMANDS.split(" "), "help"].toSorted());
});
